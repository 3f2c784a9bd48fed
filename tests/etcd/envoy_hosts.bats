#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the life of a host behind a real Envoy, with three arbiters and their built-in CA.
load ../arbiter/arbiter
load ../arbiter/join
load envoy
load etcd
load own_ca

setup() {
    etcd_setup
    [ "$(id -u)" = 0 ] || skip 'needs namespaces'
    peers=$("$HF_SRC/tests/peers/build" --where) || skip 'there is no Envoy; ./dev deps --peers gets it'
    cd "$D"
    export HOLDFAST_RULES=$D/rules
    etcd_cluster one 1 --unsafe-no-fsync
    own_ca_start 3
    echo 'proxies: [cert:localhost]' >>arbiter.yaml
    lockctl policy apply
    arbiter enroll localhost --config=arbiter.yaml --address="localhost:${ports[1]}" \
        --store="sqlite:$D/var/holdfast-arbiter/lock.db" --listen="unix:$D/1"
    mv localhost.pem envoy.pem
    authority=var/holdfast-arbiter/tls/authority.pem
    # Envoy also trusts a second CA of the same name, which the arbiters do not know.
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
        -subj '/CN=Holdfast arbiter CA' -keyout - >other-ca.pem
    for ca in $authority other-ca.pem; do openssl x509 -in $ca; done >ca.pem
    for port in "${ports[@]}"; do within 30 is_answered 401 /v1/locks --cert envoy.pem; done
    port=$(free_port)
    envoy_run "$port" "${ports[*]}" "s|/etc/envoy/holdfast|$D|"
    within 30 is_answered 200 /readyz --cert envoy.pem
    joins web1 "$(token)"
}
teardown() { etcd_teardown; }

token() { token_at "$(lockctl join-token create "$@")" "localhost:$port"; }

# is_answered STATUS PATH [CURL-OPTION...]: a request to $port must get this status.
is_answered() {
    [ "$(curl -s -m 60 --cacert ca.pem -o body -w '%{http_code}' "https://localhost:$port$2" "${@:3}")" = "$1" ]
}

# certify CA: give web1 a certificate for its present key and start, which lasts for ten days.
certify() {
    local start=$(date -d "$(dates web1 | sed -n 's/notBefore=//p')" '+%F %T')
    openssl pkey -in web1/web1.pem -out key.pem
    faketime -f "$start" openssl req -x509 -key key.pem -subj /CN=web1 -days 10 -CA "$1" -CAkey "$1" \
        -addext basicConstraints=CA:FALSE | cat - ca.pem key.pem >web1/web1.pem
}

is_revoked() { exits 77 'was revoked' at "$1" lockctl host renew; }

@test "a host is enrolled, warned, renewed, replaced and revoked" {
    at web1 lockrun --key=t/n/k -- true
    [ ! -e web1/holdfast.yaml.arbiters ]
    certify $authority
    exits 1 'run lockctl host renew' at web1 lockctl doctor
    grep 'cert:web1.*lockctl host renew' [123].log
    exits 0 'is valid until' at web1 lockctl host renew
    openssl x509 -in web1/web1.pem -checkend $((89 * 86400))
    cp -r web1 thief
    joins web1 "$(token --replace --names=web1)"
    within 30 is_revoked thief
    at web1 lockrun --key=t/n/k -- true
    lockctl host revoke web1
    within 30 is_revoked web1
    within 30 exits 77 'was revoked' at web1 lockrun --key=t/n/k -- true
}

@test "an ephemeral host stays so, and its lists go when it is revoked" {
    joins web2 "$(token --ephemeral)"
    at web2 lockctl host renew
    openssl x509 -in web2/web2.pem -noout -subject | grep ephemeral
    is_answered 204 /v1/crontabs --cert web2/web2.pem -X PUT \
        -d '{"host":"web2","parts":1,"zone":"0+0","problem":"p"}'
    is_answered 200 /v1/crontabs --cert web1/web1.pem
    grep web2 body
    lockctl host revoke web2
    within 60 eval 'is_answered 200 /v1/crontabs --cert web1/web1.pem && ! grep web2 body'
}

@test "a certificate of another CA is not renewed, and the renewal fails" {
    certify other-ca.pem
    at web1 lockrun --key=t/n/k -- true
    exits 78 'has not renewed' at web1 lockctl host renew
}

@test "a client without a certificate can only enroll, and only so often" {
    local forged="X-Forwarded-Client-Cert: Cert=\"$(openssl x509 -in web1/web1.pem |
        sed 's/ /%20/g; s/$/%0A/' | tr -d '\n')\""
    for path in / /metrics /health /v1/locks /v1/enrollments/../../metrics; do
        is_answered 401 $path --path-as-is
        is_answered 401 $path --path-as-is -H "$forged"
    done
    curl -s --cacert ca.pem -d '{}' -w '\n%{http_code}\n' "https://localhost:$port/v1/enrollments#[1-1000]" >answers
    grep -qx 429 answers
    at web1 lockrun --key=t/n/k -- true
}

@test "a host sends its crontabs, and the epochs that it has seen" {
    mkdir cron.d
    printf '%s\n' "SHELL=$(type -P lockrun)" 'LOCKRUN_OPTIONS=--class=batch --namespace=shop/prod' \
        '0 3 * * * root true # job: report' >cron.d/app
    at web1 unshare --mount sh -ec 'mount --bind cron.d /etc/cron.d
        mount -t tmpfs -o mode=755 none /var/lib; lockctl cron sync'
    within 30 exits 0 report at web1 lockctl jobs
    at web1 lockrun --key=t/n/k -- true
    sed -i -E 's/\b1000\b/1001/' web1/holdfast.yaml.epochs
    run at web1 lockrun --key=t/n/k -- touch ran
    [[ $output == *'this host has seen epoch 1001'* && ! -e ran ]]
}
