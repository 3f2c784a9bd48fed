#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the points in which other versions of etcd differ from 3.6, which all other tests
# use.
load ../../arbiter/arbiter
load ../etcd
load ../model
load ../space
load ../sweep

setup() { etcd_setup; }
teardown() { etcd_teardown; }

serve() { etcd_serve "$@"; }

@test "the sweep also works on etcd 3.7, which may list keys without their leases" {
    etcd_find 3.7
    sweeps
}

@test "the simulator's model answers random requests as etcd 3.5 does" {
    etcd_find 3.5
    model_agrees
}

@test "the simulator's model answers random requests as etcd 3.7 does" {
    etcd_find 3.7
    model_agrees
}

@test "the arbiter can be told the quota of an etcd that does not report it" {
    etcd_find 3.5
    nearly_full 64 --etcd-quota=8
}

@test "an etcd that can grant a lock twice is refused, or used with a warning" {
    etcd_find 3.4 || skip 'there is no old etcd; ./dev deps --peers gets it'
    etcd_cluster old 1
    run arbiter --store="etcd:$etcd_urls" --listen="unix:$socket" --classes="$D/classes"
    [ "$status" = 69 ]
    [[ $output == *'can grant a lock twice'*'--allow-unsafe-etcd'* ]]
    serve --allow-unsafe-etcd
    within 5 logged 'can grant a lock twice: use it for trials only'
    first_epoch
    lockrun --key=t/n/k -- true
    declared '{purpose: correctness, waiver: {owner: a, expires: 2099-01-01, why: b}}' \
        >"$D/classes/risky.yaml"
    lockctl policy apply
    run lockrun --class=risky --key=t/n/k -- true
    [[ $status == 77 && $output == *'has no fence; upgrade etcd'* ]]
}
