#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that the simulator's model of etcd answers as a real etcd does. The results of the
# simulator depend on that.
load ../arbiter/arbiter
load etcd
load model

setup() { etcd_setup; }
teardown() { etcd_teardown; }

@test "the simulator's model answers random requests as etcd does" {
    model_agrees
}
