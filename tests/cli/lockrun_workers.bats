#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that a signal which ends the command also ends the job's other processes before the
# key is released, even a worker that looks like a daemon. This must hold whether the signal
# is sent to lockrun, to its process group or to every process.
load lockrun

setup() {
    lockrun_setup
    command -v python3 >/dev/null || skip 'no python3 here'
    WORKER=$BATS_TEST_DIRNAME/detached-worker.py
}
teardown() { lockrun_teardown; }

# leads ARGUMENT...: starts lockrun in a process group of its own, and waits until the job
# runs. Sets $started.
leads() {
    rm -f up cleaned
    setsid env --default-signal=INT,QUIT lockrun --key t/n/k --verbose "$@" 2>err 3>&- &
    started=$!
    pids+=("$started")
    appears up
}

# Sends the signal $1 to lockrun and its descendants. lockrun is stopped meanwhile, so that
# the result does not depend on how quickly the signals follow each other.
signal_every_process() {
    local all
    all=$(tree_of "$started")
    kill -STOP "$started"
    kill -s "$1" $all
    kill -CONT "$started"
}

# ends_worker_first STATUS: lockrun exits with STATUS, after the worker has got one SIGTERM
# and has cleaned up.
ends_worker_first() {
    ended "$started"
    [ "$status:$(cat cleaned)" = "$1:SIGTERM" ] || { echo "status $status"; cat cleaned err; false; }
}

@test "a signal that kills the command ends a detached worker, through lockrun or its group" {
    for target in '' -; do
        for name in TERM INT HUP ALRM; do
            leads -- python3 "$WORKER"
            kill -s "$name" -- "$target$started"
            ends_worker_first $((128 + $(kill -l "$name")))
        done
    done
}

@test "a command that handles SIGTERM or SIGINT, quickly or slowly, does not leave its worker behind" {
    for target in '' -; do
        for name in TERM INT; do
            for seconds in 0 0.3; do
                leads -- python3 "$WORKER" "$seconds"
                kill -s "$name" -- "$target$started"
                ends_worker_first 1
            done
        done
    done
}

@test "after SIGTERM to every process, lockrun waits for a detached worker" {
    leads -- python3 "$WORKER" 0.3
    signal_every_process TERM
    ended "$started"
    [ "$status" = 1 ]
    grep -q SIGTERM cleaned
}

@test "after another signal to every process, a detached worker that survives it gets SIGTERM" {
    for name in INT HUP; do
        leads -- python3 "$WORKER" 0.3
        signal_every_process "$name"
        ended "$started"
        [ "$(<cleaned)" = "SIG$name SIGTERM" ]
    done
}

@test "a second signal does not hide the signal that killed the command" {
    for second in WINCH URG; do
        leads -- python3 "$WORKER"
        # While lockrun is stopped both signals stay pending, so that they arrive together.
        kill -STOP "$started"
        kill -ALRM "$started"
        kill -s "$second" "$started"
        kill -CONT "$started"
        ended "$started"
        [ "$status" = 142 ]
        grep -q SIGTERM cleaned || { echo "$second:"; cat err; false; }
    done
}

@test "SIGTERM while lockrun waits for a leftover process also ends a detached worker first" {
    for target in '' -; do
        leads -- sh -c 'python3 "$1" & echo $! >command; sleep 300 &
            until [ -e stop ]; do sleep 0.05; done; kill -9 $(cat command); exit 3' x "$WORKER"
        touch stop
        within 10 grep -q 'still running' err
        rm stop
        kill -TERM -- "$target$started"
        ends_worker_first 3
    done
}

@test "--restart ends if a signal has killed the command, even if another signal followed" {
    leads --restart -- sh -c 'trap "" USR2; touch up; exec sleep 300'
    kill -STOP "$started"
    kill -HUP "$started"
    kill -USR2 "$started"
    kill -CONT "$started"
    within 10 gone "$started"
    ended "$started"
    [ "$status" = 129 ]
}

@test "--restart ends if a wrapper reports with 128+n that the signal has killed its child" {
    leads --restart -- sh -c 'trap "exit 129" HUP; touch up; while :; do sleep 0.05; done'
    kill -HUP "$started"
    within 10 gone "$started"
    ended "$started"
    [ "$status" = 129 ]
}

@test "SIGINT after the command's exit ends a background command that ignores SIGINT" {
    leads -- sh -c 'sleep 300 & touch up'
    within 10 grep -q 'still running' err
    kill -INT "$started"
    within 10 gone "$started"
    ended "$started"
    [ "$status" = 130 ]
}

@test "a process that starts after SIGTERM to the group is ended too" {
    leads --grace=1s -- sh -c 'trap "sleep 300 & exit 3" TERM; touch up; while :; do sleep 0.05; done'
    kill -TERM -- "-$started"
    within 10 gone "$started"
    ended "$started"
    [ "$status" = 3 ]
}
