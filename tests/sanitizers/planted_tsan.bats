#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Shows that the reports of ThreadSanitizer fail a run.
load planted

@test "without a planted fault, the run passes" {
    run_with tsan none
    [ "$status" = 0 ]
}

@test "a data race fails the run" {
    is_reported tsan race 'ThreadSanitizer: data race'
}
