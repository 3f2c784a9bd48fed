#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockctl acquire`, which takes a lock for a shell script.
load kinds

setup() { lockrun_setup; }

# Succeeds if the background process (holdfast-watch) that this test's `lockctl acquire` has
# started is gone. That process must end when the script that acquired the lock ends.
no_watcher() {
    local pid
    for pid in $(grep -lsx holdfast-watch /proc/[0-9]*/comm); do
        [ ! "${pid%comm}cwd" -ef "$D" ] || return 1
    done
}
teardown() {
    local status=0
    [ -z "${script-}" ] || gone "$script" || kill -9 "$script"
    within 60 no_watcher || status=1
    lockrun_teardown && return $status
}

its_lockrun() { lockctl show t/n/k | sed -n 's/^holder .*, pid \([0-9]*\),.*/\1/p'; }
its_keeper() { lockctl show t/n/k | sed -n 's/.* \([0-9]*\) holdfast-keeper.*/\1/p'; }

@test "an acquired key is free after release, or when the script is killed" { acquire_and_release; }

@test "if acquire fails, the eval of its output fails too" {
    holds a t/n/k
    exits 75 'is held by' sh -c 'eval "$(lockctl acquire t/n/k --pid=$$)"'
    exits 64 'needs --pid' sh -c 'eval "$(lockctl acquire t/n/k)"'
    exits 64 'missing argument' sh -c 'eval "$(lockctl acquire $unset --pid=$$)"'
    exits 64 'no such option' sh -c 'eval "$(lockctl acquire t/n/k --typo --pid=$$)"'
    exits 64 'ttl' lockctl acquire t/n/k --pid=$$ --ttl=soon
    exits 64 'only lockctl acquire' lockctl keeper
}

@test "acquire keeps no pipe of its caller open, and prints JSON" {
    exits 0 '"LOCK_SLOT":"1"}' timeout 60 sh -c \
        'echo "$(lockctl acquire t/n/k --slots=2 --json --pid=$$ 2>&1 7>&1 <&-)"'
    "${L[@]}" --slots=1 -w 1m true
}

# bats test_tags=embedded:files
@test "values are quoted for the shell" {
    store="$D/store/it's \$(false)"
    exits 0 "$store" sh -c 'eval "$(lockctl acquire k --pid=$$ --store="$0")"
        echo "$LOCK_STORE"' "$store"
}

@test "a script that ends while it waits leaves the queue" {
    holds a t/n/k
    script : -w 10m
    within 60 says '"waiting":1' lockctl show t/n/k --json
    kill -9 "$script"
    within 60 says '"waiting":0' lockctl show t/n/k --json
}

@test "the script gets SIGTERM from lockrun, and SIGKILL with its keeper" {
    script 'trap "touch termed" TERM'
    within 60 test -s lock
    kill "$(its_lockrun)"
    appears termed
    exits 75 'is held' "${L[@]}" -n true
    kill -9 "$(its_keeper)"
    within 60 gone "$script"
}

@test "no stray signal leaves the script running without its key" {
    local watcher group
    script 'trap "touch termed" TERM'
    within 60 test -s lock
    read -r _ _ _ watcher group _ <"/proc/$(its_lockrun)/stat"
    within 60 grep -qx holdfast-watch "/proc/$watcher/comm"
    kill -HUP "$watcher"
    kill -USR1 "$(its_keeper)"
    kill -TERM "$(its_keeper)"
    appears termed
    kill -9 -- "-$group"
    within 60 gone "$script"
}

@test "the script is ended when the lease is lost" {
    script 'trap "" TERM' --ttl 10s
    within 60 test -s lock
    lockctl epoch advance --now --yes --reason test
    within 60 gone "$script"
    ended "$script"
    [ "$status" = 137 ]
    within 60 grep -q 'job has ended' err
}

@test "release does not take the keeper of an inner hold for that of a job" {
    exits 75 'still running' "${L[@]}" -- sh -c 'lockctl acquire inner --pid=$$ >/dev/null
        lockctl release t/n/k --token=$LOCK_TOKEN'
}
