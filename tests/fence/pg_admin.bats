#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that the guard does not get in the way of running a database: dumps, restores,
# replication, migrations and repeated installations. The role app owns the database and
# its tables. The role postgres owns the marks.

load lib
load pg

setup_file() {
    pg_start -c wal_level=logical -c wal_retrieve_retry_interval=100ms
    sql -c 'CREATE ROLE app LOGIN' -c 'CREATE ROLE job LOGIN'
}
teardown_file() { pg_stop; }

setup() {
    T=$(mktemp -d)
    for database in t copy; do
        admin -d postgres -c "DROP DATABASE IF EXISTS $database WITH (FORCE)" \
            -c "CREATE DATABASE $database OWNER app" 2>/dev/null
    done
    export PGDATABASE=t PGUSER=app LOCK_KEY=t/n/k LOCK_TOKEN=6 PATH=$PG_BIN:$PATH
    sql -c 'CREATE TABLE t (id int PRIMARY KEY)' -c 'GRANT ALL ON t TO job'
}
teardown() {
    admin -d copy -c 'DROP SUBSCRIPTION IF EXISTS copy' 2>/dev/null
    bouncer_stop
    rm -rf "$T"
}

admin() { sql -U postgres "$@"; }
init() { PGUSER=postgres lockfence pg init "$@"; }
fenced() { lockfence pg run -- psql -X -q -v ON_ERROR_STOP=1 -c "$1"; }

# Checks that the table has the row 1, and a guard that accepts token 6 and refuses token 5.
is_restored() {
    [ "$(sql -c 'SELECT id FROM t')" = 1 ]
    expect 0 lockfence pg check t
    expect 0 fenced 'INSERT INTO t VALUES (2)'
    PGOPTIONS='-c holdfast.token=5' expect_state LK001 -c 'DELETE FROM t'
}

# ---- dumps and restores ----------------------------------------------------------------

@test "the owner of the database can dump it, and the dump restores the guard and its marks" {
    init t
    fenced 'INSERT INTO t VALUES (1)'
    pg_dump -Fc -f "$T/dump"
    pg_restore -U postgres --exit-on-error -j2 -d copy "$T/dump"
    PGDATABASE=copy LOCK_TOKEN=5 expect 80 fenced 'SELECT 1'
    PGDATABASE=copy is_restored
    pg_restore -U postgres --clean --if-exists --single-transaction -d t "$T/dump"
    is_restored
}

@test "pg init says what the dump of one schema needs, and both ways work" {
    expect 0 init t
    contains 'add --schema=holdfast to pg_dump --schema, or run pg init before the restore'
    fenced 'INSERT INTO t VALUES (1)'
    restore() {
        pg_restore -U postgres --clean --if-exists --single-transaction -d copy
        # PostgreSQL 13 restores the schema public without its default rights.
        admin -d copy -c 'GRANT USAGE ON SCHEMA public TO app'
    }
    pg_dump -Fc --schema=public --schema=holdfast | restore
    PGDATABASE=copy is_restored
    admin -c 'DROP DATABASE copy' -c 'CREATE DATABASE copy OWNER app'
    init -d dbname=copy
    pg_dump -Fc --schema=public | restore
    PGDATABASE=copy is_restored
}

@test "after a restore without owners and privileges, check and run ask for pg init, which repairs it" {
    init t
    fenced 'INSERT INTO t VALUES (1)'
    pg_dump -Fc | pg_restore --no-owner --no-acl --single-transaction -d copy
    export PGDATABASE=copy
    sql -c 'GRANT ALL ON t TO job'
    expect 84 lockfence pg check
    contains 'as after a restore with --no-acl: run lockfence pg init again'
    PGUSER=job expect 77 fenced 'SELECT 1'
    contains 'run lockfence pg init again'
    lockfence pg init
    PGUSER=job is_restored
    PGUSER=job expect_state 42501 -c "SELECT holdfast.guard('t/n/other', 9)"
}

