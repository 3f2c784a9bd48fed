#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests stolen credentials of a host against an arbiter on a real etcd cluster.
load ../arbiter/arbiter
load ../arbiter/policy
load ../arbiter/stolen
load etcd

serve() {
    etcd_cluster c 1 --unsafe-no-fsync
    tls_start --store="etcd:$etcd_urls" --classes="$D/classes" --config="$D/arbiter.yaml"
    first_epoch
}

setup() {
    arbiter_setup
    etcd_find || skip 'there is no etcd; ./dev deps --peers gets it'
    stolen_setup
}
teardown() {
    arbiter_teardown
    etcd_end
}

@test "the ids in a list do not let a thief end, renew or take a hold or wait of another host" { others_holds; }
@test "each request gives a thief no more than its host may have, and nothing once revoked" { each_request 200; }
@test "a session of another class is no way around ttl.max" { longer_lease; }
