#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests one crontab line on three enrolled hosts, with two arbiters of one cluster.
load ../arbiter/arbiter
load ../arbiter/hosts
load etcd
load fleet

setup() { fleet_setup; }
teardown() {
    rm -f "$D/stay"
    fleet_teardown
}

has_runs() { [ "$(wc -l <runs)" -ge "$1" ]; }

@test "with --class=batch a line never overlaps, also across a failover; without, it runs on each host" {
    local host job jobs=()
    fleet_start first second
    for host in web1 web2 web3; do enroll $host first second; done
    printf '%s\n' '#!/bin/sh' 'mkdir running || echo >>overlaps' 'echo >>runs' \
        'while [ -e stay ]; do sleep 0.05; done' 'rmdir running || :' >job.sh
    chmod +x job.sh

    touch stay runs
    for host in web1 web2 web3; do
        on $host lockrun --class=batch --once-per=off -w 5m -- ./job.sh nightly 3>&- &
        jobs+=($!)
    done
    within 60 has_runs 1
    within 60 at second has_waiters 2
    stop first KILL
    for host in web1 web2 web3; do
        exits 75 ') on web' on $host lockrun --class=batch --once-per=off -- ./job.sh nightly
    done
    [ "$(wc -l <runs)" = 1 ]
    rm stay
    for job in "${jobs[@]}"; do wait "$job"; done
    [ "$(wc -l <runs)" = 3 ]
    [ ! -e overlaps ]

    touch stay
    jobs=()
    for host in web1 web2 web3; do
        on $host lockrun -- ./job.sh nightly 2>/dev/null 3>&- &
        jobs+=($!)
    done
    within 60 has_runs 6
    rm stay
    for job in "${jobs[@]}"; do wait "$job"; done
    [ "$(wc -l <overlaps)" = 2 ]
}
