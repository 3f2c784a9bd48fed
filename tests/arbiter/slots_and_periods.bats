#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests --slots and --once-per through an arbiter.
load ../cli/slots_and_periods

setup() {
    HF_THROUGH_ARBITER=yes
    lockrun_setup
}
teardown() { lockrun_teardown; }

@test "waiters get the slot that becomes free" { slots_for_waiters; }
@test "a crowd never uses a slot twice, and its history is right" { slots_in_a_crowd; }
@test "one of several hosts runs a cron job, also if another is late" { one_run_for_each_tick; }

@test "a waiter for a slot survives a restart of the arbiter" {
    wants a one --slots 1
    gets a 1
    wants b one --slots 1
    within 60 grep -q 'waiting for a slot' b.err
    break_store
    mend_store
    touch a.end
    gets b 1
}

@test "a waiter for a slot begins again if its class changes" {
    declared 'quorum_loss: open' >classes/pool.yaml
    reload_classes
    wants a one --class pool --slots 1
    gets a 1
    wants b one --class pool --slots 1
    within 60 grep -q 'waiting for a slot' b.err
    declared 'quorum_loss: closed' >classes/pool.yaml
    reload_classes
    touch a.end
    gets b 1
}

@test "a change of its class does not prolong the wait for a slot" {
    declared 'quorum_loss: open' >classes/pool.yaml
    reload_classes
    wants a one --class pool --slots 1
    gets a 1
    local began=$SECONDS status=0
    "${L[@]}" --class pool --slots 1 -w 8s --verbose -- true 2>b.err 3>&- &
    local waiter=$!
    within 60 grep -q 'waiting for a slot' b.err
    declared 'quorum_loss: closed' >classes/pool.yaml
    reload_classes
    wait "$waiter" || status=$?
    [ "$status" = 75 ]
    ((SECONDS - began < 16))
}

@test "--once-per refuses slots, also those of the arbiter's class" {
    exits 64 'use only one of them' "${L[@]}" --once-per=day --slots 2 true
    declared 'slots: 2' >classes/two.yaml
    reload_classes
    exits 64 'use only one of them' "${L[@]}" --once-per=day --class two true
}

@test "the lines of cluster.crontab work as printed" {
    stay_in_period 86400 30
    for job in send-invoices report backup; do
        printf '#!/bin/sh\necho ran\n' >$job
        chmod +x $job
        [ "$(as_cron cluster.crontab $job JOBS="$D")" = ran ]
    done
    [ -z "$(as_cron cluster.crontab report JOBS="$D" 2>&1)" ]
}
