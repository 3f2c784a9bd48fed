#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Each test brings about a condition of etcd that the arbiter checks, and sees that lockctl
# doctor and the alerts agree.
load ../etcd/restore
load ../etcd/space
load checks

@test "L23: etcd's space is announced while jobs still start" {
    etcd_cluster one 1 --quota-backend-bytes=$((8 << 20)) --unsafe-no-fsync
    serve
    unset HOLDFAST_CLUSTERS
    first_epoch
    doctor_says ok space
    for _ in 1 2 3; do fill; ctl defrag; done
    reported warning space 'of 8 MiB.*etcd is full'
    job
    fill
    reported failure space 'of 8 MiB'
    make_room
    doctor_says ok space
}

@test "L23: a snapshot or backup that was never made or is old is reported" {
    begin
    doctor_says ok seal
    reported warning snapshot 'never saved'
    touch "$D/state/snapshot.stamp"
    doctor_says ok snapshot
    reported warning backup 'no backup has left'
    touch -d '3 hours ago' "$D/state/backup.stamp"
    reported warning backup '3h.* ago'
    touch "$D/state/backup.stamp"
    doctor_says ok backup
    lacks "$D/doctor" '^(warning|failure) .*socket:'
    touch -d '3 hours ago' "$D/state/snapshot.stamp"
    reported warning snapshot 'is 3h.* old'
}

@test "L23: each certificate of etcd is announced, also that of a single member" {
    make_ca 100
    for name in member odd client; do certify $name 100; done
    etcd_scheme=https etcd_cluster one 3 --unsafe-no-fsync --client-cert-auth \
        --trusted-ca-file="$D/ca.pem" --cert-file="$D/member.pem" --key-file="$D/key.pem"
    serve --etcd-ca="$D/ca.pem" --etcd-certificate="$D/client.pem" --etcd-key="$D/key.pem"
    for check in etcd-server etcd-ca etcd-client; do doctor_says ok $check; done
    certify odd 3
    etcd_kill one 2
    sed -i s/member.pem/odd.pem/ "$D/one/m2.options"
    etcd_member one 2
    reported warning etcd-server ": the certificate of ${etcd_urls##*/} expires in 2 days; see"
    certify client 10
    reported warning etcd-client 'expires in (9|10) days'
    doctor_says ok etcd-ca
    make_ca 20
    reported warning etcd-ca 'expires in (19|20) days'
}

@test "L24: one dead member is named; two are no majority, and not an overload" {
    etcd_cluster one 3 --unsafe-no-fsync
    etcd_urls=${etcd_urls/127.0.0.1/localhost}
    serve --address=127.0.0.1:1
    unset HOLDFAST_CLUSTERS
    first_epoch
    doctor_says ok members '3 of 3'
    etcd_kill one 0
    reported failure members '2 of 3.*etcd at localhost:.*Replace a dead server'
    servers_are 'localhost False etcd does not answer' '127.0.0.1 True up'

    etcd_kill one 1
    reported failure majority 'no majority.*lockctl cluster restore'
    [ "$(grep -c ^failure "$D/doctor")" = 1 ]
    servers_are {localhost,127.0.0.1}' False etcd has no majority'
    answers 503 GET /readyz | grep 'no majority'
    curl -s -Z --parallel-immediate --unix-socket "$socket" \
        'http://arbiter/v1/locks?limit=[1-50]' >"$D/answers"
    grep -q etcd "$D/answers"
    lacks "$D/answers" 'is overloaded'

    arbiter_stop
    serve
    reported failure majority 'no majority'
    etcd_member one 0
    etcd_member one 1
    doctor_says ok members '3 of 3'
}

@test "L24: during a restore, the advice is to wait, and for how long" {
    begin
    answers 201 POST /v1/locks/t/n/long '{"ttl_ms":600000}'
    lockctl cluster snapshot
    all stop
    lockctl cluster restore --yes &>"$D/restore" 3>&- &
    pids+=("$!")
    reported failure seal 'leases end in [0-9]+m.*if lockctl cluster restore is running, wait'
    lacks "$D/doctor" 'journalctl -u holdfast-arbiter'
    within 60 grep 'sealed; .* left' "$D/restore"
    advance
    doctor_says ok seal
}

@test "each check of checks.def is in the guide, and has a result or is off" {
    local name
    begin
    touch "$D/state/snapshot.stamp"
    doctor_says ok space
    answers 200 GET /health >/dev/null
    for name in $(grep ^HF_CHECK "$HF_SRC/src/api/checks.def" | cut -d '"' -f 2); do
        echo "$name"
        grep -q "^|[^|]*\`$name\`" "$HF_SRC/docs/operations.md"
        jq -e --arg name "$name" 'any(.checks[]; .name == $name)' "$D/body"
    done
    jq -e '.checks[] | select(.name == "audit") | .off' "$D/body"
    lacks "$D/doctor" ' audit '
}
