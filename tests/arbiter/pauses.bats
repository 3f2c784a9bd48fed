#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests pauses, deploys and runs that take too long, with the clocks of crontabs.bash.
# hosts/slow/deploy.bats does so with real cron, and the simulator at all offsets.
load arbiter
load hosts
load crontabs
load delayed
load ../lib/recipe

LINE='echo bill >>ran # job: bill'
HANGS='touch began; while [ -e hangs ]; do sleep 0.1; done # job: bill'

setup() {
    crontabs_setup web1 web2
    it_is 1 02:50
    delayed_setup
    touch ran
}

teardown() {
    rm -f hangs
    # Without its arbiter, a run would try to report its end for as long as its lease lasts.
    [ -z "${pid_of[hung]-}" ] || wait "${pid_of[hung]}" 2>/dev/null || :
    delayed_teardown
    arbiter_teardown
}

both_have() { for host in web1 web2; do has_crontab $host "$@"; done; }
deploy_step() { recipe docs/cron.md 'freeze shop/prod/' | grep "^lockctl $1" | "${clock[@]}" sh -e; }

start_hanging_run() {
    touch hangs
    rm -f began
    starts hung fires web1 "$HANGS"
    within 30 test -e began
}

@test "the guide's deploy over a daily line's time runs it once afterwards, without mail" {
    both_have "0 3 * * * root $LINE"
    it_is 1 02:59
    deploy_step freeze
    it_is 1 03:00
    for host in web1 web2; do starts $host fires $host "$LINE"; done
    are_delayed 2
    runs_are
    deploy_step thaw >thawed
    ends web1 web2
    [ "$statuses" = '0 75' ]
    runs_are bill
    [ -z "$(cat ./*.mail)" ]
    [ -z "$(grep skipped thawed)" ]
}

@test "a pause that has expired leaves its skipped time in the list, until the next run" {
    both_have "0 3 * * * root $LINE"
    operator freeze bill --until 11m --reason deploy
    it_is 1 03:00
    run fires web1 "$LINE"
    [ "$status" = 87 ]
    it_is 1 03:30
    operator jobs --check
    operator jobs | grep 'bill: a pause has skipped its run of .*03:00'
    it_is 2 03:00
    fires web2 "$LINE"
    operator jobs --json | jq -e '.jobs[0] | .misses == 1 and .skipped_ms == null'
}

@test "a delayed run does not come after thaw has said that it was skipped" {
    both_have "0 3 * * * root $LINE"
    it_is 1 03:00
    arbiter_stop
    starts web1 fires web1 "$LINE"
    are_delayed 1
    signal_delayed STOP shop/prod/bill
    SERVED=0 it_is 1 03:00:40
    operator freeze bill --until 1h --reason 'check first'
    operator thaw bill | grep 'it has skipped shop/prod/bill'
    signal_delayed CONT shop/prod/bill
    ends web1
    [ "$statuses" = 87 ]
    runs_are
}

@test "a job whose line is gone is not removed while it is paused" {
    has_crontab web1 "0 3 * * * root $LINE"
    operator freeze bill --until 1h --reason 'moves to another file'
    operator host revoke web1
    within 30 eval 'operator jobs --json 2>/dev/null | jq -e ".jobs[0].schedule == null" >/dev/null'
    state_is bill paused
    operator thaw bill
    within 30 state_is bill removed
    operator jobs bill | grep 'all hosts that had its line have left'
}

@test "freeze --wait returns when the running job has ended, and fails if the freeze ends first" {
    both_have "0 3 * * * root $HANGS"
    it_is 1 03:00
    start_hanging_run
    run operator freeze shop/prod/ --until 2s --reason deploy --wait
    [ "$status" = 75 ]
    [[ $output == *'has ended while waiting for shop/prod/bill on web1'* ]]
    starts deploy operator freeze shop/prod/ --until 1h --reason deploy --wait
    within 30 grep 'waiting for shop/prod/bill on web1' deploy.mail
    rm hangs
    ends deploy hung
    [ "$statuses" = '0 0' ]
}

@test "freeze --wait does not wait for a service, a worker, or the job that calls it" {
    local forever='echo >>up; while [ -e hangs ]; do sleep 0.1; done'
    touch hangs up
    starts service at web1 lockrun --key=shop/prod/service -w forever -c "$forever"
    starts worker at web1 lockrun --key=shop/prod/worker --expect-every=off -c "$forever"
    within 30 eval '[ "$(wc -l <up)" = 2 ]'
    "${clock[@]}" lockrun --key=shop/prod/deploy -- lockctl freeze shop/prod/ --until 1m --reason deploy --wait
}

@test "a job of a second that hangs is slow after ten minutes, and only its own host mails of skips" {
    both_have "* * * * * root $HANGS"
    it_is 1 02:51
    fires web1 "$HANGS"
    it_is 1 02:52
    OPTIONS="$FLEET --ttl=10m" start_hanging_run
    it_is 1 03:01
    state_is bill running
    it_is 1 03:03:20
    state_is bill slow
    run operator jobs --check
    [ "$status" = 1 ]
    [[ $output == *'slow, it has been running on web1 for 11m'*'it usually takes '* ]]
    within 30 eval 'curl -s --unix-socket "$socket" http://localhost/metrics | grep "job_failures.*slow"'
    set_offset $(($(cat offset) + 240))
    run fires web2 "$HANGS"
    [ "$status" = 75 ]
    [ -z "$output" ]
    run fires web1 "$HANGS"
    [[ $output == *'shop/prod/bill is held'* ]]
}

@test "warn_after of the class applies, and --warn-after replaces it" {
    echo 'warn_after: 2m' >>"classes/$CLASS.yaml"
    both_have "0 * * * * root $HANGS"
    it_is 1 03:00
    start_hanging_run
    it_is 1 03:03
    operator jobs bill | grep 'slow, .* at most 2m'
    rm hangs
    ends hung
    it_is 1 04:00
    OPTIONS="$FLEET --warn-after=off" start_hanging_run
    it_is 1 04:03
    state_is bill running
}

@test "a deploy's freeze stands beside that of an incident, which only --force lifts with it" {
    both_have "0 3 * * * root $LINE"
    operator freeze shop/prod/ --until 8h --reason incident
    deploy_step freeze
    exits 0 incident deploy_step thaw
    exits 87 incident at web1 lockctl run bill
    deploy_step freeze
    operator thaw shop/prod/ --force
    at web1 lockctl run bill
    runs_are bill
}

@test "a line that is removed during a deploy does not run afterwards" {
    both_have "0 3 * * * root $LINE" '0 4 * * * root true # job: other'
    it_is 1 02:59
    deploy_step freeze
    it_is 1 03:00
    starts web1 fires web1 "$LINE"
    are_delayed 1
    both_have '0 4 * * * root true # job: other'
    deploy_step thaw
    ends web1
    [ "$statuses" != 0 ]
    runs_are
}

@test "a host whose disk is full goes on syncing its lines" {
    has_crontab web1 "0 3 * * * root $LINE"
    at web1 sh -ec 'cp -a /var/lib/holdfast-cron /var/kept
        mount -t tmpfs -o size=64k,mode=755 tmpfs /var/lib/holdfast-cron
        cp -a /var/kept/. /var/lib/holdfast-cron/
        ! cat /dev/urandom >/var/lib/holdfast-cron/filler 2>/dev/null
        lockctl cron sync
        cmp /var/kept/0 /var/lib/holdfast-cron/0'
}
