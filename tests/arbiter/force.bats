#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests force-release on an arbiter with its own database: it takes two people to end the
# hold of somebody else.
load arbiter
load force

setup() {
    arbiter_setup
    force_setup
    arbiter_start --config="$D/arbiter.yaml"
}
teardown() {
    force_teardown
    arbiter_teardown
}

@test "two people in two terminals free the key of a stuck job" {
    two_terminals
}

@test "one person alone cannot free a running job's key, not even an operator or the job's user" {
    stuck fenced
    session=$(answers 200 GET /v1/locks/$key | member session)
    answers 412 DELETE "/v1/locks/$key?token=$token"
    answers 412 DELETE "/v1/locks/$key?token=$token&session=$session"
    answers 410 DELETE "/v1/sessions/$session"
    answers 409 POST /v1/locks/$key
    token=$(answers 201 POST /v1/locks/t/n/far '{"class":"fenced"}' | member token)
    exits 77 force-release as daemon lockctl release t/n/far --token "$token"
    exits 77 force-release lockctl release t/n/far --token "$token"
}

@test "force-release takes the name of a job" {
    stuck fenced
    exits 0 "$key" as daemon lockctl force-release "${key##*/}" --token "$token" --reason x --dry-run
}

@test "refusals and dry runs change nothing" {
    stuck fenced
    asks() { as "$1" lockctl force-release $key --token "${2:-$token}" --reason "${3:-x}" "${@:4}"; }
    exits 77 'which person unix:root is' asks root
    exits 77 'not among the operators' asks nobody
    exits 1 'not held with token' asks daemon $((token - 1))
    exits 1 'not held with token' asks daemon $((token + (1 << 48)))
    exits 64 'needs a reason' asks daemon '' ' '
    exits 0 'reason    a\nkey \x1b[2J' asks daemon '' $'a\nkey \e[2J' --dry-run
    [ -z "$(lockctl requests)" ]
    alice_asks
    exits 77 'which person unix:root is' approves root
    exits 77 'not among the operators' approves nobody
    bob() { as games lockctl approve "$@" </dev/null; }
    exits 1 'no request' bob 123
    exits 64 'needs --key and --digits' bob "$id"
    exits 64 'is for the key' bob "$id" --key=team/prod/lеdger --digits="${token: -6}"
    exits 64 'not the last six' bob "$id" --key=$key --digits=xxxxxx
    exits 0 'not the last six' as games curl -s --unix-socket "$socket" -X PUT \
        http://a/v1/force/$key -d "{\"id\":\"$id\"}"
    exits 0 'could approve' bob "$id" --dry-run
    exits 0 'could approve' approves games --dry-run
    answers 409 POST /v1/locks/$key
    exits 64 'only an arbiter' lockctl --store="$D/local" force-release k --token "$token" --reason x
}

@test "approve accepts a short key, as an option and at the prompt" {
    key=ledger
    stuck fenced
    alice_asks
    key=other exits 64 'is for the key local/default/ledger' approves games
    exits 0 'could approve' approves games --dry-run
    terminal bob games lockctl shell
    types bob "approve $id" 'type the key:'
    types bob ledger 'six digits of the token:'
    types bob "${token: -6}" 'forced by alice and bob'
}

@test "approve accepts the path of a command, as force-release does" {
    echo 'operators: [unix:daemon, unix:games]' >"$D/classes/default.yaml"
    admit_all_users
    arbiter_stop
    arbiter_start --config="$D/arbiter.yaml"
    key=$D/job.sh
    printf '%s\n' '#!/bin/sh' 'echo $LOCK_TOKEN' 'exec sleep 300' >"$key"
    chmod 755 "$key"
    setpriv --reuid games lockrun -- "$key" >"$D/token" 3>&- &
    pids+=($!)
    within 20 test -s "$D/token"
    token=$(cat "$D/token")
    id=$(as games lockctl --json force-release $key --token "$token" --reason x --dry-run | member key)
    key=$id alice_asks
    key=/usr/bin/env exits 64 'is for the key' approves games
    exits 0 'revoked by' approves games
}

@test "a force request survives a restart, and renamed people or changed rules do not weaken it" {
    stuck advisory
    alice_asks
    arbiter_stop
    echo 'persons: {ally: [unix:daemon], bob: [unix:games], a: [unix:bin], b: [unix:2]}' \
        >"$D/arbiter.yaml"
    sed -i 's/enforcement: advisory/enforcement: fenced/' "$D/classes/advisory.yaml"
    arbiter_start --config="$D/arbiter.yaml"
    exits 77 'another person' approves daemon
    exits 77 'which person' approves bin
    exits 0 'revoked by' approves games
}

@test "an identity belongs to one person, and is no group or pattern" {
    checks() {
        echo "persons: $1" >"$D/bad.yaml"
        arbiter --check --config="$D/bad.yaml"
    }
    exits 78 'bad.yaml:1:28: persons: unix:a belongs to a already' checks '{a: [unix:a], b: [unix:a]}'
    exits 78 'no group or pattern' checks '{a: [group:ops]}'
    exits 78 'no group or pattern' checks '{a: [cert:a*]}'
    exits 78 'a list of identities' checks '{a: []}'
    exits 78 'takes a mapping' checks '[a]'
}

@test "a force-release frees a fenced key at once, and events, history and log say why" {
    fenced_at_once
}

@test "an approval that comes after the hold has changed is refused" {
    late_approval
}

@test "a revoked holder that goes on renewing loses the key when its lease ends" {
    stubborn_holder
}

@test "a request can be approved although later ones have pushed it off the list" {
    stuck fenced
    alice_asks
    local other=$(answers 201 POST /v1/locks/t/n/k '{"class":"fenced","ttl_ms":600000}' | member token)
    as daemon curl -sSf --unix-socket "$socket" -d "{\"token\":\"$other\",\"reason\":\"x\"}" \
        $(printf 'http://localhost/v1/force/t/n/k %.0s' {1..256}) >/dev/null
    exits 1 'name its key with --key' as games lockctl approve "$id" --dry-run
    approves games
}

@test "a short key finds a request that later ones have pushed off the list" {
    key=ledger
    stuck fenced
    alice_asks
    local other=$(answers 201 POST /v1/locks/t/n/k '{"class":"fenced","ttl_ms":600000}' | member token)
    as daemon curl -sSf --unix-socket "$socket" -d "{\"token\":\"$other\",\"reason\":\"x\"}" \
        $(printf 'http://localhost/v1/force/t/n/k %.0s' {1..256}) >/dev/null
    approves games
}

@test "a force-release frees the key of a job, but does not reopen its period" {
    period_stays_used
}

@test "after a fenced force-release, a renewal that names no hold fails" {
    plain_renewal_fails
}
