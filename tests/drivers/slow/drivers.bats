#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests real PostgreSQL drivers, used as docs/fencing.md says, when another holder takes
# over in the middle of their work. tests/peers/drivers/README.md describes the scripts.

load ../../fence/lib
load ../../fence/pg
load ../../fence/snippet

setup_file() {
    pg_start
    sql -c 'CREATE ROLE app LOGIN'
}
teardown_file() { pg_stop; }

setup() {
    DRIVERS=$("$HF_SRC/tests/peers/drivers/build" --where) ||
        skip 'there are no PostgreSQL drivers; ./dev deps --peers gets them'
    T=$(mktemp -d)
    cd "$T"
    sql -d postgres -c 'DROP DATABASE IF EXISTS t WITH (FORCE)' -c 'CREATE DATABASE t OWNER app'
    export T PGDATABASE=t PGUSER=app NODE_PATH=$DRIVERS/node_modules PYTHONDONTWRITEBYTECODE=1
    sql -c 'CREATE TABLE stock (id int PRIMARY KEY, n int)' -c 'INSERT INTO stock VALUES (7, 100)'
    init stock
}
teardown() {
    cd /
    bouncer_stop
    rm -rf "${T-}"
}

KEY=shop/prod/nightly
init() { PGUSER=postgres lockfence pg init --key $KEY "$@"; }
counter() { sql -c 'SELECT n FROM stock'; }

# use DRIVER: set `driver` to the command that runs a script.
use() {
    local scripts=$HF_SRC/tests/peers/drivers
    case $1 in
    psql) driver=(psql -X -q -v ON_ERROR_STOP=1 -v VERBOSITY=verbose -f) ;;
    psycopg | asyncpg) driver=("$DRIVERS/bin/python" "$scripts/script_$1.py") ;;
    node) driver=(node "$scripts/script.js") ;;
    pgx) driver=("$DRIVERS/bin/script-pgx") ;;
    esac
}

# A shell command that tells the test that the job has got this far, and waits until
# `resume`.
export PAUSE='touch $T/$JOB.paused; while [ -d $T -a ! -e $T/$JOB.resumed ]; do sleep 0.02; done'

# start JOB COMMAND...: run the command under lockrun until it pauses. Then the lock is released
# while the command lives on, as if its machine had been suspended.
start() {
    JOB=$1 lockrun --store="sqlite:$T/store" --key=$KEY --leftover=leave -- sh -c '
        ("$@" >$JOB.out 2>&1; echo $? >$JOB.status) &
        until [ -e $JOB.paused -o -e $JOB.status ]; do sleep 0.02; done' sh "${@:2}" 3>&-
    [ -e "$1.paused" ] || { cat "$1.out"; return 1; }
}

# resume JOB STATUS: let the job end, and check its exit status. Its output is in $output.
resume() {
    touch "$1.resumed"
    wait_for test -s "$1.status"
    output=$(cat "$1.out")
    [ "$(cat "$1.status")" = "$2" ] || { cat "$1.status" "$1.out"; return 1; }
}

# script NAME LINE...: write the LINEs to the file NAME.
script() { printf '%s\n' "${@:2}" >"$1"; }

fenced() { lockrun --store="sqlite:$T/store" --key=$KEY -- "$@"; }

# ---- under pg run ------------------------------------------------------------------------

late_write_is_refused() {
    use "$1"
    script old 'UPDATE stock SET n = n + 1000;' 'SELECT n FROM stock \gset' "\\! $PAUSE" \
        'UPDATE stock SET n = :n + 10;'
    script new 'SELECT n FROM stock \gset' "\\! $PAUSE" 'UPDATE stock SET n = :n + 1;'
    start old lockfence pg run -- "${driver[@]}" old
    start new lockfence pg run -- "${driver[@]}" new
    resume old 80
    contains LK001
    resume new 0
    [ "$(counter)" = 1101 ]
}

@test "psql: the write of a replaced holder is refused" { late_write_is_refused psql; }
@test "psycopg: the write of a replaced holder is refused" { late_write_is_refused psycopg; }
@test "node-postgres reads PGOPTIONS: the write of a replaced holder is refused" { late_write_is_refused node; }
@test "pgx: the write of a replaced holder is refused" { late_write_is_refused pgx; }

locked_rows_are_freed() {
    use "$1"
    script old 'BEGIN;' 'SELECT n FROM stock FOR UPDATE \gset' "\\! $PAUSE" \
        'UPDATE stock SET n = :n + 10;' 'COMMIT;'
    script new 'UPDATE stock SET n = n + 1;'
    start old lockfence pg run -- "${driver[@]}" old
    expect 0 fenced timeout 10 lockfence pg run -- "${driver[@]}" new
    resume old 80
    [ "$(counter)" = 101 ]
}

