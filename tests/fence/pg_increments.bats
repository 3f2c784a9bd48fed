#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that no update is lost behind the fence in PostgreSQL. increments.py describes the
# method.

load lib
load pg

setup_file() { pg_start; }
teardown_file() { pg_stop; }

setup() {
    export LOCK_KEY=t/n/k
    pg_fresh
    sql -c 'CREATE TABLE counter (value text)' -c "INSERT INTO counter VALUES ('0')"
    lockfence pg init counter
}

increments() {
    python3 "$HF_SRC/tests/fence/increments.py" \
        --holder "lockfence pg run -- $PG_BIN/psql -XqAt" \
        --read 'SELECT value FROM counter;' \
        --write "UPDATE counter SET value = 'VALUE'; \\echo :SQLSTATE" \
        --accepted 00000 --refused LK001 "$@" 3>&-
}

@test "of 1,000 increments by holders that are suspended at random, none is lost" {
    expect 0 increments
    contains 'faults 0'
    [[ $output =~ refused\ [1-9][0-9]+, ]]
}

@test "without the claim, the same test finds lost increments" {
    sql -c "CREATE OR REPLACE FUNCTION holdfast.claim(key text, token bigint,
        grant_id text DEFAULT '') RETURNS void LANGUAGE plpgsql AS 'BEGIN END'"
    expect 1 increments
    contains 'was acknowledged, and is lost'
}
