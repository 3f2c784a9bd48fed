#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that an arbiter refuses to switch to another store by mistake, and that `lockctl
# doctor` notices arbiters with different stores. seal.bats tests clusters that have lost
# data.
load ../arbiter/arbiter
load ../arbiter/policy
load etcd

setup() {
    etcd_setup
    cd "$D"
    mkdir state
    etcd_cluster c 1 --unsafe-no-fsync
}
teardown() { etcd_teardown; }

# refuses TEXT OPTION...: neither a start nor --check accepts these options.
refuses() {
    exits 78 "$1" timeout 60 arbiter --listen="unix:$socket" --classes=classes "${@:2}"
    exits 78 "$1" arbiter --check --listen="unix:$socket" --classes=classes "${@:2}"
}

@test "an arbiter moves from its own database to etcd, but back only when it is told to" {
    local own=--store=sqlite:$D/state/lock.db
    arbiter_start "$own"
    lockrun --key=t/n/k -- true
    arbiter_stop
    etcd_serve --etcd-state=state
    first_epoch
    lockrun --key=t/n/k -- true
    arbiter_stop

    refuses "remove $D/state/etcd.json" "$own"
    STATE_DIRECTORY=$D/state refuses 'a database of its own' --store="sqlite:$D/other.db"
    [ ! -e other.db ]
    rm state/etcd.json
    arbiter_start "$own"
    lockrun --key=t/n/k -- true
}

@test "an arbiter changes the path of its own database only when it is told to" {
    export STATE_DIRECTORY=$D/state
    arbiter_start --store="sqlite:$D/state/lock.db"
    arbiter_stop
    refuses "remove $D/state/database.path" --store="sqlite:$D/other.db"
    [ ! -e other.db ]
    arbiter_start --store=sqlite:./state/lock.db
    arbiter_stop
    rm state/database.path
    arbiter_start --store="sqlite:$D/other.db"
    arbiter_stop
    refuses "has served the database $D/other.db" --store="sqlite:$D/state/lock.db"
}

@test "an arbiter does not start if it cannot read which database it has served" {
    export STATE_DIRECTORY=$D/state
    ln -s database.path state/database.path
    refuses "cannot read $D/state/database.path: " --store="sqlite:$D/other.db"
    [ "${#lines[@]}" = 1 ]
    [ ! -e other.db ]
}

@test "an arbiter writes the path of its database only if that has changed" {
    export STATE_DIRECTORY=$D/state
    arbiter_start --store="sqlite:$D/state/lock.db"
    arbiter_stop
    ln state/database.path first
    arbiter_start --store="sqlite:$D/state/lock.db"
    arbiter_stop
    [ state/database.path -ef first ]
    ln -s state alias
    printf %s "$D/alias/lock.db" >state/database.path
    arbiter_start --store="sqlite:$D/state/lock.db"
    arbiter_stop
    [ "$(<state/database.path)" = "$D/state/lock.db" ]
}

@test "an arbiter grants nothing at first if the volume of its database comes up empty" {
    export STATE_DIRECTORY=$D/state
    mkdir volume
    arbiter_start --store="sqlite:$D/volume/lock.db"
    answers 201 POST /v1/locks/t/n/k '{"ttl_ms":600000}'
    arbiter_stop
    mv volume unmounted
    mkdir volume
    arbiter_start --store="sqlite:$D/volume/lock.db"
    answers 503 POST /v1/locks/t/n/k '{"ttl_ms":600000}'
}

@test "an arbiter does not start with another prefix, and so seals nothing" {
    etcd_serve --etcd-state=state
    first_epoch
    lockrun --key=t/n/k -- true
    arbiter_stop
    exits 78 'has served the prefix /holdfast/' timeout 60 arbiter --listen="unix:$socket" \
        --classes=classes --store="etcd:$etcd_urls" --etcd-state=state --etcd-prefix=/other/
    etcd_serve --etcd-state=state
    lockrun --key=t/n/k -- true
}

@test "an arbiter does not start with clusters of which it remembers none" {
    etcd_serve --etcd-state=state
    arbiter_stop
    printf '%s\n' "clusters: {main: 'etcd:$etcd_urls'}" 'tiers: {coord: [main]}' >map.yaml
    arbiter_run --listen="unix:$socket" --classes=classes --config=map.yaml --etcd-state=state
    arbiter_stop
    sed -i s/main/other/ map.yaml
    refuses 'only other clusters' --config=map.yaml --etcd-state=state
    refuses 'remove state/etcd-main.json' --store="etcd:$etcd_urls" --etcd-state=state
}

# serve NAME OPTION...: start an arbiter with https, whose address is then ${address[NAME]}.
serve() {
    local port
    port=$(free_port)
    mkdir "$1"
    export HOLDFAST_STORE=unix:$D/$1/socket
    arbiter_run --listen="$HOLDFAST_STORE,https:127.0.0.1:$port" --classes=classes \
        --tls-certificate=server.pem --tls-key=key.pem --tls-client-ca=ca.pem \
        --etcd-state="$1" "${@:2}"
    address[$1]=https://127.0.0.1:$port
}
# doctor_says PATTERN NAME NAME: on a host that lists these two arbiters, `lockctl doctor`
# must print PATTERN.
doctor_says() {
    echo "store: ${address[$2]},${address[$3]}" >host.yaml
    for field in ca:ca certificate:host key:key; do
        echo "${field%:*}: |"
        sed 's/^/  /' "${field#*:}.pem"
    done >>host.yaml
    chmod 600 host.yaml
    run env -u HOLDFAST_STORE HOLDFAST_CONFIG="$D/host.yaml" "$HF_SRC/tests/lib/all-checks" lockctl doctor --json
    grep -- "$1" <<<"$output"
}

@test "doctor fails if the arbiters of a host have different stores" {
    local -A address
    "$HF_SRC/tests/lib/certificates" "$D"
    serve one --store="etcd:$etcd_urls"
    first_epoch
    serve two --store="etcd:$etcd_urls"
    serve prefix --store="etcd:$etcd_urls" --etcd-prefix=/other/
    first_epoch
    serve own --store="sqlite:$D/own/lock.db"
    serve own2 --store="sqlite:$D/own2/lock.db"

    is_content() { doctor_says '^ok  *store .*the same store' one two && [ "$status" -lt 2 ]; }
    within 30 is_content
    for pair in 'one prefix' 'one own' 'own one' 'own own2'; do
        within 30 doctor_says '^failure  store .*another store than' $pair ||
            { echo "$pair: $output"; false; }
        [ "$status" = 2 ]
    done
}

@test "doctor warns of an arbiter that lacks the login provider of another arbiter" {
    local -A address
    "$HF_SRC/tests/lib/certificates" "$D"
    echo 'oidc: {issuer: "https://127.0.0.1:1", client: holdfast}' >login.yaml
    serve without --store="etcd:$etcd_urls"
    first_epoch
    serve with --store="etcd:$etcd_urls" --config=login.yaml
    serve also --store="etcd:$etcd_urls" --config=login.yaml

    for pair in 'with without' 'without with'; do
        within 30 doctor_says "^warning  issuer *${address[without]}: lacks oidc" $pair
    done
    within 30 doctor_says '^ok  *store .*the same store' with also
    [[ $output != *lacks* ]]
}