@test "a dump of only the data is restored under pg run" {
    init t
    fenced 'INSERT INTO t VALUES (1)'
    pg_dump -Fc --data-only --exclude-schema=holdfast -f "$T/dump"
    fenced 'TRUNCATE t'
    lockfence pg run -- pg_restore --single-transaction -d t "$T/dump"
    is_restored
}

@test "status cannot tell that the database was restored, and the next claim closes the gap" {
    job=(env -u LOCK_TOKEN lockrun --store="sqlite:$T/store" --key=t/n/k -- lockfence pg run --)
    init t
    "${job[@]}" true
    pg_dump -Fc -f "$T/dump"
    old=$("${job[@]}" printenv PGOPTIONS)
    "${job[@]}" true
    pg_restore -U postgres --clean --single-transaction -d t "$T/dump"
    expect 0 lockfence pg status t/n/k --store "sqlite:$T/store"
    PGOPTIONS=$old expect_state 00000 -c 'DELETE FROM t'
    "${job[@]}" true
    PGOPTIONS=$old expect_state LK001 -c 'DELETE FROM t'
    expect 0 lockfence pg status --help-all
    output=$(tr -s ' \n' ' ' <<<"$output")
    contains 'cannot tell that the database was restored'
}

# ---- logical replication ---------------------------------------------------------------

# Publishes all tables of t, and subscribes to them in a copy of its schema.
replicate() {
    pg_dump -U postgres --schema-only | admin -d copy >/dev/null
    admin -c 'CREATE PUBLICATION everything FOR ALL TABLES' \
        -c "SELECT FROM pg_create_logical_replication_slot('copy', 'pgoutput')"
    admin -d copy -c "CREATE SUBSCRIPTION copy CONNECTION 'host=$PGHOST dbname=t user=postgres'
        PUBLICATION everything WITH (create_slot = false)"
}
copy_has() { [ "$(admin -d copy -c "$2")" = "$1" ]; }

@test "with a publication of all tables pg init refuses, and its advice keeps replication going" {
    replicate
    expect 84 init t
    contains 'publication everything is FOR ALL TABLES'
    contains 'without tables at each subscriber, and then here with --published'
    [ -z "$(sql -c "SELECT to_regnamespace('holdfast')")" ]
    init -d dbname=copy
    init --published t
    fenced 'INSERT INTO t VALUES (1)'
    wait_for copy_has 1 'SELECT id FROM t'
    admin -d copy -c 'ALTER SUBSCRIPTION copy REFRESH PUBLICATION'
    LOCK_TOKEN=7 fenced 'UPDATE t SET id = 2'
    wait_for copy_has 2 'SELECT id FROM t'
    wait_for copy_has 7 'SELECT token FROM holdfast.mark'
    expect 0 init t
}

@test "a subscriber that has the triggers of the guard applies all changes" {
    sql -c 'CREATE TABLE p (id int PRIMARY KEY) PARTITION BY RANGE (id)' \
        -c 'CREATE TABLE p1 PARTITION OF p DEFAULT'
    init t p
    fenced 'INSERT INTO t VALUES (1); INSERT INTO p VALUES (1)'
    replicate
    wait_for copy_has 2 'SELECT t.id + p.id FROM t, p'
    LOCK_TOKEN=7 fenced 'TRUNCATE t; INSERT INTO t VALUES (10); UPDATE p SET id = 20'
    wait_for copy_has 30 'SELECT t.id + p.id FROM t, p'
    expect_state LK004 -d copy -c 'SET session_authorization = app' -c 'DELETE FROM t'
}

# ---- installing --------------------------------------------------------------------------

@test "a repeated pg init changes nothing, and waits for no reader, writer or dump" {
    sql -c 'CREATE TABLE p (id int) PARTITION BY RANGE (id)' -c 'CREATE TABLE p1 PARTITION OF p DEFAULT'
    init --writer job t p
    fenced 'SELECT 1'
    state() { pg_dump | grep -v 'restrict '; sql -c 'SELECT oid, xmin FROM pg_trigger ORDER BY 1'; }
    before=$(state)
    PGUSER=postgres session A
    # EXCLUSIVE conflicts with every lock except that of a plain reader.
    ask A 'BEGIN; LOCK t, p, holdfast.mark IN EXCLUSIVE MODE; SELECT FROM holdfast.problem,
        holdfast.guarded, holdfast.vanished, holdfast.advice, holdfast.expected;'
    [[ $heard != *ERROR* ]]
    expect 0 init --writer job t p
    [ "$(state)" = "$before" ]
}

