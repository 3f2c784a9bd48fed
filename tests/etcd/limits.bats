#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Freezes and quotas with two arbiters on one cluster. For several, see shards.bats.
load ../arbiter/arbiter
load ../arbiter/limits
load etcd

serve() { arbiter_run --store="etcd:$etcd_urls" --listen="unix:$1" --classes="$D/classes"; }

setup() {
    limits_setup
    etcd_find || skip 'there is no etcd; ./dev deps --peers gets it'
    etcd_cluster one 1 --unsafe-no-fsync
    serve "$socket"
    first_epoch
    serve "$D/other"
    socket=$D/other within 60 answers 200 GET /readyz
}
teardown() {
    etcd_end
    arbiter_teardown
}

@test "an arbiter obeys the freeze of another, for an open class even without etcd" {
    freeze_scene --store="unix:$D/other"
    lockctl freeze t/ --until=1h --why='etcd moves' --store="unix:$D/other"
    answers 423 POST /v1/locks/t/n/k '{}'
    etcd_kill one 0
    exits 87 'etcd moves' lockrun --class=open --key=t/n/k -- true
}

@test "a quota is exact with one arbiter, and two stay within the stated excess" {
    local granted
    [ "$(rush few 't/one/[1-40]' "$socket")" = 5 ]
    [ "$(rush few 't/one/more[1-3]' "$D/other")" = 0 ]
    granted=$(rush few 't/two/[1-20]' "$socket" "$D/other")
    ((granted >= 5 && granted <= 10))
    [ "$(rush few 't/two/more[1-3]' "$socket" "$D/other")" = 0 ]
    lockctl quota | grep -E "^t/two/ +few +$granted/5 "
}
