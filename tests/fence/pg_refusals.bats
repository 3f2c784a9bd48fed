#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the refusals of the SQL functions that lockfence's own checks would hide, or that
# only one isolation level or one kind of role can reach.

load lib
load pg

setup_file() { pg_start; }
teardown_file() { pg_stop; }

setup() { pg_fresh; }

# states: read lines of "SQLSTATE STATEMENT", and run the statements in one session, each
# in its own transaction. Each must end with its SQLSTATE.
states() {
    local rows
    rows=$(cat)
    diff <(echo "$rows") <(sed 's/^[^ ]* \(.*\)/\1; \\echo :SQLSTATE/' <<<"$rows" |
        psql -X -q -o /dev/null 2>/dev/null | paste -d' ' - <(cut -d' ' -f2- <<<"$rows"))
}

@test "the functions refuse an invalid key, token or session id" {
    states <<'END'
00000 SELECT holdfast.guard(repeat('k', 512), 1, repeat('s', 128))
LK005 SELECT holdfast.guard(repeat('k', 513), 1)
LK005 SELECT holdfast.guard('a b', 1)
LK005 SELECT holdfast.guard(NULL, 1)
LK005 SELECT holdfast.guard('k', 0)
LK005 SELECT holdfast.guard('k', NULL::bigint)
LK005 SELECT holdfast.guard('k', '9223372036854775808')
LK005 SELECT holdfast.guard('k', '+5')
LK005 SELECT holdfast.guard('k', '05')
LK005 SELECT holdfast.guard('k', 1, repeat('s', 129))
LK005 SELECT holdfast.guard('k', 1, 'a b')
LK005 SELECT holdfast.claim(repeat('k', 512), 0)
00000 CREATE TABLE t ()
LK005 SELECT holdfast.attach('t', 'a b')
23514 INSERT INTO holdfast.mark (key, token) VALUES ('k', 0)
END
}

@test "a table refuses a connection whose token is for another key" {
    sql -c 'CREATE TABLE t ()' -c "SELECT holdfast.attach('t', 'k')"
    PGOPTIONS='-c holdfast.token=5 -c holdfast.key=other' states <<<'LK006 DELETE FROM t'
    PGOPTIONS='-c holdfast.token=5 -c holdfast.key=k' states <<<'00000 DELETE FROM t'
}

@test "bump refuses a token that has no token below it" {
    for token in NULL 1; do
        run sql -c "SELECT holdfast.bump('k', $token)"
        [[ $output == *"no token is below $token"* ]]
    done
}

@test "token, session id and strict are compared at every isolation level" {
    sql -c "SELECT holdfast.guard('k', 5, 'a')"
    for level in 'READ COMMITTED' 'REPEATABLE READ' SERIALIZABLE; do
        states <<END
00000 SET default_transaction_isolation = '$level'
00000 SELECT holdfast.guard('k', 5, 'a')
LK001 SELECT holdfast.guard('k', 4, 'a')
LK002 SELECT holdfast.guard('k', 5, 'b')
LK003 SELECT holdfast.guard('k', 5, 'a', true)
LK003 SELECT holdfast.guard('k', 5, 'a'), holdfast.guard('k', 5, 'a', true)
END
    done
}

@test "the transaction that a claim leaves is only for its own token and session id" {
    states <<'END'
00000 SELECT holdfast.claim('k', 5, 'a')
LK001 SELECT holdfast.claim('k', 4, 'a')
LK002 SELECT holdfast.claim('k', 5, 'b')
LK001 SELECT holdfast.guard('k', 4, 'a')
LK002 SELECT holdfast.guard('k', 5, 'b')
00000 SELECT holdfast.guard('k', 5, 'a', true)
00000 SET default_transaction_isolation = 'REPEATABLE READ'
25000 SELECT holdfast.claim('k', 6, 'a')
END
}

