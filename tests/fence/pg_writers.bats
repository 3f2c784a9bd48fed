#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the guard with 64 concurrent writers with different tokens, while server processes
# are killed. Then the history in the tables is checked. HF_FENCE_SECONDS=60 runs a minute
# at each isolation level instead of a few seconds.

load lib
load pg

setup_file() { pg_start; }
teardown_file() { pg_stop; }

setup() {
    T=$(mktemp -d)
    pg_fresh
    sql -c 'CREATE TABLE register (n bigint, token bigint)' \
        -c 'INSERT INTO register VALUES (0, 0)' \
        -c 'CREATE TABLE history (n bigint, token bigint)'
}
teardown() {
    kill "${killer-}" 2>/dev/null || :
    rm -rf "$T"
}

# Every 1.5 s kill a server process of a client. The postmaster then ends all others and
# restarts.
kill_backends() {
    while :; do
        sleep 1.5
        pid=$(sql -c "SELECT pid FROM pg_stat_activity WHERE backend_type = 'client backend'
            AND pid <> pg_backend_pid() ORDER BY random() LIMIT 1" 2>/dev/null) || continue
        [ -z "$pid" ] || kill -9 "$pid" 2>/dev/null || :
    done
}

up() { sql -c 'SELECT 1' >/dev/null 2>&1; }

crowd() {
    local level=$1 accepted refused again lost strange
    kill_backends 3>&- &
    killer=$!
    "$HF_BUILD/tests/fence/pg_writers" "${HF_FENCE_SECONDS:-6}" 64 "$level" 50 5 0 \
        >"$T/out" 2>"$T/err"
    kill $killer
    killer=
    wait_for up
    cat "$T/out"
    IFS=' ,' read -r _ accepted _ refused _ again _ lost _ strange <"$T/out"
    [ "$strange" = 0 ] || { sort "$T/err" | uniq -c; return 1; }
    # Enough writes must have had each kind of result, or the run proves nothing. The
    # writers were given these three numbers, and run longer if they need to.
    [ "$accepted" -gt 50 ]
    [ "$refused" -gt 5 ]
    [ "$lost" -gt 0 ]
    # Accepted tokens never decrease.
    [ "$(sql -c 'SELECT count(*) FROM (SELECT token, lag(token) OVER (ORDER BY n) AS before
        FROM history) h WHERE token < before')" = 0 ]
    # No write is partial. Each write increments the counter in the table register, and adds
    # a row with the new number to the table history. So the counter must equal the number
    # of rows, and each number must occur once. The guard's highest accepted token must be
    # that of the last row.
    [ "$(sql -c 'SELECT r.n = count(*) AND r.n = count(DISTINCT h.n) AND r.n = max(h.n)
        FROM register r, history h GROUP BY r.n')" = t ]
    [ "$(sql -c "SELECT m.token = r.token AND r.token = (SELECT token FROM history ORDER BY n DESC
        LIMIT 1) FROM holdfast.mark m, register r")" = t ]
    # All acknowledged writes are in the history. Beyond them, it has at most the writes
    # whose result is unknown.
    [ "$(sql -c "SELECT count(*) BETWEEN $accepted AND $accepted + $lost FROM history")" = t ]
}

@test "64 writers and killed backends at READ COMMITTED: accepted tokens never decrease" {
    crowd 'READ COMMITTED'
}

@test "64 writers and killed backends at REPEATABLE READ: accepted tokens never decrease" {
    crowd 'REPEATABLE READ'
}

@test "64 writers and killed backends at SERIALIZABLE: accepted tokens never decrease" {
    crowd 'SERIALIZABLE'
}

# This shows that the tests above can fail: a guard that reads and then writes without a
# lock lets outdated writers pass, and the history reveals it.
@test "a guard that checks before it writes would be detected" {
    sql -c 'CREATE OR REPLACE FUNCTION holdfast.guard(key text, token text, grant_id text
            DEFAULT $$$$, strict boolean DEFAULT false) RETURNS void LANGUAGE plpgsql AS $$
            BEGIN NULL; END $$' \
        -c 'CREATE OR REPLACE FUNCTION holdfast.guard(key text, token bigint, grant_id text
            DEFAULT $$$$, strict boolean DEFAULT false) RETURNS void LANGUAGE plpgsql AS $$
            DECLARE seen bigint; BEGIN
            SELECT m.token INTO seen FROM holdfast.mark m;
            IF seen > token THEN RAISE $m$stale$m$ USING ERRCODE = $m$LK001$m$; END IF;
            INSERT INTO holdfast.mark AS m (key, token) VALUES (guard.key, guard.token)
                ON CONFLICT ON CONSTRAINT mark_pkey DO UPDATE SET token = excluded.token
                WHERE m.token < excluded.token;
            END $$'
    went_down() {
        "$HF_BUILD/tests/fence/pg_writers" 1 16 'READ COMMITTED' >"$T/out" 2>"$T/err"
        [ "$(sql -c 'SELECT count(*) > 0 FROM (SELECT token, lag(token) OVER (ORDER BY n)
            AS before FROM history) h WHERE token < before')" = t ]
    }
    wait_for went_down
}
