#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests freezes and quotas, both through an arbiter with its own database and without an
# arbiter.
load arbiter
load ../cli/cron
load limits

setup() { limits_setup; }
teardown() { arbiter_teardown; }

alone() { export HOLDFAST_STORE=sqlite:$D/alone.db HOLDFAST_CLASSES=$D/classes; }
member() { sed -n "s/.*\"$1\":\"\([^\"]*\)\".*/\1/p" "$D/body"; }

@test "one machine obeys a freeze, and refuses a class with a quota" {
    alone
    freeze_scene
    lockctl freeze --all-keys --until=1h --reason=reboot
    exits 87 "by $(id -un): reboot" lockrun -- true
    exits 0 'frozen   until' lockrun --dry-run -- true
    exits 78 'only an arbiter enforces' lockrun --class=few -- true
    exits 64 'only an arbiter' lockctl quota
}

@test "a freeze survives a restart and a new epoch, and stops an open class" {
    arbiter_start
    freeze_scene
    lockrun --class=open --key=t/n/k -- true
    [ -n "$(ls "$D/rules")" ]
    lockctl freeze t/ --until=1h --reason=upgrade
    logged 'freeze: prefix=t/ by=unix:'
    arbiter_stop KILL || :
    arbiter_start
    lockctl epoch advance --yes --now --reason=test
    answers 423 POST /v1/locks/t/n/k '{}'
    exits 87 upgrade lockrun --class=open --key=t/n/k -- true
    # A job of the class "open" may run without a lock while no arbiter answers, but only if
    # its host has cached the rules of that class in $D/rules. When the arbiter refused the
    # job because of the freeze, lockrun must have removed that cache. Otherwise an outage
    # would let the job run during the freeze.
    [ -z "$(ls "$D/rules")" ]
    within 60 has_metric 'holdfast_freezes 1'
}

@test "a freeze ends by itself, and the job that waits starts no sooner" {
    alone
    local until started
    within 60 lockctl freeze t/ --until=2s --reason=short --json >"$D/freeze"
    until=$(grep -oP '"until_ms":\K\d+' "$D/freeze")
    started=$(lockrun --key=t/n/k -w 10m -- date +%s)
    ((started >= until / 1000))
    exits 0 'nothing is frozen' lockctl ls --frozen
    exits 64 'leave out PREFIX' lockctl ls --frozen t/
    exits 1 'there is no freeze of t/' lockctl thaw t/
}

@test "a freeze covers the slots of a key, and a job may wait for one" {
    arbiter_start
    lockctl freeze t/n/k --until=1h --reason=repair
    exits 87 repair lockrun --key=t/n/k --slots=2 -- true
    lockrun --key=t/n/k --slots=2 -w 10m --verbose -- true 2>"$D/waiter.err" 3>&- &
    pids+=($!)
    within 60 grep -q 'repair.*trying again' "$D/waiter.err"
    lockctl thaw t/n/k
    wait "${pids[-1]}"
}

@test "freeze reads times, and changes nothing after a mistake or a dry run" {
    alone
    export TZ=UTC
    local day=$(date -d '+9 days' +%F) clock=$(date -d '-2 hours' +%R) bad
    exits 0 "until ${day}T16:30:00" lockctl freeze -n t/ --reason=x --until="${day}T18:30+02:00"
    TZ=XYZ-3 exits 0 "\"until_ms\":$(date -d "$day 15:30" +%s)000" lockctl freeze -n t/ --reason=x --until="$day 18:30" --json
    exits 0 "T$clock:00" lockctl freeze -n t/ --reason=x --until="$clock"
    exits 0 "until ${day}T00:00:00" lockctl freeze -n t/ --reason=x --until="$day"
    # In this zone it is noon, so that the day cannot change meanwhile.
    local zone=NOON$(($(date +%-H) - 12))
    TZ=$zone exits 0 "\"until_ms\":$(TZ=$zone date -d 'tomorrow 06:00' +%s)000" \
        lockctl freeze -n t/ --reason=x --until='tomorrow 06:00' --json
    end=$((EPOCHSECONDS + 3600))
    exits 0 "\"until_ms\":${end}000" lockctl freeze -n t/ --reason=x --until="@$end" --json
    lockctl freeze -n t/ --reason=x --until=' in 2h'
    for bad in 18 soon today 25:00 2030-02-30T10:00 2020-01-01T10:00 400d forever; do
        exits 64 '' lockctl freeze t/ --reason=x --until=$bad
    done
    exits 64 'needs --until and --reason' lockctl freeze t/ --until=1h
    exits 64 --all-keys lockctl freeze '' --until=1h --reason=x
    exits 64 'a prefix ends with a slash' lockctl freeze shop --until=1h --reason=x
    exits 0 '"freezes":[]' lockctl ls --frozen --json
    lockctl freeze t/ --until=1h --reason=first
    lockctl freeze t/ --until=2h --reason=$'second\e[2J'
    lockctl thaw -n t/ --reason=first
    exits 87 second lockrun --key=t/k -- true
    [[ $output$(lockctl ls --frozen; lockctl show t/k; lockrun --dry-run --key=t/k true) != *$'\e'* ]]
}

