#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the recipes for SQL databases, as printed, with 1,000 increments by holders that are
# suspended at random. ../increments.py describes the method.

load ../lib
load ../recipe

setup() { recipe_setup; }
teardown() { recipe_teardown; }

@test "a row in PostgreSQL: no increment is lost, but some are without the claim" {
    needs_its_claim postgresql
}

@test "MariaDB: no increment is lost, but some are without the claim" {
    needs_its_claim mariadb
}

@test "SQLite: no increment is lost, but some are without the claim" {
    needs_its_claim sqlite
}

@test "the portable row in MariaDB: no increment is lost, but some are without the claim" {
    needs_its_claim mariadb_row
}

@test "the portable row in SQLite: no increment is lost, but some are without the claim" {
    needs_its_claim sqlite_row
}
