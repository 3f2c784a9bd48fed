#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockctl is-holder` and `lockctl config`.
load lockctl

setup() { lockctl_setup; }
teardown() { lockctl_teardown; }

@test "is-holder exits with 0 while a job of this host holds the key, and with 1 before, elsewhere and after its death" {
    a_store
    run lockctl is-holder t/n/k
    [ "$status $output" = '1 t/n/k is not held by this host' ]
    holds a t/n/k
    run lockctl is-holder t/n/k --json
    [ "$status $output" = "0 {\"key\":\"t/n/k\",\"held\":true,\"token\":\"$(token_of t/n/k)\"}" ]
    unshare -Uru true || skip 'no user namespaces here'
    run unshare -Uru sh -c 'hostname elsewhere && lockctl is-holder t/n/k'
    [ "$status $output" = '1 t/n/k is not held by this host' ]
    kill -9 "$started"
    within 10 gone "$started"
    run lockctl is-holder t/n/k
    [ "$status" = 1 ]
}

@test "is-holder exits with 2 if the store does not answer, and with 64 for an invalid key" {
    run lockctl is-holder t/n/k --json --store="unix:$D/none"
    [ "$status" = 2 ]
    [[ ${lines[0]} == 'lockctl: cannot tell: '* ]]
    [ "${lines[1]}" = '{"key":"t/n/k","held":null}' ]
    run lockctl is-holder 'a b'
    [ "$status" = 64 ]
}

@test "config shows every setting that the file can have" {
    export HOLDFAST_CONFIG=$D/host.yaml
    echo 'wrong: x' >"$D/host.yaml"
    names=$(lockctl config 2>&1 | sed -n 's/.*there are \(.*\) and \(.*\); its settings.*/\1 \2/p')
    [[ $names == *on_failure* ]]
    printf 'on_failure: echo failed\nlog: syslog\n' >"$D/host.yaml"
    for HOLDFAST_STORE in "$PLACE" ''; do
        lockctl config >"$D/out"
        for name in ${names//,/}; do grep "^$name " "$D/out"; done
        grep -Ex "on_failure +echo failed +$D/host.yaml" "$D/out"
        grep -Ex 'output_on_failure +false +default' "$D/out"
    done
}

@test "config says where each value comes from, and prints no secret" {
    export HOLDFAST_CONFIG=$D/host.yaml
    printf 'store: https://localhost:1\nca: /etc/ca.pem\nkey: "-----BEGIN secret"\n' >"$D/host.yaml"
    echo 'proxy: http://me:secret@proxy:3128' >>"$D/host.yaml"
    lockctl config --store=unix:/s | grep -Ex 'store +unix:/s +--store'
    lockctl config | grep -Ex "store +$PLACE +HOLDFAST_STORE"
    unset HOLDFAST_STORE
    run lockctl config --json
    [[ $output == *'"store":{"value":"https://localhost:1","from":"'$D'/host.yaml"}'* ]]
    [[ $output == *'"/etc/ca.pem"'*'"key":'* && $output != *secret* ]]
    echo 'stor: x' >"$D/host.yaml"
    run lockctl config
    [[ "$status $output" == "78 lockctl: $D/host.yaml:1:1: "* ]]
    unset HOLDFAST_CONFIG
    lockctl config | grep -Ex 'store +/var/.*/lock.db +default'
}

@test "is-holder --token: 0 only for the token of a current holder, on whichever host" {
    holds a t/n/k
    token=$(token_of t/n/k)
    run lockctl is-holder t/n/k --token="$token"
    [ "$status $output" = "0 t/n/k is held with token $token" ]
    run lockctl is-holder t/n/k --token="$token" --json
    [ "$status $output" = "0 {\"key\":\"t/n/k\",\"held\":true,\"token\":\"$token\"}" ]
    for other in $((token - 1)) $((token + 1)); do
        run lockctl is-holder t/n/k --token="$other"
        [ "$status $output" = "1 t/n/k is not held with token $other" ]
    done
    if unshare -Uru true; then
        unshare -Uru sh -c "hostname elsewhere && lockctl is-holder t/n/k --token=$token"
    fi
    ends a "$started"
    run lockctl is-holder t/n/k --token="$token"
    [ "$status" = 1 ]
}

@test "is-holder --token: 64 for invalid arguments, 1 without a store, 2 if the store is unreadable" {
    for words in 't/n/k --token=x' 't/n/k --token=0x5' 't//k --token=5' 't/n/k --token=5 --or-waiting'; do
        run lockctl is-holder $words
        [ "$status" = 64 ] || { echo "$words: $output"; false; }
    done
    run lockctl is-holder t/n/k --token=5 --store="$D/none"
    [ "$status" = 1 ]
    [ ! -e "$D/none" ]
    echo 'no database' >"$D/file"
    run lockctl is-holder t/n/k --token=5 --store="$D/file"
    [ "$status" = 2 ]
}

# bats test_tags=embedded:files
@test "in a job, is-holder --token asks the store of that job" {
    cd "$D"
    asks='cd / && lockctl is-holder "$LOCK_KEY" --token="$LOCK_TOKEN"'
    lockrun --store="$D/other" --key=t/n/k -- sh -c "$asks"
    # In nested jobs, it asks the store of the inner job.
    lockrun --store=./other --key=t/n/k -- lockrun --store=./third --key=t/n/inner -- sh -c "$asks"
    run lockrun --store=./other --key=t/n/k -- sh -c "$asks --store=$D/third"
    [ "$status" = 1 ]
}
