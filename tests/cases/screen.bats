#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that full-screen programs and password prompts work as they do without lockrun. The
# tests use tmux to type and to read the screen.
load ../cli/lockrun
load ../cli/terminal

setup() {
    command -v tmux >/dev/null || skip 'no tmux here'
    lockrun_setup
    mkdir "$D/home"
    terminal env PS1='ready$ ' TERM=screen bash --norc --noprofile
    shows 'ready$'
}
teardown() {
    cd /
    terminal_teardown
    lockrun_teardown
}

reads_single_keys() { stty -F "$(in_tmux display -p '#{pane_tty}')" | grep -e -icanon; }

# pages COMMAND...: run this pager on a clear screen, and save what it shows after each key
# in $D/seen.N.
pages() {
    types "clear; stty -a >$D/stty.1; PS1=; $* ; stty -a >$D/stty.2; PS1='ready$ '" Enter
    shows '-More-'
    shows 'line 20'
    screen >"$D/seen.1"
    types Space
    shows 'line 45'
    screen >"$D/seen.2"
    # Suspend the pager with ^Z, and continue it with fg.
    types C-z
    shows Stopped
    shows 'ready$'
    types "touch $D/resumed; fg && stty -a >$D/stty.3; echo status=\$?" Enter
    # The pager may discard what is typed before it has set up the terminal again.
    within 15 rm "$D/resumed"
    within 15 reads_single_keys
    types q
    shows status=0
    cmp "$D/stty.1" "$D/stty.2"
    cmp "$D/stty.1" "$D/stty.3"
}

@test "a pager works, with ^Z and fg, and leaves the terminal unchanged" {
    command -v more >/dev/null || skip 'no pager here'
    seq -f 'line %g' 200 >"$D/text"
    pages more "$D/text"
    mkdir without
    mv seen.* without
    pages lockrun --key t/n/k -- more "$D/text"
    # Compare without the first line, which is the command that was typed.
    for n in 1 2; do
        diff <(tail -n 25 "without/seen.$n") <(tail -n 25 "seen.$n")
    done
    within 10 is_free
}

@test "a password prompt does not show what is typed, and ^C ends it" {
    command -v python3 >/dev/null || skip 'no python3 here'
    cat >ask.py <<'END'
import getpass
word = getpass.getpass("secret? ")
print("got %d letters" % len(word))
END
    types "clear; lockrun --key t/n/k -- python3 $D/ask.py; echo status=\$?" Enter
    shows 'secret?'
    types hunter2 Enter
    shows 'got 7 letters'
    shows 'status=0'
    [[ $(screen) != *hunter2* ]]
    types "clear; lockrun --key t/n/k -- python3 $D/ask.py" Enter
    shows_not 'got 7 letters'
    shows 'secret?'
    types C-c
    # Until the job has ended, it would read or discard what is typed.
    shows 'ready$'
    types "echo status=\$?" Enter
    shows 'status=130'
    types "clear; stty echo; echo vi''sible" Enter
    shows visible
    within 10 is_free
}
