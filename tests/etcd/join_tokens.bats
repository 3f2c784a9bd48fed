#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests join tokens with two arbiters on one etcd. The other tests of join tokens are in
# arbiter/join_tokens.bats.
load ../arbiter/arbiter
load ../arbiter/hosts
load ../arbiter/join
load etcd
load own_ca

setup() {
    etcd_setup
    [ "$(id -u)" = 0 ] || skip 'needs namespaces'
    cd "$D"
    etcd_cluster one 1 --unsafe-no-fsync
    own_ca_start 2
}
teardown() { etcd_teardown; }

# race TOKEN [OPTION...]: twelve hosts enroll at once, half at each arbiter. Prints how
# many have succeeded.
race() {
    local i
    local -a hosts
    rm -rf host[0-9]*
    for i in {1..12}; do
        joins host$i "$(token_at "$1" "localhost:${ports[1 + i % 2]}")" "${@:2}" >&2 3>&- &
        hosts+=($!)
    done
    for i in "${hosts[@]}"; do wait "$i" && echo 0 || echo $?; done >statuses
    lacks statuses '^([1-68-9]|7[^7])' >&2 || return
    grep -c '^0' statuses
}

@test "through two arbiters at once, no use is spent twice, and no name is given twice" {
    [ "$(race "$(lockctl join-token create --uses=3)")" = 3 ]
    [ "$(race "$(lockctl join-token create --uses=12)" --name=same)" = 1 ]
    [ "$(lockctl host ls | grep -c valid)" = 4 ]
    lockctl join-token ls | grep ' 1/12'
}

@test "an advance voids all tokens and keeps the hosts; a second cluster init changes nothing" {
    line=$(lockctl join-token create --uses=2)
    joins web1 "$line"
    exits 0 'is ready already, with epoch 1000' first_epoch
    exits 1 'not an empty cluster' first_epoch other
    lockctl epoch advance --yes --reason=test
    for port in "${ports[@]}"; do
        exits 77 'is void' joins web2 "$(token_at "$line" "localhost:$port")"
    done
    exits 77 taken joins web2 "$(lockctl join-token create)" --name=web1
    at web1 lockctl host renew
    echo 'store_order: listed' >>web1/holdfast.yaml
    at web1 lockrun -w 30 --key=t/k -- true
}

@test "of several replacements at once, both arbiters accept the same single one" {
    accepted_at() {
        for n in 0 1 2 3; do
            if at host$n lockctl ls --store="https://localhost:$1" >&2; then echo $n; fi
        done
    }
    joins host0 "$(lockctl join-token create)" --name=web1
    for n in 1 2 3; do
        line=$(lockctl join-token create --replace --names=web1)
        joins host$n "$(token_at "$line" "localhost:${ports[1 + n % 2]}")" --name=web1 3>&- &
        hosts+=($!)
    done
    # A command fails if another has already replaced its enrollment.
    wait "${hosts[@]}" || true
    for port in "${ports[@]}"; do
        within 30 eval '[[ $(accepted_at $port) == [123] ]]'
        at "host$(accepted_at "$port")" lockctl host renew
    done
}
