#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the cron line "lockrun --class=batch -- ./job.sh" on several hosts. It must run on
# exactly one host each time, and the other hosts must print nothing.
load ../arbiter/arbiter
load ../arbiter/hosts
load etcd
load fleet

setup() {
    fleet_setup
    printf '%s\n' '#!/bin/sh' 'echo >>runs' >job.sh
    chmod +x job.sh
    touch runs
}
teardown() { fleet_teardown; }

line() { "$@" lockrun --class=batch -- ./job.sh; }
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
has_no_records() { at "$1" answers 200 GET /v1/locks >/dev/null && ! grep -q '"kind"' "$D/body"; }

@test "a short job runs on one host, the others exit in silence, and its owner may run it again" {
    local host
    fleet_start first second third
    enroll web1 first
    enroll web2 second
    enroll web3 third
    line on web1
    for host in web2 web3; do is_a_duplicate on $host; done
    has_run 1
    line on web1
    has_run 2
    exits 0 cert:web1 at first lockctl ls
}

@test "a duplicate says so on a terminal" {
    fleet_start first
    enroll web1 first
    enroll web2 first
    line on web1
    exits 75 'has just been run by' on web2 script -qec 'lockrun --class=batch -- ./job.sh' /dev/null
}

@test "another program with the same key, and another user of the host, are refused with a message" {
    fleet_start first
    enroll web1 first
    enroll web2 first
    on web1 lockrun --class=batch --key=t/n/k -- true
    exits 75 'has just been run by' on web2 lockrun --class=batch --key=t/n/k -- ./job.sh
    HOLDFAST_STORE='' HOLDFAST_CONFIG=$D/web1.yaml exits 75 'has just been run by' \
        unshare --map-user=4242 lockrun --class=batch --key=t/n/k -- true
}

@test "under a long minimum hold, another host is silent only during the window" {
    echo 'duplicate_window: 5s' >classes/batch.yaml
    fleet_start first
    enroll web1 first
    enroll web2 first
    on web1 lockrun --class=batch --hold-min=23h -- ./job.sh
    is_a_duplicate on web2
    within 30 exits 75 'blocked by --hold-min' line on web2
}

@test "root on another server, and a clone with the same certificate, are not the owner" {
    fleet_start first second
    enroll web1 first
    line at first
    is_a_duplicate at second on_a_clone
    line at second
    has_run 2

    on web1 lockrun --class=batch --key=t/n/k -- true
    HOLDFAST_STORE='' HOLDFAST_CONFIG=$D/web1.yaml exits 75 '' \
        on_a_clone lockrun --class=batch --key=t/n/k -- true
    on web1 lockrun --class=batch --key=t/n/k -- true
}

@test "a plain HTTP client gets the window and the minimum hold of its class without asking" {
    local class
    echo 'hold_min: 1h' >classes/hourly.yaml
    fleet_start first
    for class in batch hourly; do
        at first answers 201 POST /v1/locks/t/n/$class "{\"class\":\"$class\"}"
        at first answers 204 DELETE "/v1/sessions/$(member session <"$D/body")"
        at first answers 409 POST /v1/locks/t/n/$class "{\"class\":\"$class\"}"
    done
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

@test "a job raises etcd's revision by three, counting the end of its window, and a duplicate by none" {
    local before host
    echo 'duplicate_window: 12s' >classes/batch.yaml
    fleet_start first second third
    enroll web1 first
    enroll web2 second
    enroll web3 third
    # The first job at each arbiter makes an additional write, to record the longest TTL.
    # Get that done before counting.
    for host in web1 web2 web3; do on $host lockrun --key=t/n/k -- true; done
    echo 'sleep 3 # for a few heartbeats' >>job.sh
    before=$(revision)
    line on web1
    [ "$(revision)" = $((before + 2)) ]
    is_a_duplicate on web2
    is_a_duplicate on web3
    [ "$(revision)" = $((before + 2)) ]
    within 30 has_no_records third
    sleep 1 # lets the other arbiters try to end the window too
    [ "$(revision)" = $((before + 3)) ]
}

@test "the owner of an explicit minimum hold is bound by it, and can end it; another host cannot" {
    local token
    fleet_start first second
    enroll web1 first
    enroll web2 second
    token=$(on web1 lockrun --class=batch --key=t/n/k --hold-min=23h -- printenv LOCK_TOKEN)
    exits 75 hold-min on web1 lockrun --class=batch --key=t/n/k -- true
    exits 77 force-release on web2 lockctl release t/n/k --token "$token"
    on web1 lockctl release t/n/k --token "$token"
    on web2 lockrun --class=batch --key=t/n/k -- true
}
