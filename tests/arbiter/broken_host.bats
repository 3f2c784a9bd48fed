#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests a cron line that is installed on several hosts and fails on the host that gets the
# lock. The other hosts skip the run silently, and that must not hide the failure.
load arbiter
load hosts

setup() {
    arbiter_setup
    cd "$D"
    at_noon
    hosts_start broken sound
    # Both hosts run the job by the same path, as they would from a crontab.
    touch job.sh
    chmod +x job.sh
}
teardown() { arbiter_teardown; }

job_is() { printf '%s\n' "$@" >job.sh; }
line() { on "$1" lockrun --class=batch --once-per=day "${@:2}" -- ./job.sh; }
is_a_duplicate() {
    run line sound "$@"
    [ "$status:$output" = 75: ]
}
is_reported() { within 30 exits 1 "$1" on sound lockctl jobs --check; }

@test "a failed job remains the last run after other hosts have skipped it as a duplicate" {
    local options=(--output-on-failure --expect-every=1h --on-failure='echo >>hooks')
    job_is '#!/bin/sh' 'exit 3'
    exits 3 'printed nothing: exited with 3' line broken "${options[@]}"
    is_a_duplicate "${options[@]}"
    [ "$(wc -l <hooks)" = 1 ]
    is_reported 'exit 3'
    exits 0 cert:broken on sound lockctl history --failed
}

@test "a job that fails silently, without any reporting options, also remains the last run" {
    job_is '#!/bin/sh' 'kill -9 $$'
    exits 137 '' line broken
    is_a_duplicate
    is_reported job.sh
}

@test "a job whose lockrun was killed is reported" {
    job_is '#!/bin/sh' 'echo $PPID >guardian; exec sleep 300'
    line broken --ttl=5s 3>&- &
    within 20 test -s guardian
    is_a_duplicate
    kill -9 $(ps -o ppid= -p "$(cat guardian)")
    is_reported job.sh
}

@test "a host that cannot start the job says so each time, and stays in the history" {
    job_is '#!/no/such/shell'
    ! line broken 2>mail || false
    grep job.sh mail
    is_reported job.sh
    job_is '#!/bin/sh' 'touch ran'
    line sound
    [ -e ran ]
    within 30 exits 0 cert:broken on sound lockctl history --failed
}
