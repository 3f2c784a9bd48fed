#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# The job that did not run: lockrun --expect-every, lockctl jobs --check, lockctl forget.
load lockctl

setup() { lockctl_setup; }
teardown() { lockctl_teardown; }

# reports PATTERN: --check fails, and prints that.
reports() {
    run lockctl jobs --check
    echo "$output"
    [[ $status == 1 && $output == *$1* ]]
}
is_silent() {
    run lockctl jobs --check
    echo "$output"
    [[ $status == 0 && -z $output ]]
}

@test "J61: a job whose crontab line was removed is overdue, until it runs or is forgotten" {
    run lockrun --key t/a -- false
    lockrun --key t/z --expect-every 1s -- true
    within 30 reports 't/z: overdue, no success for * (expected every 1s): never started'
    run lockctl jobs
    [[ ${lines[1]} == 't/z  overdue '* && ${lines[2]} == 't/a  exit 1 '* ]]
    says '"overdue":true' lockctl jobs --json
    lockrun --key t/a -- true
    # Somebody who only borrows the key is not the job.
    lockrun --key t/z -- true
    reports 'did not report a success'
    says 'would forget t/z' lockctl forget --dry-run t/z
    reports 't/z: overdue'
    lockrun --key t/z --expect-every 400d -- true
    is_silent
    run lockrun --key t/z --expect-every 1s -- false
    within 30 reports 't/z: overdue*failing: *exit 1'
    says 'forgot t/z' lockctl forget t/z
    is_silent
    [[ $(lockctl jobs) != *t/z* ]]
    run lockrun --key t/z -- false
    reports 't/z: failed: '
}

@test "J61: runs that are skipped behind a hung holder are overdue, and it is named" {
    holds a k
    lockrun --key k --skip --expect-every 1s -- true
    within 30 reports "k: overdue*skipped behind the run *pid $started on "
}

@test "a first run that hangs is overdue" {
    holds a k --expect-every 1s
    within 30 reports 'k: overdue*still running'
}

@test "a frozen job is overdue, and one whose command is missing" {
    lockctl freeze t/ --until 1h --why 'moving house'
    run lockrun --key t/cold --expect-every 1s -- true
    lockrun --key u/gone --expect-every 1s -- "$D/none" || :
    within 30 reports 't/cold: overdue*frozen until *moving house'
    within 30 reports 'u/gone: overdue*failing: *not started'
    says '"last":null' lockctl jobs --json t/
}

@test "a job that was refused its lock is not said to have never started" {
    lockrun --key t/cold --expect-every 1s -- true
    lockrun --key t/kept --expect-every 1s --hold-min 10m -- true
    lockrun --key t/new -- true
    within 30 reports 't/kept: overdue*never started'
    lockrun --key t/kept --expect-every 1s --skip -- true
    lockctl freeze t/ --until 1h --why night
    run lockrun --key t/cold --expect-every 1s -- true
    run lockrun --key t/new --expect-every 1s -- true
    lockctl thaw t/
    within 30 reports 't/new: overdue'
    [ "$(grep -c ': started at 20.*, but did not get the lock' <<<"$output")" = 3 ]
    lockrun --key t/cold --expect-every 1s -- true
    within 30 eval 'lockctl jobs --check t/cold | grep "never started"'
}

@test "forget does not hide that a run fails afterwards" {
    # The sleep makes up for the time that the grant was on its way.
    run lockrun --key t/k -- sh -c \
        'lockctl forget t/k; sleep $(($(date +%s%3N) - $0 + 20))e-3; exit 3' "$(date +%s%3N)"
    [ "$status" = 3 ]
    reports 't/k: failed: *exit 3'
    lockctl forget t/k
    is_silent
}

@test "of shared runs, the one that ends last counts" {
    # jobs waits for the trail, so that the ends get different times there.
    run lockrun --key t/k --shared -- sh -c \
        'env -i PATH="$PATH" HOLDFAST_STORE="$HOLDFAST_STORE" lockrun --key t/k --shared true
        lockctl jobs; sleep 0.05; exit 4'
    [[ $status == 4 && $output == *' ok '* ]]
    reports 't/k: failed: *exit 4'
}

@test "any slot's success counts" {
    holds a k --slots 2
    lockrun --key k --slots 2 --expect-every 1h -- true
    says '"last_success":"' lockctl jobs --json
}

@test "--check is not silent if it knows no job" {
    reports 'no job is known'
}
