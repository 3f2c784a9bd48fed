# SPDX-License-Identifier: Apache-2.0
# What the tests of logins share. Load ../arbiter/arbiter before.

# Sets $provider, the address of a provider that is still to be started with tls.pem.
oidc_setup() {
    arbiter_setup
    cd "$D"
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=provider \
        -addext subjectAltName=IP:127.0.0.1 -keyout tls.key -out tls.pem 2>/dev/null
    export SSL_CERT_FILE=$D/tls.pem no_proxy='*'
    provider=https://127.0.0.1:$(free_port)
}
