#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests with real processes what happens to waiters when the rules for their lock change, an
# arbiter loses etcd, or another waiter goes away.
load ../arbiter/arbiter
load ../arbiter/hosts
load etcd
load fleet

setup() { fleet_setup; }
teardown() { fleet_teardown; }

@test "a waiter that a new policy shuts out is not given the key" {
    local shut_out
    declared 'allow: [cert:web1, cert:web2]' >classes/backup.yaml
    fleet_start first second
    enroll web1 first
    enroll web2 second
    holds web2 --class=backup --key=t/n/k
    on web1 lockrun --class=backup --ttl=5m -w 10m --key=t/n/k -- touch ran 3>&- &
    shut_out=$!
    within 60 at first has_waiters 1
    declared 'allow: [cert:web2]' >classes/backup.yaml
    at second lockctl policy apply
    touch end
    wait "$shut_out" || [ $? = 77 ]
    [ ! -e ran ]
    on web2 lockrun --class=backup -w 30 --key=t/n/k -- true
}

@test "a waiter obeys the period that its class has got meanwhile" {
    local waiter
    at_noon
    declared 'max_run: 1d' >classes/backup.yaml
    fleet_start only
    enroll web1 only
    holds web1 --class=backup --key=t/n/k
    on web1 lockrun --class=backup -w 10m --key=t/n/k -- true 3>&- &
    waiter=$!
    within 60 at only has_waiters 1
    echo 'once_per: day' >>classes/backup.yaml
    at only lockctl policy apply
    touch end
    wait "$waiter"
    exits 75 '' on web1 lockrun --class=backup --key=t/n/k -- true
}

@test "a waiter leaves an arbiter without etcd, and keeps its place" {
    fleet_start cut healthy
    enroll web1 cut healthy
    enroll web2 healthy
    holds web2 --key=t/n/k
    on web1 lockrun -w 10m --key=t/n/k -- sh -c 'echo web1 >>runs' 3>&- &
    within 60 at healthy has_waiters 1
    on web2 lockrun -w 10m --key=t/n/k -- sh -c 'echo web2 >>runs' 3>&- &
    within 60 at healthy has_waiters 2
    cut_link cut
    touch end
    within 40 grep -s web2 runs
    [ "$(xargs <runs)" = 'web1 web2' ]
}

@test "a key that is passed to a dead waiter goes on to the next one" {
    local dead
    fleet_start first second
    enroll web1 first
    enroll web2 second
    holds web2 --key=t/n/k
    env HOLDFAST_CONFIG=web1.yaml lockrun --ttl=5m -w 10m --key=t/n/k -- true 3>&- &
    dead=$!
    within 60 at first has_waiters 1
    on web2 lockrun -w 10m --key=t/n/k -- touch next 3>&- &
    within 60 at first has_waiters 2
    kill -KILL "$dead"
    touch end
    within 30 test -e next
}

@test "a waiter that leaves through an arbiter without etcd is not given the key" {
    local leaving
    fleet_start cut healthy
    enroll web1 cut healthy
    enroll web2 healthy
    holds web2 --key=t/n/k
    HOLDFAST_CONFIG=web1.yaml lockrun --ttl=5m -w 10m --key=t/n/k -- true 3>&- &
    leaving=$!
    within 60 at healthy has_waiters 1
    cut_link cut
    kill -TERM "$leaving"
    wait "$leaving" || [ $? = 143 ]
    touch end
    on web2 lockrun -w 30 --key=t/n/k -- true
}
