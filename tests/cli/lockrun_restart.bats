#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockrun --restart`, which runs the job again whenever it ends.
load lockrun

setup() { lockrun_setup; }
teardown() { lockrun_teardown; }

has_lines() { [ -e "$1" ] && [ "$(wc -l <"$1")" -ge "$2" ]; }

@test "each run has a new token, the pause grows, no process or descriptor leaks, and a signal ends the pause" {
    begins --restart -- sh -c 'echo $LOCK_TOKEN >>tokens; exit 3'
    within 30 has_lines err 3
    [[ $(sed -n 3p err) == 'lockrun: this run ended with 3; asking for the lock again in '[23]*s ]]
    sort -nu tokens | cmp - tokens
    # What stays is the signalfd, and with an arbiter the timerfd that reports steps of the clock.
    kept=$((1 ${HF_THROUGH_ARBITER:++ 1}))
    is_bare() { [ -z "$(children_of "$started")" ] && [ "$(ls -l "/proc/$started/fd" | grep -c 'anon_inode\|cgroup\|/store\|lease')" = $kept ]; }
    within 20 is_bare
    "${L[@]}" -w 30 -- true
    kill "$started"
    within 20 gone "$started"
}

@test "the collectors of --output-on-failure do not accumulate as zombies" {
    begins --restart --output-on-failure -- sh -c 'echo $$ >>pids; exit 3'
    within 30 has_lines pids 3
    # The collector sends no SIGCHLD, so the last run's collector may remain a zombie until
    # the pause between two runs ends.
    has_one_child_at_most() { [ "$(children_of "$started" | wc -w)" -le 1 ]; }
    within 20 has_one_child_at_most
    kill "$started"
    within 20 gone "$started"
}

@test "--restart waits for the key, and goes on after a reload or a killed job, but not after SIGTERM" {
    holds a t/n/k
    holder=$started
    begins --restart -- sh -c 'trap "touch reloaded" HUP; trap "exit 0" TERM
        echo $$ >>pids; while :; do sleep 0.05; done'
    within 20 says '"waiting":1,' lockctl show t/n/k --json
    # N21: a reload that is sent to all hosts leaves a standby alone.
    for signal in HUP USR1 USR2; do kill -$signal "$started"; done
    ends a "$holder"
    within 20 has_lines pids 1
    [ ! -e reloaded ]
    kill -HUP "$started"
    appears reloaded
    kill -9 "$(cat pids)"
    within 20 has_lines pids 2
    kill "$started"
    ended "$started"
    [ "$status" = 0 ]
    is_free
}

@test "the worker of a service that has crashed is ended, and the service runs again" {
    begins --restart -- sh -c 'sleep 300 & echo $! >>workers; echo $$ >>pids; exec sleep 300'
    within 20 has_lines pids 1
    kill -9 "$(cat pids)"
    within 20 has_lines pids 2
    gone "$(head -n 1 workers)"
}

@test "after a lost lease the job is started again" {
    begins --restart --ttl 5s -- sh -c 'echo $$ >>pids; exec sleep 300'
    within 20 has_lines pids 1
    lockctl epoch advance --yes --now --reason test
    within 30 has_lines pids 2
    gone "$(head -n 1 pids)"
    grep 'this run ended with 79' err
}

@test "--restart gives up on errors that a person has to correct" {
    runs timeout 20 "${L[@]}" --restart -- ./none
    [ "$status" = 127 ]
    runs timeout 20 "${L[@]}" --restart --class=none -- true
    [ "$status" = 78 ]
    runs timeout 20 "${L[@]}" --restart --leftover=leave -- true
    [ "$status" = 64 ]
    runs timeout 20 "${L[@]}" --restart --leftover=wait -- true
    [ "$status" = 64 ]
}
