#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `./dev demo fleet`, the README's example with two hosts and an arbiter.

@test "a job runs on one host, and a service moves when its host dies" {
    run "$HF_SRC/examples/fleet.sh"
    echo "$output"
    [ "$status" = 0 ]
    [[ $output == *'running on alpha'*'jobs/nightly is held by '*') on alpha since'* ]]
    [[ $output == *'runs on alpha'*'runs on beta'*'services/mail '*beta* ]]
}
