#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests lockrun when the lock is taken: waiting, exit statuses, and the message about the
# holder.
load lockrun

setup() { lockrun_setup; }
teardown() { lockrun_teardown; }

@test "one line names program, pid, user, host, start, note, and a command for details" {
    holds a t/n/k --note 'nightly work'
    runs "${L[@]}" -n -- touch ran
    [ "$status" = 75 ]
    [ ! -e ran ]
    [ "${#lines[@]}" = 1 ]
    [[ $output =~ ^lockrun:\ t/n/k\ is\ held\ by\ /[^\ ]*sh\ \(pid\ $started,\ user\ $(id -un)\)\ on\ $(uname -n)\ since ]]
    [[ $output =~ since\ 20[0-9][0-9]-[0-9-]{5}T[0-9:]{8}Z\ \([0-9]+s\ ago\) ]]
    [[ $output == *', note "nightly work"'* ]]
    [[ $output == *"; for details: lockctl --store=$HOLDFAST_STORE show t/n/k" ]] ||
        [[ $output == *"; for details: lockctl show t/n/k" ]]
    ends a "$started"
}

@test "the message has the local time, and a run that gets its key reads no time zone" {
    export TZ=NST3:30
    holds a t/n/k
    runs "${L[@]}" -n --on-busy 'echo $LOCK_HOLDER_SINCE >told' -- true
    within 30 grep -q 'Z$' told
    [[ $output == *" since $(date -d "$(cat told)" +%FT%T)-03:30 ("* ]]
    mkfifo zone # opening this as a time zone file would block
    TZ=:$D/zone timeout -s KILL 60 lockrun --key t/n/free -- true
}

@test "all messages about one holder give the same start time" {
    holds a t/n/k
    since=$(lockctl show --json t/n/k | grep -oP '"since_ms":\K\d+')
    since=$(date -u -d "@${since%???}" +%FT%TZ)
    for i in {1..10}; do
        runs "${L[@]}" -n --on-busy 'echo $LOCK_HOLDER_SINCE "$LOCK_REASON" >told' -- true
        [[ $output == *" since $since ("* ]] || { echo "$since: $output"; false; }
        within 10 grep -q "^$since t/n/k is held by .* since $since (" told
        rm told
        sleep 0.1
    done
    ends a "$started"
}

