#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Runs the example of `lockfence pausetest` in docs/fencing.md, as it is printed.

load ../lib
load ../snippet

setup() {
    cd "$BATS_TEST_TMPDIR"
    export HOLDFAST_STORE=$PWD/db
}

@test "the guide's pause test finds a file FENCED" {
    need_root
    mkdir -p srv/test
    snippet file-pausetest >example.sh
    expect 0 with_own_srv example.sh
    contains 'FENCED: the resource refused every stale write'
}
