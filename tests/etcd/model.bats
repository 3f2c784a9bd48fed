#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# What the simulator finds is only true if its model of etcd answers as etcd does.
load ../arbiter/arbiter
load etcd
load model

setup() { etcd_setup; }
teardown() { etcd_teardown; }

@test "the simulator's model answers random requests as etcd does" {
    model_agrees
}
