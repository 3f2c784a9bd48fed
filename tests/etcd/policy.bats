#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that several arbiters obey one policy, on real etcd clusters.
load ../arbiter/arbiter
load ../arbiter/policy
load etcd

setup() {
    arbiter_setup
    etcd_find || skip 'there is no etcd; ./dev deps --peers gets it'
    cd "$D"
    mkdir {one,two,new}.{classes,state}
    export HOLDFAST_RULES=$D/rules
    declare -gA port_of pid_of
    foreign_ca
    etcd_cluster c 1 --unsafe-no-fsync
    echo "store: etcd:$etcd_urls" >arbiter.yaml
}
teardown() {
    arbiter_teardown
    etcd_end
}

use() { export socket=$D/$1 HOLDFAST_STORE=unix:$D/$1 port=${port_of[$1]} arbiter_pid=${pid_of[$1]}; }
# serve NAME: start an arbiter with its own class files and state, and make the tools use
# it.
serve() {
    use "$1"
    tls_start --config="$D/arbiter.yaml" --classes="$D/$1.classes" --etcd-state="$D/$1.state"
    port_of[$1]=$port pid_of[$1]=$arbiter_pid
}
ctl() { "$etcdctl" --command-timeout=30s --endpoints="$etcd_urls" "$@"; }
stored() { ctl get --prefix --print-value-only "/holdfast/kv/holdfast/policy/$1"; }

@test "cluster init refuses a class that lint refuses, and export completes one that is in force" {
    echo 'max_run: 1h' >one.classes/pay.yaml
    arbiter_run --store="sqlite:$D/new.state/lock.db" --listen="unix:$socket" --classes="$D/one.classes"
    arbiter_stop
    cp new.state/lock.db.policy two.state/policy.json
    arbiter export exported --config=arbiter.yaml --etcd-state="$D/two.state"
    exits 0 'pay.yaml: ok' lockctl class lint --classes=exported/classes.d
    serve one
    within 60 eval 'lockctl cluster init main --yes 2>&1 | grep "pay.yaml:1:1: state enforcement"'
    cp exported/classes.d/pay.yaml one.classes
    lockctl cluster init main --yes
    within 60 lockrun --class=pay -- true
}

@test "arbiters with different files obey the policy that was applied" {
    local i
    declared 'key: t/n/first' >one.classes/pay.yaml
    declared 'key: t/n/second' >two.classes/pay.yaml
    serve two
    serve one
    echo 'ttl: soon' >one.classes/bad.yaml
    exits 78 'bad.yaml:1:6: ' first_epoch
    rm one.classes/bad.yaml
    first_epoch
    answers 201 POST /v1/locks/t/n/first '{"class":"pay","ttl_ms":600000}'
    use two
    exits 75 t/n/first lockrun -n --json --class=pay -- true
    kill -HUP "$arbiter_pid"
    exits 0 t/n/first lockctl class show pay

    # The new class file would give the jobs of this class another key. That must be refused
    # while a job holds the old key, because the same job could then start a second time.
    exits 75 't/n/first is in use' lockctl policy apply --force --dry-run
    exits 75 't/n/first is in use' lockctl policy apply --force
    exits 0 t/n/first lockctl class show pay
    declared '{key: t/n/first, wait: {max: 1h}}' >two.classes/pay.yaml

    # Apply a policy that is too large for one record, and then a small one again.
    declared 'reserves: [tax/*]' >two.classes/tax.yaml
    for i in {1..200}; do declared '{}' >two.classes/class-$i.yaml; done
    lockctl policy apply --force >/dev/null
    [ -n "$(stored part-01)" ]
    use one
    within 30 has_metric 'holdfast_policy_version 2'
    exits 77 'reserved for class tax' lockrun --key=tax/n/k -- true
    lockctl policy apply --force >/dev/null
    [ -z "$(stored part-01)" ]
    stored head | grep -F "\"version\":3,\"by\":\"unix:$UID\"" | grep -F 'class class-1: absent'

    # An invalid file that nobody has applied does not keep an arbiter from starting.
    arbiter_stop
    echo 'ttl: soon' >one.classes/pay.yaml
    serve one
    exits 75 t/n/first lockrun -n --json --class=pay -- true

    ctl put /holdfast/kv/holdfast/policy/part-00 '{"newer":1}'
    ctl put /holdfast/kv/holdfast/policy/head '{}'
    [[ $(lockctl policy apply 2>&1) == *'damaged or too new'* ]]
    exits 75 t/n/first lockrun -n --json --class=pay -- true
    ctl del --prefix /holdfast/kv/holdfast/policy/
    within 30 eval 'stored part | grep -q t/n/first'
}

@test "a record of revocations with too long a name is reported as damaged" {
    serve one
    first_epoch
    ctl put "/holdfast/kv/holdfast/revocations/$(printf %064d 1)" \
        '{"identity":"cert:web1","by":"unix:0","at_ms":1}'
    within 30 eval 'lockctl policy apply 2>&1 | grep "damaged or too new.*its name is invalid"'
}

