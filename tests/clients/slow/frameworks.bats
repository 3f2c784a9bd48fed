#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Runs the programs in ../frameworks against three arbiters, of which one is killed. A fenced
# counter must lose no increment, and no key, thread or descriptor may be left.
load ../../fence/pg
load ../../arbiter/arbiter
load ../../etcd/etcd

setup_file() {
    pythons=$("$HF_SRC/tests/peers/frameworks/build" --where) ||
        skip 'there are no frameworks; ./dev deps --peers gets them'
    export pythons PYTHONDONTWRITEBYTECODE=1
    export PYTHONPATH=$HF_SRC/clients/python/src:$HF_SRC/tests/clients/frameworks
    "$HF_SRC/tests/lib/certificates" "$BATS_FILE_TMPDIR"
    pg_start
    sql -c 'CREATE TABLE counter (n int)' -c 'INSERT INTO counter VALUES (0)'
}
teardown_file() { pg_stop; }

setup() {
    arbiter_setup
    cd "$D"
    export HOLDFAST_CONFIG=$D/holdfast.yaml
    echo 'credentials: host.pem' >holdfast.yaml
    echo 'store_order: listed' >>holdfast.yaml
    cat "$BATS_FILE_TMPDIR"/{host,ca,key}.pem >host.pem
    chmod 600 host.pem
    etcd_find || skip 'there is no etcd; ./dev deps --peers gets it'
    etcd_cluster a 1 --unsafe-no-fsync
    serve
    HOLDFAST_STORE=unix:$socket first_epoch
    survivors=$address
    serve
    survivors+=,$address
}
teardown() { etcd_teardown; }

# Starts another arbiter, and sets $address.
serve() {
    local port tls=$BATS_FILE_TMPDIR
    port=$(free_port)
    socket=$D/$port address=https://127.0.0.1:$port
    mkdir "$port.state"
    arbiter_run --store="etcd:$etcd_urls" --classes="$D/classes" --etcd-state="$D/$port.state" \
        --listen="unix:$socket,https:127.0.0.1:$port" --tls-client-ca="$tls/ca.pem" \
        --tls-certificate="$tls/server.pem" --tls-key="$tls/key.pem"
}

# drive PYTHON PROGRAM: start the arbiter that clients ask first, and run the program.
drive() {
    sql -c 'SET client_min_messages = warning' -c 'DROP SCHEMA IF EXISTS holdfast CASCADE' \
        -c 'UPDATE counter SET n = 0'
    lockfence pg init --key shop/prod/counter counter
    serve
    within 30 answers 200 GET /readyz
    HOLDFAST_STORE=$address,$survivors HOME=$D "$pythons/$1/bin/python" -m drive "$2" \
        "$arbiter_pid" 3>&-
}

works() {
    drive oldest "$1"
    drive newest "$1"
}

@test "L54: gunicorn with a client that was made before the fork" { works preload; }
@test "L53: gunicorn with threads" { works threads; }
@test "L59: Django" { works django; }
@test "FastAPI" { works fastapi; }
@test "L54: Celery" { works celery; }
@test "L54: multiprocessing with fork" { works fork; }
@test "multiprocessing with spawn" { works spawn; }

@test "L52: gunicorn with gevent is refused with the reason" {
    local python
    for python in oldest newest; do
        if drive $python gevent 2>errors; then return 1; fi
        grep -m 1 'ConfigError: gevent has replaced threads' errors || { cat errors; return 1; }
        [ "$(sql -c 'TABLE counter')" = 0 ]
    done
}

# The client's handling of interruptions depends on details of the interpreter.
@test "the tests of behaviour, fork and interruptions pass on the newest Python" {
    cd "$HF_SRC/clients/python/tests"
    env -u HOLDFAST_CONFIG "$pythons/newest/bin/python" -m unittest test_behaviour test_process 3>&-
}
