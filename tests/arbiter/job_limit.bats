#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the limit on the records of jobs that one identity may have (--identity-records).
load arbiter
load hosts

setup() {
    arbiter_setup
    [ "$(id -u)" = 0 ] || skip 'needs other users'
    chmod 755 "$D"
    cd "$D"
    at_noon
    admit_all_users
    arbiter_start --identity-records=3
    export HOLDFAST_STORE=unix:$socket HOLDFAST_RULES=/nonexistent
}
teardown() { arbiter_teardown; }

# job NAME ARGUMENT...: run lockrun with the key t/n/NAME, as the user $user or as nobody.
job() { setpriv --reuid "${user:-nobody}" lockrun --key="t/n/$1" "${@:2}"; }

recorded() { ask GET '/v1/locks?ended=true' | grep -oP '"key":"t/n/\K[^"]+' | sort | xargs; }
# records_are NAME...: wait until exactly these jobs have records. The names must be sorted.
records_are() { within 30 eval "[ \"\$(recorded)\" = '$*' ]" || { recorded; false; }; }

# Reaches the limit with jobs whose records must stay.
fill_up() {
    job daily --once-per=day true
    job expected --expect-every=1h true
    job other --once-per=day --expect-every=25h true
}

@test "at the limit a new job evicts the oldest success, and never a failure" {
    exits 1 '' job a false
    job b true
    job c true
    job b true
    records_are a b c
    exits 1 '' job d false
    records_are a b d
    exits 1 '' job e false
    records_are a d e
    job f true
    records_are a d e
}

@test "an expected job, a job in its period and the job of another identity are not evicted" {
    user=daemon job foreign true
    job daily --once-per=day true
    job expected --expect-every=1h true
    for name in x y z; do job $name true; done
    records_are daily expected foreign z
    exits 75 '' job daily --once-per=day true
}

@test "without room a run with a period is refused, others run, and jobs --check says so" {
    fill_up
    within 30 lockctl jobs --check
    exits 0 ran job plain echo ran
    exits 1 'not everything is known' lockctl jobs --check
    within 30 logged 'limit of jobs, so t/n/plain gets no new record'
    exits 88 --identity-records job new --once-per=day echo has-run
    [[ $output != *has-run* ]]
    records_are daily expected other
    user=daemon job new --once-per=day true
}

@test "without room the jobs that have records go on as before" {
    fill_up
    exits 75 '' job daily --once-per=day true
    exits 3 '' job expected --expect-every=1h -c 'exit 3'
    exits 1 'exit 3' lockctl jobs --check
    [[ $output != *'not everything is known'* ]]
}

@test "a job that an operator has forgotten makes room" {
    fill_up
    lockctl forget t/n/expected
    job new --once-per=day true
    records_are daily new other
}
