#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the lines of examples/fenced.crontab, run as cron would, with s3-publish.sh and
# pg-nightly.sql.

load lib
load pg
. "$HF_SRC/tests/fence/s3.bash"
. "$HF_SRC/tests/cli/cron.bash"

setup() {
    s3_clean
    D=$(mktemp -d)
    mkdir "$D/store"
    T=$D
    stub_pids=()
    stub_count=0
}
teardown() {
    stub_stop
    pg_stop
    rm -rf "$D"
}

@test "the S3 job publishes, also a second time; an outdated run does not" {
    local first
    stub
    mkdir "$D/.aws"
    printf '%s\n' '[publisher]' 'aws_access_key_id = stubkey' \
        'aws_secret_access_key = stubsecret' >"$D/.aws/credentials"
    local there=(AWS_ENDPOINT_URL="$AWS_ENDPOINT_URL" REPORT=s3://reports/latest.json.gz)
    expect 0 as_cron fenced.crontab s3-publish "${there[@]}"
    [ -z "$output" ]
    lockfence s3 get s3://reports/latest.json.gz | gzip -dc | grep '"host":'
    first=$(lockfence s3 status s3://reports/latest.json.gz)
    expect 0 as_cron fenced.crontab s3-publish "${there[@]}"
    [ -z "$output" ]
    expect 0 lockfence s3 status s3://reports/latest.json.gz
    [ "$output" != "$first" ]

    # Play a newer holder elsewhere, whose token is higher than any that this store gives
    # out.
    echo '{}' | gzip | lockfence s3 put s3://reports/latest.json.gz \
        -t 9000000000000000000
    expect 80 as_cron fenced.crontab s3-publish "${there[@]}"
    contains 'is stale'
    [ ${#lines[@]} = 1 ]
    [ "$(lockfence s3 get s3://reports/latest.json.gz | gzip -dc)" = '{}' ]
}

@test "the S3 job is skipped silently while another run is active" {
    local holder
    mkfifo "$D/ready" "$D/end"
    HOLDFAST_STORE=$D/store/db lockrun --key=site/report/publish -- \
        sh -c "echo >$D/ready; read x <$D/end" 3>&- &
    holder=$!
    read -r _ <"$D/ready"
    expect 0 as_cron fenced.crontab s3-publish
    [ -z "$output" ]
    echo >"$D/end"
    wait $holder
}

@test "the nightly PostgreSQL job works, also a second time; an outdated run does not" {
    pg_bin >/dev/null || skip 'no PostgreSQL server here'
    pg_start
    sql -c 'CREATE DATABASE shop'
    export PGDATABASE=shop
    sql -c 'CREATE TABLE orders (day date)' \
        -c 'INSERT INTO orders SELECT current_date - 1 FROM generate_series(1, 7)' \
        -c 'CREATE TABLE rollup (day date, orders bigint)'
    lockfence pg init --key shop/nightly/rollup rollup
    local there=(PGHOST="$PGHOST" PGUSER=postgres)
    expect 0 as_cron fenced.crontab pg-nightly "${there[@]}"
    [ -z "$output" ]
    [ "$(sql -c 'SELECT orders FROM rollup')" = 7 ]
    sql -c 'INSERT INTO orders VALUES (current_date - 1)'
    expect 0 as_cron fenced.crontab pg-nightly "${there[@]}"
    [ "$(sql -c 'SELECT orders FROM rollup')" = 8 ]

    lockfence pg write -t 9000000000000000000 -k shop/nightly/rollup \
        -c 'UPDATE rollup SET orders = 0'
    expect 80 as_cron fenced.crontab pg-nightly "${there[@]}"
    [ "$(sql -c 'SELECT orders FROM rollup')" = 0 ]
}

@test "the recipes of lockfence(1) for PostgreSQL work as printed" {
    pg_start
    export HOLDFAST_STORE=$D/store/db
    in_database() { { echo "export PGHOST=$PGHOST PGUSER=postgres"; cat; } | in_cron; }
    sql -c 'CREATE TABLE orders (n int); CREATE TABLE stock (n int)'
    echo 'INSERT INTO orders VALUES (1)' >"$D/job.sql"
    program bin/less cat
    recipe lockfence.1 'pg init --dry-run' | in_database
    recipe lockfence.1 'job.sql' | in_database
    [ "$(sql -c 'SELECT n FROM orders')" = 1 ]
    recipe lockfence.1 'pg bump' | in_database
}
