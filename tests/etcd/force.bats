#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Force-release on a real etcd cluster.
load ../arbiter/arbiter
load ../arbiter/force
load etcd

serve() {
    arbiter_run --store="etcd:$etcd_urls" --listen="unix:$1" --classes="$D/classes" \
        --config="$D/arbiter.yaml"
}

setup() {
    arbiter_setup
    etcd_find || skip 'there is no etcd; ./dev deps --peers gets it'
    force_setup
    etcd_cluster one 1
    serve "$socket"
    first_epoch
}
teardown() {
    force_teardown
    arbiter_teardown
    etcd_end
}

@test "two persons at two arbiters free the key of a stuck job" {
    serve "$D/second"
    two_terminals "unix:$D/second"
}

@test "a fenced key is free at once, and events, history and log say why" {
    fenced_at_once
}

@test "an approval that comes after the hold has changed is refused" {
    late_approval
}

@test "a revoked holder that goes on renewing loses the key with its lease" {
    stubborn_holder
}

@test "J45: two persons free a key that --hold-min keeps, and a revoked holder keeps none" {
    kept_key_is_forced
    revoked_holder_keeps_nothing
}

@test "J51: after a fenced force-release, a renewal that names no hold fails" {
    plain_renewal_fails
}
