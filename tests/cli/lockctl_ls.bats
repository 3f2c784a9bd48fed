#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockctl ls`, and the behaviour that all commands of lockctl share.
load lockctl

setup() { lockctl_setup; }
teardown() { lockctl_teardown; }

@test "without holders the list is empty" {
    a_store
    run lockctl ls
    [ "$status" = 0 ]
    [ "$output" = "" ]
    run lockctl ls --json
    [ "$status" = 0 ]
    [ "$output" = "{\"store\":\"$PLACE\",\"holds\":[],\"more\":false}" ]
}

# bats test_tags=embedded:files
@test "reading creates no files" {
    lockctl ls
    lockctl show k
    lockctl epoch show
    run lockctl release k --token 5 --dry-run
    [ "$status" = 1 ]
    run lockctl epoch advance --dry-run
    [ "$status" = 1 ]
    [ -z "$(ls -A "$D/store")" ]
}

# bats test_tags=embedded:files
@test "reading changes no files" {
    holds a t/n/k
    before=$(sha256sum "$D/store/db"; ls -lR --full-time "$D/store" | grep -v '^total')
    lockctl ls
    lockctl show t/n/k
    lockctl epoch show
    run lockctl epoch advance --dry-run
    [ "$status" = 0 ]
    run lockctl release t/n/k --token 5 --dry-run
    [ "$status" = 1 ]
    after=$(sha256sum "$D/store/db"; ls -lR --full-time "$D/store" | grep -v '^total')
    [ "$before" = "$after" ]
}

@test "each holder has a line with user, start and token" {
    holds a t/n/k --note 'nightly work'
    run lockctl ls
    [ "$status" = 0 ]
    [ "${#lines[@]}" = 2 ]
    [[ ${lines[0]} =~ ^KEY\ +STATE\ +MODE\ +HOST\ +PID\ +USER\ +PROGRAM\ +CLASS\ +SINCE\ +AGE\ +LEASE\ +WAITING\ +TOKEN\ +NOTE$ ]]
    [[ ${lines[1]} =~ ^t/n/k\ +live\ +exclusive\ +$(hostname)\ +$started\ +$(id -un)\ +[^\ ]*/[^\ ]*sh\ +default\ +20[0-9-]+T[0-9:]+Z\ +[0-9]+s\ +[0-9ms]+\ +0\ +[0-9]+\ +nightly\ work$ ]]
}

@test "a prefix selects keys" {
    holds a t/n/k
    holds b t/other/k
    run lockctl ls t/other/
    [ "${#lines[@]}" = 2 ]
    [[ ${lines[1]} == t/other/k\ * ]]
    run lockctl ls t/n
    [ "${#lines[@]}" = 2 ]
    run lockctl ls t/n/k/
    [ "$output" = "" ]
    run lockctl ls
    [ "${#lines[@]}" = 3 ]
}

@test "a prefix that no key can have gives an error, not an empty list" {
    for prefix in 't//' 't/n k' $'t/\e[2J' '../' 't/n/k//x'; do
        run lockctl ls -- "$prefix"
        [ "$status" = 64 ]
        [[ $output == "lockctl: key: "* ]]
        [[ $output != *$'\e'* ]]
    done
}

@test "waiters are counted, and keys with waiters but no holder are listed" {
    holds a t/n/k
    waits b t/n/k
    waits c t/n/k
    run lockctl ls --json
    [[ $output == *'"state":"live","kind":"hold","key":"t/n/k",'*'"waiting":2}],"more":false}' ]]
}

@test "each shared holder has a line" {
    holds a t/n/k -s
    holds b t/n/k -s
    run lockctl ls
    [ "${#lines[@]}" = 3 ]
    [[ ${lines[1]} == *' shared '* && ${lines[2]} == *' shared '* ]]
}

@test "a narrow terminal loses the token first, the program and the note late, never the key" {
    holds a t/n/k --note 'nightly work'
    COLUMNS=$(($(lockctl ls | head -n 1 | wc -c) - 2)) run lockctl ls
    [[ ${lines[0]} =~ ^KEY\ +STATE\ +MODE\ .*\ WAITING\ +NOTE$ ]]
    COLUMNS=70 run lockctl ls
    [ "${#lines[1]}" -le 70 ]
    [[ ${lines[0]} =~ \ PID\ .*\ PROGRAM\ .*\ AGE\ .*\ NOTE$ ]]
    COLUMNS=45 run lockctl ls
    [[ ${lines[0]} =~ ^KEY\ +STATE\ +PID\ .*\ PROGRAM\ +AGE ]]
    COLUMNS=5 run lockctl ls
    [[ ${lines[1]} =~ ^t/n/k\ +live$ ]]
}

