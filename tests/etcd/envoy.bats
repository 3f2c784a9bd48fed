#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests a real Envoy with examples/envoy.yaml, in front of two arbiters on one cluster.
load ../arbiter/arbiter
load envoy
load etcd

setup_file() { "$HF_SRC/tests/lib/certificates" "$BATS_FILE_TMPDIR"; }

setup() {
    local n
    arbiter_setup
    etcd_find || skip 'there is no etcd; ./dev deps --peers gets it'
    peers=$("$HF_SRC/tests/peers/build" --where) || skip 'there is no Envoy; ./dev deps --peers gets it'
    tls=$BATS_FILE_TMPDIR
    etcd_cluster one 1
    for n in 1 2; do
        ports[n]=$(free_port)
        serve $n --store="etcd:$etcd_urls"
    done
    HOLDFAST_STORE=unix:$D/1 first_epoch
}
teardown() {
    touch "$D/end"
    arbiter_teardown
    etcd_end
}

# serve N OPTION: start arbiter N.
serve() {
    : >"$D/$1.log"
    arbiter -v "$2" --classes="$D/classes" --proxies=cert:other,cert:localhost \
        --listen="unix:$D/$1,https:127.0.0.1:${ports[$1]}" --tls-certificate="$tls/server.pem" \
        --tls-key="$tls/key.pem" --tls-client-ca="$tls/ca.pem" 2>"$D/$1.log" 3>&- &
    pids[$1]=$!
    within 30 grep -q 'ready on' "$D/$1.log"
}

# as CERTIFICATE PATH [CURL-OPTION...]: send a request to $port and print its status. The
# answer is in $D/body.
as() {
    curl -s --max-time 60 --cacert "$tls/ca.pem" --cert "$tls/$1.pem" --key "$tls/key.pem" \
        -o "$D/body" -w '%{http_code}' "https://127.0.0.1:$port$2" "${@:3}"
}
is_ready() { [ "$(as host /readyz)" = 200 ]; }
member() { sed -n "s/.*\"$1\":\"\([^\"]*\)\".*/\1/p" "$D/body"; }
forwarded() { printf 'Cert="%s"' "$(sed 's/ /%20/g; s/$/%0A/' "$tls/$1.pem" | tr -d '\n')"; }

# envoy_start [SED-COMMAND]: start Envoy on a new $port, and make the tools use it.
# SED-COMMAND edits its configuration.
envoy_start() {
    for port in "${ports[@]}"; do within 30 is_ready; done
    port=$(free_port)
    envoy_run "$port" "${ports[*]}" "s|/etc/envoy/holdfast|$tls|
        /private_key/s/envoy.pem/key.pem/; s/envoy.pem/server.pem/
        ${1-}"
    within 30 is_ready
    export HOLDFAST_CONFIG=$D/holdfast.yaml
    printf '%s\n' "store: https://127.0.0.1:$port" "ca: $tls/ca.pem" \
        "certificate: $tls/host.pem" "key: $tls/key.pem" >"$HOLDFAST_CONFIG"
}

