#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests stores whose files are restored from a copy, deleted or locked while jobs run.
load ../cli/lockrun

setup() { lockrun_setup; }
teardown() { lockrun_teardown; }

JOB=(sh -c 'echo $LOCK_TOKEN >up.new; mv up.new up; until [ -e stop ]; do sleep 0.05; done; exit 3')
WAYS=('cp -a old/. store' 'cp -a old/db old/db.run store' 'rm -r store/db.run; cp old/db store'
    'rm -r store/*; cp -a old/. store' 'rm -r store; cp -a old store'
    'rm -r store/*' 'rm -r store; mkdir -m 700 store')
token() { "$@" "${L[@]}" -n -- sh -c 'echo $LOCK_TOKEN'; }
is_kept_out() {
    runs "$@" "${L[@]}" -n -- true
    [[ $status == 69 || $status == 75 ]] || { echo "$status $output"; false; }
}
job_ends_well() {
    touch stop
    ended "$started"
    [ "$status" = 3 ] || { echo "$status"; cat err; false; }
}

@test "whichever files are restored or deleted, a job keeps its key, and the next job follows at once" {
    for way in "${WAYS[@]}"; do
        echo "$way"
        rm -rf old up stop
        token
        cp -a store old
        begins --ttl 600s -- "${JOB[@]}"
        appears up
        sh -c "$way"
        is_kept_out
        job_ends_well
        [ "$(token)" -gt "$(cat up)" ]
    done
}

@test "tokens rise when a new store is put back" {
    for way in "${WAYS[@]}"; do
        echo "$way"
        rm -rf old store/*
        token
        cp -a store old
        token
        last=$(token)
        sh -c "$way"
        [ "$(token)" -gt "$last" ]
    done
}

@test "another user in another container waits until the holder has claimed its key" {
    [ "$(id -u)" = 0 ] || skip 'only root can change users'
    unshare -pf --mount-proc true 2>/dev/null || skip 'no namespaces here'
    other=(unshare -pf --mount-proc setpriv --reuid 65534 --regid 65534 --clear-groups)
    chmod 755 .
    chgrp 65534 store
    chmod 2770 store
    begins --ttl 9s -- "${JOB[@]}"
    appears up
    rm -r store/*
    is_kept_out "${other[@]}"
    within 30 "${other[@]}" lockrun -n --key t/n/other -- true
    is_kept_out "${other[@]}"
    job_ends_well
}

@test "-w waits during a grace period, until its limit or a signal" {
    holds a t/n/k --ttl 600s
    holder=$started
    rm -r store/*
    runs "${L[@]}" -w 0.3 -- true
    [[ $status == 69 && $output == *'new locks are granted in '* ]]
    starts b --key t/n/k --verbose -w 60 -- true
    within 20 grep -q 'waiting for' b.err
    kill "$started"
    ended "$started"
    [ "$status" = 143 ]
    begins --verbose -w 60 -- "${JOB[@]}"
    within 20 grep -q 'waiting for' err
    [ ! -e up ]
    ends a "$holder"
    job_ends_well
}

@test "a key that is released during a grace period is passed on only afterwards" {
    holds slow t/n/slow --ttl 600s
    slow=$started
    holds a t/n/k --ttl 600s
    holder=$started
    begins -w 60 -- "${JOB[@]}"
    within 20 says '"waiting":1,' lockctl show t/n/k --json
    rm -r store/db store/db.run
    within 20 says '"waiting":1,' lockctl show t/n/k --json
    ends a "$holder"
    says '"waiting":1,' lockctl show t/n/k --json
    ends slow "$slow"
    job_ends_well
}

@test "locks of another user on the directories start no grace period, and hide no holder" {
    [ "$(id -u)" = 0 ] || skip 'only root can change users'
    chmod 755 . store
    python3 -c 'import fcntl, os, time
os.setuid(65534)
for name in ".", "store":
    fcntl.lockf(os.open(name, os.O_RDONLY), fcntl.LOCK_SH)
print("locked", flush=True)
time.sleep(300)' >stranger 3>&- &
    pids+=("$!")
    within 20 grep -q locked stranger
    # Outside the initial pid namespace, lockrun cannot tell who owns these file locks. It
    # then has to assume that they belong to a job that holds a key.
    if [ "$(readlink /proc/self/ns/pid)" != 'pid:[4026531836]' ]; then
        is_kept_out
        return
    fi
    token
    touch store/db
    [ -z "$(token 2>&1 >/dev/null)" ]
    rm -r store/*
    begins --ttl 600s -- "${JOB[@]}"
    appears up
    rm -r store/*
    is_kept_out
    job_ends_well
}

@test "a job keeps running while the store is locked by another process, also if it had to wait for its key" {
    holds a t/n/k
    holder=$started
    begins --ttl 5s -w 60 -- "${JOB[@]}"
    within 20 says '"waiting":1,' lockctl show t/n/k --json
    ends a "$holder"
    appears up
    # Neither its own record nor those of other jobs may make a renewal need the database.
    lockrun --key=t/n/other -- true
    flock store/db sleep 7
    is_kept_out
    job_ends_well
}
