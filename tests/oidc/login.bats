#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests when the client refuses to use a saved login, or an answer of the provider.
load ../arbiter/arbiter
load ../arbiter/hosts
load oidc

setup() {
    oidc_setup
    issuer_start
    declared 'operators: [oidc:alice@example.org]' >classes/ops.yaml
    echo 'reserves: [ops/*]' >>classes/ops.yaml
    serve "oidc: {issuer: \"$provider\", client: holdfast, claim: email}"
    arbiter enroll web1 --config=arbiter.yaml
    on web1 lockctl login
    saved=$(echo user-state/holdfast/login-*)
}
teardown() { arbiter_teardown; }

# freezes [OPTION...]: send a request that only the person who has logged in may send.
freezes() { on web1 timeout 60 lockctl "$@" freeze ops/ --until=1h --reason=test; }

@test "a saved login is used only if it is a regular file that no other user can access" {
    [ "$(stat -c %a "$saved")" = 600 ]
    for mode in 640 620 604 602; do
        chmod "$mode" "$saved"
        exits 77 'not private to you' freezes
    done
    chmod 600 "$saved"
    mv "$saved" elsewhere
    ln -s "$D/elsewhere" "$saved"
    exits 69 'cannot read' freezes
    rm "$saved"
    mkfifo -m 600 "$saved"
    exits 77 'is damaged' freezes
    mv elsewhere "$saved"
    freezes
}

@test "root does not use a login that another user owns" {
    [ "$UID" = 0 ] || skip 'needs root'
    chown daemon "$saved"
    exits 77 'not private to you' freezes
}

@test "a login is sent only to the store for which it was made" {
    exits 77 cert:web1 freezes --store="https://localhost:$port,https://localhost:1"
    freezes
}

@test "a login that the provider has ended is not used, although its token is still valid" {
    echo '{"error": "invalid_grant"}' >reply
    exits 77 'your login has ended' freezes
}

@test "an ID token with a line break is not put into a header" {
    for break in '\r' '\n'; do
        printf '{"id_token": "a%sb"}' "$break" >reply
        # The token that was saved before is sent instead.
        freezes
    done
}

@test "a logout removes the login, and revokes it at the provider" {
    on web1 lockctl logout
    [ ! -e "$saved" ]
    [ "$(<revoked)" = 'client_id=holdfast&token=r' ]
}

@test "a login that the user or the arbiter refuses is not saved" {
    rm "$saved"
    echo '{"error": "access_denied"}' >reply
    exits 77 access_denied on web1 timeout 60 lockctl login
    rm reply
    touch unverified
    exits 77 'mark the address as verified' on web1 lockctl login
    [ ! -e "$saved" ]
}

@test "a login ends when its code has expired without being confirmed" {
    echo '{"error": "authorization_pending"}' >reply
    touch brief
    exits 77 'was not confirmed' on web1 timeout 60 lockctl login
}

@test "a provider is refused if it gives another name, or answers with an error status" {
    exits 1 'must be exactly its name' arbiter-keys "$provider/" '' tls.pem
    touch broken
    exits 1 'status 500: {"issuer"' arbiter-keys "$provider" '' tls.pem
}

@test "a login works at a provider that wants a client secret, as Google does" {
    touch google
    exits 77 'Missing required parameter: client_secret' on web1 lockctl login
    sed -i 's/claim: email/&, client_secret: open/' arbiter.yaml
    lockctl policy apply --store="unix:$socket"
    exits 0 "$provider" on web1 lockctl login
    freezes
}

@test "a refusal that is not in the form of OAuth is quoted, and is not taken for a success" {
    touch limited
    exits 69 rate_limit_exceeded on web1 lockctl login
    exits 69 'not at the provider' on web1 lockctl logout
}

@test "a login goes on after a poll without an answer, and obeys Retry-After" {
    echo silent >fault
    on web1 lockctl login
    [ ! -e fault ]
    echo busy >fault
    began=$EPOCHSECONDS
    on web1 lockctl login
    ((EPOCHSECONDS - began >= 5))
}

@test "a rate limit at the provider does not end a login" {
    echo busy >fault
    freezes
    [ ! -e fault ]
}
