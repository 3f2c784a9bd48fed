#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests force-release on a real etcd cluster.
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

@test "two people at two arbiters free the key of a stuck job" {
    serve "$D/second"
    two_terminals "unix:$D/second"
}

@test "a force-release frees a fenced key at once, and events, history and log say why" {
    fenced_at_once
}

@test "an approval that comes after the hold has changed is refused" {
    late_approval
}

@test "a revoked holder that goes on renewing loses the key when its lease ends" {
    stubborn_holder
}

@test "a force-release frees the key of a job, but does not reopen its period" {
    period_stays_used
}

@test "after a fenced force-release, a renewal that names no hold fails" {
    plain_renewal_fails
}
