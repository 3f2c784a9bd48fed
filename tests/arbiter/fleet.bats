#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the first part of `./dev demo`, with three hosts and an arbiter.
load ../lib/period
load ../lib/wait

@test "a job runs on one host, problems reach the chat, and a service moves when its host dies" {
    stay_in_period 60 30
    # A minimal Debian has no procps, and so no program kill.
    for tool in kill pgrep pkill ps; do ln -s /bin/false "$BATS_TEST_TMPDIR/$tool"; done
    PATH=$BATS_TEST_TMPDIR:$PATH run "$HF_SRC/examples/fleet.sh"
    echo "$output"
    [ "$status" = 0 ]
    [[ $output == *'invoices sent by '@(alpha|beta)* ]]
    [[ $output == *'PROBLEM job shop/prod/backup: '*'PROBLEM job shop/prod/export: '*'No space left'* ]]
    [[ $output == *'runs on alpha'*'runs on beta'*'services/mail '*beta* ]]
}

# A simulated host ignores SIGTERM, and would wait for the arbiter that has ended.
@test "the demo ends if it is terminated while a host waits for the service" {
    local demo
    stay_in_period 60 30
    cd "$BATS_TEST_TMPDIR"
    "$HF_SRC/examples/fleet.sh" >said 2>&1 3>&- &
    demo=$!
    within 120 grep -q 'alpha loses its power' said
    kill -TERM "$demo" || gone "$demo"
    within 20 gone "$demo"
}
