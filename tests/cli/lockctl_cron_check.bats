#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests lockctl cron check, on a machine that has neither the users nor the programs of the lines.
load ../arbiter/arbiter

setup() {
    arbiter_setup
    cd "$D" || return
    declared '{scope: fleet, reserves: [pay/*], allow: [cert:pay*]}' >classes/pay.yaml
    OPTIONS='--class=pay --namespace=pay/prod'
}
teardown() { arbiter_teardown; }

# checks STATUS TEXT LINE...: check a file that has these lines below lockrun with $OPTIONS.
checks() {
    printf '%s\n' SHELL=/opt/none/lockrun "LOCKRUN_OPTIONS=$OPTIONS" "${@:3}" >pay.cron
    exits "$1" "$2" lockctl cron check --classes=classes --cron=debian pay.cron
}

@test "sound lines pass, though their user and programs are missing here" {
    checks 0 'lines with lockrun: 2; problems: 0; warnings: 0' \
        '0 3 * * * billing /srv/none/bill # job: bill' '0 4 * * * root cd /srv/none && ./x # job: x'
    exits 0 'lines with lockrun: 1; problems: 0; warnings: 0' lockctl cron check --cron=debian - \
        <<<'0 3 * * * billing lockrun --class=batch -- /srv/none/bill'
}

@test "a misspelled option or class is a problem, with its place" {
    OPTIONS+=' --max-rnu=2h' checks 78 'pay.cron:3: problem: ' '0 3 * * * billing ./bill # job: bill'
    [[ $output == *--max-rnu* ]]
    OPTIONS='--class=pya --namespace=pay/prod' checks 78 'unknown class "pya"' '0 3 * * * root x # job: x'
}

@test "a key of another team, a missing name or user, and a name used twice are problems" {
    OPTIONS='--class=batch --namespace=pay/prod' checks 78 'belongs to pay' '0 3 * * * root x # job: x'
    checks 78 'pay.cron:3: problem' '0 3 * * * root ./bill'
    checks 78 'user' '0 3 * * * /srv/bill --all # job: bill'
    checks 78 'pay.cron:3 has it too' '0 3 * * * root a # job: x' '0 4 * * * root b # job: x'
}

@test "a file that cron would ignore or misread is a problem" {
    checks 78 'cron ignores this file' MAILTO= '0 3 * * * root x # job: x'
    checks 78 'carriage returns' $'0 3 * * * root x # job: x\r'
}

@test "a warning exits with 1, and a hint with 0" {
    checks 1 'another user has the same key' '0 3 * * * ann x # job: x' '0 4 * * * ben x # job: x'
    OPTIONS='--class=pay --namespace=pya/prod' checks 1 'reserves other keys' '0 3 * * * root x # job: x'
    checks 0 'hint: a failure before ;' '0 3 * * * root a; b # job: x'
}

@test "the crontab of a user is read by the rules of the cron that is named" {
    printf '%s\n' SHELL=/usr/bin/lockrun "LOCKRUN_OPTIONS=$OPTIONS" '~ 3 * * * ./x # job: x' >own
    exits 0 'problems: 0' lockctl cron check --classes=classes --user=ann --cron=cronie own
    exits 78 '"gravity":"problem"' lockctl cron check --classes=classes --user=ann --cron=debian --json own
    jq -e '.findings[0].file == "own"' <<<"$output"
    exits 64 'add --user' lockctl cron check --cron=busybox own
    exits 64 'cannot read none' lockctl cron check --cron=debian none
}

@test "without --classes, the arbiter's classes count" {
    arbiter_start
    checks 0 'problems: 0' '0 3 * * * root x # job: x'
    rm classes/pay.yaml
    exits 0 'problems: 0' lockctl cron check --store="unix:$socket" --cron=debian pay.cron
}
