#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that one misconfigured server costs no job its lock while the other servers are
# well, and that `lockctl doctor` names that server.
load ../arbiter/arbiter
load ../arbiter/hosts
load etcd
load fleet

setup() { fleet_setup; }
teardown() { fleet_teardown; }

doctor_says() { { on web1 lockctl doctor || :; } | grep -- "$1"; }

# reinstall NAME [OPTION...]: start that arbiter again, without its state files.
reinstall() {
    stop "$1"
    rm -r "$1.state"
    serve "$@"
}

# Starts the arbiters a and b, and a job that has its lock from a. The job's first renewal
# is minutes away, so its next request is the release.
begin() {
    fleet_start a b
    enroll web1 a b
    holds web1 --key=t/n/service --ttl=10m "$@"
    job=$!
}

job_ends_well() {
    touch end
    wait $job
    at b lockrun --key=t/n/service -- true
}

@test "L40: hosts pass over an arbiter with a wrong prefix" {
    begin
    reinstall a --etcd-prefix=/other/
    within 30 doctor_says "^failure  store .*:${port_of[a]}: an empty store"
    on web1 lockrun --key=t/n/new -- true
    on web1 lockctl ls | grep t/n/service
    job_ends_well
}

@test "L40: an arbiter with another store in use ends no session" {
    local session
    begin
    session=$(at b answers 201 POST /v1/locks/t/n/k '{"ttl_ms":600000}' |
        sed 's/.*"session":"\([^"]*\)".*/\1/')
    reinstall a --store="sqlite:$D/a.state/lock.db"
    within 30 doctor_says '^failure  store .*another store than'
    at a answers 410 PUT "/v1/sessions/$session" | grep -F '"foreign":true'
    job_ends_well

    at b answers 204 DELETE "/v1/sessions/$session"
    within 30 at b answers 410 PUT "/v1/sessions/$session" >answer
    lacks answer foreign
}

@test "the arbiters themselves notice one that has another store, and its repair" {
    is_store() { at "$1" ask GET /metrics | grep -Fx "holdfast_check{check=\"store\"} $2"; }
    fleet_start a b
    echo "arbiters: [127.0.0.1:${port_of[a]}, 127.0.0.1:${port_of[b]}]" >both.yaml
    reinstall b --config=both.yaml
    reinstall a --config=both.yaml --store="sqlite:$D/a.state/lock.db"
    for name in a b; do within 30 is_store $name 2; done
    at b ask GET /health | grep "${port_of[a]} serves another store"
    reinstall a --config=both.yaml
    within 30 is_store b 0
    for _ in {1..12}; do is_store a 0 && is_store b 0 && sleep 0.5 || return; done
}

@test "L41: a member that comes back as a cluster of its own seals nothing" {
    local data peer first
    etcd_cluster c 3 --unsafe-no-fsync
    first=${etcd_urls%%,*}
    peer=$(sed -n 's/^--listen-peer-urls=//p' c/m0.options)
    link_url_of[a]=$etcd_urls
    port_of[a]=$(free_port)
    serve a
    within 60 at a first_epoch
    enroll web1 a
    within 60 at a lockrun --key=t/n/before -- true
    "$etcdctl" --command-timeout=60s --endpoints="$first" snapshot save snapshot
    echo "--initial-cluster=m0=$peer" >>c/m0.options

    for data in none snapshot; do
        stop a
        etcd_kill c 0
        rm -r c/m0
        [ $data = none ] || "$etcdutl" snapshot restore snapshot --data-dir=c/m0
        etcd_member c 0
        within 60 etcd_answers
        # An arbiter begins at its first address, which is that of the stray member.
        serve a
        within 60 at a lockrun --key=t/$data/restarted -- true
        within 60 doctor_says "^failure  members .*${first#*//} belongs to another cluster"
        reinstall a
        within 60 at a lockrun --key=t/$data/reinstalled -- true
    done
    lacks a.log sealing
}

