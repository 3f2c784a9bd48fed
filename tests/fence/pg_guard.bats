#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the guard: its rules, at every isolation level, and for every way to write.

load lib
load pg

setup_file() { pg_start; }
teardown_file() { pg_stop; }

setup() {
    T=$(mktemp -d)
    pg_fresh
    sql -c 'CREATE TABLE t (id int PRIMARY KEY, v text)'
}
teardown() {
    rm -rf "$T"
}

# guard TOKEN ID: print the SQL call that checks TOKEN for the key t/n/k, and fails the
# transaction if the token is refused. ID is the lock's session id, as in LOCK_SESSION.
guard() { printf "SELECT holdfast.guard('t/n/k', '%s', '%s');" "$1" "$2"; }
token() { sql -c "SELECT token FROM holdfast.mark WHERE key = 't/n/k'"; }

# Run a command with the token in the connection options, like lockfence pg run.
with_token() {
    local token=$1 session=$2
    shift 2
    PGOPTIONS="-c holdfast.token=$token -c holdfast.grant_id=$session" "$@"
}

# ---- the rule ----------------------------------------------------------------------

token_row() {
    local verdict=$1 token=$2 quoted
    sql -c 'ALTER TABLE holdfast.mark DISABLE TRIGGER USER' \
        -c 'TRUNCATE holdfast.mark' -c 'ALTER TABLE holdfast.mark ENABLE TRIGGER USER'
    quoted=${token//\'/\'\'}
    if [ "$verdict" = accept ]; then
        expect_state 00000 -c "SELECT holdfast.guard('t/n/k', '$quoted')"
        expect_state 00000 -c "SELECT holdfast.guard('t/n/k', $token)"
        [ "$(token)" = "$token" ]
        expect 0 lockfence pg write -c 'SELECT 1' -k t/n/k -t "$token"
    else
        expect_state LK005 -c "SELECT holdfast.guard('t/n/k', '$quoted')"
        expect 64 lockfence pg write -c 'SELECT 1' -k t/n/k --token="$token"
    fi
    # Skip tokens that contain a blank. In PGOPTIONS a blank would need a backslash, which
    # our tools never write.
    case $token in *' '*) return ;; '') state=LK004 ;; *) state=LK005 ;; esac
    [ "$verdict" = refuse ] || state=00000
    with_token "$token" '' expect_state "$state" -c "INSERT INTO t VALUES (1, 'x')
        ON CONFLICT (id) DO UPDATE SET v = 'y'"
}

@test "tokens at the limits are accepted or refused as in every fence" {
    sql -c "SELECT holdfast.attach('t', 't/n/k')"
    each_row tokens.tsv token_row
}

rule_row() {
    local state
    # The database stores each mark under its key. So skip the rows of rules.tsv whose mark
    # or writer has no key.
    [ "$3" = - ] || [ "$5" != - ] || return 0
    [ "$8" != - ] || return 0
    sql -c 'ALTER TABLE holdfast.mark DISABLE TRIGGER USER' \
        -c 'TRUNCATE holdfast.mark' -c 'ALTER TABLE holdfast.mark ENABLE TRIGGER USER' \
        -c "SELECT holdfast.attach('t', 't/n/k', strict => $([ "$9" = strict ] &&
            echo true || echo false))"
    [ "$3" = - ] || sql -c "SELECT holdfast.guard('t/n/k', '$3', '${4#-}')"
    case ${10} in
    first | raised | same) state=00000 ;;
    stale) state=LK001 ;;
    other-session) state=LK002 ;;
    repeated) state=LK003 ;;
    other-key) state=LK006 ;;
    esac
    PGOPTIONS="-c holdfast.token=$6 -c holdfast.grant_id=${7#-} -c holdfast.key=$8" \
        expect_state $state -c "INSERT INTO t VALUES (1, 'x')
        ON CONFLICT (id) DO UPDATE SET v = 'y'"
    [ "$state" = 00000 ] || [ "$3" = - ] || [ "$(token)" = "$3" ]
    [ "$state" != 00000 ] || [ "$(token)" = "$6" ]
}

@test "marks and tokens are compared by the same rules as in every fence" {
    each_row rules.tsv rule_row
}