@test "several pg init at once all succeed, also through a pooler" {
    bouncer_start
    pooled init t 3>&- &
    started=($!)
    for _ in 1 2; do
        init t 3>&- &
        started+=($!)
    done
    for pid in "${started[@]}"; do wait "$pid"; done
    PGUSER=postgres expect 0 pooled lockfence pg check t
}

# Starts an installation of the guard in session A, and leaves it uncommitted.
begin_installation() {
    PGUSER=postgres session A
    ask A "$(lockfence pg init --dry-run | sed '/^COMMIT;$/d')"
    [[ $heard != *ERROR* ]]
}

@test "pg init waits for another pg init for longer than it would wait for a table" {
    begin_installation
    init t 3>&- &
    waiting=$!
    PGUSER=postgres blocked
    sleep 3
    # The waiting pg init does not keep anybody from using the table.
    sql -c "SET lock_timeout = '1s'" -c 'INSERT INTO t VALUES (1)'
    ask A 'COMMIT;'
    wait "$waiting"
    PGUSER=postgres expect 0 lockfence pg check t
}

@test "once it is its turn, pg init waits for a table for only two seconds" {
    begin_installation
    ask A 'SHOW lock_timeout;'
    [ "$heard" = 2s ]
}

@test "if another pg init never finishes, pg init gives up and says what it waited for" {
    begin_installation
    PGOPTIONS='-c statement_timeout=5s' expect 69 init t
    contains 'another installation of the guard has not finished'
}

@test "a pg init that has to change a table gives up instead of queueing for it" {
    init t
    session A
    ask A 'BEGIN; SELECT FROM t;'
    expect 69 init --strict t
    contains 'nothing was changed: run pg init again'
    [ "$(sql -c 'SELECT strict FROM holdfast.guarded')" = f ]
}

@test "pg init and pg check name a table whose changes cascade to a guarded one" {
    sql -c 'CREATE TABLE customers (id int PRIMARY KEY)' -c 'INSERT INTO customers VALUES (1), (2)' \
        -c 'ALTER TABLE t ADD customer int REFERENCES customers ON DELETE CASCADE'
    expect 0 init t
    contains 'note: customers: DELETE cascades to t, so it now needs a token of t/n/k'
    expect 0 lockfence pg check
    contains 'make the foreign key t_customer_fkey NO ACTION'
    expect 0 lockfence pg check --json
    contains '"notes":[{"table":"customers"'
    fenced 'DELETE FROM customers WHERE id = 1'
    sql -c 'ALTER TABLE t DROP CONSTRAINT t_customer_fkey, ADD FOREIGN KEY (customer) REFERENCES customers' \
        -c 'DELETE FROM customers'
    expect 0 lockfence pg check
    [[ $output != *note* ]]
}

# ---- migrations --------------------------------------------------------------------------

@test "a job that drops and recreates its table fails, and so do pg check and the next job" {
    init t
    expect 84 fenced 'DROP TABLE t; CREATE TABLE t (id int)'
    contains 'psql exited with 0, but was not fenced: table public.t: it has lost its guard'
    expect 84 lockfence pg check
    contains 'run lockfence pg init --key t/n/k public.t'
    expect 84 lockfence pg run -- touch "$T/ran"
    [ ! -e "$T/ran" ]
    init --key t/n/k public.t
    expect 0 fenced 'INSERT INTO t VALUES (1)'
}