@test "psql: rows that a dead host has locked are free within ten seconds" { locked_rows_are_freed psql; }
@test "psycopg: rows that a dead host has locked are free within ten seconds" { locked_rows_are_freed psycopg; }
@test "node-postgres: rows that a dead host has locked are free within ten seconds" { locked_rows_are_freed node; }
@test "pgx: rows that a dead host has locked are free within ten seconds" { locked_rows_are_freed pgx; }

@test "with each driver, work that was committed before the takeover is a success" {
    script done 'UPDATE stock SET n = n + 1;' "\\! $PAUSE"
    for name in psql psycopg node pgx; do
        use $name
        start $name lockfence pg run -- "${driver[@]}" done
        fenced lockfence pg run -- true
        resume $name 0
    done
    [ "$(counter)" = 104 ]
}

@test "asyncpg ignores PGOPTIONS, and is told what to do" {
    use asyncpg
    script job 'UPDATE stock SET n = 0;'
    expect 1 fenced lockfence pg run -- "${driver[@]}" job
    contains LK004
    contains 'SELECT holdfast.guard('
    [ "$(counter)" = 100 ]
}

# ---- Django ------------------------------------------------------------------------------

# migration NAME PREVIOUS ATOMIC OPERATIONS: write a Django migration.
migration() {
    cat >"shop/migrations/$1.py" <<END
import os
from django.db import migrations, models

def add(apps, schema_editor):
    item = apps.get_model("shop", "Item").objects.get()
    if os.environ.get("JOB"):
        os.system(os.environ["PAUSE"])
    item.n += 10
    item.save()

class Migration(migrations.Migration):
    dependencies = [("shop", name) for name in "$2".split()]
    atomic = $3
    operations = [$4]
END
}

# Creates an application with one guarded table, whose only row has n = 100.
django_project() {
    mkdir -p shop/migrations
    touch shop/__init__.py shop/migrations/__init__.py
    script settings.py 'INSTALLED_APPS = ["shop"]' \
        'DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "t",' \
        '                         "OPTIONS": {"pool": True}}}'
    migrate=("$DRIVERS/bin/python" -m django migrate --settings=settings)
    migration first '' True 'migrations.CreateModel("Item",
        [("id", models.AutoField(primary_key=True)), ("n", models.IntegerField())]),
        migrations.RunSQL("INSERT INTO shop_item (n) VALUES (100)")'
    "${migrate[@]}"
    init shop_item
}

is_migrated_once() {
    [ "$(sql -c 'SELECT n FROM shop_item')" = 110 ]
    [ "$(sql -c "SELECT count(*) FROM django_migrations WHERE name = 'second'")" = 1 ]
    expect 0 lockfence pg check shop_item
}

@test "Django: a data migration of a replaced holder is refused, and the new holder applies it once" {
    django_project
    migration second first False 'migrations.RunPython(add)'
    start old lockfence pg run -- "${migrate[@]}"
    start new lockfence pg run -- "${migrate[@]}"
    resume old 80
    contains 'is stale'
    resume new 0
    is_migrated_once
}

@test "Django: a host that dies in a migration, with the table locked, does not keep the next one out" {
    django_project
    migration second first True 'migrations.AddField("Item", "v", models.TextField(null=True)),
        migrations.RunPython(add)'
    start old lockfence pg run -- "${migrate[@]}"
    expect 0 fenced timeout 10 lockfence pg run -- "${migrate[@]}"
    resume old 80
    is_migrated_once
}

# ---- guarding single transactions --------------------------------------------------------

# recipe NAME: print that SQL snippet of docs/fencing.md as a script, with parameters
# instead of its values.
recipe() {
    snippet "$1" | sed "s/('.*')/(\$1, \$2, \$3)/"
}

# Prepares the database as docs/fencing.md says, starting from one without a guard.
prepare_as_printed() {
    sql -U postgres -c 'DROP SCHEMA holdfast CASCADE' 2>/dev/null
    snippet postgresql-writer | PGUSER=postgres sh -e
}

recipe_holds() {
    use "$1"
    prepare_as_printed
    { recipe postgresql-claim; echo "\\! $PAUSE"; recipe postgresql-guard; } >job
    start old "${driver[@]}" job
    start new "${driver[@]}" job
    resume old 1
    contains LK001
    resume new 0
    [ "$(counter)" = 99 ]

    # holdfast.guard accepts a token only for its own transaction. Without BEGIN and COMMIT,
    # the write is in another transaction, and must be refused.
    recipe postgresql-guard | grep -v -e BEGIN -e COMMIT >careless
    expect 1 fenced "${driver[@]}" careless
    contains LK004
    [ "$(counter)" = 99 ]
}

@test "psycopg: single transactions are guarded, and autocommit is refused" { recipe_holds psycopg; }
@test "asyncpg: single transactions are guarded, and autocommit is refused" { recipe_holds asyncpg; }
@test "node-postgres: single transactions are guarded, and autocommit is refused" { recipe_holds node; }
@test "pgx: single transactions are guarded, and autocommit is refused" { recipe_holds pgx; }

@test "single transactions are guarded through PgBouncer, where all holders share one connection" {
    bouncer_start
    pooled recipe_holds node
}
