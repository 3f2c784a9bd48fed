# SPDX-License-Identifier: Apache-2.0
# Helpers for a terminal that tests can type into and read: tmux, with its own server in $D.
# Load this file after lockctl.bash.

in_tmux() { tmux -S "$D/tmux" -f /dev/null "$@" 3>&-; }

# terminal COMMAND...: run COMMAND in a terminal of 100 x 30. tmux starts it through $SHELL,
# and `exec` keeps that shell from remaining as its parent.
terminal() {
    HOME=$D/home PS1='ready$ ' TERM=xterm SHELL=$BASH \
        in_tmux new-session -d -x 100 -y 30 "exec $(printf '%q ' "$@")"
}

# The current contents of the terminal, without trailing blanks.
screen() { in_tmux capture-pane -p | sed 's/ *$//'; }

# types KEY...: text, or keys with their tmux names: Enter, Tab, C-c.
types() { in_tmux send-keys "$@"; }

# shows TEXT, shows_not TEXT: wait until the terminal contains TEXT, or no longer does.
shows() {
    within 15 says "$1" screen || { screen; return 1; }
}
says_not() { ! says "$@"; }
shows_not() { within 15 says_not "$1" screen; }

terminal_ends() { ! in_tmux has-session 2>/dev/null; }

terminal_teardown() { in_tmux kill-server 2>/dev/null || :; }
