#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the cron line "lockrun --class=batch -- ./job.sh" on several hosts. It must run on
# exactly one host each time, and the other hosts must print nothing.
load ../arbiter/arbiter
load ../arbiter/hosts
load etcd
load fleet
load ../lib/period

setup() {
    fleet_setup
    at_noon
    printf '%s\n' '#!/bin/sh' 'echo >>runs' >job.sh
    chmod +x job.sh
    touch runs
}
teardown() { fleet_teardown; }

# line WHERE...: run the cron line there, with the options in $with.
line() { "$@" lockrun --class=batch ${with-} -- ./job.sh; }
has_run() { [ "$(wc -l <runs)" = "$1" ]; }
is_a_duplicate() {
    run line "$@"
    [ "$status" = 75 ]
    [ -z "$output" ]
}

# Runs a command as if on another machine of the same name, by giving it its own /run/lock
# and /dev/shm.
on_a_clone() {
    unshare --map-current-user --keep-caps --mount sh -c \
        'mount -t tmpfs none /run/lock && mount -t tmpfs none /dev/shm && exec "$@"' sh "$@"
}

# Prints the revision of etcd minus the number of puts of heartbeat/NAME. An arbiter writes
# that key at most once a minute, however many jobs run (docs/internals/etcd-seal.md).
revision() {
    curl -sS "${etcd_urls%%,*}/v3/kv/range" -d "{\"key\":\"$(printf /holdfast/heartbeat/ | base64)\",
        \"range_end\":\"$(printf /holdfast/heartbeat0 | base64)\"}" |
        grep -oE '"(revision|version)":"[0-9]+' |
        awk -F '"' '{ sum += $2 == "revision" ? $4 : -$4 } END { print sum }'
}

@test "a short job runs on one host, the others exit in silence, and its owner may run it again" {
    local host
    fleet_start first second third
    enroll web1 first
    enroll web2 second
    enroll web3 third
    stay_in_period 60 25
    line on web1
    for host in web2 web3; do is_a_duplicate on $host; done
    has_run 1
    line on web1
    has_run 2
    exits 0 ' web1 ' at first lockctl jobs
}

@test "a duplicate says so on a terminal" {
    fleet_start first
    enroll web1 first
    enroll web2 first
    stay_in_period 60 25
    line on web1
    exits 75 'has had its run' on web2 script -qec 'lockrun --class=batch -- ./job.sh' /dev/null
}

@test "another program with the same key, and another user of the host, are refused with a message" {
    fleet_start first
    enroll web1 first
    enroll web2 first
    stay_in_period 60 25
    on web1 lockrun --class=batch --key=t/n/k -- true
    exits 75 'has had its run' on web2 lockrun --class=batch --key=t/n/k -- ./job.sh
    HOLDFAST_STORE='' HOLDFAST_CONFIG=$D/web1.yaml exits 75 'has had its run' \
        unshare --map-user=4242 lockrun --class=batch --key=t/n/k -- true
}

@test "L12: a host that is delayed into the next period after its start is still a duplicate" {
    local with='--once-per=2s --jitter=1ms --verbose' late
    fleet_start first second
    enroll web1 first
    enroll web2 second
    kill -STOP "${arbiter_of[second]}"
    line on web2 2>late.err 3>&- &
    late=$!
    within 30 grep -q 'starting in' late.err
    line on web1
    sleep 2 # one period, and much less than the time limit of a TLS handshake
    kill -CONT "${arbiter_of[second]}"
    wait $late || [ $? = 75 ]
    has_run 1
    line on web2
}

@test "L14: a power cut of all servers neither reopens a period nor blocks the next" {
    local with=--once-per=day
    fleet_start first second
    enroll web1 first
    enroll web2 second
    line on web1
    on web1 lockrun --key=t/n/k --once-per=minute -- true
    stop first KILL
    stop second KILL
    etcd_kill one 0
    etcd_member one 0
    for name in first second; do serve $name; done
    for name in first second; do within 60 is_ready $name; done
    is_a_duplicate on web2
    is_a_duplicate on web1
    on web2 "$with_clock" +1m lockrun --key=t/n/k --once-per=minute -- true
}

