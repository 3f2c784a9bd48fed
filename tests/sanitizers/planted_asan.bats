#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Shows that the reports of AddressSanitizer and UBSan fail a run.
load planted

@test "without a planted fault, the run passes" {
    run_with asan none
    [ "$status" = 0 ]
}

@test "a leak at exit fails the run" {
    is_reported asan leak 'LeakSanitizer: detected memory leaks'
}

@test "a use after free fails the run" {
    is_reported asan use-after-free 'AddressSanitizer: heap-use-after-free'
}

@test "undefined behaviour fails the run" {
    is_reported asan overflow 'runtime error: signed integer overflow'
}
