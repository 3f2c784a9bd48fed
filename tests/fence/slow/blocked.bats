#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that a recipe's claim does not wait forever for an older holder that is suspended
# within a transaction, and that the documented query finds that holder.

load ../lib
load ../recipe

setup() { recipe_setup; }
teardown() { recipe_teardown; }

# suspended_after TEXT COMMAND...: COMMAND gets TEXT as input, which must make it print "written".
# Its input stays open.
suspended_after() {
    mkfifo input
    exec 8<>input
    "${@:2}" <input >old.out 2>&1 3>&- 8>&- &
    servers+=($!)
    printf '%s\n' "$1" >&8
    wait_for grep -q '^written' old.out
}

# claim_gives_up MESSAGE: the claim must fail with MESSAGE after 4 to 30 seconds. That shows
# that the recipe sets the limit, because by default MariaDB waits for 50 seconds,
# PostgreSQL forever, and SQLite not at all.
claim_gives_up() {
    local started=$SECONDS
    expect 1 holder 10 new timeout 30 bash -c recipe_claim
    contains "$1"
    [ $((SECONDS - started)) -ge 4 ]
}

# The older holder has been ended, so its write must be gone.
claim_succeeds() {
    expect 0 holder 10 new recipe_claim
    [ "$output" = 0 ]
}

@test "a blocked claim of a row in PostgreSQL fails, and the query finds the session" {
    use_recipe postgresql
    suspended_after "$(<write.sql) BEGIN; EXECUTE fenced (9, 'old', '1', 1); SELECT 'written';" \
        psql -XqAt
    claim_gives_up 'lock timeout'
    snippet postgresql-blocker >blocker.sql
    expect 0 sql -f blocker.sql
    [ ${#lines[@]} = 1 ]
    sql -c "SELECT pg_terminate_backend(${output%%|*})"
    claim_succeeds
}

@test "a blocked claim in MariaDB fails, and the query finds the session" {
    use_recipe mariadb
    suspended_after "SET @token = '9', @session_id = 'old', @value = '1';
        $(grep -v COMMIT write.sql) SELECT 'written';" my --unbuffered
    claim_gives_up 'ERROR 1205'
    snippet mariadb-blocker >blocker.sql
    expect 0 my <blocker.sql
    [ ${#lines[@]} = 1 ]
    my -e "KILL ${output%%$'\t'*}"
    claim_succeeds
}

@test "a blocked claim in SQLite fails, and lslocks finds the process" {
    use_recipe sqlite
    suspended_after written python3 -uc 'import sqlite3
db = sqlite3.connect("db")
db.execute(open("write.sql").read(), (9, "old", "1", 1))
print(input())
input()'
    claim_gives_up 'database is locked'
    kill -9 "$(lslocks --noheadings --raw --output PID,PATH | awk -v db="$(pwd -P)/db" '$2 == db { print $1; exit }')"
    claim_succeeds
}