@test "only operators freeze, and strangers see neither freeze nor quota of reserved keys" {
    [ "$(id -u)" = 0 ] || skip 'needs other users'
    chmod 755 "$D"
    declared '{reserves: [pay/*, t/n/pay], allow: [unix:root], operators: [unix:daemon],
        quota: {holds: 9}}' >"$D/classes/pay.yaml"
    declared 'reserves: [pay/tax/*]' >"$D/classes/tax.yaml"
    echo 'persons: {alice: [unix:daemon]}' >"$D/arbiter.yaml"
    arbiter_start --config="$D/arbiter.yaml"
    lockrun --class=pay --key=pay/eu/k -- lockrun --class=pay --key=t/n/pay -- true
    exits 77 'operators of class pay' as nobody lockctl freeze pay/eu/ --until=1h --reason=x
    exits 77 'operators of class tax' as daemon lockctl freeze pay/ --until=1h --reason=x
    exits 77 'operators of class' as daemon lockctl freeze t/ --until=1h --reason=x
    as daemon lockctl freeze pay/eu/ --until=1h --reason=audit
    exits 77 'operators of class pay' as nobody lockctl thaw pay/eu/
    exits 87 'by alice: audit' lockrun --class=pay --key=pay/eu/k -- true
    exits 0 '"freezes":[]' as nobody lockctl ls --frozen --json
    exits 0 pay/eu/ as daemon lockctl quota
    exits 0 NAMESPACE as nobody lockctl quota
    [[ $output != *pay/eu* && $output != *t/n* ]]
}

@test "an operator who fills the list of freezes leaves room for root" {
    [ "$(id -u)" = 0 ] || skip 'needs other users'
    chmod 755 "$D"
    declared '{reserves: [pay/*], operators: [unix:daemon]}' >"$D/classes/pay.yaml"
    arbiter_start
    local n=100 long=$(printf %0200d 0)
    while as daemon lockctl freeze pay/$n/ --until=1h --reason="$long"; do ((++n < 999)); done
    exits 64 'too many freezes' as daemon lockctl freeze pay/$n/ --until=1h --reason="$long"
    lockctl freeze all/of/the/shop/ --until=1h --reason="$long"
    lockctl freeze --all-keys --until=1h --reason="$long"
    as daemon lockctl thaw pay/100/
}

