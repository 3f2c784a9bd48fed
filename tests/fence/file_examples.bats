#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the examples for files in docs/fencing.md, as they are printed. The
# examples of `lockfence pausetest` are slow, so they are tested in
# slow/pausetest_examples.bats.

load lib
load snippet

setup() {
    need_root
    D=$(mktemp -d)
    cd "$D"
    mkdir srv
    export HOLDFAST_STORE=$D/db
}
teardown() {
    cd /
    [ -z "${D-}" ] || rm -rf "$D"
}

# Checks an example that replaces /srv/report.csv.
replaces_the_report() {
    own_command make-report 'echo whole'
    expect 0 with_own_srv example.sh
    [ "$(<srv/report.csv)" = whole ]
    own_command make-report 'echo half; exit 3'
    expect 3 with_own_srv example.sh
    [ "$(<srv/report.csv)" = whole ]
}

# increments_the_number FILE: checks an example that adds 1 to the number in that file.
increments_the_number() {
    echo 41 >"$1"
    expect 0 with_own_srv example.sh
    expect 0 with_own_srv example.sh
    [ "$(<"$1")" = 43 ]
    # Let the job die between its read and its write. The read alone must have recorded the
    # job's token ("claimed" the file), so that older holders are refused.
    own_command lockfence "[ \"\$2\" != write ] || exit 3; exec '$(command -v lockfence)' \"\$@\""
    expect 3 with_own_srv example.sh
    expect 0 lockfence file status "$1"
    contains claimed
}

@test "the guide's example replaces a file, but not with half a report" {
    snippet file-replace >example.sh
    replaces_the_report
}

@test "the guide's example that changes a file claims it first" {
    snippet file-change >example.sh
    increments_the_number srv/invoice-number
}
