#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests a chat with a channel for each team. The notifier's clock runs five times as fast.
load arbiter
load hosts
load crontabs
load two_teams
load ../lib/recipe
load notifier

setup() {
    local name port_of
    two_teams_setup
    echo notify: | install -m 600 /dev/stdin webhooks.yaml
    for name in pay shop everything_else; do
        mkdir $name
        port_of=$(free_port)
        "$HF_SRC/tests/lib/webhook" 127.0.0.1 "$port_of" "$D/$name" 3>&- &
        pids+=("$!")
        within 60 test -e $name/posted
        echo "  $name: http://127.0.0.1:$port_of/s3cret$name" >>webhooks.yaml
    done
    lockctl policy apply --webhooks=webhooks.yaml
}
teardown() {
    tail -n 40 ./*/posted notify.log || :
    arbiter_teardown
}

gets() { within 60 grep -E -- "$2" "$1/posted"; }

@test "each channel gets only its own failure, with output, and its end, also after a handover" {
    exits 0 'to each webhook' lockctl notify --test
    gets pay 'problems of class pay will be posted'
    job_runs pay1 bill 'echo salary; exit 3'
    job_runs web1 ship 'echo parcel; exit 4'
    run lockrun --key=t/other -- false
    notifier_start
    gets pay '^\| salary$'
    gets shop '^\| parcel$'
    gets everything_else '^PROBLEM job t/other'
    exits 0 salary at pay1 sh -c "$(sed -n 's/^Next: `\(.*\)`/\1/p' pay/posted)"
    within 30 eval "ask GET /v1/notify-log/local/holdfast:servers/notify | grep 'channel shop.*ship'"
    kill "$notifier"
    wait "$notifier" || :
    job_runs pay1 bill true
    notifier_start
    gets pay '^OVER job pay/prod/bill'
    [ "$(cat ./*/posted | grep -c '^PROBLEM')" = 3 ]
    lacks pay/posted 'ship|parcel|t/other'
    lacks shop/posted 'bill|salary|t/other'
    lacks everything_else/posted 'bill|salary|ship|parcel'
}

@test "a webhook that hangs or refuses holds up no other, is told of, and catches up" {
    echo hang >pay/mode
    echo 403 >everything_else/mode
    job_runs pay1 bill 'exit 3'
    notifier_start
    within 60 test -e pay/refused
    holder=$(lockctl show local/holdfast:servers/notify --json | jq '.holders[0].token')
    job_runs web1 ship 'exit 4'
    gets shop '^PROBLEM job shop/prod/ship'
    rm everything_else/mode
    gets everything_else '^PROBLEM webhook of class pay: '
    exits 0 '' sh -c '! lockctl doctor 2>&1 | grep s3cret'
    job_runs pay1 bill true
    rm pay/mode
    gets pay '^WAS A PROBLEM job pay/prod/bill'
    [ "$(lockctl show local/holdfast:servers/notify --json | jq '.holders[0].token')" = "$holder" ]
    lacks everything_else/posted s3cret
}

@test "a team is told of its crontabs, its pauses and requests to force its locks" {
    OPTIONS=$PAY has_crontab pay1 '0 3 1 1 * root ./bill # job: bill' '0 4 * * * root no name'
    lockctl freeze shop/prod/ --until=1h --reason=inventory
    echo 'persons: {carol: [unix:daemon]}' >>policy/settings.yaml
    sed -i s/unix:carol/unix:daemon/ policy/classes.d/pay.yaml
    lockctl policy apply policy
    token=$(api pay1 locks/pay/ledger -d '{"class":"pay","ttl_ms":600000}' | member token)
    as daemon lockctl force-release pay/ledger --token="$token" --reason='hangs on NFS'
    notifier_start
    gets pay '^PROBLEM crontab of pay1'
    gets pay '^PROBLEM lock pay/ledger: carol asks to force it free.*hangs on NFS'
    gets shop '^PAUSED shop/prod.*inventory'
    gets everything_else 'summary: all is well'
    lacks pay/posted inventory
    lacks shop/posted 'pay1|ledger'
}

@test "a problem moves to a new channel without being told as over" {
    cp -p webhooks.yaml all.yaml
    sed -i '/^  pay/d' webhooks.yaml
    lockctl policy apply --webhooks=webhooks.yaml
    job_runs pay1 bill 'echo salary; exit 3'
    at pay1 lockrun --class=pay --key=unreserved/x --output-on-failure -c 'echo salary; false' || :
    notifier_start
    gets everything_else '^PROBLEM job pay/prod/bill'
    gets everything_else '^PROBLEM job unreserved/x'
    lockctl policy apply --webhooks=all.yaml
    gets pay '^\| salary$'
    run lockrun --key=t/later -- false
    gets everything_else '^PROBLEM job t/later'
    lacks everything_else/posted 'OVER|salary'
}
