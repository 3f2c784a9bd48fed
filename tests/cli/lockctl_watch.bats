#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockctl watch`, which prints one line for each change, with its cause.
load lockctl

setup() { lockctl_setup; }
teardown() { lockctl_teardown; }

# watches [OPTION...] [KEY]: start a watch in the background and wait until it is ready.
# Its output goes to $D/seen, its pid is $watcher.
watches() {
    # The output of an earlier watch must not pass for this one's.
    rm -f "$D/seen" "$D/watch.err"
    lockctl watch "$@" >"$D/seen" 2>"$D/watch.err" 3>&- &
    watcher=$!
    pids+=("$watcher")
    if [[ " $* " == *' --json '* ]]; then
        within 10 says '"event":"watching"' cat "$D/seen"
    else
        within 10 says 'press ^C to stop' cat "$D/watch.err"
    fi
}

# Prints the events in the output of --json, in order, as in "granted released ".
changes() { sed -n 's/.*"event":"\([^"]*\)".*/\1/p' "$D/seen" | tr '\n' ' '; }
changes_are() { [ "$(changes)" = "watching $* " ]; }

@test "grant and release are lines with time, event, key and user" {
    watches
    lockrun --key t/n/k --note 'a note' -- true
    within 10 says released cat "$D/seen"
    run cat "$D/seen"
    [ "${#lines[@]}" = 2 ]
    [[ ${lines[0]} =~ ^20[0-9-]+T[0-9:]+Z\ \ granted\ +t/n/k\ \ pid\ [0-9]+\ \ token\ [0-9]+\ \ $(hostname)\ \ [^\ ]*/true\ \ a\ note$ ]]
    [[ ${lines[1]} =~ ^20[0-9-]+T[0-9:]+Z\ \ released\ +t/n/k\ \ pid\  ]]
}

@test "the time is that of the change, however late it is printed" {
    watches
    kill -STOP "$watcher"
    lockrun --key t/n/k -- true
    to=$(date -u +%FT%TZ)
    sleep 1.1
    kill -CONT "$watcher"
    within 10 says released cat "$D/seen"
    run cat "$D/seen"
    [[ ! ${lines[1]%% *} > $to ]]
}

@test "a lock passed to the next waiter, a new waiter and one that gave up are different events" {
    watches --json
    holds a t/n/k
    first=$started
    waits b t/n/k
    run lockrun --key t/n/k -w 0.2 -- true
    [ "$status" = 75 ]
    ends a "$first"
    within 15 changes_are granted queued queued left handed-over released
}

# bats test_tags=embedded:proof
@test "the death of a holder is reported when somebody asks for the key" {
    watches --json
    holds a t/n/k
    kill -9 "$started"
    within 10 gone "$started"
    kill -9 "$job" 2>/dev/null || :
    within 10 gone "$job"
    within 15 lockrun --key t/n/k -- true
    within 15 changes_are granted ended granted released
}

# bats test_tags=embedded:proof
@test "if the job may have died, the text does not claim that the lease expired" {
    watches
    holds a t/n/k
    kill -9 "$started"
    within 10 gone "$started"
    kill -9 "$job" 2>/dev/null || :
    within 10 gone "$job"
    within 15 lockrun --key t/n/k -- true
    within 15 says 'died or lost its lease  t/n/k  pid' cat "$D/seen"
}

# bats test_tags=embedded:proof
@test "the death of a waiter is reported" {
    watches --json
    holds a t/n/k
    first=$started
    waits b t/n/k
    kill -9 "$started"
    within 10 gone "$started"
    ends a "$first"
    run lockrun --key t/n/k -w 10 -- true
    [ "$status" = 0 ]
    within 15 says '"event":"wait-ended"' cat "$D/seen"
}

@test "an advance of the epoch is reported as the cause" {
    holds a t/n/k
    watches --json
    lockctl epoch advance --yes --now --reason test
    within 15 changes_are outdated
}

@test "watch accepts one key, or a prefix of keys" {
    watches --json t/n/k
    lockrun --key t/n/k2 -- true
    lockrun --key t/n/k/deeper -- true
    lockrun --key t/n/k -- true
    within 15 changes_are granted released
    kill "$watcher"
    within 10 gone "$watcher"
    watches --json t/n/
    lockrun --key t/other/k -- true
    lockrun --key t/n/x -- true
    within 15 changes_are granted released
}

@test "--count ends the watch after that many changes" {
    watches --count 3 --json
    for i in 1 2 3; do lockrun --key t/n/k -- true; done
    wait "$watcher"
    changes_are granted released granted
}

@test "^C ends the watch, and leaves nothing behind" {
    holds a t/n/k
    before=$(ls -A "$D/store")
    set -m
    watches
    set +m
    [ "$(ls -A "$D/store")" = "$before" ]
    kill -INT "$watcher"
    within 10 gone "$watcher"
    [ "$(ls -A "$D/store")" = "$before" ]
}

@test "the watch ends if nobody reads its output any more" {
    lockctl watch --json t/n/k 2>/dev/null 3>&- > >(head -n 1 >"$D/seen" 3>&-) &
    watcher=$!
    pids+=("$watcher")
    within 10 gone "$watcher"
    [[ $(cat "$D/seen") == *'"event":"watching"'* ]]
}

@test "watch waits for a store that does not exist yet, and does not create it" {
    watches --json
    [ -z "$(ls -A "$D/store")" ]
    lockrun --key t/n/k -- true
    within 15 changes_are granted released
}

@test "each line of --json is a document with the same fields as in other commands" {
    watches --json
    holds a t/n/k --note n
    within 15 changes_are granted
    run tail -n 1 "$D/seen"
    [[ $output =~ ^\{\"event\":\"granted\",\"revision\":[0-9]+,\"at_ms\":[0-9]{13},\"kind\":\"hold\",\"key\":\"t/n/k\" ]]
    [[ $output == *"\"token\":\"$(token_of t/n/k)\""* ]]
    for field in mode class host pid program note since_ms session grant; do
        [[ $output == *"\"$field\":"* ]]
    done
}

@test "a narrow terminal hides the least important columns" {
    export COLUMNS=70
    watches
    lockrun --key t/n/k --note 'a long note that does not fit' -- true
    within 10 says released cat "$D/seen"
    run cat "$D/seen"
    [[ ${lines[0]} == *' t/n/k  pid '* && ${lines[0]} != *note* ]]
    [ "${#lines[0]}" -le 70 ]
}

@test "control characters in another user's note do not reach the terminal" {
    watches
    lockrun --key t/n/k --note $'x\e[2Jy' -- true
    within 10 says released cat "$D/seen"
    [[ $(cat "$D/seen") != *$'\e'* && $(cat "$D/seen") == *'x\x1b[2Jy'* ]]
}

@test "a prefix that no key can have is refused" {
    for what in t// 't/n k'; do
        run lockctl watch -- "$what"
        [ "$status" = 64 ]
    done
    run lockctl watch --count 0
    [ "$status" = 64 ]
}
