#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests how the timer of a lease passes from one arbiter to another, and how arbiters handle
# more sessions than fit into one page of a list. `./dev bench scale` runs these scenarios
# at their full size.
load ../arbiter/arbiter
load etcd
load ../bench/scale

setup_file() { ! etcd_find || build_generator; }
setup() {
    arbiter_setup
    etcd_find || skip 'there is no etcd; ./dev deps --peers gets it'
    etcd_cluster one 1 --unsafe-no-fsync
}
teardown() {
    arbiter_teardown
    etcd_end
}

ctl() { "$etcdctl" --endpoints="$etcd_urls" --command-timeout=60s "$@"; }
value() { sed -n "s/.*\"$1\":\"\([^\"]*\)\".*/\1/p" "$D/body"; }
hold() {
    answers 201 POST /v1/locks/t/n/k "{\"ttl_ms\":${1:-600000}}"
    session=$(value session) token=$(value token) grant=$(value grant)
}
# renew ARBITER: renew $session and its hold at that arbiter.
renew() {
    socket=$D/$1 answers 200 PUT "/v1/sessions/$session" \
        "{\"holds\":[{\"key\":\"t/n/k\",\"token\":\"$token\",\"grant\":\"$grant\"}]}"
}
# Prints how often each lease record has been written.
writes() { ctl get --prefix "/holdfast/lease/${1-}" -w fields | sed -n 's/^"Version" : //p'; }

@test "the leases of a dead arbiter are adopted: living clients keep them, dead ones lose them" {
    failover 1200 10
}

@test "when renewals are slow newcomers get 503, and no session is lost" {
    overload 500 5
}

@test "a session that moves costs one write, and only its timekeeper knows its time" {
    serve second
    serve first
    hold
    renew first
    [ "$(writes)" = 1 ]
    renew second
    renew second
    [ "$(writes)" = 2 ]
    within 10 eval '[[ $(lockctl show t/n/k) == *"expires in at most 10m"* ]]'
    [[ $(lockctl --store="unix:$D/second" show t/n/k) != *'at most'* ]]
}

@test "a renewal notices a hold that was released at another arbiter or deleted with etcdctl" {
    serve second
    serve first
    hold
    renew first
    [[ $(renew first) == *'"stands":true'* ]]
    socket=$D/second answers 204 DELETE "/v1/locks/t/n/k?token=$token"
    renew first
    lacks "$D/body" stands
    hold
    renew first
    ctl del /holdfast/kv/holdfast/hold/t/n/k
    within 10 eval 'renew first && lacks "$D/body" stands'
}

@test "a seal at another arbiter stops renewals at the timekeeper" {
    serve second
    serve first
    hold
    renew first
    lockctl --store="unix:$D/second" epoch advance --reason=test --yes 3>&- &
    pids+=($!)
    within 30 eval 'ctl get /holdfast/kv/holdfast/epoch | grep "\"sealed\":true"'
    answers 503 PUT "/v1/sessions/$session" \
        "{\"holds\":[{\"key\":\"t/n/k\",\"token\":\"$token\",\"grant\":\"$grant\"}]}"
}

@test "a fixed-term lease is not adopted, and heartbeats write nothing" {
    serve second
    serve first
    answers 204 PUT /v1/withdrawn/t/n/other "{\"grant\":\"$(printf %032d 7)\"}"
    hold
    calls() {
        curl -sS "$etcd_urls/metrics" |
            awk '/^grpc_server_started_total.*LeaseTimeToLive/ { print $2 }'
    }
    within 30 eval '(($(calls) > 8))'
    [ "$(writes | sort | paste -sd' ')" = '1 1' ]
    [ -z "$(ctl get --prefix --keys-only /holdfast/ | grep -vE '^$|/(store|kv/|lease/|heartbeat/)')" ]
    kill -9 "$arbiter_pid"
    within 30 eval '[ "$(writes "${session:0:16}")" = 2 ]'
    [ "$(writes | sort | paste -sd' ')" = '1 2' ]
    [ "$(writes "${session:0:16}")" = 2 ]
}

@test "with 1,100 sessions ls shows all, the sweep spares them, and an advance waits one TTL" {
    serve first
    generate all hold -sessions 1100 -holds 4 -ttl 10s "$socket"
    is_ready all
    # Create a hold, and delete the record of its lease. The sweep, in which a new arbiter
    # reads all keys page by page to find such leftovers, reaches this hold only on its last
    # page.
    hold
    ctl del "/holdfast/lease/${session:0:16}"
    serve second
    lockrun --key=t/n/k --ttl=10s --wait=1m -- true
    [ "$(lockctl ls load/ | cut -d' ' -f1 | sort -u | grep -c ^load/)" = 4400 ]
    none_lost all
    local began=$(now_ms)
    timeout 120 lockctl epoch advance --reason=test --yes
    (($(now_ms) - began >= 10100))
    lockrun -n --key=load/s0/h0 -- true
}

@test "sessions that have ended leave no more leases in etcd than the arbiter's stock of spare ones" {
    serve first
    each() { curl -sSf --unix-socket "$socket" -K - "$@"; }
    seq 4500 | sed 's|.*|url=http://localhost/v1/sessions|' | each -d '{"ttl_ms":600000}' |
        grep -oE '[0-9a-f]{32}' | sed 's|^|url=http://localhost/v1/sessions/|' >"$D/sessions"
    each -X DELETE <"$D/sessions"
    # The arbiter keeps at most 4,096 unused etcd leases, and has one more for its
    # heartbeat.
    within 30 eval '[[ $(ctl lease list) == "found 4097 leases"* ]]'
}

@test "only the holder's release reads a long queue" {
    serve first
    hold
    for n in {1..70}; do
        lockrun --key=t/n/k --ttl=10m --wait=10m -- touch "$D/ran" 3>&- &
        pids+=($!)
    done
    within 60 eval 'ask GET /v1/locks?limit=1 | grep "\"waiting\":70"'
    sent() { etcd_metric "$etcd_urls" etcd_network_client_grpc_sent_bytes_total; }
    local before=$(sent)
    curl -sS --unix-socket "$socket" -X DELETE 'http://localhost/v1/locks/t/n/k?token=[1-200]' >/dev/null
    (($(sent) - before < 200 * 70 * 200)) # a row of the queue has over 200 bytes
    answers 204 DELETE "/v1/locks/t/n/k?token=$token"
    within 60 test -e "$D/ran"
}

@test "a store in the former format is refused in one line" {
    serve first
    arbiter_stop
    ctl put /holdfast/store "$(ctl get --print-value-only /holdfast/store | sed 's/"version":2/"version":1/')"
    run timeout 60 arbiter --store="etcd:$etcd_urls" --listen="unix:$socket" \
        --classes="$D/classes" --etcd-state="$D/first.state"
    echo "$output"
    [[ $status != 0 && ${#lines[@]} = 1 && $output == *'has format 1, but this arbiter needs format 2'* ]]
}
