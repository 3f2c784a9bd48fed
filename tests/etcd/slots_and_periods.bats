#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests --slots and --once-per on a real etcd.
load ../arbiter/arbiter
load ../cli/slots_and_periods
load etcd

setup() {
    arbiter_setup
    etcd_find || skip 'there is no etcd; ./dev deps --peers gets it'
    etcd_cluster one 1
    arbiter_run --store="etcd:$etcd_urls" --listen="unix:$socket" --classes="$D/classes"
    export HOLDFAST_STORE=unix:$socket
    first_epoch
    # Keep the servers' pids apart, so that teardown can end the jobs before the servers.
    servers=("${pids[@]}") pids=()
    L=(lockrun --key t/n/k)
    cd "$D"
}
teardown() {
    D= arbiter_teardown
    pids=("${servers[@]}")
    cd /
    arbiter_teardown
    etcd_end
}

@test "waiters get the slot that becomes free" { slots_for_waiters; }
@test "a crowd never uses a slot twice, and its history is right" { slots_in_a_crowd; }
@test "one of several hosts runs a cron job, also if another is late" { one_run_for_each_tick; }