@test "a table that is swapped for another, or whose trigger is dropped or disabled, has lost its guard" {
    for way in 'DROP TRIGGER _holdfast_guard ON t' 'ALTER TABLE t DISABLE TRIGGER USER' \
        'ALTER TABLE t ENABLE REPLICA TRIGGER _holdfast_guard' \
        'ALTER TABLE t RENAME TO old; CREATE TABLE t (LIKE old)'; do
        init t
        expect 84 fenced "$way"
        contains 'table public.t: it has lost its guard'
    done
    # Guarding the old table under its new name must not hide that t has lost its guard.
    init old
    expect 84 lockfence pg check
}

@test "the owner of a guarded table can create and attach partitions, whose rows are guarded" {
    sql -c 'CREATE TABLE p (id int) PARTITION BY LIST (id)'
    init p
    sql -c 'CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1)' -c 'CREATE TABLE p2 (id int)' \
        -c 'ALTER TABLE p ATTACH PARTITION p2 FOR VALUES IN (2)'
    fenced 'INSERT INTO p VALUES (1), (2)'
    for part in p1 p2; do
        PGOPTIONS='-c holdfast.token=5' expect_state LK001 -c "DELETE FROM $part"
    done
}

@test "a partition whose trigger was left disabled has lost its guard" {
    sql -c 'CREATE TABLE p (id int) PARTITION BY LIST (id)' -c 'CREATE TABLE p1 PARTITION OF p DEFAULT'
    init p
    expect 84 fenced 'ALTER TABLE p1 DISABLE TRIGGER USER'
    contains 'table p1: its guard is disabled'
    init p
    expect 0 fenced 'INSERT INTO p1 VALUES (1)'
}

@test "a guarded table that can be written through an unguarded parent has lost its guard" {
    sql -c 'CREATE TABLE p (id int) PARTITION BY LIST (id)' -c 'CREATE TABLE parent (id int)'
    init t
    sql -c 'ALTER TABLE t INHERIT parent'
    expect 84 lockfence pg check
    sql -c 'ALTER TABLE t NO INHERIT parent' -c 'ALTER TABLE p ATTACH PARTITION t DEFAULT'
    expect 84 fenced 'SELECT 1'
    contains 'writes through its parent public.p are not guarded'
    expect 84 init t
    contains 'give public.p to lockfence pg init instead'
    init p
    expect 0 lockfence pg check
    expect 0 fenced 'INSERT INTO p VALUES (1)'
}

@test "pg check says that no write to a later child table is guarded" {
    init t
    sql -c 'CREATE TABLE child () INHERITS (t)'
    expect 84 lockfence pg check
    contains 'child: direct writes to this child of t are not guarded'
}

@test "a table that was dropped for good is an error until it is forgotten, but not for other keys" {
    sql -c 'CREATE TABLE "Odd ñame" (id int)'
    init t
    init --key t/n/odd '"Odd ñame"'
    sql -c 'DROP TABLE "Odd ñame"'
    expect 0 fenced 'SELECT 1'
    expect 84 lockfence pg check
    admin -c "$(grep -m1 -o 'SELECT holdfast.forget(.*)' <<<"$output")"
    expect 0 lockfence pg check
}

@test "migrations keep the guard: new columns and types, indexes, renames, and a dump after that" {
    init t
    for step in 'INSERT INTO t VALUES (1)' 'ALTER TABLE t ADD v text DEFAULT random()' \
        'ALTER TABLE t ALTER id TYPE bigint' 'CREATE INDEX CONCURRENTLY ON t (v)' 'VACUUM FULL t' \
        'ALTER TABLE t RENAME TO "ü"' 'CREATE SCHEMA s' 'ALTER TABLE "ü" SET SCHEMA s'; do
        expect 0 fenced "$step"
    done
    expect_state LK004 -c 'DELETE FROM s."ü"'
    pg_dump | admin -d copy >/dev/null
    PGDATABASE=copy expect 0 lockfence pg check 's."ü"'
    init 's."ü"'
    [ "$(sql -c 'SELECT name FROM holdfast.expected')" = 's."ü"' ]
    expect 0 fenced 'ALTER TABLE s."ü" RENAME TO u'
    admin -c "SELECT holdfast.detach('s.u')"
    sql -c 'DROP TABLE s.u'
    expect 0 lockfence pg check
}
