#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests who may lock which keys: the fields `allow` and `operators` of a class.
load arbiter

setup() {
    arbiter_setup
    [ "$(id -u)" = 0 ] || skip 'needs other users'
    chmod 755 "$D"
    export HOLDFAST_STORE=unix:$socket
}
teardown() { arbiter_teardown; }

@test "a user in a thousand groups is allowed by the name of one" {
    local groups
    groups=$(seq -s, 70001 71000),$(id -g games)
    declared 'allow: [group:games]' >"$D/classes/payments.yaml"
    arbiter_start
    setpriv --groups "$groups" lockrun --class=payments --key=jobs/pay -- true
    HOLDFAST_STORE=sqlite:$D/local.db HOLDFAST_CLASSES=$D/classes \
        setpriv --groups "$groups" lockrun --class=payments --key=jobs/pay -- true
}

@test "only those whom the class names may lock with it" {
    declared 'allow: [unix:daemon, group:games]' >"$D/classes/payments.yaml"
    arbiter_start
    run as daemon lockrun --class=payments --key=jobs/pay -- echo ran
    echo "$output"; [ "$output" = ran ]
    run as games lockrun --class=payments --key=jobs/pay -- echo ran
    [ "$output" = ran ]
    run as nobody lockrun --class=payments --key=jobs/pay -- echo ran
    echo "$output"
    [ "$status" = 77 ]
    [[ $output == *'not among those who may lock with class payments'* ]]
    # The rule applies to root as well.
    run lockrun --class=payments --key=jobs/pay -- echo ran
    [ "$status" = 77 ]
}

@test "nobody releases the hold of somebody else, not even an operator" {
    declared 'operators: [unix:daemon]' 'allow: [unix:*]' >"$D/classes/payments.yaml"
    arbiter_start
    token=$(as games curl -sS --unix-socket "$socket" http://a/v1/locks/jobs/pay \
        -d '{"class":"payments"}' | sed 's/.*"token":"\([0-9]*\)".*/\1/')
    end() { curl -sS -o /dev/null -w '%{http_code}' --unix-socket "$socket" \
        -X DELETE "http://a/v1/locks/jobs/pay?token=$token"; }
    export -f end
    export socket token
    [ "$(as nobody bash -c end)" = 412 ]
    [ "$(as daemon bash -c end)" = 412 ]
    [ "$(as games bash -c end)" = 204 ]
}

@test "the embedded store also enforces the allow list of a class" {
    declared 'allow: [unix:daemon]' >"$D/classes/payments.yaml"
    mkdir -m 1777 "$D/store"
    export HOLDFAST_STORE=$D/store/root HOLDFAST_CLASSES=$D/classes
    run lockrun --class=payments --key=jobs/pay -- echo ran
    [ "$status" = 77 ]
    HOLDFAST_STORE=$D/store/daemon \
        run as daemon lockrun --class=payments --key=jobs/pay -- echo ran
    echo "$output"
    [ "$output" = ran ]
}

@test "a lock without --key belongs to one host and user, unless the class has scope: fleet" {
    declared 'scope: fleet' >"$D/classes/everywhere.yaml"
    arbiter_start
    [[ $(lockrun --dry-run -- /bin/true) == *local/unix:0/????????/0/default/bin/true* ]]
    [[ $(lockrun --dry-run --class=everywhere -- /bin/true) == *" local/everywhere/bin/true"* ]]
}

@test "paging through refused keys skips no key that is a prefix of another" {
    local key page next= seen=
    arbiter_start
    for key in a a a-b a-b; do ask POST /v1/locks/t/n/$key '{}' >/dev/null; done
    for key in 1 2; do
        page=$(ask GET "/v1/locks?refused_ms=3600000&limit=1${next:+&after=$next}")
        seen+=" $(grep -o '"key":"[^"]*"' <<<"$page" | cut -d'"' -f4)"
        next=$(sed -n 's/.*"next":"\([^"]*\)".*/\1/p' <<<"$page")
    done
    [ "$seen" = ' t/n/a-b t/n/a' ]
}

@test "a reserved key cannot be locked with another class, and strangers learn nothing" {
    local before
    declared 'allow: [unix:daemon]' 'operators: [unix:games]' 'reserves: [pay/*]' \
        >"$D/classes/payments.yaml"
    admit_all_users
    arbiter_start
    by() { as "$1" curl -sS -m 60 --unix-socket "$socket" "http://a/v1/$2" "${@:3}"; }
    pry() {
        by nobody locks/pay/out -d '{}'
        by nobody locks/pay/out
        by nobody 'locks/pay/out?token=1' -X DELETE
        by nobody 'locks?prefix=pa'
        by nobody 'locks?refused_ms=3600000'
    }
    before=$(pry)
    [[ $before == *'reserved for class payments'* ]]
    by daemon locks/pay/out -d '{"class":"payments"}' | grep token
    by daemon locks/pay/out -d '{"class":"payments"}' | grep holders
    by daemon 'locks?refused_ms=3600000' | grep '"refused":1'
    by nobody not-started/pay/out -d '{}' | grep 'reserved for class'
    [ -z "$(by daemon not-started/pay/out -d '{"class":"payments"}')" ]
    diff <(echo "$(pry)") - <<<"$before"
    by nobody locks/jobs/open -d '{}' | grep token
    is_in_trail() { by root trail | grep -q jobs/open; }
    within 60 is_in_trail
    for path in locks 'events?after=0' trail 'trail?last=5'; do
        output=$(by nobody "$path")
        [[ $output == *jobs/open* && $output != *pay/out* ]]
        for user in daemon games root; do by $user "$path" | grep pay/out; done
    done
    echo 'reserves: [pay/*/x]' >"$D/classes/payments.yaml"
    run arbiter --check --classes="$D/classes"
    [[ $status == 78 && $output == *'payments.yaml:1:12: reserves takes'* ]]
}
