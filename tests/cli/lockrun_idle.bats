#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that waiting costs no CPU time: neither lockrun nor its guardian may poll in a busy
# loop, whatever they wait for.
load lockrun

setup() { lockrun_setup; }
teardown() { lockrun_teardown; }

# The CPU time that a process has used so far, in ticks of 1/100 s.
ticks_of() {
    local stat
    stat=$(cat "/proc/$1/stat") || return
    set -- ${stat##*) }
    echo $((${12} + ${13}))
}

# sleeps: check that the lockrun $started and its guardian each use less than a tenth of a
# processor.
sleeps() {
    local both=("$started") pid before=() at=0
    for pid in $(children_of "$started"); do
        [[ $(cat "/proc/$pid/comm") != holdfast-guard ]] || both+=("$pid")
    done
    for pid in "${both[@]}"; do
        before+=("$(ticks_of "$pid")")
    done
    sleep 1.5
    for pid in "${both[@]}"; do
        [ "$(($(ticks_of "$pid") - before[at++]))" -lt 15 ] ||
            { echo "$(cat "/proc/$pid/comm") is busy"; return 1; }
    done
}
told() { within 10 grep -q "$1" err; }
# works OPTION...: start lockrun, as root or as user $AS, and wait until its job has
# created the file `up`.
works() {
    rm -f up
    # shellcheck disable=SC2086
    ${AS-} lockrun --key t/n/k "$@" 2>err 3>&- &
    started=$!
    pids+=("$started")
    appears up
}

job_runs() {
    works -- sh -c 'echo >up; exec sleep 300'
    sleeps
    kill "$started"
    ended "$started"
}
@test "lockrun uses no CPU while a job runs" { with_and_without job_runs; }

leftovers_run() {
    works -- sh -c 'setsid sh -c "echo \$\$ >up; exec sleep 300" & while [ ! -s up ]; do sleep 0.01; done'
    told 'still running'
    sleeps
    kill "$(cat up)"
    ended "$started"
}
@test "lockrun uses no CPU while it waits for leftover processes" { with_and_without leftovers_run; }

deaf_job() {
    works -- sh -c 'trap "" TERM; echo >up; exec sleep 300'
    kill "$started"
    sleeps
    kill -9 "$started"
    ended "$started"
}
@test "lockrun uses no CPU while a job ignores SIGTERM" { with_and_without deaf_job; }

its_guardian() {
    works --grace 10s -- sh -c 'trap "" TERM; echo $$ >up; exec sleep 300'
    guardian=$(pgrep -P "$started" -x holdfast-guard)
    kill -9 "$started"
    ended "$started"
    started=$guardian
    sleeps
    kill -9 "$(cat up)"
    within 10 gone "$guardian"
}
@test "the guardian of a killed lockrun uses no CPU while it waits for the grace period" {
    with_and_without its_guardian
}

@test "lockrun uses no CPU while it waits in the queue, with or without --verbose" {
    holds h t/n/k
    starts a --key t/n/k -w 60 -- true
    within 10 says '"waiting":1,' lockctl show t/n/k --json
    sleeps
    kill "$started"
    begins -w forever --verbose -- true
    told 'waiting: '
    sleeps
    kill "$started"
    echo >"$D/h.end"
}

stopped_job() {
    works -- sh -c 'echo >up; exec sleep 300'
    kill -TSTP "$started"
    sleep 0.3
    sleeps
    kill -CONT "$started"
    kill "$started"
    ended "$started"
}
@test "lockrun uses no CPU while the job is stopped" { with_and_without stopped_job; }

@test "lockrun uses no CPU while it waits for an --on-busy line" {
    holds h t/n/k
    works -n --on-busy 'echo >up; sleep 20' -- true
    sleeps
    kill "$started"
    echo >"$D/h.end"
}

@test "lockrun uses no CPU while it cannot renew the lease because the store is missing" {
    works --ttl 30s -- sh -c 'echo >up; exec sleep 300'
    break_store
    sleep 11
    sleeps
    mend_store
    kill "$started"
}

@test "lockrun uses no CPU while it waits because of --jitter" {
    starts a --key t/n/k --jitter 24h -- true
    sleep 0.3
    sleeps
    kill "$started"
}
