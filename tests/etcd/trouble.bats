# SPDX-License-Identifier: Apache-2.0
# Tests how an arbiter and its jobs cope with faults of etcd and with misbehaving clients.
load ../arbiter/arbiter
load etcd

setup() {
    etcd_setup
    etcd_cluster one 1 --unsafe-no-fsync --heartbeat-interval=20 --election-timeout=200
}
teardown() { etcd_teardown; }

ctl() { "$etcdctl" --endpoints="$etcd_urls" --command-timeout=60s "$@"; }
serve() { arbiter_run --store="etcd:${1:-$etcd_urls}" --listen="unix:$socket" --classes="$D/classes"; }
begin() { serve "$@"; first_epoch; }
many_requests() { "$HF_SRC/tests/etcd/many-requests" "$socket" "$etcd_urls" "$1"; }

# Take t/n/k, and set $session.
hold() {
    answers 201 POST /v1/locks/t/n/k '{"ttl_ms":600000}'
    session=$(sed 's/.*"session":"\([^"]*\)".*/\1/' "$D/body")
}
renews() { answers "${1:-200}" PUT "/v1/sessions/$session"; }

# begin_with FAULT: start an arbiter that reaches etcd through the proxy tests/etcd/grpc-fault-proxy,
# which injects FAULT.
begin_with() {
    "$HF_SRC/tests/etcd/grpc-fault-proxy" "$etcd_urls" "$1" >"$D/faults" 3>&- &
    pids+=($!)
    within 30 test -s "$D/faults"
    begin "$(head -n 1 "$D/faults")"
}

@test "a renewal is answered only if etcd confirms it, and not if the keys are gone" {
    begin
    hold
    renews
    renews
    ctl get "/holdfast/lease/${session:0:16}" -w fields | grep -x '"Version" : 1'
    ctl lease revoke "${session:0:12}"
    renews 410
}

# With HF_ETCD_GRANTS=1000 more than 1,000 answers are lost.
@test "each grant is made once although etcd answers 'unavailable' to calls that it has executed" {
    begin_with unavailable
    many_requests jobs
    [ "$(wc -l <"$D/faults")" -gt "${HF_ETCD_GRANTS:-100}" ]
}

@test "each grant is made once although etcd answers 'exhausted' to calls that it has executed" {
    begin_with exhausted
    HF_ETCD_GRANTS=20 many_requests jobs
    [ "$(wc -l <"$D/faults")" -gt 5 ]
}

@test "GOAWAY every second costs no job its lock" {
    begin_with goaway
    lockrun --key=t/n/k --ttl=9s --grace=1s -- sleep 10
    [ "$(wc -l <"$D/faults")" -gt 3 ]
}

@test "a connection to etcd that has used up its stream ids is replaced" {
    local i
    ${CC:-cc} -shared -fPIC -o "$D/shim.so" "$BATS_TEST_DIRNAME/few_streams.c" -ldl -lnghttp2
    LD_PRELOAD=$D/shim.so begin
    hold
    for i in {1..100}; do
        timeout 30 lockrun --key=t/n/short -- true
        renews
    done
    i=$(etcd_metric "$etcd_urls" \
        'grpc_server_started_total{grpc_method="Watch",grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream"}')
    ((i > 3))
}

@test "the last release ends its session also if another arbiter has granted it a key" {
    begin
    hold
    local first=$socket token=$(sed 's/.*"token":"\([^"]*\)".*/\1/' "$D/body")
    socket=$D/second
    XDG_STATE_HOME=$D/state serve
    within 30 answers 201 POST /v1/locks/t/n/other "{\"session\":\"$session\"}"
    socket=$first
    answers 204 DELETE "/v1/locks/t/n/k?token=$token&session=$session&last=true"
    # The arbiter must revoke the session's etcd lease, which deletes t/n/other too. If it
    # reused that etcd lease for a new session, the new session would inherit t/n/other.
    within 30 eval '[ -z "$(ctl get --prefix --keys-only /holdfast/ | grep "/hold/\|/more/")" ]'
}

@test "a key goes to its waiter in one commit, without a gap" {
    begin
    hold
    local token=$(sed 's/.*"token":"\([^"]*\)".*/\1/' "$D/body")
    lockrun --key=t/n/k -w 60 -- "$etcdctl" --endpoints="$etcd_urls" \
        get --prefix /holdfast/kv/ -w fields >"$D/seen" 3>&- &
    pids+=($!)
    within 30 eval 'ask GET /v1/locks/t/n/k | grep -q waiter'
    answers 204 DELETE "/v1/locks/t/n/k?token=$token"
    wait "${pids[-1]}"
    # Version 2 shows that the hold was overwritten. After a deletion, etcd would count from
    # 1 again.
    grep -A3 /hold/ "$D/seen" | grep -x '"Version" : 2'
}

@test "after a cluster is rebuilt, old and new arbiters know each other's sessions" {
    begin
    lockctl epoch show # makes the arbiter save the epoch before etcd is wiped
    etcd_kill one 0
    rm -r "$D/one/m0"
    etcd_member one 0
    within 30 eval 'lockctl epoch show --check | grep -q empty'
    first_epoch
    socket=$D/second serve
    socket=$D/second hold
    renews
}

@test "an arbiter starts while etcd is away, and calls no session lost meanwhile" {
    begin
    hold
    arbiter_stop
    etcd_kill one 0 TERM
    serve
    answers 503 GET /readyz
    renews 503
    etcd_member one 0
    within 30 renews
}

@test "an arbiter that starts keeps the etcd leases of running jobs alive" {
    begin
    hold
    arbiter_stop
    left() { ctl lease timetolive "${session:0:12}" | sed 's/.*remaining(\([0-9]*\).*/\1/'; }
    sleep 3
    local ends=$(($(left) + $(date +%s)))
    serve
    within 2 eval '(($(left) + $(date +%s) > ends + 1))'
}

@test "a history that ends with a renewal, or with a foreign write, is known to be whole" {
    begin
    hold
    renews
    local last=$(ctl get x -w fields | sed -n 's/^"Revision" : //p')
    answers 200 GET "/v1/events?after=$((last - 1))&until=$last" '' --max-time 10
    run lockctl history t/n/k
    [[ $status == 0 && $output != *missing* ]]
    ctl put /other/user x
    run lockctl history t/n/k
    [[ $status == 0 && $output != *missing* ]]
}

@test "a grant does not promise a TTL that its session does not have" {
    begin
    hold
    answers 201 POST /v1/locks/t/n/more "{\"session\":\"$session\",\"ttl_ms\":900000}"
    lacks "$D/body" ttl_ms
}

@test "watches that begin further and further back are bounded" {
    begin
    many_requests watches
    lockctl history t/n/0 | grep -v SINCE
}

@test "lists whose clients have hung up do not pile up" {
    begin
    many_requests lists
}

@test "the readiness probe does not read every lease" {
    begin
    many_requests probe
}

@test "a session that is renewed while it ends fails no renewal of another" {
    begin
    many_requests renewals
}
