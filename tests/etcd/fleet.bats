#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# One crontab line on three enrolled hosts, with two arbiters of one cluster.
load ../arbiter/arbiter
load ../arbiter/hosts
load etcd

setup() {
    arbiter_setup
    etcd_find || skip 'there is no etcd; ./dev deps --peers gets it'
    cd "$D"
}
teardown() {
    rm -f "$D/stay"
    arbiter_teardown
    etcd_end
}

# serve NAME: an arbiter on a free port, which is in $port.
serve() {
    port=$(free_port)
    arbiter_run --store="etcd:$etcd_urls" --classes="$D/classes" \
        --listen="unix:$D/$1,https:127.0.0.1:$port" --tls-certificate=server.pem \
        --tls-key=server.key --tls-client-ca=ca.pem
}

certificate() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 \
        -subj "/CN=$1" -keyout "$1.key" -out "$1.pem" "${@:2}" 2>/dev/null
}

has_runs() { [ "$(wc -l <runs)" -ge "$1" ]; }
has_waiters() { lockctl ls --json | grep -F "\"waiting\":$1"; }

@test "J49: with --class=batch a line never overlaps, also across a failover; without, it runs on each host" {
    local host first first_pid job jobs=()
    certificate ca
    for host in server web1 web2 web3; do
        certificate $host -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE \
            -addext "subjectAltName=DNS:$host,IP:127.0.0.1"
    done
    etcd_cluster one 1
    serve first
    first=$port first_pid=$arbiter_pid
    serve second
    export HOLDFAST_STORE=unix:$D/second HOLDFAST_RULES=$D/rules
    first_epoch
    for host in web1 web2 web3; do
        printf 'store: https://127.0.0.1:%s,https://127.0.0.1:%s\n' "$first" "$port" >$host.yaml
        printf '%s: |\n%s\n' ca "$(sed 's/^/  /' ca.pem)" certificate "$(sed 's/^/  /' $host.pem)" \
            key "$(sed 's/^/  /' $host.key)" >>$host.yaml
    done
    printf '%s\n' '#!/bin/sh' 'mkdir running || echo >>overlaps' 'echo >>runs' \
        'while [ -e stay ]; do sleep 0.05; done' 'rmdir running || :' >job.sh
    chmod +x job.sh

    touch stay runs
    for host in web1 web2 web3; do
        on $host lockrun --class=batch -w 5m -- ./job.sh nightly 3>&- &
        jobs+=($!)
    done
    within 60 has_runs 1
    within 60 has_waiters 2
    kill -KILL "$first_pid"
    for host in web1 web2 web3; do
        exits 75 cert:web on $host lockrun --class=batch -- ./job.sh nightly
    done
    [ "$(wc -l <runs)" = 1 ]
    rm stay
    for job in "${jobs[@]}"; do wait "$job"; done
    [ "$(wc -l <runs)" = 3 ]
    [ ! -e overlaps ]

    touch stay
    jobs=()
    for host in web1 web2 web3; do
        on $host lockrun -- ./job.sh nightly 2>/dev/null 3>&- &
        jobs+=($!)
    done
    within 60 has_runs 6
    rm stay
    for job in "${jobs[@]}"; do wait "$job"; done
    [ "$(wc -l <overlaps)" = 2 ]
}