@test "the command for details that the message suggests works" {
    holds a t/n/k
    runs lockrun "--store=$HOLDFAST_STORE" -n --key t/n/k -- true
    runs ${output##*; for details: }
    [ "$status" = 0 ]
    [[ $output == *t/n/k* ]]
    ends a "$started"
}

@test "arguments of the holder's command are not shown, except the script of a shell" {
    mkfifo ready end
    printf 'echo >ready\nread -r x <end\n' >work.sh
    begins -- sh work.sh --password=hunter2
    read -r _ <ready
    runs "${L[@]}" -n -- true
    [ "$status" = 75 ]
    [[ $output != *hunter2* ]]
    [[ $output == *'sh work.sh (pid '* ]]
    echo >end
    ended "$started"
}

@test "the message is escaped and limited in length, whatever the name of the holder's command" {
    name=$'job\e[31m\n\xff'
    mkdir "$(printf 'd%.0s' {1..200})"
    cd d*
    printf '#!/bin/sh\necho >"%s/ready"; read -r x <"%s/end"\n' "$D" "$D" >"$name"
    chmod +x "$name"
    mkfifo "$D/ready" "$D/end"
    begins --note $'a\rb\xe2\x80\xaec' -- "./$name"
    read -r _ <"$D/ready"
    runs "${L[@]}" -n -- true
    [ "$status" = 75 ]
    [ "${#lines[@]}" = 1 ]
    [ "${#output}" -lt 700 ]
    [[ $output != *$'\e'* && $output != *$'\r'* && $output != *$'\xe2\x80\xae'* ]]
    [[ $output == *'/job\x1b[31m\n? (pid '* ]]
    echo >"$D/end"
    ended "$started"
}

@test "busy gives 75 with -n, 0 and no output with --skip, or the status of -E; the job never runs" {
    holds a t/n/k
    for row in '75 1 -n' '0 0 -n --skip' '0 1 -n -E 0' '99 1 -n -E 99' \
        '0 0 -w 0.2 --skip' '75 1 -w 0.2' '99 1 -w 0.2 -E 99' '75 1'; do
        read -r wanted said words <<<"$row"
        status=0
        "${L[@]}" $words -- touch ran >out 2>err || status=$?
        [ "$status" = "$wanted" ] || { echo "$row: $status"; false; }
        [ ! -s out ]
        [ "$(wc -l <err)" = "$said" ]
    done
    [ ! -e ran ]
    ends a "$started"
    for words in -n '-n --skip' '-n -E 9' ''; do
        runs "${L[@]}" $words -- sh -c 'exit 3'
        [ "$status" = 3 ]
    done
}

@test "a wait that times out gives 75, and not before its time" {
    holds a t/n/k
    before=$EPOCHREALTIME
    runs "${L[@]}" -w 1 -- touch ran
    after=$EPOCHREALTIME
    [ "$status" = 75 ]
    [ ! -e ran ]
    # Check only the minimum: how much longer it takes depends on the load.
    [ $((${after/./} - ${before/./})) -ge 1000000 ]
    ends a "$started"
}

@test "without -w the wait time comes from the class" {
    declared 'wait: {default: 60s, max: 1h}' >"$D/classes/patient.yaml"
    reload_classes
    holds a t/n/k
    holder=$started
    lockrun --class patient --key t/n/k -- touch ran 3>&- &
    started=$!
    pids+=("$started")
    within 10 says '"waiting":1,' lockctl show t/n/k --json
    ends a "$holder"
    ended "$started"
    [ "$status" = 0 ]
    [ -e ran ]
}

@test "-w forever waits for as long as the class allows" {
    declared 'wait: {default: 0s, max: 1s}' >"$D/classes/hasty.yaml"
    reload_classes
    holds a t/n/k
    runs lockrun --class hasty --key t/n/k -w forever -- touch ran
    [ "$status" = 75 ]
    runs lockrun --class hasty --key t/n/k -w 2s -- touch ran
    [ "$status" = 64 ]
    [ ! -e ran ]
    holder=$started
    lockrun --key t/n/k -w forever -- touch ran 3>&- &
    started=$!
    pids+=("$started")
    within 10 says '"waiting":1,' lockctl show t/n/k --json
    ends a "$holder"
    ended "$started"
    [ "$status" = 0 ]
    [ -e ran ]
}

@test "-w with --verbose prints the holder once at the start" {
    holds a t/n/k --note first
    first=$started
    begins -w forever --verbose -- touch ran
    watcher=$started
    within 10 grep -q 'waiting: t/n/k is held by .* note "first"' err
    ends a "$first"
    ended "$watcher"
    [ "$(grep -c 'waiting: ' err)" = 1 ]
    [ "$status" = 0 ]
    [ -e ran ]
}

@test "after a skipped run, -E keeps what follows && from running" {
    holds a t/n/k
    for words in '--skip -E 3' '-E 3 --skip'; do
        runs "${L[@]}" -n $words -- touch ran
        [ "$status" = 3 ]
        [ -z "$output" ]
    done
    # Use the lockrun options that the manual gives as the equivalent of `flock -n F prune
    # && create`.
    line=$(sed -n 's/^\.It flock -n F cmd Ta lockrun \(.*\) --key=NAME -- cmd$/\1/p' \
        "$HF_SRC/man/lockrun.1.in")
    [ -n "$line" ]
    # shellcheck disable=SC2086
    "${L[@]}" $line -- true && touch ran
    [ ! -e ran ]
}

@test "--verbose reports the holder only if lockrun waits, and does not make it wait" {
    holds a t/n/k
    runs "${L[@]}" --verbose -w 4 -- touch ran
    [ "$status" = 75 ]
    [[ $output == *'lockrun: waiting: t/n/k is held by '*'gave up waiting (next in line)'* ]]
    runs "${L[@]}" --verbose -- touch ran
    [ "$status" = 75 ]
    [[ $output != *waiting:* ]]
    [ ! -e ran ]
}

@test "a wait that times out reports its place in the queue" {
    holds a t/n/k
    waits b t/n/k
    runs "${L[@]}" -w 0.3 -- true
    [ "$status" = 75 ]
    [[ $output == *'(number 2 in line)'* ]]
    # A run that does not wait has no place in the queue, so it reports only the number of
    # waiters.
    runs "${L[@]}" -n -- true
    [ "$status" = 75 ]
    [[ $output == *'; 1 waiting;'* ]]
    runs "${L[@]}" -- true
    [ "$status" = 75 ]
    [[ $output == *'; 1 waiting;'* ]]
}

@test "a holder in another pid namespace is reported as such" {
    unshare -Urpf --mount-proc true 2>/dev/null || skip 'no user namespaces here'
    mkdir ns
    mkfifo ready end
    unshare -Urpf --mount-proc lockrun "--store=$D/ns/db" --key t/n/k -- \
        sh -c 'echo >ready; read -r x <end' 3>&- &
    outer=$!
    pids+=("$outer")
    read -r _ <ready
    runs unshare -Urpf --mount-proc lockrun "--store=$D/ns/db" -n --key t/n/k -- true
    [ "$status" = 75 ]
    [[ $output == *'(pid 1 in another pid namespace,'* ]]
    echo >end
    wait "$outer"
}

@test "shared holders keep an exclusive one out, and are reported as shared" {
    declared 'mode: shared' >"$D/classes/both.yaml"
    reload_classes
    holds a t/n/k --class both -s
    runs lockrun --class both --key t/n/k -n -s -- true
    [ "$status" = 0 ]
    runs lockrun --class both --key t/n/k -n -- true
    [ "$status" = 75 ]
    [[ $output == *'is held (shared) by'* ]]
    ends a "$started"
    declared 'mode: exclusive' >"$D/classes/alone.yaml"
    reload_classes
    runs lockrun --class alone --key t/n/k -s -- touch ran
    [ "$status" = 77 ]
    [[ $output == *'exclusive'* ]]
    [ ! -e ran ]
}

queued() { [ "$(lockctl ls --waiting --json t/n/k | grep -o '"place":' | wc -l)" = "$1" ]; }
@test "a wait that times out while a killed holder's job is ending does not start again" {
    begins --grace 10s -- sh -c 'trap "" TERM; : >up; until [ -e end ]; do sleep 0.02; done'
    holder=$started
    appears up
    begins -w 1h -- sleep 300
    first=$started
    within 20 queued 1
    begins -w 12s -- touch ran
    second=$started
    within 20 queued 2
    kill -9 "$holder"
    # The second waiter's time runs out, and it leaves the queue. Because the holder's
    # lockrun was killed, the waiter then waits up to half a second more for the holder's
    # job to end. Let that job end within this time.
    within 30 queued 1
    : >end
    within 9 gone "$second"
    ended "$second"
    [ "$status" = 75 ]
    [ ! -e ran ]
    kill "$first"
    ended "$first"
}
