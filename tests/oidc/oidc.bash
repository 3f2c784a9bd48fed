# SPDX-License-Identifier: Apache-2.0
# Helpers for the tests of logins. Load this file after ../arbiter/arbiter.bash.

# Creates tls.pem for the provider, and sets $provider to the address at which the test is
# to start it.
provider_setup() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=provider \
        -addext subjectAltName=IP:127.0.0.1 -keyout tls.key -out tls.pem 2>/dev/null
    export no_proxy='*'
    provider=https://127.0.0.1:$(free_port)
}

# Prepares a test in which all programs trust the provider.
oidc_setup() {
    arbiter_setup
    cd "$D"
    provider_setup
    export SSL_CERT_FILE=$D/tls.pem
}

# issuer_start: start tests/oidc/issuer at $provider, with the key "one".
issuer_start() {
    [ -e published ] || echo one >published
    "$HF_SRC/tests/oidc/issuer" serve "$provider" 2>>issuer.log 3>&- &
    issuer_pid=$!
    pids+=($!)
    within 60 curl -sf -o /dev/null --cacert tls.pem "$provider/keys"
}
issuer_stop() {
    kill "$issuer_pid"
    wait "$issuer_pid" || :
}

# serve SETTING...: start an arbiter with its own CA on $port, and with these lines in
# arbiter.yaml.
serve() {
    : "${port:=$(free_port)}"
    printf '%s\n' "store: sqlite:$D/lock.db" "classes: $D/classes" "address: localhost:$port" \
        "listen: [unix:$socket, https:127.0.0.1:$port]" "$@" >arbiter.yaml
    arbiter_run --config=arbiter.yaml
}