@test "a full namespace refuses new holds and waiters, and nothing else" {
    local session token
    local body=$(printf '{"class":"few","ttl_ms":600000,"grant":"%032d"}' 9)
    arbiter_start
    answers 201 POST /v1/locks/t/n/k "$body"
    session=$(member session) token=$(member token)
    answers 201 POST /v1/locks/t/n/read '{"mode":"shared","ttl_ms":600000}'
    [ "$(rush few 't/n/[1-20]' "$socket")" = 3 ]
    has_metric 'holdfast_quota_refused_total{quota="holds"} 17'
    arbiter_stop
    arbiter_start
    lockctl quota | grep -E '^t/n/ +few +5/5 +0/2 +- +0$'
    exits 88 'namespace t/n/ has reached the quota of class few (holds: 5)' \
        lockrun --class=few --key=t/n/more -w 1m -- true
    lockrun --class=few --key=t/next/k -- true
    answers 201 POST /v1/locks/t/n/k "$body"
    [ "$(member token)" = "$token" ]
    answers 200 PUT "/v1/sessions/$session"
    for _ in 1 2; do
        lockrun --class=few --key=t/n/k -w 10m -- true 3>&- &
        pids+=($!)
    done
    within 60 has_waiters t/n/k 2
    exits 88 '(waiters: 2)' lockrun --class=few --key=t/n/k -w 1m -- true
    exits 0 '"holds":5,"holds_max":5,"waiters":2,"waiters_max":2,"refused":2}' \
        lockctl quota --json t/n/
    answers 204 DELETE "/v1/locks/t/n/k?token=$token"
    wait "${pids[-1]}"
    wait "${pids[-2]}"
    lockrun --class=few --key=t/n/more -- true
}

@test "a namespace that has more holds than its quota refuses waiters too" {
    arbiter_start
    for n in {1..6}; do answers 201 POST /v1/locks/t/n/$n '{"ttl_ms":600000}'; done
    exits 88 '(holds: 5)' lockrun --class=few --key=t/n/1 -w 20 -- true
}

@test "a rate admits one second's worth at once, and more as time passes" {
    declared 'quota: {rate: 3}' >"$D/classes/slow.yaml"
    arbiter_start
    local began=$SECONDS granted
    granted=$(rush slow 't/n/[1-40]' "$socket")
    ((granted >= 3 && granted <= 3 * (SECONDS - began + 2)))
    has_metric "holdfast_quota_refused_total{quota=\"rate\"} $((40 - granted))"
    within 60 lockrun --class=slow --key=t/n/k -- true
}

# Standard input is a terminal session from a manual. Runs its commands, which are the lines
# that begin with "$ ", and checks that their output contains each of the other lines.
session_works() {
    local line
    sed "s|/etc/holdfast/classes.d|$D/classes|" >"$D/session"
    sed -n 's/^\$ //p' "$D/session" | in_cron >"$D/said" || { cat "$D/said"; return 1; }
    grep -v '^\$ ' "$D/session" >"$D/printed"
    while IFS= read -r line; do grep -xF "$line" "$D/said"; done <"$D/printed"
}

@test "the examples in holdfast-limits(7) work as printed" {
    rm "$D/classes/few.yaml"
    arbiter_start
    program bin/systemctl "kill -HUP $arbiter_pid" \
        "timeout 60 sh -c 'until lockctl class show import; do sleep 0.05; done'"
    recipe holdfast-limits.7 'lockctl freeze' | session_works
    recipe holdfast-limits.7 'lockctl quota' | session_works
}

@test "--json prints each record as the arbiter sends it" {
    # is_sent PATH LIST ITEMS COMMAND...: the first of the command's ITEMS has all members of
    # the first item in the LIST of the answer to PATH.
    is_sent() {
        answers 200 GET "/v1/$1" >/dev/null
        lockctl --json "${@:4}" | python3 -c 'import json, sys
sent = json.load(open(sys.argv[1]))[sys.argv[2]][0]
printed = json.load(sys.stdin)[sys.argv[3]][0]
for name in sent.keys() - {"age_ms", "remaining_ms"}:
    assert printed[name] == sent[name], name' "$D/body" "$2" "$3"
    }
    arbiter_start
    lockrun --key=t/n/ran -- true
    answers 201 POST /v1/locks/t/n/k '{"secret":"5ec2e75ec2e75ec2e75ec2e75ec2e700"}'
    lockctl freeze u/ --until=1h --reason=x
    is_sent locks holders holds ls
    is_sent jobs jobs jobs jobs
    is_sent freezes freezes freezes ls --frozen
    within 30 is_sent 'trail?runs=true' runs runs history
    [[ $(lockctl show t/n/k --json; lockctl history --json) != *5ec2e7* ]]
}
