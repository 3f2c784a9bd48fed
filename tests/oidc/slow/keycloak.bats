#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockctl login` with a real Keycloak.
load ../../arbiter/arbiter
load ../../arbiter/force
load ../oidc

setup() { oidc_setup; }
teardown() {
    [ ! -e "$D/keycloak.log" ] || cat "$D/keycloak.log"
    arbiter_teardown
}

# user NAME [GROUP]: print the JSON of a Keycloak user whose password is NAME.
user() {
    echo "{\"username\": \"$1\", \"enabled\": true, \"email\": \"$1@example.org\",
        \"firstName\": \"$1\", \"lastName\": \"$1\", \"groups\": [${2:+\"$2\"}],
        \"credentials\": [{\"type\": \"password\", \"value\": \"$1\"}]}"
}

keycloak_start() {
    local home
    home=$("$HF_SRC/tests/peers/keycloak/build" --where) ||
        skip 'there is no Keycloak; ./dev deps --peers gets it'
    mkdir -p keycloak/data/import
    cp -r "$home"/{bin,conf,lib} keycloak
    cat >keycloak/data/import/team-realm.json <<END
{"realm": "team", "enabled": true, "oauth2DevicePollingInterval": 1,
 "revokeRefreshToken": true, "groups": [{"name": "ops"}],
 "users": [$(user alice), $(user bob ops)],
 "clients": [{"clientId": "holdfast", "publicClient": true,
   "attributes": {"oauth2.device.authorization.grant.enabled": "true"},
   "protocolMappers": [{"name": "groups", "protocol": "openid-connect",
     "protocolMapper": "oidc-group-membership-mapper",
     "config": {"claim.name": "groups", "id.token.claim": "true", "full.path": "false"}}]}]}
END
    JAVA_OPTS='-Xmx1g -XX:+UseSerialGC -XX:TieredStopAtLevel=1' keycloak/bin/kc.sh start \
        --optimized --cache=local --import-realm --http-host=127.0.0.1 \
        --hostname="$provider" --https-port="${provider##*:}" \
        --https-certificate-file="$D/tls.pem" --https-certificate-key-file="$D/tls.key" \
        >keycloak.log 2>&1 3>&- &
    pids+=("$!")
    until curl -sf -o /dev/null -m 60 --cacert tls.pem "$provider/realms/team"; do
        ! gone "${pids[-1]}" && ((SECONDS < 900)) || return
        sleep 1
    done
}

# by NAME ARGUMENT...: run lockctl with the login of that person. All people share one host.
by() { XDG_STATE_HOME=$D/$1 lockctl "${@:2}"; }

# Keycloak 26.7 has a race. If a poll arrives after it has marked the code as accepted, but
# before it has saved the session, it answers 500 and discards the code. Then only a new
# login helps. Prints how often that has happened.
discarded_codes() { grep -c 'Uncaught server error.*"clientSession" is null' keycloak.log || :; }

# logs_in NAME accept|cancel: run `lockctl login`, and press that button in the browser.
logs_in() {
    local status=0 discarded
    discarded=$(discarded_codes)
    : >said
    XDG_STATE_HOME=$D/$1 lockctl login >>said 2>&1 3>&- &
    within 60 grep -q 'confirm the code' said &&
        "$HF_SRC/tests/oidc/browser" "$(grep -o 'https://.*' said)" "$1" "$2" || kill $!
    wait $! || status=$?
    cat said
    if ((status == 69 && $(discarded_codes) > discarded && discarded < 2)); then
        logs_in "$@"
    else
        return $status
    fi
}

@test "two people log in on one host and force a lock" {
    keycloak_start
    port=$(free_port)
    cat >arbiter.yaml <<END
store: sqlite:$D/lock.db
classes: $D/classes
listen: [unix:$socket, https:127.0.0.1:$port]
address: localhost:$port
oidc: {issuer: "$provider/realms/team", client: holdfast, claim: preferred_username}
persons: {alice: [oidc:alice, unix:$UID], bob: [oidc:bob]}
END
    declared 'enforcement: fenced' "operators: [oidc:alice, unix:$UID, oidc-group:ops]" \
        >classes/fenced.yaml
    arbiter_run --config=arbiter.yaml
    arbiter enroll web1 --config=arbiter.yaml
    export HOLDFAST_CONFIG=$D/web1.yaml
    token=$(answers 201 POST /v1/locks/t/n/k '{"class":"fenced","ttl_ms":600000}' | member token)
    force=(force-release t/n/k --token "$token" --reason stuck)

    exits 77 'which person cert:web1 is' by alice "${force[@]}"
    exits 77 access_denied logs_in alice cancel
    exits 0 'logged in as oidc:alice, who is alice' logs_in alice accept
    exits 0 'logged in as oidc:bob, who is bob' logs_in bob accept
    [ "$(stat -c %a bob/holdfast/login-*)" = 600 ]
    id=$(by alice --json "${force[@]}" | member id)
    approve=(approve "$id" --key=t/n/k --digits="${token: -6}")
    exits 77 'you are alice, who asked for this as oidc:alice' \
        lockctl --store="unix:$socket" "${approve[@]}"

    # After a logout, a copy of the login cannot be refreshed. Commands that only read need
    # no login.
    cp -a alice copy
    by alice logout
    exits 77 'which person cert:web1 is' by alice "${force[@]}"
    exits 77 'your login has ended' by copy "${force[@]}"
    exits 0 t/n/k by copy ls
    chmod 644 copy/holdfast/*
    exits 77 'not private to you' by copy "${force[@]}"

    exits 0 'forced by alice and bob' by bob "${approve[@]}"
    answers 201 POST /v1/locks/t/n/k
}
