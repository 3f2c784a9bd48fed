#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests how a host follows the addresses that its arbiter announces. One arbiter moves between
# ports. tests/recovery/resize.bats has real changes of servers.
load arbiter
load policy

# serve PORT ANNOUNCED_PORT...: replace the arbiter with one at PORT.
serve() {
    local others=("${@:2}")
    [ -z "${served-}" ] || { kill "$served" && wait "$served"; }
    (IFS=,; echo "arbiters: ${others[*]/#/localhost:}") >arbiter.yaml
    settings=(--config=arbiter.yaml --store="sqlite:$D/lock.db" --classes="$D/classes"
        --address="localhost:$1" --listen="unix:$D/socket,https:127.0.0.1:$1")
    : >log
    arbiter "${settings[@]}" 2>>log 3>&- &
    served=$!
    pids+=($!)
    within 30 grep -q 'ready on' log
}

setup() {
    arbiter_setup
    cd "$D"
    old=$(free_port) new=$(free_port)
    serve "$old" "$old"
    arbiter enroll web1 "${settings[@]}"
    unset HOLDFAST_STORE
    export HOLDFAST_CONFIG=$D/web1.yaml HOLDFAST_RULES=$D/rules
}
teardown() { arbiter_teardown; }

job() { lockrun --key=a/b "$@" -- true; }

@test "L44: the renewal saves new addresses, for all users" {
    job
    [ ! -e web1.yaml.arbiters ]
    serve "$old" "$old" "$new"
    (umask 077 && lockctl host renew)
    [ "$(stat -c %a web1.yaml.arbiters)" = 644 ]
    serve "$new" "$new"
    job
    [ "$(tail -n 1 web1.yaml.arbiters)" = "localhost:$new" ]
}

@test "L44: a running job follows" {
    lockrun --key=a/b --ttl=20s -- sh -c 'touch runs; until [ -e end ]; do sleep 0.1; done' 3>&- &
    running=$!
    pids+=($!)
    within 30 test -e runs
    serve "$old" "$old" "$new"
    within 30 test -e web1.yaml.arbiters
    serve "$new" "$new"
    within 30 grep -qx "localhost:$new" web1.yaml.arbiters
    touch end
    wait $running
}

@test "L44: a host that has missed all changes follows a new token" {
    serve "$new" "$new"
    exits 69 'new join token' lockctl host renew
    exits 0 "now uses the arbiters localhost:$new" lockctl host enroll --name=web1 \
        "$(lockctl --store="unix:$D/socket" join-token create)"
    job
}

@test "a host whose saved arbiters are gone falls back on its settings" {
    printf '%s\n' "https://localhost:$old" localhost:1 >web1.yaml.arbiters
    job
    [ "$(tail -n 1 web1.yaml.arbiters)" = "localhost:$old" ]
}

@test "users who cannot save for the host save for themselves" {
    mkdir web1.yaml.arbiters
    serve "$old" "$old" "$new"
    job
    serve "$new" "$new"
    job
}

@test "addresses that an operator has fixed stay" {
    serve "$old" "$new"
    job
    serve "$old" "$old" "$new"
    job --store="https://localhost:$old/"
    get() { curl -sS -D- --cacert web1.pem --cert web1.pem "$@" "https://localhost:$old/readyz"; }
    [[ $(get) == *"Holdfast-Arbiters: localhost:$old,localhost:$new"* ]]
    [[ $(get -H 'Host: proxy:7420') != *Holdfast-Arbiters* ]]
    echo 'store_order: listed' >>web1.yaml
    job
    [ ! -e web1.yaml.arbiters ]
}

@test "a saved list that is damaged, or is for other settings, is not used" {
    local text
    for text in '' "https://other:1\na:1\n" "https://localhost:$old\n"{a:1,'a:1/x\n','u@a:1\n','a:1,\n'}; do
        printf "$text" | tee expected >web1.yaml.arbiters
        job
        cmp expected web1.yaml.arbiters
    done
}

@test "a list in a folder that others can write to is not used" {
    mkdir web1.yaml.arbiters
    serve "$old" "$old" "$new"
    job
    serve "$new" "$new"
    lockctl ls
    chmod 777 rules
    exits 69 'new join token' lockctl ls
}

@test "a learned address is verified like a configured one" {
    local pem port
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost \
        -addext subjectAltName=DNS:localhost -keyout - >foreign.pem 2>/dev/null
    arbiter enroll thief.localhost "${settings[@]}"
    kill "$served"
    wait "$served"
    for pem in foreign.pem:localhost thief.localhost.pem:thief.localhost; do
        port=$(free_port)
        openssl s_server -www -accept "127.0.0.1:$port" -cert "${pem%:*}" >/dev/null 2>&1 3>&- &
        pids+=($!)
        within 30 curl -ksf -o /dev/null "https://127.0.0.1:$port"
        printf '%s\n' "https://localhost:$old" "${pem#*:}:$port" >web1.yaml.arbiters
        run lockctl ls
        [[ $status != 0 && $output == *"$port"*'certificate problem'* ]]
    done
}
