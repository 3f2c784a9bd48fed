#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the recipes for Redis, REST and Kubernetes, as printed, with 1,000 increments by holders
# that are suspended at random. ../increments.py describes the method.

load ../lib
load ../recipe

setup() { recipe_setup; }
teardown() { recipe_teardown; }

@test "Redis: no increment is lost, but some are without the claim" {
    needs_its_claim redis
}

@test "the REST service: no increment is lost, but some are without the claim" {
    needs_its_claim rest
}

@test "Kubernetes: no increment is lost, but some are without the claim" {
    needs_its_claim kubernetes
}
