#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockctl epoch advance` with several arbiters: which locks it ends, and which leases
# it waits for.
load ../arbiter/arbiter
load ../arbiter/hosts
load etcd
load fleet

setup() {
    fleet_setup
    echo 'ttl: {min: 2s, default: 3s, max: 10m}' >classes/default.yaml
}
teardown() { fleet_teardown; }

option() { sed -n "s/^--$1=//p" one/m0.options; }
snapshot() { "$etcdctl" --endpoints="$etcd_urls" snapshot save snapshot &>/dev/null; }

restore() {
    etcd_kill one 0
    rm -r one/m0
    "$etcdutl" snapshot restore snapshot --name=m0 --data-dir=one/m0 \
        --initial-cluster="$(option initial-cluster)" \
        --initial-advertise-peer-urls="$(option listen-peer-urls)" &>/dev/null
    etcd_member one 0
    within 60 etcd_answers
}

is_sealed() { [[ $(at "$1" ask GET /readyz) == *sealed* ]]; }

# would_wait NAME LEAST MOST: succeed if an advance through that arbiter would wait between
# LEAST and MOST seconds.
would_wait() {
    [[ $(at "$1" lockctl epoch advance --dry-run --json) =~ \"waits_ms\":([0-9]+) ]] &&
        ((BASH_REMATCH[1] >= $2 * 1000 && BASH_REMATCH[1] <= $3 * 1000))
}

@test "after a restore and an advance, a renewal that names no hold gets 410" {
    local session
    fleet_start first second
    session=$(at first answers 201 POST /v1/locks/t/n/k '{"ttl_ms":600000}' | member session)
    snapshot
    restore
    within 60 is_sealed first
    at first lockctl epoch advance --now --yes --reason=restored
    within 30 is_ready second
    at first answers 410 PUT "/v1/sessions/$session"
    at second answers 410 PUT "/v1/sessions/$session"
}

@test "an advance waits for a lease that only another arbiter knows" {
    fleet_start ignorant knowing
    snapshot
    stop ignorant
    at knowing answers 201 POST /v1/locks/t/n/k '{"ttl_ms":240000}'
    stop knowing
    restore
    serve ignorant
    within 60 is_sealed ignorant
    would_wait ignorant 500 610
    [[ $(at ignorant lockctl epoch advance --dry-run) == *'cannot be asked'* ]]
    serve knowing
    within 60 would_wait ignorant 150 250
}

@test "an arbiter that cannot write its state grants no TTL that a crash would hide" {
    trap '' XFSZ
    fleet_start only
    snapshot
    at only answers 201 POST /v1/locks/t/n/first '{"ttl_ms":60000}'
    prlimit --pid "${arbiter_of[only]}" --fsize=0:
    at only answers 503 POST /v1/locks/t/n/longer '{"ttl_ms":240000}' | grep 'cannot write'
    at only answers 201 POST /v1/locks/t/n/same '{"ttl_ms":60000}'
    stop only KILL
    restore
    serve only
    within 60 is_sealed only
    would_wait only 20 61
}

@test "right after an advance, an arbiter still counts another as missing until it has seen that one rejoin" {
    fleet_start first second
    within 30 grep -E '"arbiters": ?2' first.state/*
    stop second
    at first lockctl epoch advance --now --reason=test --yes
    snapshot
    within 30 at first lockrun --key=t/n/lost -- true
    stop first
    serve second
    within 30 is_ready second
    at second answers 201 POST /v1/locks/t/n/k '{"ttl_ms":240000}'
    stop second KILL
    rm -r second.state
    restore
    serve first
    within 60 is_sealed first
    would_wait first 500 610
}

@test "an advance does not wait for an arbiter that was replaced before the snapshot" {
    fleet_start first second
    stop second KILL
    rm -r second.state
    serve second
    within 30 is_ready second
    snapshot
    restore
    within 60 is_sealed first
    within 60 would_wait first 0 10
}

@test "an arbiter that cannot register in a full etcd does not let an open class run without a lock" {
    declared 'quorum_loss: open' >classes/soft.yaml
    fleet_start only
    enroll web1 only
    on web1 lockrun --class=soft --key=t/n/k -- true
    stop only
    rm -r only.state
    curl -fsS "$etcd_urls/v3/maintenance/alarm" \
        -d '{"action":"ACTIVATE","memberID":"1","alarm":"NOSPACE"}'
    serve only
    exits 69 'out of space' on web1 lockrun --class=soft --key=t/n/k -- touch ran
    [ ! -e ran ]
}
