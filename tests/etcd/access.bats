#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that the settings oidc, kubernetes and proxies reach all arbiters through the policy.
# They are applied at the arbiter "a", and used at "b".
load ../arbiter/arbiter
load ../arbiter/policy
load ../oidc/oidc
load etcd

start_b() {
    arbiter_run --store="etcd:$etcd_urls" --config=b.yaml --etcd-state=b --classes=classes \
        --listen="https:127.0.0.1:$port" \
        --tls-certificate=server.pem --tls-key=key.pem --tls-client-ca=ca.pem
}

setup() {
    etcd_setup
    cd "$D"
    etcd_cluster c 1 --unsafe-no-fsync
    "$HF_SRC/tests/lib/certificates" "$D"
    provider_setup
    issuer_start
    mkdir a b
    echo '{}' | tee a.yaml >b.yaml
    export HOLDFAST_STORE=unix:$D/a/socket
    arbiter_run --store="etcd:$etcd_urls" --config=a.yaml --etcd-state=a --classes=classes \
        --listen="$HOLDFAST_STORE"
    first_epoch
    port=$(free_port)
}
teardown() { etcd_teardown; }

apply() {
    printf '%s\n' "$@" >a.yaml
    lockctl policy apply
}

# b_says TEXT PATH CURL-OPTION...: the answer, followed by its status, must contain TEXT.
b_says() {
    curl -s -w ' %{http_code}' --cacert ca.pem "${@:3}" "https://127.0.0.1:$port/$2" | grep -- "$1"
}

@test "an applied Kubernetes cluster counts at all arbiters, without a restart or a file" {
    pod=(-H "Authorization: Bearer $("$HF_SRC/tests/oidc/issuer" sign "$provider" one)")
    start_b
    b_says ' 000' v1/locks "${pod[@]}"
    cat tls.key tls.pem >both.pem
    cluster="issuer: \"$provider\", ca: $D/both.pem"
    apply "kubernetes: {prod: {$cluster, namespaces: [shop]}}"
    within 30 b_says ' 200' v1/locks "${pod[@]}"
    within 30 grep -q CERTIFICATE b/policy.json
    [ "$(grep -c PRIVATE b/policy.json)" = 0 ]

    # The keys are kept if only the namespaces change.
    issuer_stop
    apply "kubernetes: {prod: {$cluster, namespaces: [mail]}}"
    within 30 b_says ' 401' v1/locks "${pod[@]}"
    exits 78 'write "kubernetes: {}"' apply '{}'
    apply 'kubernetes: {}'
    within 30 b_says ' 000' v1/locks "${pod[@]}"
}

@test "a proxy in an arbiter's own file counts only until the policy has these settings" {
    host=(--cert host.pem --key key.pem)
    name=$(openssl x509 -in host.pem -noout -subject -nameopt multiline | sed -n 's/.*commonName *= //p')
    echo "proxies: [cert:$name]" >b.yaml
    start_b
    b_says 'the proxy has forwarded no' v1/locks "${host[@]}"
    apply 'proxies: []'
    within 30 b_says ' 200' v1/locks "${host[@]}"
    apply 'readers: [cert:other]'
    within 30 grep -q cert:other b/policy.json
    b_says ' 200' v1/locks "${host[@]}"

    apply "{readers: [], proxies: [cert:$name]}"
    within 30 b_says 'the proxy has forwarded no' v1/locks "${host[@]}"
    exits 78 'write "proxies: []"' apply '{}'
}

@test "an arbiter knows the login provider when it starts without etcd" {
    start_b
    apply "oidc: {issuer: \"$provider\", client: holdfast, ca: $D/tls.pem}"
    exits 78 'write "oidc: {}"' apply '{}'
    within 30 grep -q issuers b/policy.json
    arbiter_stop
    etcd_kill c 0
    start_b
    within 30 b_says "$provider.* 200" login --cert host.pem --key key.pem
}