@test "each step of a claim needs the right to write a table of that key" {
    sql -c 'CREATE ROLE writer' -c 'CREATE TABLE mine (id int)' -c 'CREATE TABLE theirs (id int)' \
        -c 'GRANT INSERT ON mine TO writer' -c 'GRANT SELECT ON theirs TO writer' \
        -c "SELECT holdfast.attach('mine', 'mine'), holdfast.attach('theirs', 'theirs')"
    for step in "blockers(KEY)" "older_sessions(KEY, 5)" "note_ended(KEY, 5)" \
        "try_claim(KEY, 5, 'a')"; do
        states <<END
00000 SET ROLE writer
00000 SELECT holdfast.${step/KEY/\'mine\'}
42501 SELECT holdfast.${step/KEY/\'theirs\'}
END
    done
}

@test "the parent of a guarded table must be guarded under the same key" {
    states <<'END'
00000 CREATE TABLE parent ()
00000 CREATE TABLE child () INHERITS (parent)
00000 CREATE TABLE unrelated ()
00000 SELECT holdfast.attach('unrelated', 'k')
LK011 SELECT holdfast.attach('child', 'k')
00000 SELECT holdfast.attach('parent', 'other')
LK011 SELECT holdfast.attach('child', 'k')
00000 SELECT holdfast.attach('child', 'other')
END
}

# overtaken_by TOKEN SQL: run SQL while another transaction raises the mark to TOKEN. That one
# commits when SQL waits for it. The output of SQL is in $heard.
overtaken_by() {
    ask A "BEGIN; SELECT holdfast.guard('k', $1, 'b');"
    say B "$2"
    blocked
    ask A 'COMMIT;'
    hear B
}

@test "a token is compared again after the wait for a higher one" {
    T=$BATS_TEST_TMPDIR
    session A
    session B
    overtaken_by 6 "SELECT holdfast.guard('k', 5, 'a');"
    [ "$heard" = 'ERROR:  LK001' ]
    overtaken_by 8 "SELECT holdfast.try_claim('k', 7, 'a');"
    [ "$heard" = 'ERROR:  LK001' ]
}

@test "a session id is compared again after the wait for the same token" {
    T=$BATS_TEST_TMPDIR
    session A
    session B
    overtaken_by 5 "SELECT holdfast.guard('k', 5, 'a');"
    [ "$heard" = 'ERROR:  LK002' ]
    overtaken_by 6 "SELECT holdfast.try_claim('k', 6, 'a');"
    [ "$heard" = 'ERROR:  LK002' ]
}

@test "bump waits for the transactions that it makes stale" {
    T=$BATS_TEST_TMPDIR
    sql -c "SELECT holdfast.guard('k', 5, 'b')"
    session A
    session B
    overtaken_by 5 "SELECT holdfast.bump('k', 9);"
    [ "$heard" = 8 ]
}

@test "the transaction that a claim leaves does not pass to a higher token" {
    states <<'END'
00000 SELECT holdfast.claim('k', 5, 'a')
00000 SELECT holdfast.guard('k', 6, 'b', true)
LK003 SELECT holdfast.guard('k', 6, 'b', true)
END
}

@test "a strict table refuses a second transaction of the same connection" {
    sql -c 'CREATE TABLE t ()' -c "SELECT holdfast.attach('t', 'k', true)"
    PGOPTIONS='-c holdfast.token=5' states <<'END'
00000 DELETE FROM t
LK003 DELETE FROM t
END
}

@test "the mark of one key is neither used nor changed for another" {
    states <<'END'
00000 SELECT holdfast.claim('other', 5, 'a')
00000 SELECT holdfast.claim('low', 2, 'a')
LK001 SELECT holdfast.guard('low', 1, 'a')
00000 SELECT holdfast.guard('k', 3, 'a')
00000 SELECT holdfast.guard('k', 6, 'a')
LK001 SELECT holdfast.guard('k', 5, 'a')
LK001 SELECT holdfast.guard('other', 5, 'a'), holdfast.guard('k', 5, 'a')
00000 SELECT holdfast.guard('low', 2, 'a', true)
00000 SET default_transaction_isolation = 'REPEATABLE READ'
LK001 SELECT holdfast.guard('k', 5, 'a')
END
    [ "$(sql -c 'SELECT key, token, is_unused FROM holdfast.mark ORDER BY key' | xargs)" = \
        'k|6|f low|2|f other|5|t' ]
}

@test "forget and detach leave other tables in the list of guarded ones" {
    sql -c 'CREATE TABLE a (); CREATE TABLE b (); CREATE TABLE c ()' \
        -c "SELECT holdfast.attach(t, 'k') FROM unnest('{a,b,c}'::regclass[]) t" \
        -c "SELECT holdfast.forget('public.a'), holdfast.detach('b')"
    [ "$(sql -c 'SELECT name FROM holdfast.expected')" = public.c ]
}

# Otherwise a caller could have its own operators or types used with the rights of the owner.
# The two exceptions are called only by other functions, and keep their path and rights.
@test "every function sets a search path that its caller cannot add to" {
    [ "$(sql -c "SELECT proname, prosecdef FROM pg_proc
        WHERE pronamespace = 'holdfast'::regnamespace
            AND ('search_path=pg_catalog, pg_temp' = ANY (proconfig)) IS NOT TRUE
        ORDER BY proname" | xargs)" = 'pass|f warn_if_alone|f' ]
}

# ---- what pg check and pg run find ----------------------------------------------------

# Guards the table t, and the table p with its partition p1, under the key k.
guard_tables() {
    sql -c 'CREATE TABLE t (); CREATE TABLE p (id int) PARTITION BY LIST (id)' \
        -c 'CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1)' \
        -c "SELECT holdfast.attach('t', 'k'), holdfast.attach('p', 'k')"
    expect 0 lockfence pg check
}

# finds VIEW TEXT SQL: after SQL, which is rolled back, the view must list a problem with TEXT.
finds() {
    expect 0 sql -c "BEGIN; $3" -c "SELECT problem FROM holdfast.$1" -c ROLLBACK
    contains "$2"
}

# replaced TABLE EVENTS CALL: print SQL that gives the table another statement trigger under the
# name of the guard's.
replaced() {
    echo "DROP TRIGGER _holdfast_guard ON $1;
        CREATE TRIGGER _holdfast_guard BEFORE $2 ON $1 EXECUTE FUNCTION $3;
        ALTER TABLE $1 ENABLE ALWAYS TRIGGER _holdfast_guard"
}

@test "a table has lost its guard unless it has the guard's own trigger, with its key" {
    guard_tables
    sql -c "CREATE FUNCTION guard_table() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN END'"
    all='INSERT OR UPDATE OR DELETE OR TRUNCATE'
    lost='it has lost its guard'
    finds vanished "$lost" "$(replaced t "$all" "holdfast.guard_table('other', '', 'public.t')")"
    finds vanished "$lost" "$(replaced t "$all" "public.guard_table('k', '', 'public.t')")"
    finds vanished "$lost" "$(replaced t "$all" "holdfast.keep_mark('k', '', 'public.t')")"
    finds vanished "$lost" 'DROP TRIGGER _holdfast_guard ON p'
    finds vanished 'was dropped' 'DROP TABLE t; CREATE SCHEMA s; CREATE TABLE s.t ()'
    finds vanished 'its guard is disabled' 'ALTER TABLE p1 ENABLE REPLICA TRIGGER _holdfast_guard'
}

@test "each way to write past the guard of a table is a problem" {
    guard_tables
    finds problem 'not all of INSERT, UPDATE, DELETE and TRUNCATE are guarded' \
        "$(replaced t 'INSERT OR UPDATE OR DELETE' "holdfast.guard_table('k', '', 'public.t')")"
    finds problem 'TRUNCATE of this part of p is not guarded' \
        "$(replaced p1 'INSERT OR UPDATE OR DELETE OR TRUNCATE' "holdfast.guard_table('other')")"
    # Another table's row trigger does not count.
    finds problem 'rows that reach a later partition directly are not guarded' \
        "CREATE TABLE q (id int) PARTITION BY LIST (id); SELECT holdfast.attach('q', 'k');
        DROP TRIGGER _holdfast_guard_row ON p"
    for setting in passed passed_key passed_first; do
        finds problem 'which disables the guard' "ALTER ROLE postgres SET holdfast.$setting = k"
    done
}

@test "each way to change the marks is a problem" {
    for right in INSERT UPDATE DELETE TRUNCATE TRIGGER; do
        finds problem 'can write marks' "GRANT $right ON holdfast.mark TO PUBLIC"
    done
    finds problem 'is disabled' 'ALTER TABLE holdfast.mark DISABLE TRIGGER USER'
}

# Otherwise all other users of the table would queue behind it. A function that has no limit
# of its own ends with 57014, when the statement times out.
@test "attach or detach gives up if it cannot lock the table" {
    guard_tables
    T=$BATS_TEST_TMPDIR
    session A
    ask A 'BEGIN; SELECT FROM t;'
    states <<'END'
00000 SET statement_timeout = '30s'
55P03 SELECT holdfast.attach('t', 'other')
55P03 SELECT holdfast.detach('t')
END
}

# ---- which sessions a claim may end ---------------------------------------------------

@test "only a lower token of this key in this database makes a session an older one" {
    T=$BATS_TEST_TMPDIR
    sql -c "SELECT holdfast.claim('other', 9)"
    name=$(sql -c "SELECT holdfast.session_name('k', NULL)")
    PGAPPNAME=${name}4 session A
    PGAPPNAME=${name}5 session B
    PGAPPNAME=${name}3 PGDATABASE=postgres session C
    for s in A B C; do ask $s 'BEGIN;'; done
    [ "$(sql -c "SELECT token FROM holdfast.older_sessions('k', 5)")" = 4 ]
}

@test "the lock of a key proves no token if it is exclusive, or in another database" {
    T=$BATS_TEST_TMPDIR
    sql -c "SELECT holdfast.claim('k', 5)"
    PGDATABASE=postgres session A
    ask A "BEGIN; SELECT pg_advisory_xact_lock_shared(1212565324, hashtext('k'));"
    # This is the lock of the first transaction of another key with the same hash.
    session B
    ask B "BEGIN; SELECT pg_backend_pid() FROM pg_advisory_xact_lock(1212565324, hashtext('k'));"
    [ "$(sql -c "SELECT pid, token FROM holdfast.blockers('k')")" = "$heard|" ]
}