@test "with strict, each grant can write in one transaction, with any number of statements" {
    sql -c "SELECT holdfast.attach('t', 't/n/k', strict => true)"
    with_token 5 a sql -c "BEGIN; INSERT INTO t VALUES (1, 'x');
        UPDATE t SET v = 'y'; DELETE FROM t; COMMIT"
    with_token 5 a expect_state LK003 -c "INSERT INTO t VALUES (2, 'x')"
    with_token 6 a sql -c "INSERT INTO t VALUES (2, 'x')"
    # A transaction that was rolled back does not use up the token's one transaction.
    with_token 7 a sql -c "BEGIN; DELETE FROM t; ROLLBACK"
    with_token 7 a sql -c "DELETE FROM t"
    # Calling holdfast.guard without strict does not allow a second transaction.
    expect_state LK003 -c "BEGIN" -c "$(guard 7 a)" -c "INSERT INTO t VALUES (3, 'x')"
    expect_state 00000 -c "BEGIN" -c "$(guard 8 a)" -c "INSERT INTO t VALUES (3, 'x')" \
        -c 'COMMIT'
}

@test "tokens above 2^53 are compared exactly" {
    sql -c "$(guard 9007199254740993 a)"
    expect_state LK001 -c "$(guard 9007199254740992 a)"
    [ "$(token)" = 9007199254740993 ]
}

@test "a refused or rolled back transaction does not change the mark" {
    sql -c "$(guard 5 a)"
    sql -c 'BEGIN' -c "$(guard 9 b)" -c 'ROLLBACK'
    [ "$(token)" = 5 ]
    sql -c "$(guard 6 c)"
    expect_state LK001 -c 'BEGIN' -c "INSERT INTO t VALUES (1, 'x')" -c "$(guard 5 a)" \
        -c 'COMMIT'
    [ "$(sql -c 'SELECT count(*) FROM t')" = 0 ]
}

@test "a raised mark is durable, even with synchronous_commit = off" {
    run sql -c 'SET synchronous_commit = off' -c 'BEGIN' -c "$(guard 5 a)" \
        -c 'SHOW synchronous_commit' -c 'COMMIT' -c 'BEGIN' -c "$(guard 5 a)" \
        -c 'SHOW synchronous_commit' -c 'COMMIT'
    [ "$(paste -sd, <<<"$output")" = ,on,,off ]
    # With "local", a failover to a synchronous standby could lose the mark.
    run sql -c 'SET synchronous_commit = local' -c 'BEGIN' -c "$(guard 6 a)" \
        -c 'SHOW synchronous_commit'
    [ "$(paste -sd, <<<"$output")" = ,on ]
}

# ---- isolation ---------------------------------------------------------------------

each_level() {
    local level
    for level in 'READ COMMITTED' 'REPEATABLE READ' SERIALIZABLE; do
        # Name the level first: before `||`, only the last check of the function would count.
        echo "at $level"
        "$@" "$level"
    done
}

# A newer holder writes between the read and the write of an older one.
overtaken() {
    local level=$1 name=${1// /}
    session "A$name"
    ask "A$name" "BEGIN ISOLATION LEVEL $level; SELECT count(*) FROM t;"
    [ "$heard" = 0 ]
    sql -c "BEGIN; $(guard 60 new) INSERT INTO t VALUES (1, 'new'); COMMIT"
    ask "A$name" "SELECT holdfast.guard('t/n/k', 50, 'old');"
    case $level in
    'READ COMMITTED') [ "$heard" = 'ERROR:  LK001' ] ;;
    # The older holder's snapshot is too old, so the server may report a serialization
    # failure. After a retry the writer is refused.
    *) [ "$heard" = 'ERROR:  LK001' ] || [ "$heard" = 'ERROR:  40001' ] ;;
    esac
    ask "A$name" "INSERT INTO t VALUES (2, 'old'); COMMIT;"
    expect_state LK001 -c "BEGIN ISOLATION LEVEL $level" -c "$(guard 50 old)"
    [ "$(sql -c 'SELECT v FROM t')" = new ]
    sql -c "ALTER TABLE holdfast.mark DISABLE TRIGGER USER" -c 'TRUNCATE t' \
        -c 'TRUNCATE holdfast.mark' -c 'ALTER TABLE holdfast.mark ENABLE TRIGGER USER' \
        -c "$(guard 50 old)"
}

