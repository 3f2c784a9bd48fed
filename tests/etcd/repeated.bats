#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests requests that a client or a proxy repeats, so that they reach two arbiters, or one
# arbiter twice. One of the two answers is never read. That must not cost the client the key
# which the other answer has granted.
load ../arbiter/arbiter
load etcd

setup() {
    arbiter_setup
    etcd_find || skip 'there is no etcd; ./dev deps --peers gets it'
    request='{"wait_ms":60000,"grant":"00000000000000000000000000000007"}'
}
teardown() {
    arbiter_teardown
    etcd_end
}

token() { sed -n 's/.*"token":"\([0-9]*\)".*/\1/p' "$D/body"; }

# Checks that the key is still held 3.5 s later. An arbiter takes back an undelivered grant
# after two seconds, so it would have done so by then.
is_held_later() {
    sleep 3.5
    answers 409 POST /v1/locks/t/n/k '{}'
}

# Starts two arbiters, takes t/n/k with the token $held, and queues $request at the arbiter
# whose pid is $first. $socket leads to the other one.
queue_at_the_first_arbiter() {
    etcd_cluster one 1
    arbiter_run --store="etcd:$etcd_urls" --listen="unix:$D/first" --classes="$D/classes"
    first=$arbiter_pid
    arbiter_run --store="etcd:$etcd_urls" --listen="unix:$socket" --classes="$D/classes"
    HOLDFAST_STORE=unix:$socket first_epoch
    answers 201 POST /v1/locks/t/n/k '{}'
    held=$(token)
    is_queued() { [[ $(socket=$D/first ask POST /v1/locks/t/n/k "$request") == *'"place":1'* ]]; }
    within 1 is_queued
}

get_the_grant_from_the_other_arbiter() {
    kill -STOP "$first"
    answers 204 DELETE "/v1/locks/t/n/k?token=$held"
    within 1 answers 201 POST /v1/locks/t/n/k "$request"
}

@test "an arbiter does not take back a grant that its client has got from another one" {
    queue_at_the_first_arbiter
    get_the_grant_from_the_other_arbiter
    kill -CONT "$first"
    is_held_later
}

@test "a wait that runs out does not close a session that its client has got elsewhere" {
    local session
    request=${request/60000/4000}
    queue_at_the_first_arbiter
    # With a long poll in progress, the first arbiter keeps the wait until it runs out.
    curl -s --unix-socket "$D/first" -d "$request" http://arbiter/v1/locks/t/n/k 3>&- &
    pids+=($!)
    sleep 0.3
    get_the_grant_from_the_other_arbiter
    held=$(token)
    session=$(grep -o '"session":"[^"]*"' "$D/body")
    answers 201 POST /v1/locks/t/n/other "{$session}"
    answers 204 DELETE "/v1/locks/t/n/k?token=$held"
    sleep 4
    kill -CONT "$first"
    sleep 1
    answers 409 POST /v1/locks/t/n/other '{}'
}

@test "a copy of a request that arrives late, without its sender, releases nothing" {
    etcd_cluster one 1
    arbiter_run --store="etcd:$etcd_urls" --listen="unix:$socket" --classes="$D/classes"
    HOLDFAST_STORE=unix:$socket first_epoch
    within 1 answers 201 POST /v1/locks/t/n/k "$request"
    etcd_kill one 0 STOP
    ask POST /v1/locks/t/n/k "$request" --max-time 0.3 || :
    sleep 0.2
    etcd_kill one 0 CONT
    is_held_later
}

@test "a repeated request for a shared hold finds that hold, and does not replace it" {
    local first
    arbiter_start
    request='{"mode":"shared","grant":"00000000000000000000000000000007"}'
    answers 201 POST /v1/locks/t/n/k "$request"
    first=$(token)
    answers 201 POST /v1/locks/t/n/k "$request"
    [ "$(token)" = "$first" ]
}

@test "a copy that still waits at another arbiter does not replace a shared hold" {
    local at held
    etcd_cluster one 1
    arbiter_run --store="etcd:$etcd_urls" --listen="unix:$D/first" --classes="$D/classes"
    arbiter_run --store="etcd:$etcd_urls" --listen="unix:$socket" --classes="$D/classes"
    HOLDFAST_STORE=unix:$socket first_epoch
    answers 201 POST /v1/locks/t/n/k '{}'
    held=$(token)
    for at in "$D/first" "$socket"; do
        socket=$at waits_for t/n/k 7 '"mode":"shared"'
        pids+=($!)
    done
    sleep 1
    answers 204 DELETE "/v1/locks/t/n/k?token=$held"
    sleep 2
    # etcd's Version counts the puts of a key, so 1 shows that the hold was not written
    # again.
    within 20 eval '"$etcdctl" --endpoints="$etcd_urls" get --prefix /holdfast/kv/ -w fields |
        grep -A3 /share/ | grep Version >"$D/puts"'
    [ "$(cat "$D/puts")" = '"Version" : 1' ]
}
