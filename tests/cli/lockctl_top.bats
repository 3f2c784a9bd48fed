#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockctl ls --live`, both as a live list on a terminal and as plain text.
load lockctl
load terminal

setup() {
    lockctl_setup
    mkdir "$D/home"
}
teardown() {
    terminal_teardown
    lockctl_teardown
}

# Starts a shell in the terminal, and runs `lockctl ls --live` in that shell.
top_in_shell() {
    terminal env PS1='ready$ ' bash --norc
    shows 'ready$'
    types "stty -a >$D/before; lockctl ls --live $*" Enter
    shows 'q quit'
}

# Checks that the shell is back, and that the terminal has its old settings, cursor and line
# wrapping.
restored() {
    shows_not 'q quit'
    types "stty -a >$D/after; echo 'back'again" Enter
    shows backagain
    diff "$D/before" "$D/after"
    [ "$(in_tmux display -p '#{cursor_flag} #{wrap_flag} #{alternate_on}')" = '1 1 0' ]
}

@test "top shows holders and waiters, and new ones as they arrive" {
    holds a t/n/k
    top_in_shell
    shows '1 held, 0 waiting'
    shows t/n/k
    holds b t/n/second
    waits c t/n/k
    shows '2 held, 1 waiting'
    shows t/n/second
    [[ $(in_tmux display -p '#{cursor_flag} #{alternate_on}') == '0 1' ]]
}

@test "q restores the terminal" {
    holds a t/n/k
    top_in_shell
    types q
    restored
    types 'false; lockctl ls --live' Enter
    shows 'q quit'
    types q
    shows_not 'q quit'
    types 'echo "status $?"' Enter
    shows 'status 0'
}

@test "^C and all other signals that end top restore the terminal" {
    for how in INT TERM HUP QUIT USR1 ALRM; do
        top_in_shell
        within 10 pidof_top
        kill -"$how" "$top"
        restored
        types 'echo "ended $?"' Enter
        terminal_teardown
        within 10 terminal_ends
    done
    top_in_shell
    types C-c
    restored
}

# Sets $top to the pid of the lockctl in the terminal.
pidof_top() {
    local shell
    shell=$(in_tmux display -p '#{pane_pid}')
    top=$(cat "/proc/$shell/task/$shell/children")
    top=${top% }
    [ -n "$top" ] && [[ $(cat "/proc/$top/comm") == lockctl ]]
}

@test "after a signal the exit status is that of the signal" {
    terminal bash -c 'lockctl ls --live; echo "status $?"; exec sleep 60'
    shows 'q quit'
    within 10 pidof_top
    kill -TERM "$top"
    shows 'status 143'
}

@test "^Z restores the terminal, and fg continues top" {
    holds a t/n/k
    top_in_shell
    types C-z
    shows Stopped
    types "stty -a >$D/after; echo 'done'ly" Enter
    shows donely
    diff "$D/before" "$D/after"
    types fg Enter
    shows 'q quit'
    types q
    restored
}

@test "s selects the next sort order" {
    top_in_shell
    shows '(key first)'
    types s
    shows '(age first)'
    types s s
    shows '(lease first)'
    types s
    shows '(key first)'
}

@test "--sort waiting lists the longest queue first" {
    holds a t/n/a
    holds b t/n/b
    waits c t/n/b
    top_in_shell --sort waiting
    shows '(waiting first)'
    shows t/n/b
    run screen
    before=${output%%t/n/b*}
    [[ $before != *t/n/a* ]]
}

@test "a small terminal shows fewer lines and columns, and scrolls" {
    for i in 1 2 3 4 5 6; do holds "n$i" "t/n/k$i"; done
    top_in_shell
    shows t/n/k6
    in_tmux resize-window -x 60 -y 8
    shows_not t/n/k5
    shows t/n/k4
    types Down Down
    shows t/n/k6
    shows_not t/n/k1
    types k k
    shows t/n/k1
    run screen
    [[ $output != *NOTE* ]]
}

@test "NO_COLOR disables colours" {
    holds a t/n/k
    top_in_shell
    [[ $(in_tmux capture-pane -e -p) == *$'\e[1m'* ]]
    types q
    restored
    types 'NO_COLOR=1 lockctl ls --live' Enter
    shows 'q quit'
    [[ $(in_tmux capture-pane -e -p) != *$'\e[1m'* ]]
}

@test "--batch --count=1 prints the list once, as plain text" {
    holds a t/n/k
    waits b t/n/k
    run lockctl ls --live --batch --count=1
    [ "$status" = 0 ]
    [ "${#lines[@]}" = 3 ]
    [[ ${lines[0]} =~ ^20[0-9-]+T[0-9:]+Z\ \ 1\ held,\ 1\ waiting$ ]]
    [[ ${lines[1]} == KEY\ * && ${lines[2]} == t/n/k\ * ]]
    [[ $output != *$'\e'* ]]
    run lockctl ls --live --batch --count=1 t/other/
    [ "${#lines[@]}" = 1 ]
    [[ ${lines[0]} == *'  0 held, 0 waiting' ]]
}

@test "--batch prints the list repeatedly" {
    holds a t/n/k
    run lockctl ls --live --batch --count 3 --every 0.1
    [ "$status" = 0 ]
    [ "$(grep -c '^t/n/k ' <<<"$output")" = 3 ]
}

@test "--json prints each list as one document, like ls" {
    holds a t/n/k
    run lockctl ls --live --batch --count 2 --every 0.1 --json
    [ "$status" = 0 ]
    [ "${#lines[@]}" = 2 ]
    [[ ${lines[0]} == "{\"store\":\"$PLACE\",\"holds\":[{\"key\":\"t/n/k\","* ]]
    [ "$(sed 's/"age_ms.*session/session/' <<<"${lines[1]}")" = "$(lockctl ls --json | sed 's/"age_ms.*session/session/')" ]
}

@test "without a terminal the error message suggests --batch" {
    a_store
    run lockctl ls --live
    [ "$status" = 64 ]
    [ "$output" = "lockctl: not a terminal: add --batch for plain text" ]
    run lockctl ls --live --json
    [ "$status" = 64 ]
    run lockctl ls --live --batch --count=1 't//'
    [ "$status" = 64 ]
}

@test "a terminal that cannot position text gives an error" {
    terminal env TERM=dumb bash -c 'lockctl ls --live; echo "status $?"; exec sleep 60'
    shows 'status 64'
    shows '(see TERM)'
}

@test "options of ls that contradict each other, or would do nothing, are refused" {
    a_store
    for words in --batch --every=1s --count=1 '--live --count=1' '--live --waiting' \
        '--waiting --sort=age'; do
        run lockctl ls $words
        [ "$status" = 64 ] || { echo "$words: $output"; false; }
    done
}

@test "ls --sort orders the list without --live, too" {
    holds a t/n/z
    holds b t/n/a
    waits c t/n/z
    run lockctl ls --sort=waiting
    [ "${#lines[@]}" = 3 ]
    [[ ${lines[1]} == t/n/z\ * && ${lines[2]} == t/n/a\ * ]]
}
