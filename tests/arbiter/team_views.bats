#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests who sees what of a team's jobs, and what somebody on call is shown.
load arbiter
load hosts
load crontabs
load two_teams
load ../lib/recipe

setup() { two_teams_setup; }
teardown() {
    rm -f hangs
    arbiter_teardown
}

OPS='--class=batch --namespace=ops/prod --once-per=week'

scrape() { curl -sSk --cert "$1.pem" "https://localhost:$port/metrics"; }

@test "a reader sees how the jobs of a team are doing, but not their output, notes or other locks" {
    job_runs pay1 bill 'echo salary; exit 3'
    at pay1 lockrun --class=pay --key=pay/noted --note=merger -- true
    api pay1 locks/pay/customer/42 -d '{"class":"pay"}' | grep token
    exits 1 'pay/prod/bill: its last run failed (exit 3)' on ci lockctl jobs --check
    { on ci lockctl jobs --json; on ci lockctl history pay/prod/bill; on ci lockctl history pay/noted --json
        on ci lockctl ls; api ci outputs/pay/prod/bill; api ci trail; scrape ci; } >seen 2>&1
    grep 'exit 3' seen
    lacks seen 'salary|merger|customer'
    exits 77 reserved on ci lockctl history pay/customer/42
}

@test "another team's host learns only the number of hidden problems, and not by a search" {
    job_runs pay1 bill 'echo salary; exit 3'
    api web1 jobs >seen
    grep '"hidden_problems":1' seen
    { api web1 'jobs?search=bill'; api web1 'jobs?prefix=p'; api web1 'jobs?host=pay1'; } >filtered
    lacks filtered hidden_problems
    { api web1 outputs/pay/prod/bill; scrape web1; } >>seen
    lacks seen 'bill|salary'
}

@test "a team's output stays with it, even under a key that its class does not reserve" {
    OPTIONS='--class=pay --namespace=payments/prod' has_crontab pay1 '0 3 1 1 * root ./dump # job: dump'
    job_runs pay1 dump 'echo salary; exit 3'
    exits 0 salary at pay1 lockctl history dump
    for host in web1 ci; do
        on $host lockctl jobs dump
        on $host lockctl history dump
        api $host outputs/payments/prod/dump
    done >seen 2>&1
    grep 'exit 3' seen
    lacks seen salary
}

@test "the metrics have the times of each listed job, and pass promtool" {
    job_runs pay1 bill 'sleep 0.2'
    lockrun --key=t/unlisted -- true
    scrape ci >metrics
    grep -E '^holdfast_job_(usual_)?duration_seconds\{key="pay/prod/bill"\} [0-9]+\.[0-9]{3}$' metrics | wc -l | grep -x 2
    for name in start success; do
        when=$(sed -n "s|^holdfast_job_${name}_timestamp_seconds{key=\"pay/prod/bill\"} ||p" metrics)
        ((EPOCHSECONDS - ${when%.*} < 60 && ${when%.*} <= EPOCHSECONDS))
    done
    lacks metrics unlisted
    promtool check metrics <metrics
}

@test "keep_output: all keeps the last run and the last failure, and the output still arrives" {
    job_runs pay1 bill 'echo first; echo refused >&2; exit 3'
    [ "$(head -n 2 bill.out | xargs)" = 'first refused' ]
    at pay1 lockctl history bill | grep -x '  | refused'
    job_runs pay1 bill 'echo second'
    job_runs pay1 bill 'seq 5000'
    [ "$(wc -l <bill.out)" = 5000 ]
    at pay1 lockctl history bill --json >shown
    [ "$(jq -r .failure_output shown | xargs)" = 'first refused' ]
    [ "$(jq -r .output shown | grep . | tail -n 1)" = 5000 ]
    job_runs pay1 bill 'echo again; exit 4'
    at pay1 lockctl history bill >shown
    grep -x '  | again' shown
    lacks shown 'refused|5000'
    sed -i /^keep_output/d policy/classes.d/pay.yaml
    lockctl policy apply policy
    [[ $(at pay1 lockctl history bill) != *again* ]]
}

@test "keep_output: all leaves separate streams apart, and passes on what leftovers print" {
    at pay1 lockrun --class=pay --key=pay/dump -c 'echo data; echo remark >&2' >out 2>err
    [ "$(cat out)/$(cat err)" = data/remark ]
    at pay1 lockrun --class=pay --key=pay/daemon --leftover=leave -c '(sleep 1; echo late) &' >both 2>&1
    within 30 grep late both
}

@test "a user of another host has a name" {
    chmod 644 pay1.pem pay1.yaml
    OPTIONS=$PAY has_crontab pay1 '0 3 1 1 * app false # job: settle'
    at pay1 setpriv --reuid app --regid app --clear-groups lockctl run settle || :
    lockctl jobs settle | grep -E '^pay/prod/settle +failed .* app\b'
    lockctl history settle | grep -w app
}

@test "show says where a job runs, for how long beside its usual time, and how to stop it" {
    job_runs pay1 bill true
    touch hangs
    job_runs pay1 bill 'touch began; while [ -e hangs ]; do sleep 0.1; done' 3>&- &
    within 30 test -e began
    lockctl show bill | tee shown
    grep -E '^running +on pay1 for .*; it usually takes ' shown
    lacks shown 'free when the lease expires'
    [ "$(lockctl complete keys bi)" = bill ]
    sed -n 's/^to stop *on pay1: //p' shown | sh
    wait $!
    state_is bill failed
}

@test "a history does not count the skips of a line's other hosts" {
    for host in web1 pay1; do OPTIONS=$OPS has_crontab $host '0 3 1 1 * root true # job: sweep'; done
    OPTIONS=$OPS fires web1 'true # job: sweep'
    OPTIONS=$OPS exits 75 '' fires pay1 'true # job: sweep'
    exits 0 web1 lockctl history sweep
    [[ $output != *skipped* ]]
}