# bats test_tags=embedded:files
@test "on a terminal, an empty list says where it looked" {
    a_store
    run script -qec 'lockctl ls' /dev/null
    [ "${output%$'\r'}" = "lockctl: nothing is held in $PLACE; other users have stores of their own" ]
    run script -qec 'lockctl ls t/n/' /dev/null
    [ "${output%$'\r'}" = "lockctl: no key that starts with t/n/ is held in $PLACE; other users have stores of their own" ]
    run script -qec 'lockctl ls --json' /dev/null
    [[ $output != *lockctl:* ]]
    # If the store does not exist, ls prints only that, and not also "nothing is held".
    run script -qec "lockctl ls --store $D/none" /dev/null
    [ "${output%$'\r'}" = "lockctl: no store at $D/none: nothing has been locked there" ]
}

@test "control characters in another user's note do not reach the terminal" {
    holds a t/n/k --note $'x\e[2Jy\nz\u202e'
    for command in 'ls' 'show t/n/k' 'ls --json' 'show t/n/k --json'; do
        run lockctl $command
        [ "$status" = 0 ]
        [[ $output != *$'\e'* && $output != *$'\u202e'* ]]
    done
    run lockctl ls
    [[ $output == *'x\x1b[2Jy\nz\u202e' ]]
}

@test "on a terminal the header is bold, except with NO_COLOR" {
    holds a t/n/k
    run env TERM=xterm script -qec 'lockctl ls' /dev/null
    [[ $output == *$'\e[1mKEY'* ]]
    run env TERM=xterm NO_COLOR=1 script -qec 'lockctl ls' /dev/null
    [[ $output != *$'\e'* ]]
    run env TERM=dumb script -qec 'lockctl ls' /dev/null
    [[ $output != *$'\e'* ]]
}

@test "output that cannot be written is an error" {
    holds a t/n/k
    run sh -c 'lockctl ls >/dev/full'
    [ "$status" = 69 ]
    [ "$output" = "lockctl: cannot write to standard output: No space left on device" ]
}

# bats test_tags=embedded:files
@test "--store overrides HOLDFAST_STORE" {
    holds a t/n/k
    run lockctl ls --store "sqlite:$D/elsewhere"
    [ "$output" = "lockctl: no store at $D/elsewhere: nothing has been locked there" ]
    run lockctl ls --store "$PLACE"
    [ "${#lines[@]}" = 2 ]
    cd "$D/store"
    run lockctl ls --store db
    [ "${#lines[@]}" = 2 ]
}

@test "an unsupported kind of store is refused, and no file is created" {
    cd "$D"
    run lockctl ls --store etcd:localhost
    [ "$status" = 64 ]
    [ "$output" = 'lockctl: store "etcd:localhost": use sqlite:PATH, unix:PATH or https://HOST:PORT (if it is a file name with a colon, write ./NAME)' ]
    run lockctl ls --store sqlite:
    [ "$status" = 64 ]
    [ ! -e "$D/etcd:localhost" ]
}

@test "an unknown command gives an error and a suggestion" {
    run lockctl lss
    [ "$status" = 64 ]
    [ "$output" = 'lockctl: "lss": no such command (did you mean "ls"?)' ]
    run lockctl list
    [ "$output" = 'lockctl: "list": no such command (did you mean "ls"?)' ]
    run lockctl status k
    [ "$output" = 'lockctl: "status": no such command (did you mean "show"?)' ]
    run lockctl hist
    [ "$output" = 'lockctl: "hist": no such command (did you mean "history"?)' ]
    run lockctl
    [ "$status" = 64 ]
    run lockctl class
    [ "$status" = 64 ]
}

@test "every command has --help" {
    for command in ls show is-holder config history watch shell release 'class ls' 'class lint' \
        'class show' 'epoch show' 'epoch advance'; do
        run lockctl $command --help
        [ "$status" = 0 ]
        [[ ${lines[0]} == "Usage: lockctl $command"* ]]
        [[ $output == *--json* ]]
    done
    run lockctl --help-all
    [ "$status" = 0 ]
    [[ $output == *'Exit status:'* ]]
    run lockctl --version
    [[ $output =~ ^lockctl.*[0-9] ]]
}

@test "a store that does not exist is reported as such" {
    for words in ls 'show k' 'ls --waiting k' 'ls --json' 'ls --sort=age'; do
        # shellcheck disable=SC2086
        HOLDFAST_STORE=$D/typo run lockctl $words
        [ "$status" = 0 ]
        [[ $output == *"lockctl: no store at $D/typo: nothing has been locked there"* ]] ||
            { echo "$words: $output"; false; }
        [ ! -e "$D/typo" ]
    done
    HOLDFAST_STORE=$D/typo run lockctl class ls
    [[ $output != *'no store'* ]]
    lockrun --key t/n/k -- true
    run lockctl ls
    [[ $output != *'no store'* ]]
}

@test "ls --sort orders the list, but not a queue" {
    holds a t/n/z
    holds b t/n/a
    waits c t/n/z
    run lockctl ls --sort=waiting
    [ "${#lines[@]}" = 3 ]
    [[ ${lines[1]} == t/n/z\ * && ${lines[2]} == t/n/a\ * ]]
    run lockctl ls --waiting --sort=age
    [ "$status" = 64 ]
}
