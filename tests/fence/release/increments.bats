#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests each recipe, as printed, with 1,000 increments by holders that are suspended at
# random. ../increments.py describes the method.

load ../lib
load ../recipe

setup() { recipe_setup; }
teardown() { recipe_teardown; }

# needs_its_claim RECIPE: no increment may be lost with the recipe's claim, and some must be
# lost if the holders use a plain read instead.
needs_its_claim() {
    use_recipe "$1"
    no_increment_is_lost recipe_claim 'recipe_write VALUE'
    recipe_reset
    an_increment_is_lost recipe_read 'recipe_write VALUE'
}

@test "a row in PostgreSQL: no increment is lost, but some are without the claim" {
    needs_its_claim postgresql
}

@test "MariaDB: no increment is lost, but some are without the claim" {
    needs_its_claim mariadb
}

@test "SQLite: no increment is lost, but some are without the claim" {
    needs_its_claim sqlite
}

@test "the manual's row in MariaDB: no increment is lost, but some are without the claim" {
    needs_its_claim mariadb_manual
}

@test "the manual's row in SQLite: no increment is lost, but some are without the claim" {
    needs_its_claim sqlite_manual
}

@test "Redis: no increment is lost, but some are without the claim" {
    needs_its_claim redis
}

@test "the REST service: no increment is lost, but some are without the claim" {
    needs_its_claim rest
}

@test "Kubernetes: no increment is lost, but some are without the claim" {
    needs_its_claim kubernetes
}
