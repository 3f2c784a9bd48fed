#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the arbiter's configuration file, --check, and what SIGHUP reloads.
load arbiter

setup() { arbiter_setup; }
teardown() { arbiter_teardown; }

# config LINE...: write the configuration file.
config() { printf '%s\n' "$@" >"$D/arbiter.yaml"; }
check() { run arbiter --config="$D/arbiter.yaml" --check "$@"; }

@test "all settings can come from the file, and options win" {
    config "store: sqlite:$D/lock.db" "classes: $D/classes" "listen:" \
        "  - unix:$socket" "  - unix:$D/second" "limits: {connections: 50}"
    arbiter_run --config="$D/arbiter.yaml"
    answers 200 GET /healthz
    socket=$D/second answers 200 GET /healthz
    arbiter_stop
    arbiter_run --config="$D/arbiter.yaml" --listen="unix:$D/third"
    socket=$D/third answers 200 GET /healthz
    [ ! -e "$socket" ]
}

@test "an error in the file is reported with its place, and nothing is started" {
    config "store: sqlite:$D/lock.db" "lissten: unix:$socket"
    run arbiter --config="$D/arbiter.yaml"
    [ "$status" = 78 ]
    [ "$output" = "arbiter: $D/arbiter.yaml:2:1: \"lissten\" is not a setting of the arbiter; did you mean \"listen\"?" ]
    [ ! -e "$D/lock.db" ]
    config "limits:" "  operations: many"
    check
    [[ $output == *"arbiter.yaml:2:15: limits.operations: \"many\" is not a number from 1 to 500000" ]]
    config "tls: {certificat: a}"
    check
    [[ $output == *":1:7: \"tls.certificat\" is not a setting"*"did you mean \"certificate\"?" ]]
    config "address: [a]"
    check
    [[ $output == *":1:10: address takes one value" ]]
    run arbiter --config="$D/missing.yaml"
    [ "$status" = 78 ]
}

@test "--check says what is wrong with each class file, or ok" {
    config "store: sqlite:$D/lock.db" "listen: unix:$socket" "classes: $D/classes"
    declared 'ttl: {default: 30s}' >"$D/classes/good.yaml"
    check
    [ "$status" = 0 ]
    [ "$output" = ok ]
    echo 'ttl: {default: soon}' >"$D/classes/bad.yaml"
    echo 'colour: red' >"$D/classes/worse.yaml"
    check
    [ "$status" = 78 ]
    [ "${#lines[@]}" = 2 ]
    [[ $output == *"$D/classes/bad.yaml:1:16: "* ]]
    [[ $output == *"$D/classes/worse.yaml:1:1: "* ]]
    rm "$D/classes/bad.yaml" "$D/classes/worse.yaml"
    check --listen=tcp:1
    [[ $output == *'listen: "tcp:1" must be one of'* ]]
    # --check does not create the database.
    [ ! -e "$D/lock.db" ]
}

@test "SIGHUP reads all classes again, or none of them" {
    declared 'ttl: {default: 30s}' >"$D/classes/one.yaml"
    arbiter_start
    answers 200 GET /v1/classes/one | grep -F '"ttl_default_ms":30000'
    declared 'ttl: {default: 40s}' >"$D/classes/one.yaml"
    declared 'ttl: {default: 50s}' >"$D/classes/two.yaml"
    # Before SIGHUP, the changed files have no effect.
    answers 200 GET /v1/classes/one | grep -F '"ttl_default_ms":30000'
    answers 404 GET /v1/classes/two
    echo 'ttl: soon' >"$D/classes/three.yaml"
    kill -HUP "$arbiter_pid"
    within 10 logged "kept the old classes: $D/classes/three.yaml:1:6: "
    answers 200 GET /v1/classes/one | grep -F '"ttl_default_ms":30000'
    rm "$D/classes/three.yaml"
    kill -HUP "$arbiter_pid"
    within 10 logged 'reloaded the classes'
    answers 200 GET /v1/classes/one | grep -F '"ttl_default_ms":40000'
    answers 200 GET /v1/classes/two | grep -F '"ttl_default_ms":50000'
    answers 200 GET /v1/classes/batch
}

@test "neither SIGHUP nor a restart renames the keys of a class that is in use" {
    local token
    declared 'key: site/backups/old' >"$D/classes/one.yaml"
    arbiter_start
    answers 201 POST /v1/locks/site/backups/old '{"class":"one"}'
    token=$(sed 's/.*"token":"\([0-9]*\)".*/\1/' "$D/body")
    has_key() { answers 200 GET /v1/classes/one | grep -F "site/backups/$1"; }
    declared 'key: site/backups/new' >"$D/classes/one.yaml"
    kill -HUP "$arbiter_pid"
    within 10 logged 'kept the old classes: class one would name its keys differently'
    has_key old
    arbiter_stop
    arbiter_start
    within 10 logged 'kept the old classes: class one would name its keys differently'
    has_key old
    answers 204 DELETE "/v1/locks/site/backups/old?token=$token"
    kill -HUP "$arbiter_pid"
    within 10 has_key new
}