# A write that has waited in the network, or that another arbiter has overtaken, reaches etcd
# after later ones. Only its conditions keep it from undoing them.
@test "a write of the policy, of its barrier or of a revocation does nothing if it comes late" {
    local key copy name
    revisions() {
        for key in policy/ revocations/ epoch; do
            ctl get --prefix -w fields "/holdfast/kv/holdfast/$key" | grep -E '^"(Key|ModRevision)"'
        done
    }
    mkdir copies
    "$HF_SRC/tests/etcd/grpc-fault-proxy" "$etcd_urls" copies >link 3>&- &
    pids+=($!)
    within 30 test -s link
    echo "store: etcd:$(<link)" >arbiter.yaml
    declared 'key: t/n/first' >one.classes/pay.yaml
    serve one
    first_epoch
    for name in web1 web2; do
        declared "key: t/n/$name" >one.classes/pay.yaml
        lockctl policy apply --force
        revoke $name
    done
    arbiter_stop
    for key in t/n/web1 cert:web1 policy_at_ms; do grep -rqF $key copies; done
    revisions >before
    for copy in copies/*; do
        curl -sS --http2-prior-knowledge -H 'Content-Type: application/grpc' -o /dev/null -D - \
            --data-binary "@$copy" "$etcd_urls/etcdserverpb.KV/Txn" | grep 'grpc-status: 0'
    done
    revisions | diff before -
}

@test "a host stays revoked when its arbiter moves from its own database to etcd" {
    certificate stolen web1
    declared 'key: t/n/former' >one.classes/pay.yaml
    use one
    tls_start --store="sqlite:$D/one.state/lock.db" --classes="$D/one.classes"
    revoke web1
    arbiter_stop
    rm one.classes/pay.yaml
    serve two
    serve one
    first_epoch
    [[ $(stored part) != *t/n/former* ]]
    gets 403 stolen /v1/locks/t/n/k
    use two
    within 30 gets 403 stolen /v1/locks/t/n/k
}

@test "a revoked host is refused by both arbiters, also after a restore from an older snapshot" {
    local name
    refuses() { use "$1"; gets 403 stolen /v1/locks/t/n/stolen -d '{}' | grep 'was revoked'; }
    certificate stolen web1
    serve two
    serve one
    first_epoch
    gets 201 stolen /v1/locks/t/n/k -d '{"ttl_ms":5000}'
    ctl snapshot save snapshot
    declared 'max_run: 1h' >one.classes/later.yaml
    lockctl policy apply
    revoke web1
    certificate fresh web1
    refuses one
    stored head | grep -F "\"by\":\"unix:$UID\"" | grep -F 'cert:web1 certificates: revoked'
    within 30 refuses two

    for name in one two; do use $name; arbiter_stop; done
    etcd_kill c 0
    rm -r c/m0
    "$etcdutl" snapshot restore snapshot $(grep -E '^--(name|data-dir|initial-)' c/m0.options)
    etcd_member c 0
    within 60 etcd_answers
    [[ $(stored part) != *web1* ]]
    serve two
    refuses two
    lockctl epoch advance --reason=restored --yes --now
    serve one
    serve new # this arbiter has no state file
    for name in new one two; do
        refuses $name
        within 30 gets 201 fresh /v1/locks/t/n/$name -d '{"class":"later"}'
    done
}

@test "the other clusters keep serving while the cluster that stores the policy is away" {
    local first=$etcd_urls
    etcd_cluster d 1 --unsafe-no-fsync
    printf '%s\n' "clusters: {c: 'etcd:$first', d: 'etcd:$etcd_urls'}" \
        'tiers: {coord: [c], entity: [d], entity_keys: [e/]}' >arbiter.yaml
    declared 'max_run: 1h' >one.classes/pay.yaml
    certificate stolen web1
    serve one
    first_epoch d
    first_epoch c
    lockctl cluster move --yes
    revoke web1
    etcd_kill c 0
    within 30 answers 201 POST /v1/locks/e/n/before '{"class":"pay"}'
    arbiter_stop
    rm one.classes/pay.yaml
    serve one
    within 30 answers 201 POST /v1/locks/e/n/after '{"class":"pay"}'
    gets 403 stolen /v1/locks/e/n/stolen -d '{}'
}

stored_revocations() { ctl get --prefix /holdfast/kv/holdfast/revocations/ --print-value-only; }

@test "L46: with 100,000 revocations, one more reaches all arbiters, and a policy can be applied" {
    seq -f '{"identity":"cert:host%.0f","by":"unix:0","at_ms":1}' 100000 >one.state/revocations.jsonl
    certificate stolen web1
    serve one
    # The arbiter writes them to the store, as after a restore, before it answers this.
    within 300 answers 200 POST /v1/revocations '{"identity":"cert:host1"}'
    first_epoch
    revoke web1
    declared 'max_run: 1h' >one.classes/later.yaml
    lockctl policy apply
    serve new
    within 60 answers 200 GET /v1/classes/later
    has_metric 'holdfast_revoked_identities 100001'
    gets 403 stolen /v1/locks
}

@test "a running arbiter writes lost revocations back, and obsolete records are deleted" {
    serve one
    first_epoch
    for name in web1 web2 web2 web2 web2 web3; do
        answers 200 POST /v1/revocations "{\"identity\":\"cert:$name\"}"
    done
    [ "$(stored_revocations | grep -c cert:)" = 3 ]
    ctl del --prefix /holdfast/kv/holdfast/revocations/
    ctl del --prefix /holdfast/kv/holdfast/policy/
    within 30 eval '(($(stored_revocations | grep -c cert:) == 3))'
}

@test "-w waits for a class while the arbiter cannot read the policy" {
    local path=/holdfast/kv/holdfast/policy waiter
    serve one
    first_epoch
    ctl put $path/part-00 '{"newer":1}'
    ctl put $path/head '{}'
    within 30 answers 503 GET /v1/classes/later
    lockrun --verbose -w 5m --class=later -- true 2>waiter.err 3>&- &
    waiter=$!
    pids+=($waiter)
    within 60 grep -q 'does not know that class.*trying again' waiter.err
    # Between these steps the policy is readable and lacks the class, which would end the wait.
    kill -STOP $waiter
    ctl del --prefix $path/
    declared 'key: t/n/later' >one.classes/later.yaml
    within 30 lockctl policy apply
    kill -CONT $waiter
    wait $waiter
}
