#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests what the arbiter does with invalid login tokens and with wrong settings for OIDC.
load ../arbiter/arbiter
load ../arbiter/force
load ../lib/recipe
load oidc

setup() { oidc_setup; }
teardown() { arbiter_teardown; }

@test "forged tokens are refused, new keys are learnt, a provider that hangs stops no lock" {
    printf '%s\n' "oidc: {issuer: \"$provider\", client: holdfast}" \
        'persons: {alice: [oidc:a]}' >arbiter.yaml
    declared "operators: [oidc-group:ops, unix:$UID]" >classes/ops.yaml
    "$BATS_TEST_DIRNAME/forge" "$provider" "$socket" 3>&- &
    pids+=("$!")
    within 60 test -e listening
    arbiter_start --config=arbiter.yaml
    wait "${pids[0]}" || { cat log; false; }
    arbiter_stop
}

@test "keys are fetched only over TLS, from a server with the provider's name" {
    issuer_start
    exits 0 '"kid"' arbiter-keys "$provider" '' tls.pem
    exits 1 "name 'localhost'" \
        arbiter-keys "$provider" "${provider/127.0.0.1/localhost}/keys" tls.pem
    exits 1 'Protocol "http"' arbiter-keys "$provider" "${provider/https/http}/keys" tls.pem
}

@test "a provider's own CA replaces those of the system" {
    unshare -m true 2>/dev/null || skip 'needs namespaces'
    issuer_start
    mkdir system
    cp tls.pem "system/$(openssl x509 -in tls.pem -noout -hash).0"
    openssl req -x509 -key tls.key -subj /CN=other -out other.pem
    exits 1 'SSL certificate' unshare --mount sh -ec \
        'mount --bind system /etc/ssl/certs; arbiter-keys "$0" "" other.pem' "$provider"
}

@test "settings that would be unsafe or useless are refused" {
    checks() {
        echo "oidc: $1" >arbiter.yaml
        arbiter --check --config=arbiter.yaml --classes="$D/classes"
    }
    exits 78 'starts with https://' checks '{issuer: "http://a", client: a}'
    exits 78 'needs a client' checks '{issuer: "https://a"}'
    exits 78 'is one of' checks '{issuer: "https://a", client: a, algorithm: HS256}'
    exits 78 'is one of' checks '{issuer: "https://a", client: a, algorithm: none}'
    declared 'allow: [oidc:a]' >classes/a.yaml
    exits 78 'a.yaml:1:' checks '{issuer: "https://a", client: a}'
    exits 64 'at https://' lockctl --store="unix:$socket" login
}

@test "arbiter(8): with the printed settings, a login acts as the person with that address" {
    issuer_start
    echo 'operators: [oidc:alice@example.org]' >classes/default.yaml
    serve "$(recipe arbiter.8 'claim: email' |
        sed "s,https://sso.example.org/realms/team,$provider,; s/unix:alice/unix:daemon/")"
    arbiter enroll web1 --config=arbiter.yaml
    export HOLDFAST_CONFIG=$D/web1.yaml
    answers 201 POST /v1/locks/t/n/k
    token=$(sed 's/.*"token":"\([0-9]*\)".*/\1/' body)
    exits 77 '' lockctl force-release t/n/k --token="$token" --reason=hangs
    lockctl login
    lockctl force-release t/n/k --token="$token" --reason=hangs
    exits 0 '"alice"' lockctl requests --json
}

@test "a login with an unverified email address is refused, and the error names the remedy" {
    issuer_start
    serve "oidc: {issuer: \"$provider\", client: holdfast, claim: email}"
    arbiter enroll web1 --config=arbiter.yaml
    export HOLDFAST_CONFIG=$D/web1.yaml
    touch unverified
    exits 77 'have the provider mark the address as verified' lockctl login
    rm unverified
    exits 0 'logged in as oidc:alice@example.org' lockctl login
}