# Stops the arbiter b and two of three members, restores onto the third, whose URL is $survivor,
# and starts a job there through the arbiter a.
restore_onto_survivor() {
    local member
    etcd_cluster c 3 --unsafe-no-fsync
    survivor=${etcd_urls%%,*}
    link_url_of=([a]=$survivor [b]=${etcd_urls#*,},$survivor)
    port_of=([a]=$(free_port) [b]=$(free_port))
    serve a
    serve b
    within 60 at a first_epoch
    within 60 at b lockrun --key=t/n/before -- true
    "$etcdctl" --command-timeout=60s --endpoints="$survivor" snapshot save snapshot
    stop b
    for member in 0 1 2; do etcd_kill c $member; done
    rm -r c/m0
    "$etcdutl" snapshot restore snapshot --data-dir=c/m0
    etcd_member c 0
    within 60 grep sealing a.log
    within 60 at a lockctl epoch advance --now --yes --reason=restored
    enroll web1 a
    holds web1 --key=t/n/service --ttl=10m
    job=$!
}

@test "lost servers that return after a restore onto the survivor are no second cluster" {
    restore_onto_survivor
    for member in 1 2; do etcd_member c $member; done
    serve b
    within 60 exits 75 'held by' at b lockrun --key=t/n/service -- true
    job_ends_well

    # The old members are most of b's addresses, and now the only ones that answer.
    stop b
    etcd_kill c 0
    serve b
    within 60 grep 'a restore has replaced its cluster' b.log
    at b answers 503 GET /readyz
    etcd_member c 0
    within 60 at b lockrun --key=t/n/after -- true
    within 60 doctor_says '^warning  members .*ran as a second cluster'
}

@test "a lost server that returns waits for the lookup of the survivor's name" {
    local survivor
    restore_onto_survivor
    survivor=${etcd_urls%%,*}
    stop a
    for member in 1 2; do etcd_member c $member; done
    within 60 "${etcd%/*}/etcdctl" --endpoints="${etcd_urls#*,}" get any
    arbiter() {
        exec strace -D -f --seccomp-bpf -o /dev/null -P /etc/hosts -e trace=openat \
            -e inject=openat:delay_enter=5s -E ASAN_OPTIONS=detect_leaks=0 arbiter "$@"
    }
    serve b --store="etcd:${etcd_urls#*,},http://localhost:${survivor##*:}"
    unset -f arbiter
    within 60 exits 75 'held by' at b lockrun --key=t/n/service -- touch ran
    [ ! -e ran ]
    serve a
    job_ends_well
}

@test "of two restores with the same time and the same epoch, only one stays in service" {
    local name record winner loser
    local -A id_of
    store_record() { "$etcdctl" --endpoints="$etcd_urls" get --print-value-only /holdfast/store; }
    fleet_start old
    at old lockrun --key=t/n/before -- true
    stop old
    # The data was once restored by a clock that was years ahead.
    record=$(store_record)
    "$etcdctl" --endpoints="$etcd_urls" put /holdfast/store "{\"restored_at_ms\":4000000000000,${record:1}"
    "$etcdctl" --command-timeout=60s --endpoints="$etcd_urls" snapshot save snapshot
    etcd_kill one 0

    for name in a b; do
        "$etcdutl" snapshot restore snapshot --data-dir=$name.etcd/m0 --initial-cluster-token=$name
        etcd_cluster $name.etcd 1 --unsafe-no-fsync
        link_url_of[$name]=$etcd_urls
        port_of[$name]=$(free_port)
        serve $name
        within 60 grep sealing $name.log
        within 60 at $name lockctl epoch advance --above=1000 --now --yes --reason=restored
        (($(at $name lockrun -w 30 --key=t/n/k -- printenv LOCK_TOKEN) >> 48 == 1001))
        store_record | grep -F '"restored_at_ms":4000000000001'
        id_of[$name]=$(store_record | grep -oP '"cluster":"\K[0-9]+')
    done
    read -r _ loser _ winner < <(printf '%s\n' "${id_of[a]} a" "${id_of[b]} b" | sort -n | xargs)

    # The two sides meet. Both have used the epoch, so even the winner needs a new one.
    "$etcdctl" --endpoints="${link_url_of[a]}" put /holdfast/left-out "${id_of[a]} ${link_url_of[b]}"
    "$etcdctl" --endpoints="${link_url_of[b]}" put /holdfast/left-out "${id_of[b]} ${link_url_of[a]}"
    within 60 exits 69 'replaces this one' at "$loser" lockrun --key=t/n/k -- true
    within 60 exits 69 'may have used its epoch' at "$winner" lockrun --key=t/n/k -- true
    at "$winner" lockctl epoch advance --now --yes --reason=met
    at "$winner" lockrun -w 30 --key=t/n/after -- true
    exits 69 'replaces this one' at "$loser" lockrun --key=t/n/after -- true
}

@test "a host that has used the restored store takes no lock from the old one" {
    local old saved session
    declared 'quorum_loss: open' >classes/open.yaml
    restore_onto_survivor
    for member in 1 2; do etcd_member c $member; done
    serve b --store="etcd:${etcd_urls#*,}"
    within 60 at b lockrun --key=t/n/before -- true
    enroll web1 b a
    exits 75 'held by' on web1 lockrun --class=open --key=t/n/service -- true
    # Nor does the old cluster tell such a host that its session is lost.
    session=$(at a answers 201 POST /v1/locks/t/n/renewed '{"ttl_ms":600000}' | member session)
    curl -sSk --cert web1.pem --key web1.key -X PUT -H "Holdfast-Epochs: $(<web1.yaml.epochs)" \
        "https://127.0.0.1:${port_of[b]}/v1/sessions/$session" | grep '"code":"suspended"'
    touch end
    wait $job
    stop a
    old=(on web1 lockrun --class=open --key=t/n/k -- printenv LOCK_TOKEN)
    exits 69 'lockctl epoch advance --above=1001' "${old[@]}"

    saved=$(<web1.yaml.epochs)
    rm web1.yaml.epochs
    echo "$saved" >rules/epochs
    exits 69 'has seen epoch 1001' "${old[@]}"
    at b lockctl epoch advance --above=1001 --now --yes --reason=cure
    "${old[@]}"
}

@test "lost servers whose epoch was advanced seal the restored store, until an advance above both" {
    restore_onto_survivor
    for member in 1 2; do etcd_member c $member; done
    serve b --store="etcd:${etcd_urls#*,}"
    within 60 at b lockctl epoch advance --now --yes --reason=outage --above=2000
    stop b
    serve b
    within 60 doctor_says '^failure  seal .*two-clusters'
    exits 69 two-clusters at b lockrun --key=t/n/other -- true
    exits 0 'epoch 2002' at a lockctl epoch advance --now --yes --reason=met
    within 60 at b lockrun --key=t/n/other -- true
    touch end
    wait $job || :
}

@test "lost servers that have sealed their old cluster follow the restored store too" {
    restore_onto_survivor
    for member in 1 2; do etcd_member c $member; done
    # To b, the old members seem to have lost their last changes.
    sed -i 's/"revision":"/&99/' "$(grep -l epoch_min b.state/*)"
    serve b --store="etcd:${etcd_urls#*,}"
    within 60 exits 0 'seen a later revision' at b lockctl epoch show
    stop b
    serve b
    within 60 exits 75 'held by' at b lockrun --key=t/n/service -- true
    job_ends_well
}

@test "L42: an apply on a server that lacks a class in use is refused" {
    declared '{}' >classes/pay.yaml
    begin --class=pay
    mv classes/pay.yaml .
    exits 75 'class pay would be removed' at b lockctl policy apply --dry-run
    exits 75 'class pay would be removed' at b lockctl policy apply
    on web1 lockrun --class=pay --key=t/n/other -- true
    job_ends_well
    at b lockctl policy apply
    mv pay.yaml classes
    at a lockctl policy apply --force
    on web1 lockrun --class=pay --key=t/n/other -- true
}

@test "an apply on a server whose file lacks the persons or the readers is refused" {
    local name
    fleet_start a b
    printf '%s\n' 'persons: {alice: [unix:alice]}' 'readers: [cert:monitor]' >a.yaml
    echo 'readers: []' >b.yaml
    for name in a b; do
        stop $name
        serve $name --config=$name.yaml
    done
    at a lockctl policy apply
    exits 78 'write "persons: {}"' at b lockctl policy apply
    echo 'persons: {}' >b.yaml
    exits 78 'write "readers: []"' at b lockctl policy apply
    echo 'readers: []' >>b.yaml
    exits 0 cert:monitor at b lockctl policy apply --force
}

@test "L43: a server that cannot be verified is passed over, and opens no class" {
    declared 'quorum_loss: open' >classes/open.yaml
    fleet_start a b
    enroll web1 a b
    certificate other -addext subjectAltName=IP:127.0.0.1
    reinstall a --tls-certificate=other.pem --tls-key=other.key
    on web1 lockrun --class=open --key=t/n/k -- printenv LOCK_TOKEN
    doctor_says "^failure  arbiter .*:${port_of[a]}: .*certificate"
    stop b
    exits 69 'enroll this host again' on web1 lockrun --class=open --key=t/n/k -- touch ran
    [ ! -e ran ]
    stop a
    on web1 lockrun --class=open --key=t/n/k -- touch ran
    [ -e ran ]
}