@test "a holder that was replaced after its read is refused, at all three isolation levels" {
    sql -c "$(guard 50 old)"
    each_level overtaken
}

# A newer holder waits until open transactions of the older one have ended.
waits() {
    local level=$1 name=${1// /}
    session "A$name"
    session "B$name"
    session "C$name"
    sql -c "$(guard 5 a)"
    ask "A$name" "BEGIN ISOLATION LEVEL $level; $(guard 5 a) INSERT INTO t VALUES (1, 'a');"
    say "B$name" "BEGIN ISOLATION LEVEL $level; $(guard 6 b)"
    blocked
    # Later transactions wait behind the newer holder, including those of the older holder.
    say "C$name" "BEGIN ISOLATION LEVEL $level; $(guard 5 a)"
    ask "A$name" "$(guard 5 a) INSERT INTO t VALUES (2, 'a'); COMMIT;"
    hear "B$name"
    [[ $heard != *ERROR* ]]
    ask "B$name" "INSERT INTO t VALUES (3, 'b'); COMMIT;"
    hear "C$name"
    [[ $heard =~ ERROR:\ \ (LK001|40001) ]]
    say "C$name" 'ROLLBACK;'
    [ "$(sql -c "SELECT string_agg(v, '' ORDER BY id) FROM t")" = aab ]
    sql -c "ALTER TABLE holdfast.mark DISABLE TRIGGER USER" -c 'TRUNCATE t' \
        -c 'TRUNCATE holdfast.mark' -c 'ALTER TABLE holdfast.mark ENABLE TRIGGER USER'
}

@test "a newer holder waits for open transactions, and later ones of the old holder wait for it" {
    each_level waits
}

together() {
    local level=$1 name=${1// /}
    session "A$name"
    session "B$name"
    sql -c "$(guard 5 a)"
    ask "A$name" "BEGIN ISOLATION LEVEL $level; $(guard 5 a) INSERT INTO t VALUES (1, 'a');"
    ask "B$name" "BEGIN ISOLATION LEVEL $level; $(guard 5 a) INSERT INTO t VALUES (2, 'b');"
    [[ $heard != *ERROR* ]]
    ask "B$name" 'COMMIT;'
    ask "A$name" 'COMMIT;'
    [[ $heard != *ERROR* ]]
    [ "$(sql -c 'SELECT count(*) FROM t')" = 2 ]
    sql -c 'TRUNCATE t'
}

@test "several connections of one grant can write at the same time" {
    each_level together
}

@test "many outdated writers do not keep a new holder out" {
    sql -c "$(guard 5 a)" -c "SELECT holdfast.attach('t', 't/n/k')"
    # Each transaction stays open for a while, so that one is open at any time.
    printf '%s\n' 'BEGIN;' "SELECT holdfast.guard('t/n/k', 5, 'a');" \
        'SELECT pg_sleep(0.02);' 'COMMIT;' >"$T/crowd.sql"
    "$PG_BIN/pgbench" -n -c 8 -T 60 -f "$T/crowd.sql" >"$T/crowd.out" 2>&1 3>&- &
    crowd=$!
    crowded() { [ "$(sql -c "SELECT count(*) FROM pg_stat_activity
        WHERE wait_event = 'PgSleep'")" -ge 4 ]; }
    wait_for crowded
    expect 0 timeout 20 lockfence pg write -k t/n/k -t 6 -c "INSERT INTO t VALUES (1, 'b')"
    # From now on all outdated writers are refused.
    wait_for_end $crowd
    grep -q 'token 5 is stale' "$T/crowd.out"
}

@test "a deadlock of two transactions with two keys is reported, and no outdated write passes" {
    sql -c "SELECT holdfast.guard('t/n/a', 1); SELECT holdfast.guard('t/n/b', 1)"
    session A
    session B
    ask A "BEGIN; SELECT holdfast.guard('t/n/a', 2);"
    ask B "BEGIN; SELECT holdfast.guard('t/n/b', 2);"
    say A "SELECT holdfast.guard('t/n/b', 3); COMMIT;"
    blocked
    say B "SELECT holdfast.guard('t/n/a', 3); COMMIT;"
    hear A
    first=$heard
    hear B
    [[ "$first $heard" == *40P01* ]]
    [ "$(sql -c "SELECT sum(token) FROM holdfast.mark")" = 5 ]
}

# ---- every way into a table ----------------------------------------------------------

# Prints one psql command per line. Each is run with an outdated token and then with the
# current one.
ways() {
    [ "$(sql -c 'SHOW server_version_num')" -lt 150000 ] ||
        echo "MERGE INTO t USING (VALUES (1)) s (id) ON t.id = s.id WHEN MATCHED THEN UPDATE SET v = 'm'"
    cat <<'S'
INSERT INTO t VALUES (10, 'x')
UPDATE t SET v = 'x'
UPDATE t SET v = 'x' WHERE false
DELETE FROM t WHERE id = 1
TRUNCATE t
INSERT INTO t VALUES (1, 'x') ON CONFLICT (id) DO UPDATE SET v = 'y'
INSERT INTO t VALUES (1, 'x') ON CONFLICT DO NOTHING
WITH w AS (UPDATE t SET v = 'w' RETURNING id) SELECT count(*) FROM w
COPY t (id, v) FROM PROGRAM 'echo 20,x' (FORMAT csv)
BEGIN; CREATE TEMP TABLE s AS SELECT 30 AS id; INSERT INTO t SELECT id, 's' FROM s; COMMIT
PREPARE p AS UPDATE t SET v = $1; EXECUTE p('p')
UPDATE v SET v = 'view'
SET session_replication_role = replica; UPDATE t SET v = 'replica'
DO $$ BEGIN UPDATE t SET v = 'do'; END $$
DELETE FROM up WHERE id = 1
S
}

@test "the guard applies to every way to write to a guarded table" {
    local way
    sql -c 'CREATE VIEW v AS SELECT * FROM t' -c 'CREATE TABLE up (id int PRIMARY KEY)' \
        -c 'INSERT INTO up VALUES (1)' -c "INSERT INTO t VALUES (1, 'old'), (2, 'old')" \
        -c 'ALTER TABLE t ADD up int REFERENCES up ON DELETE CASCADE' \
        -c 'UPDATE t SET up = 1 WHERE id = 1' -c "$(guard 6 new)" \
        -c "SELECT holdfast.attach('t', 't/n/k')"
    before=$(sql -c 'SELECT * FROM t ORDER BY id')
    while read -r way; do
        with_token 5 old expect_state LK001 -c "$way"
        expect_state LK004 -c "$way"
    done < <(ways)
    [ "$before" = "$(sql -c 'SELECT * FROM t ORDER BY id')" ]
    while read -r way; do
        with_token 6 new expect_state 00000 -c "$way"
    done < <(ways)
    expect 0 lockfence pg check t
}

@test "the guard applies to the copy command of psql, and to a prepared statement that is used again later" {
    sql -c "$(guard 6 new)" -c "SELECT holdfast.attach('t', 't/n/k')"
    printf '1,a\n2,b\n' >"$T/rows.csv"
    with_token 5 old expect_state LK001 -c "\\copy t FROM '$T/rows.csv' CSV"
    with_token 6 new expect_state 00000 -c "\\copy t FROM '$T/rows.csv' CSV"
    [ "$(sql -c 'SELECT count(*) FROM t')" = 2 ]
    export PGOPTIONS='-c holdfast.token=6 -c holdfast.grant_id=new'
    session A
    unset PGOPTIONS
    ask A "PREPARE p AS UPDATE t SET v = \$1; EXECUTE p('p');"
    [ "$heard" = '' ]
    sql -c "$(guard 7 newer)"
    ask A "EXECUTE p('q');"
    [ "$heard" = 'ERROR:  LK001' ]
    [ "$(sql -c "SELECT DISTINCT v FROM t")" = p ]
}

@test "ROLLBACK TO a savepoint also undoes the call of holdfast.guard" {
    sql -c "SELECT holdfast.attach('t', 't/n/k')" -c "$(guard 5 a)"
    session A
    ask A "BEGIN; SAVEPOINT s; $(guard 5 a) INSERT INTO t VALUES (1, 'a'); ROLLBACK TO s;"
    # The rollback has released the guard's lock, so a newer holder does not have to wait.
    sql -c "$(guard 6 b)"
    # The next write of the older holder is checked again.
    ask A "INSERT INTO t VALUES (2, 'a');"
    [ "$heard" = 'ERROR:  LK004' ]
    ask A "ROLLBACK TO s; $(guard 5 a)"
    [ "$heard" = 'ERROR:  LK001' ]
}

@test "a token that was SET in the session is refused" {
    sql -c "SELECT holdfast.attach('t', 't/n/k')"
    for set in SET 'SET LOCAL' 'SET SESSION'; do
        expect_state LK007 -c "BEGIN; $set holdfast.token = '7'; INSERT INTO t VALUES (1, 'x')"
    done
    # If the connection was opened with a token, SET cannot replace that token.
    with_token 7 a expect_state LK007 \
        -c "BEGIN; SET LOCAL holdfast.token = '9'; INSERT INTO t VALUES (1, 'x')"
    with_token 7 a expect_state 00000 -c "BEGIN; SET LOCAL holdfast.token = '9'; COMMIT" \
        -c "INSERT INTO t VALUES (1, 'x')"
    [ "$(token)" = 7 ]
}

@test "an SQL job can call holdfast.guard in its own transaction" {
    sql -c "SELECT holdfast.attach('t', 't/n/k')"
    expect_state 00000 -c 'BEGIN' -c "$(guard 7 a)" -c "INSERT INTO t VALUES (1, 'x')" \
        -c "UPDATE t SET v = 'y'" -c 'COMMIT'
    # A call of holdfast.guard applies only to its own transaction.
    expect_state LK004 -c 'BEGIN' -c "$(guard 7 a)" -c 'COMMIT' -c "INSERT INTO t VALUES (2, 'x')"
    # A call for another key does not count for this table.
    expect_state LK004 -c 'BEGIN' -c "SELECT holdfast.guard('t/n/other', 7)" \
        -c "INSERT INTO t VALUES (2, 'x')"
}

# ---- partitions -----------------------------------------------------------------------

@test "partitions are guarded, also those that are created later" {
    sql -c 'CREATE TABLE p (id int, v text) PARTITION BY RANGE (id)' \
        -c 'CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (0) TO (10)' \
        -c 'CREATE TABLE p2 PARTITION OF p FOR VALUES FROM (10) TO (20) PARTITION BY LIST (id)' \
        -c 'CREATE TABLE p2a PARTITION OF p2 FOR VALUES IN (10)' \
        -c "SELECT holdfast.attach('p', 't/n/k')" -c "$(guard 6 new)" \
        -c 'CREATE TABLE p3 PARTITION OF p FOR VALUES FROM (20) TO (30)'
    for way in 'INSERT INTO p VALUES (1)' 'INSERT INTO p1 VALUES (1)' \
        'INSERT INTO p2a VALUES (10)' 'INSERT INTO p2 VALUES (10)' 'TRUNCATE p1' 'TRUNCATE p' \
        'INSERT INTO p3 VALUES (20)' 'INSERT INTO p VALUES (25)' 'UPDATE p SET v = 1' \
        "COPY p3 FROM PROGRAM 'echo 21,x' (FORMAT csv)" \
        'SET session_replication_role = replica; INSERT INTO p3 VALUES (22)'; do
        with_token 5 old expect_state LK001 -c "$way"
        expect_state LK004 -c "$way"
        with_token 6 new expect_state 00000 -c "BEGIN; $way; ROLLBACK"
    done
    with_token 6 new sql -c 'INSERT INTO p VALUES (1), (10), (20)'
    with_token 5 old expect_state LK001 -c 'DELETE FROM p3'
    with_token 5 old expect_state LK001 -c "UPDATE p SET id = 2 WHERE id = 20"
    with_token 6 new expect_state 00000 -c "UPDATE p SET id = 2 WHERE id = 20"
    # TRUNCATE of a new partition is not guarded: no trigger can be created in advance.
    expect 84 lockfence pg check
    contains 'p3: TRUNCATE of this part of p is not guarded'
    lockfence pg init -k t/n/k p
    expect 0 lockfence pg check p
    with_token 5 old expect_state LK001 -c 'TRUNCATE p3'
}

@test "tables that inherit from a guarded table are also guarded" {
    sql -c 'CREATE TABLE c () INHERITS (t)' -c "SELECT holdfast.attach('t', 't/n/k')" \
        -c "$(guard 6 new)"
    with_token 5 old expect_state LK001 -c "INSERT INTO c VALUES (1, 'x')"
    with_token 6 new expect_state 00000 -c "INSERT INTO c VALUES (1, 'x')"
    with_token 5 old expect_state LK001 -c "UPDATE t SET v = 'y'"
}

@test "two tables with the same key belong to the same job" {
    sql -c 'CREATE TABLE u (id int)' -c "SELECT holdfast.attach('t', 't/n/k')" \
        -c "SELECT holdfast.attach('u', 't/n/k')"
    with_token 6 a sql -c "BEGIN; INSERT INTO t VALUES (1, 'x'); INSERT INTO u VALUES (1); COMMIT"
    with_token 5 b expect_state LK001 -c "BEGIN; INSERT INTO u VALUES (2); COMMIT"
    [ "$(sql -c 'SELECT count(*) FROM u')" = 1 ]
}

# ---- privileges -------------------------------------------------------------------------

@test "a writer can neither lower the mark nor circumvent the guard" {
    sql -d postgres -c "DO \$\$ BEGIN
        CREATE ROLE writer LOGIN; EXCEPTION WHEN duplicate_object THEN END \$\$"
    sql -c 'GRANT INSERT, UPDATE, SELECT, DELETE, TRUNCATE ON t TO writer' \
        -c 'GRANT CREATE ON DATABASE t TO writer' \
        -c "SELECT holdfast.attach('t', 't/n/k')" -c "$(guard 6 new)"
    export PGUSER=writer
    # Writing to guarded tables needs no privileges on the schema holdfast.
    with_token 6 new expect_state 00000 -c "INSERT INTO t VALUES (1, 'x')"
    with_token 5 old expect_state LK001 -c "INSERT INTO t VALUES (2, 'x')"
    # The right to write to a guarded table must give no privileges on the schema holdfast.
    for way in "UPDATE holdfast.mark SET token = 1" 'DELETE FROM holdfast.mark' \
        'TRUNCATE holdfast.mark' "INSERT INTO holdfast.mark VALUES ('t/n/x', 1)" \
        "SELECT holdfast.bump('t/n/k', 9)" "$(guard 9 x)" "SELECT setval('holdfast.refusals', 9)" \
        'DELETE FROM holdfast.expected' "SELECT holdfast.forget('public.t')" \
        'CREATE TABLE holdfast.x ()' 'DROP TRIGGER _holdfast_guard ON t' \
        'ALTER TABLE t DISABLE TRIGGER ALL' 'DROP FUNCTION holdfast.guard_table' \
        "SELECT holdfast.pass('t/n/k', 99, 'g', false)" "SELECT holdfast.attach('t', 't/n/x')" \
        'SET session_replication_role = replica'; do
        expect_state 42501 -c "$way"
    done
    PGUSER=postgres lockfence pg init --writer writer
    expect_state 00000 -c "$(guard 7 newer)"
    expect_state LK001 -c "$(guard 6 new)"
    expect_state 00000 -c 'SELECT * FROM holdfast.mark'
    expect_state 42501 -c "UPDATE holdfast.mark SET token = 1"
    # The writer creates its own objects with the same names as those that the guard uses.
    # They must not affect the guard.
    sql -c 'CREATE SCHEMA evil' \
        -c 'CREATE FUNCTION evil.yes(bigint, bigint) RETURNS bool LANGUAGE sql AS $$ SELECT true $$' \
        -c 'CREATE OPERATOR evil.= (FUNCTION = evil.yes, LEFTARG = bigint, RIGHTARG = bigint)' \
        -c 'CREATE TEMP TABLE mark (key text, token bigint, grant_id text)'
    export PGOPTIONS='-c search_path=evil,pg_catalog'
    expect_state LK001 -c "CREATE TEMP TABLE mark (key text, token bigint)" \
        -c "SELECT holdfast.guard('t/n/k', 6, 'newer')"
    PGOPTIONS="$PGOPTIONS -c holdfast.token=6 -c holdfast.grant_id=newer" \
        expect_state LK001 -c "INSERT INTO public.t VALUES (2, 'x')"
}

@test "not even the owner can lower a mark by accident; bump raises it" {
    sql -c "$(guard 50 a)"
    expect_state LK008 -c "UPDATE holdfast.mark SET token = 4"
    expect_state LK008 -c "UPDATE holdfast.mark SET key = 'x'"
    expect_state LK008 -c "DELETE FROM holdfast.mark"
    expect_state LK008 -c "TRUNCATE holdfast.mark"
    expect 0 lockfence pg bump t/n/k --below 70
    [ "$output" = 'mark of t/n/k: 50 -> 69' ]
    expect_state LK001 -c "$(guard 68 a)"
    expect_state LK002 -c "$(guard 69 a)"
    expect 0 lockfence pg bump t/n/k --below 60
    [ "$output" = 'mark of t/n/k: 69, unchanged' ]
    [ "$(token)" = 69 ]
    expect_state 00000 -c "$(guard 70 b)"
    # `pg bump`, which raises a mark by hand, also works for a key that has no mark yet.
    expect 0 lockfence pg bump t/n/new --below 9
    [ "$output" = 'mark of t/n/new: none -> 8' ]
    expect_state LK001 -c "SELECT holdfast.guard('t/n/new', 7, 'x')"
    sql -c "SELECT holdfast.guard('t/n/two', 8, 'bump')"
    expect 0 lockfence pg bump t/n/two --below 9
    expect_state LK002 -c "SELECT holdfast.guard('t/n/two', 8, 'y')"
}

@test "after a restore the mark is too low, and bump corrects it" {
    sql -c "SELECT holdfast.attach('t', 't/n/k')"
    with_token 5 a sql -c "INSERT INTO t VALUES (1, 'five')"
    "$PG_BIN/pg_dump" >"$T/dump.sql"
    with_token 7 b sql -c "INSERT INTO t VALUES (2, 'seven')"
    sql -d postgres -c 'DROP DATABASE t WITH (FORCE)' -c 'CREATE DATABASE t'
    sql -f "$T/dump.sql" >/dev/null
    # The dump restores the guard, its triggers and the old marks.
    [ "$(token)" = 5 ]
    expect 0 lockfence pg check t
    with_token 6 x expect_state 00000 -c "BEGIN; INSERT INTO t VALUES (3, 'x'); ROLLBACK"
    expect 0 lockfence pg bump t/n/k --below 8
    with_token 6 x expect_state LK001 -c "INSERT INTO t VALUES (3, 'x')"
    with_token 8 c expect_state 00000 -c "INSERT INTO t VALUES (3, 'x')"
}

# ---- installing -------------------------------------------------------------------------

@test "lockfence pg init --dry-run prints SQL for psql, which can run twice; check finds gaps" {
    sql -d postgres -c 'DROP DATABASE t WITH (FORCE)' -c 'CREATE DATABASE t'
    expect 84 lockfence pg check
    contains 'has no guard'
    sql -c 'CREATE TABLE t (id int)' -c "CREATE TABLE \"Odd 'name\" (id int)"
    lockfence pg init --dry-run -k t/n/k t '"Odd '\''name"' >"$T/plan.sql"
    grep -q 'CREATE OR REPLACE FUNCTION holdfast.guard' "$T/plan.sql"
    sql -f "$T/plan.sql" >/dev/null
    sql -f "$T/plan.sql" >/dev/null
    expect 0 lockfence pg check t
    contains 'guarded    t (key t/n/k)'
    expect 0 lockfence pg check '"Odd '\''name"'
    sql -c 'CREATE TABLE free (id int)'
    expect 0 lockfence pg check
    contains 'unguarded  free'
    expect 84 lockfence pg check free
    expect 65 lockfence pg check nosuch
    expect 0 lockfence pg check --json
    contains '"unguarded":["free"]'
    sql -c 'ALTER TABLE t ENABLE TRIGGER _holdfast_guard'
    expect 84 lockfence pg check
    contains 'not ENABLE ALWAYS'
    expect 0 lockfence pg init -k t/n/k t '"Odd '\''name"'
    [ "$(grep -v ^note: <<<"$output")" = $'the guard is installed\nguarded under t/n/k: t\nguarded under t/n/k: "Odd \'name"' ]
    expect 0 lockfence pg init --writer postgres
    [ "$output" = $'the guard is installed\nmay call holdfast.guard: postgres' ]
    sql -c 'GRANT UPDATE ON holdfast.mark TO PUBLIC'
    expect 84 lockfence pg check
    contains 'can write marks'
    expect 64 lockfence pg init t
    contains 'no key for the tables: give --key KEY'
    expect 65 lockfence pg init -k t/n/k nosuch
    expect 64 lockfence pg init -k 'a b' t
}

@test "check reports a trigger from another version, and init replaces it" {
    lockfence pg init --key t/n/k t
    [ -z "$(sql -c 'SELECT problem FROM holdfast.problem')" ]
    sql -c 'DROP TRIGGER _holdfast_guard ON t' -c "CREATE TRIGGER _holdfast_guard
        BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON t FOR EACH STATEMENT
        WHEN (NOT starts_with(coalesce(current_setting('holdfast.passed', true), ''),
            concat(pg_current_xact_id(), ' t/n/k ')))
        EXECUTE FUNCTION holdfast.guard_table('t/n/k', '')" \
        -c 'ALTER TABLE t ENABLE ALWAYS TRIGGER _holdfast_guard'
    run lockfence pg check
    [ "$status" != 0 ]
    [[ $output == *'trigger _holdfast_guard is from another version: attach the guard again'* ]]
    lockfence pg init --key t/n/k t
    [ -z "$(sql -c 'SELECT problem FROM holdfast.problem')" ]
}

@test "check reports settings that disable the guard permanently" {
    lockfence pg init --key t/n/k t
    sql -c "ALTER DATABASE t SET holdfast.passed_key = 't/n/k'"
    sql -c 'BEGIN' -c "$(guard 5 x)" -c 'CREATE FUNCTION past() RETURNS void LANGUAGE sql
        SET holdfast.passed_key FROM CURRENT AS $$ INSERT INTO t VALUES (1) $$' -c COMMIT
    run sql -c 'SELECT problem FROM holdfast.problem ORDER BY 1'
    [ "${#lines[@]}" = 2 ]
    [ "${lines[0]}" = 'ALTER ROLE or DATABASE has holdfast.passed_key=t/n/k, which disables the guard' ]
    [ "${lines[1]}" = 'function past() has holdfast.passed_key=t/n/k, which disables the guard' ]
    run lockfence pg check
    [ "$status" != 0 ]
    [[ $output == *'which disables the guard'* ]]
    sql -c 'ALTER DATABASE t RESET ALL' -c 'DROP FUNCTION past()'
    [ -z "$(sql -c 'SELECT problem FROM holdfast.problem')" ]
    expect_state LK004 -c "INSERT INTO t VALUES (2, 'x')"
}

@test "a plain UPDATE with the token in the row is a fence without functions or triggers" {
    # This kind of fence is documented in docs/fencing.md.
    sql -c "CREATE TABLE job (id int PRIMARY KEY, v text, fence bigint NOT NULL
        DEFAULT 1 CHECK (fence > 0), fence_session text NOT NULL DEFAULT '')" \
        -c "INSERT INTO job VALUES (1, 'old', 5, 'a')"
    form() {
        sql -c "BEGIN ISOLATION LEVEL $3" -c "UPDATE job SET v = 'w', fence = $1, fence_session = '$2'
            WHERE id = 1 AND (fence < $1 OR (fence = $1 AND fence_session = '$2')) RETURNING 1" \
            -c COMMIT
    }
    once() {
        [ "$(form 6 b "$1")" = 1 ]
        [ "$(form 6 b "$1")" = 1 ]
        [ "$(form 5 a "$1")" = '' ]
        [ "$(form 6 c "$1")" = '' ]
        sql -c "UPDATE job SET fence = 5, fence_session = 'a'"
    }
    each_level once
}
