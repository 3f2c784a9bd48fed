#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Each test brings about a condition that the arbiter checks, and sees that lockctl doctor and
# the alerts agree. The checks that need etcd are tested in the suite "monitoring".
load arbiter
load ../monitoring/checks

setup() {
    arbiter_setup
    command -v promtool >/dev/null || skip 'no promtool'
    cd "$D"
}
teardown() { arbiter_teardown; }

tls_start() {
    make_ca 100
    certify server 100
    certify web1 100
    port=$(free_port)
    echo "tls: {certificate: $D/server.pem, key: $D/key.pem, client_ca: $D/ca.pem}" >arbiter.yaml
    arbiter_start --config=arbiter.yaml --listen="unix:$socket,https:127.0.0.1:$port" "$@"
}

# as_web1 PATH [CURL-OPTION...]
as_web1() {
    curl -fsS --cacert ca.pem --cert web1.pem --key key.pem "https://127.0.0.1:$port$1" "${@:2}"
}

@test "a healthy arbiter passes every check, and names its server" {
    tls_start --address=s1:7420
    doctor_says ok grants ready
    lacks doctor '^(warning|failure) .*socket:'
    ask GET /metrics | grep -Fx 'holdfast_check{check="grants"} 0'
    lacks body '^holdfast_check.* [^0]$'
    servers_are 's1 True up'
}

@test "L23: the certificates of the arbiter, its CA and a host are announced before they expire" {
    tls_start
    make_ca 20
    reported warning ca 'expires in (19|20) days.*Rotate the CA'
    doctor_says ok certificate
    certify server 10
    reported warning certificate 'expires in (9|10) days'
    certify web1 10
    as_web1 /health
    reported warning hosts 'within 30 days: 1'
    certify server 1
    doctor_says ok certificate short-lived
    mkdir other
    "$HF_SRC/tests/lib/certificates" other
    cp other/key.pem key.pem
    cp other/expired.pem server.pem
    reported failure certificate 'has expired'
}

@test "a limit of an identity is announced before anything is refused" {
    tls_start --identity-sessions=5
    for n in 1 2 3; do as_web1 /v1/locks/t/n/$n -d '{"ttl_ms":600000}'; done
    doctor_says ok limits
    for n in 4 5; do as_web1 /v1/locks/t/n/$n -d '{"ttl_ms":600000}'; done
    reported warning limits 'cert:localhost has used 4 of its 5 sessions'
}

@test "the arbiter's limit of operations is announced, and reaching it is critical" {
    arbiter_start --operations=16
    answers 201 POST /v1/locks/t/n/k '{"ttl_ms":600000}'
    for n in {1..15}; do waits_for t/n/k $n; done
    reported warning limits 'of its 16 operations'
    waits_for t/n/k 16
    reported failure load 'overloaded'
}

@test "L21: a job that got no record is reported" {
    tls_start --identity-records=2
    for n in 1 2; do as_web1 /v1/expected/t/n/$n -X PUT -d '{"every_ms":9000000}'; done
    doctor_says ok records
    token=$(as_web1 /v1/locks/t/n/3 -d '{"started_ms":1}' | grep -oP '"token":"\K\d+')
    as_web1 "/v1/locks/t/n/3?token=$token&outcome=exit&status=1" -X DELETE
    reported warning records 'without a record'
}

@test "a trail that cannot be written is reported until it can" {
    mkdir lock.db.trail
    arbiter_start
    reported warning trail 'cannot be written'
    rmdir lock.db.trail
    doctor_says ok trail
}

@test "a failed reload is reported until one succeeds" {
    arbiter_start
    echo 'no: such field' >classes/wrong.yaml
    kill -HUP "$arbiter_pid"
    reported warning reload 'arbiter --check'
    rm classes/wrong.yaml
    kill -HUP "$arbiter_pid"
    doctor_says ok reload
}

@test "an unreachable login provider is reported" {
    echo 'oidc: {issuer: "https://127.0.0.1:1", client: a}' >arbiter.yaml
    arbiter_start --config=arbiter.yaml
    reported warning issuer 'oidc is unreachable'
}

@test "an advance of the epoch is reported as a seal, without advice to restore" {
    arbiter_start
    answers 201 POST /v1/locks/t/n/k '{"ttl_ms":600000}'
    lockctl epoch advance --store="unix:$socket" --yes --reason=test 3>&- &
    pids+=("$!")
    reported failure seal 'if lockctl epoch advance is running, wait'
    lacks doctor '[Rr]estore'
}

@test "the grace period after the loss of the database is critical, and says how long it lasts" {
    arbiter_start
    arbiter_stop
    rm lock.db
    arbiter_start
    reported failure grants 'grace period.* in [0-9]+ s'
}

@test "L24: a dead arbiter is named until it is back" {
    port=$(free_port)
    echo "arbiters: [127.0.0.1:1, localhost:$port]" >arbiter.yaml
    arbiter_start --config=arbiter.yaml --address=127.0.0.1:1
    reported warning arbiters "localhost:$port does not answer"
    servers_are '127.0.0.1 True up' 'localhost False the arbiter does not answer'
    arbiter_run --store="sqlite:$D/other.db" --classes=classes --listen="https:127.0.0.1:$port"
    doctor_says ok arbiters
    servers_are '127.0.0.1 True up' 'localhost True up'
}

@test "a dead proxy is not called an arbiter" {
    echo 'arbiters: [localhost:2]' >arbiter.yaml
    arbiter_start --config=arbiter.yaml --address=127.0.0.1:1
    reported warning arbiters 'the proxy at localhost:2 does not answer'
}