@test "only a listed proxy may forward a certificate, and only one" {
    local header=X-Forwarded-Client-Cert bad
    port=${ports[1]}
    [ "$(as server /v1/locks -H "$header: By=spiffe://a/b;Hash=00;$(forwarded spiffe)")" = 200 ]
    grep -F by=spiffe://example.org/host/a "$D/1.log"
    [ "$(as host /v1/locks -H "$header: $(forwarded spiffe)")" = 400 ]
    grep -F 'cert:host may not send' "$D/body"
    socket=$D/1 answers 400 GET /v1/locks '' -H "$header: $(forwarded spiffe)"
    [ "$(as server /v1/locks)" = 401 ]
    for bad in expired two-names dots authority; do
        [ "$(as server /v1/locks -H "$header: $(forwarded $bad)")" = 401 ]
    done
    for bad in "$(forwarded spiffe),$(forwarded host)" "By=a,Hash=0;$(forwarded host)" \
        "Subject=\"CN=x;$(forwarded host)" "URI=x;$(forwarded host)" 'Cert="' 'Cert="%' 'Cert="%4"' 'Cert="x"'; do
        [ "$(as server /v1/locks -H "$header: $bad")" = 400 ]
    done
    run arbiter --check --proxies=unix:0
    [ "$status" = 78 ]
}

@test "through Envoy a client keeps its identity, a key always goes to one arbiter, and a job keeps its lock" {
    local i session granter
    envoy_start
    [ "$(as host /v1/locks/t/n/mine -d '{}' -H "X-Forwarded-Client-Cert: $(forwarded spiffe)")" = 201 ]
    session=$(member session)
    [ "$(as spiffe "/v1/sessions/$session" -X PUT -d '{}')" = 410 ]
    [ "$(port=${ports[2]} as host "/v1/sessions/$session" -X PUT -d '{}')" = 200 ]
    [ "$(as stranger /v1/locks)" = 000 ]
    for i in {10..33}; do
        lockrun --key=t/n/k$i -- true
        [ "$(grep -l "key=t/n/k$i" "$D"/[12].log | wc -l)" = 1 ]
    done
    [ "$(grep -l key=t/n/k "$D"/[12].log | wc -l)" = 2 ]

    lockrun --key=t/n/long --ttl=9s -- sh -c "touch $D/began; until [ -e $D/end ]; do sleep 0.1; done" 3>&- &
    pids+=($!)
    within 30 test -e "$D/began"
    granter=$(basename "$(grep -l key=t/n/long "$D"/[12].log)" .log)
    kill -9 "${pids[granter]}"
    within 30 grep -q 'renew done.*key=t/n/long' "$D/$((3 - granter)).log"
    run lockrun -n --key=t/n/long -- true
    [ "$status" = 75 ]
    touch "$D/end"
    wait "${pids[-1]}"
    lockrun -n --key=t/n/long -- true
}

is_busy() { [ "$(socket=$D/$1 ask GET /metrics | sed -n 's/^holdfast_operations //p')" != 0 ]; }

@test "a request that Envoy sends to both arbiters is granted once, and stays granted" {
    local i
    local -a tokens
    envoy_start 's/^\( *\)retry_on: connect-failure.*/\1retry_on: 5xx\n\1per_try_timeout: 0.02s/
        s/^\( *\)timeout: 0s.*/&\n\1hedge_policy: {hedge_on_per_try_timeout: true}/'
    for i in {1..10}; do
        # Stop etcd, so that neither arbiter can answer before both have the request.
        etcd_kill one 0 STOP
        as host /v1/locks/t/n/k$i -d "{\"ttl_ms\":600000,\"grant\":\"$(printf %032d $i)\"}" >"$D/got$i" 3>&- &
        within 30 is_busy 1
        within 30 is_busy 2
        etcd_kill one 0 CONT
        wait $!
        cat "$D/got$i" "$D/body"
        [ "$(cat "$D/got$i")" = 201 ]
        tokens[i]=$(member token)
    done
    # Envoy used only one of the two answers to each request. Wait until the other arbiter
    # has given up on its client. Giving up must not undo the grant.
    within 30 eval '! is_busy 1 && ! is_busy 2'
    for i in {1..10}; do
        [ "$(as host /v1/locks/t/n/k$i)" = 200 ]
        [ "$(member token)" = "${tokens[i]}" ]
    done
}

@test "an arbiter fails its health check before a client repeats a request that etcd does not answer" {
    port=${ports[1]}
    within 30 is_ready
    etcd_kill one 0 STOP
    as host /v1/locks/t/n/k >/dev/null 3>&- &
    pids+=($!)
    within 30 is_busy 1
    sleep 3 # the shortest delay before a hedge
    socket=$D/1 answers 503 GET /renewz
    etcd_kill one 0 CONT
    within 30 eval '[ "$(as host /renewz)" = 200 ]'
}

@test "a run that never had a place in the queue does not report its loss" {
    envoy_start
    etcd_kill one 0 STOP
    lockrun -n --key=t/n/k --ttl=5s -- touch "$D/ran" 2>"$D/err" 3>&- &
    pids+=($!)
    within 30 eval 'is_busy 1 || is_busy 2'
    kill -STOP "${pids[-1]}"
    etcd_kill one 0 CONT
    # The free key is granted, and the lease expires before lockrun reads the answer.
    within 30 grep 'acquire.*status=201' "$D"/[12].log
    within 30 lockrun -n --key=t/n/k -- true
    kill -CONT "${pids[-1]}"
    wait "${pids[-1]}"
    cat "$D/err"
    [[ -e $D/ran && ! -s $D/err ]]
}

@test "a request that Envoy sheds is refused like an overload, but renewals pass" {
    declared 'quorum_loss: open' >"$D/classes/open.yaml"
    lockctl policy apply --store="unix:$D/1"
    for n in 1 2; do within 30 lockrun --store="unix:$D/$n" --class=open --key=t/n/k -- true; done
    is_ready() { :; }
    envoy_start '/priority: DEFAULT/s/max_requests: [0-9]*/max_requests: 0/'
    [ "$(port=${ports[1]} as host /v1/locks/t/n/held -d '{}')" = 201 ]
    within 30 eval '[ "$(as host "/v1/sessions/'"$(member session)"'" -X PUT -d {})" = 200 ]'
    exits 69 'Envoy is overloaded' lockrun --class=open --key=t/n/k -- touch "$D/ran"
    [ ! -e "$D/ran" ]
    # The refusal leaves the connection open. Otherwise each retry would cost Envoy a handshake.
    [ "$(as host /v1/locks/t/n/k -d {} -w '%{http_code}:%{num_connects} ' \
        -o /dev/null "https://127.0.0.1:$port/v1/locks/t/n/k")" = '503:1 503:0 ' ]
}

# If the arbiter closed it first, Envoy could just then send a request on it, which would fail.
@test "Envoy closes a connection that it has never used before the arbiter does" {
    envoy_start
    kill -STOP "${pids[1]}" "${pids[2]}"
    [ "$(as host /v1/sessions/none -X PUT -d {} --max-time 0.8)" = 000 ]
    kill -CONT "${pids[1]}" "${pids[2]}"
    sleep 32
    for n in 1 2; do socket=$D/$n ask GET /metrics | grep -Fx 'holdfast_refused_total{reason="late"} 0'; done
}

@test "each arbiter counts the keys of a namespace, whichever has granted them" {
    counts() { socket=$D/$1 ask GET /metrics | grep -Fx 'holdfast_namespace_keys{namespace="t/n"} 30'; }
    envoy_start
    for i in {1..30}; do lockrun --key=t/n/k$i -- true; done
    for n in 1 2; do lockrun --store="unix:$D/$n" --key=t/n/k1 -- true; done
    within 10 counts 1
    within 10 counts 2
}

@test "jobs run through Envoy while one arbiter has another shard map" {
    envoy_start
    kill "${pids[1]}"
    wait "${pids[1]}"
    printf '%s\n' "clusters: {main: 'etcd:$etcd_urls'}" 'tiers: {coord: [main]}' >"$D/map.yaml"
    serve 1 --config="$D/map.yaml"
    for i in {1..500}; do
        lockrun --key=t/n/k$i -- true
        if grep 'acquire.*status=503.*another shard map' "$D/1.log"; then return; fi
    done
    false
}

@test "a retry at a dead arbiter does not make a seal look like an outage" {
    is_sealed() { [ "$(as host /renewz)" = 503 ] && grep sealed "$D/body"; }
    declared 'quorum_loss: open' >"$D/classes/open.yaml"
    lockctl policy apply --store="unix:$D/1"
    envoy_start
    within 30 lockrun --class=open --key=t/n/k -- true
    kill "${pids[2]}"
    wait "${pids[2]}"
    "$etcdctl" --endpoints="$etcd_urls" del --prefix /holdfast/
    port=${ports[1]} within 60 is_sealed
    for i in {1..30}; do
        as host /v1/locks/t/n/k$i -d '{}'
        grep sealed "$D/body" || break
    done
    run lockrun --class=open --key=t/n/k$i -- true
    echo "$output"
    [[ $i == 30 && $status == 69 && $output == *sealed* ]]
}

@test "the refusal of the only live arbiter of three reaches the client" {
    is_refused() { as host /v1/locks/t/n/$1 -d '{}' && grep 'another shard map' "$D/body"; }
    kill "${pids[@]}"
    wait "${pids[@]}"
    printf '%s\n' "clusters: {main: 'etcd:$etcd_urls'}" 'tiers: {coord: [main]}' >"$D/map.yaml"
    serve 1 --config="$D/map.yaml"
    port=${ports[1]} within 30 is_refused k
    ports[3]=$(free_port)
    is_ready() { :; }
    envoy_start
    within 30 is_refused k
    for i in {1..20}; do is_refused k$i; done
    run lockrun --key=t/n/k -- true
    echo "$output"
    [[ $output == *"$port (arbiter localhost): "*'another shard map'* ]]
    run lockctl doctor
    grep -v '^failure *job' <<<"$output" | grep -F "$port (arbiter localhost): "
}

# tls_client [OPTION...]: connect to $port as a host, and send the standard input.
tls_client() {
    timeout 60 openssl s_client -connect "127.0.0.1:$port" -cert "$tls/host.pem" \
        -key "$tls/key.pem" "$@" 2>&1
}

@test "an arbiter refuses TLS 1.1 and renegotiation" {
    port=${ports[1]}
    run tls_client -tls1_1 -cipher DEFAULT@SECLEVEL=0 </dev/null
    [[ $output == *'alert protocol version'* ]]
    mkfifo "$D/input"
    { echo R >&0; run tls_client -tls1_2; } <>"$D/input"
    [[ $output == *RENEGOTIATING*'no renegotiation'* ]]
}

@test "no request is smuggled past Envoy with another host's certificate" {
    local crlf=$'\r\n' inner framing
    inner="GET /v1/locks HTTP/1.1${crlf}Host: a${crlf}Connection: close$crlf"
    inner+="X-Forwarded-Client-Cert: $(forwarded spiffe)$crlf$crlf"
    local whole="Content-Length: $((${#inner} + 5))" chunked='Transfer-Encoding: chunked'
    envoy_start
    for framing in "$whole" "$chunked" "$whole$crlf$chunked" "$whole${crlf}Content-Length: 5" \
        "$whole$crlf${chunked/:/ :}" "$whole$crlf$chunked, identity" "$whole$crlf ${chunked}" \
        "$whole${crlf}A: b"$'\n'"$chunked" "$whole${crlf}A: b"$'\r'"$chunked" \
        "$whole${crlf}Connection: content-length" "$whole${crlf}Expect: 100-continue"; do
        for method in GET POST; do
            printf '%s\r\n' "$method /v1/locks/t/n/k HTTP/1.1" 'Host: a' 'Connection: close' \
                "$framing" '' 0 '' "$inner" >"$D/request"
            run tls_client -quiet <"$D/request"
            [[ $output == *'HTTP/1.1 '* ]]
        done
    done
    [ "$(as host /v1/locks)" = 200 ]
    [ "$(cat "$D"/[12].log | grep -c by=spiffe)" = 0 ]
    # The hidden request would have worked if it had come from Envoy.
    port=${ports[1]} run tls_client -quiet -cert "$tls/server.pem" <<<"$inner"
    within 30 grep by=spiffe "$D/1.log"
}
