#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests two real arbiters under one ordinary fault at a time. The simulator also finds these
# bugs; tests/sim/fleet/mutants plants most of them.
load ../arbiter/arbiter
load ../arbiter/hosts
load etcd
load fleet

setup() { fleet_setup; }
teardown() { fleet_teardown; }

@test "an arbiter that is cut off from etcd does not serve the old rules of a class" {
    declared 'key: site/backups/old' >classes/backup.yaml
    fleet_start cut healthy
    enroll web1 cut healthy
    cut_link cut
    declared 'key: site/backups/new' >classes/backup.yaml
    at healthy lockctl policy apply
    [ "$(on web1 lockrun --class=backup -- printenv LOCK_KEY)" = site/backups/new ]
}

# The arbiter needs 8 s to conclude that it is cut off. A slow link never gets that far.
@test "an arbiter whose policy may be outdated does not say that a new class is unknown" {
    fleet_start cut healthy
    cut_link cut
    declared 'key: site/backups/new' >classes/backup.yaml
    at healthy lockctl policy apply
    sleep 3.1
    at cut answers 503 GET /v1/classes/backup
    heal_link cut
    within 30 at cut answers 200 GET /v1/classes/backup
    within 30 at cut answers 404 GET /v1/classes/misspelt
}

@test "the copy of a request that was stuck at another arbiter takes no key" {
    fleet_start cut healthy
    enroll web1 cut healthy
    cut_link cut
    on web1 lockrun --key=t/n/k -- true
    heal_link cut
    within 60 at cut lockrun --key=t/n/other -- true
    on web1 lockrun --key=t/n/k -- true
    [ "$(at healthy lockctl history t/n/k | grep -c cert:web1)" = 2 ]
}

@test "a grant that arrives after its client has given up is taken back" {
    fleet_start only
    at only lockrun --key=t/n/k -- true
    cut_link only
    at only answers 503 POST /v1/locks/t/n/k '{"ttl_ms":300000}'
    sleep 12 # long enough for the first attempt to take the grant back to fail
    heal_link only
    within 30 is_ready only
    within 30 at only lockrun --key=t/n/k -- true
}

@test "a request that a proxy repeats after its job has ended takes no key" {
    local request='{"grant":"00000000000000000000000000000007"}' token
    fleet_start first second
    token=$(at first answers 201 POST /v1/locks/t/n/k "$request" | member token)
    at first answers 204 DELETE "/v1/locks/t/n/k?token=$token&outcome=exit"
    at first answers 400 POST /v1/locks/t/n/k "$request"
    # This query waits until the second arbiter's audit history is up to date. Afterwards
    # that arbiter has certainly seen the release.
    at second lockctl history t/n/k
    at second answers 400 POST /v1/locks/t/n/k "$request"
    grep 'has ended' body
    at second lockrun --key=t/n/k -- true
}

@test "an idle arbiter in front of a slow etcd refuses nobody" {
    local n
    link_fault=far fleet_start only
    enroll web1 only
    for n in 1 2 3 4 5 6; do
        holds web1 --key=t/n/long$n --ttl=9s
        rm began
    done
    for n in 1 2 3; do at only answers 201 POST /v1/locks/t/n/k$n '{}'; done
    lacks only.log overloaded
}

@test "arbiters that restart in turn do not keep the key of a dead holder" {
    local name
    fleet_start first second
    at first answers 201 POST /v1/locks/t/n/k '{"ttl_ms":8000}'
    SECONDS=0
    until at first lockrun --key=t/n/k -- true; do
        ((SECONDS < 40))
        for name in first second; do
            stop $name
            serve $name
            within 30 is_ready $name
        done
    done
}

@test "an arbiter that restarts every second does not keep the key of a killed arbiter's dead holder" {
    fleet_start only
    at only answers 201 POST /v1/locks/t/n/k '{"ttl_ms":8000}'
    stop only KILL
    SECONDS=0
    while :; do
        serve only
        within 30 is_ready only
        sleep 0.7 # too short to declare the killed arbiter dead and adopt its leases
        ! at only lockrun --key=t/n/k -- true || break
        ((SECONDS < 40))
        stop only
    done
}

@test "an arbiter that cannot end a lease loses it to another, although its heartbeats would arrive" {
    link_fault=no-ends fleet_start stuck healthy
    touch "drop.${link_of[stuck]}"
    at stuck answers 201 POST /v1/locks/t/n/k '{"ttl_ms":5000}'
    at healthy lockrun -w 40s --key=t/n/k -- true
}

# The record of a withdrawal has a fixed-term lease of 20 minutes. An arbiter that starts
# later does not know how much of that has passed. Each arbiter that stops writes down how
# much is left by its own timer.
@test "restarts do not prolong a fixed-term lease" {
    left_is_at_most() {
        "$etcdctl" --endpoints="$etcd_urls" get --prefix '' | grep -a '"ttl_ms":1200000' | tee record
        [[ $(<record) =~ \"left_ms\":([0-9]+) ]] && ((BASH_REMATCH[1] <= $1))
    }
    fleet_start first late
    stop late
    at first answers 204 PUT /v1/withdrawn/t/n/k "{\"grant\":\"$(printf %032d 7)\"}"
    sleep 14
    for _ in 1 2 3; do
        serve late
        within 30 is_ready late
        stop late
    done
    left_is_at_most 1200000
    stop first
    left_is_at_most $((1200000 - 13000))
}
