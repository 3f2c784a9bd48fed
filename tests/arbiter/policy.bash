# SPDX-License-Identifier: Apache-2.0
# Helpers for the tests of the policy and of revoked hosts, on SQLite and on etcd. Loaded by
# tests/arbiter/policy.bats and tests/etcd/policy.bats.

# certificate FILE NAME [EXTENSION]: create $D/FILE.pem, with a certificate for NAME and its
# key. It is signed by $D/ca.pem.
certificate() {
    local -a by=(-CA "$D/ca.pem" -CAkey "$D/ca.pem" -addext basicConstraints=CA:FALSE)
    [ "$1" != ca ] || by=()
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$2" \
        -keyout "$D/$1.key" -out "$D/$1.pem" "${by[@]}" ${3:+-addext "$3"} 2>/dev/null
    cat "$D/$1.key" >>"$D/$1.pem"
}

# Creates a CA outside the arbiter, and a server certificate. Sets $tls to the options with
# which an arbiter uses them.
foreign_ca() {
    certificate ca 'Some CA'
    certificate server localhost subjectAltName=DNS:localhost
    tls=(--tls-certificate="$D/server.pem" --tls-key="$D/server.pem" --tls-client-ca="$D/ca.pem")
}

# https FILE PATH [CURL-OPTION...]: send a request to $port with the certificate
# $D/FILE.pem, and print the body and the status of the answer.
https() {
    curl -sS -m 60 -w ' %{http_code}' --cacert "$D/ca.pem" --cert "$D/$1.pem" "${@:3}" \
        "https://localhost:$port$2"
}
# gets STATUS FILE PATH [CURL-OPTION...]: like https, but fail unless the status is STATUS.
gets() {
    local answer
    answer=$(https "${@:2}")
    echo "$answer"
    [[ $answer == *" $1" ]]
}

# tls_start OPTION...: start an arbiter on $socket and on a free HTTPS port, and set $port.
tls_start() {
    port=$(free_port)
    arbiter_run --listen="unix:$socket,https:127.0.0.1:$port" "${tls[@]}" "$@"
}

revoke() { lockctl host revoke "$@" --store="unix:$socket"; }
has_metric() { ask GET /metrics | grep -xF "$1"; }