@test "with --until-success a job fails on one host, succeeds on another, and is then skipped" {
    local with='--once-per=day --until-success'
    fleet_start first second
    enroll web1 first
    enroll web2 second
    echo '[ -e repaired ]' >>job.sh
    exits 1 '' line on web1
    touch repaired
    line on web2 "$with_clock" +1m
    is_a_duplicate on web1 "$with_clock" +2m
    is_a_duplicate on web2 "$with_clock" +3m
    has_run 2
}

@test "a host whose clock is an hour or a year wrong is told so, and uses up no period" {
    local with=--once-per=day wrong tries=()
    echo 'quorum_loss: open' >classes/batch.yaml
    fleet_start first
    for wrong in +1h -1h +365d -365d; do
        exits 69 "the arbiter's, so the job's period is not known" line at first "$with_clock" $wrong 3>&- &
        tries+=($!)
    done
    for wrong in "${tries[@]}"; do wait "$wrong"; done
    has_run 0
    line at first "$with_clock" +1m
    is_a_duplicate at first "$with_clock" -1m
    with=--once-per=off line at first "$with_clock" +365d
}

@test "one arbiter with a wrong clock stops no job" {
    fleet_start first second
    stop first
    # libfaketime hangs in jemalloc, so the C library comes before that.
    LD_PRELOAD="$("$with_clock" +0 printenv LD_PRELOAD) libc.so.6" \
        FAKETIME=+1h FAKETIME_DONT_FAKE_MONOTONIC=1 serve first
    within 60 is_ready first
    enroll web1 first second
    exits 0 '"code":"clock"' curl -sS --unix-socket first http://localhost/v1/locks/t/n/k -d "{\"period_ms\":1000,
        \"started_ms\":${EPOCHSECONDS}999,\"period_start_ms\":${EPOCHSECONDS}000,\"clock_ms\":${EPOCHSECONDS}000}"
    line on web1
}

@test "root on another server, and a clone with the same certificate, are not the owner" {
    fleet_start first second
    enroll web1 first
    stay_in_period 60 25
    line at first
    is_a_duplicate at second on_a_clone
    line at second
    has_run 2

    on web1 lockrun --class=batch --key=t/n/k -- true
    HOLDFAST_STORE='' HOLDFAST_CONFIG=$D/web1.yaml exits 75 '' \
        on_a_clone lockrun --class=batch --key=t/n/k -- true
    on web1 lockrun --class=batch --key=t/n/k -- true
}

@test "L55: a lock that does not say that it is a job has no period and no record" {
    fleet_start first
    for round in 1 2; do
        at first answers 201 POST /v1/locks/t/n/k '{"class":"batch"}'
        at first answers 204 DELETE "/v1/locks/t/n/k?token=$(member token <"$D/body")"
    done
    at first answers 200 GET /v1/job-records
    [[ $(cat "$D/body") != *t/n/k* ]]
}

@test "a host that cannot start the job says so, and keeps no other host from running it" {
    fleet_start first
    enroll web1 first
    enroll web2 first
    printf '#!/no/such/shell\n' >broken.sh
    chmod +x broken.sh
    run on web1 lockrun --class=batch --key=t/n/k -- ./broken.sh
    [ "$status" != 0 ]
    [[ $output == *broken.sh* ]]
    on web2 lockrun --class=batch --key=t/n/k -- ./job.sh
    has_run 1
}

@test "a job raises etcd's revision by two, and a duplicate by none" {
    local before host with='--once-per=day --expect-every=25h'
    fleet_start first second third
    enroll web1 first
    enroll web2 second
    enroll web3 third
    # The first job at each arbiter makes an additional write, to record the longest TTL.
    # Get that done before counting.
    for host in web1 web2 web3; do on $host lockrun --key=t/n/k -- true; done
    # So does the first run that says what is expected.
    with='--once-per=off --expect-every=25h' line on web1
    echo 'sleep 3 # for a few heartbeats' >>job.sh
    before=$(revision)
    line on web1
    [ "$(revision)" = $((before + 2)) ]
    is_a_duplicate on web2
    is_a_duplicate on web3
    [ "$(revision)" = $((before + 2)) ]
}
