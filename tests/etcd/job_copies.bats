#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests grants and releases at an arbiter whose copy of the job's record is out of date; see
# "Without a read" in docs/internals/jobs.md.
load ../arbiter/arbiter
load ../arbiter/hosts
load etcd
load fleet

setup() {
    fleet_setup
    fleet_start a b
    enroll web1 a
}
teardown() { fleet_teardown; }

ctl() { "$etcdctl" --command-timeout=60s --endpoints="$etcd_urls" "$@"; }
record() { ctl get --print-value-only /holdfast/kv/holdfast/job/t/n/k; }

@test "the end of a job's first shared run keeps what others have recorded meanwhile" {
    holds web1 --key=t/n/k --shared
    local first=$!
    exits 3 '' at b lockrun --key=t/n/k --shared --expect-every=1h -- sh -c 'exit 3'
    record | grep -F '"every_ms":3600000'
    touch end
    wait $first
    record | grep -F '"every_ms":3600000'
    record | grep -F '"failed_cause"'
}
