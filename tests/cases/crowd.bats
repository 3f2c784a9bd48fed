#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests many lockruns at the same time: all must get their turn, in order.
load ../cli/lockrun

setup() { lockrun_setup; }
teardown() { lockrun_teardown; }

@test "1,000 jobs that start at once with different keys all run" {
    ulimit -n 1024
    children=()
    for n in {1..1000}; do
        lockrun --key "t/n/k$n" -- sh -c 'echo $LOCK_TOKEN' >"out.$n" 2>"err.$n" 3>&- &
        children+=("$!")
    done
    for n in {1..1000}; do
        wait "${children[n - 1]}" || { cat "err.$n"; false; }
    done
    # Each job got a different token.
    [ "$(cat out.* | sort -u | wc -l)" = 1000 ]
    [ -z "$(cat err.*)" ]
}

@test "1,000 jobs that wait for one key all run, one at a time" {
    ulimit -n 1024
    children=()
    for n in {1..1000}; do
        lockrun --key t/n/k -w 600 -- sh -c 'mkdir inside && rmdir inside && echo $LOCK_TOKEN >>tokens' \
            2>"err.$n" 3>&- &
        children+=("$!")
    done
    for n in {1..1000}; do
        wait "${children[n - 1]}" || { cat "err.$n"; false; }
    done
    [ "$(wc -l <tokens)" = 1000 ]
    # Each run got a higher token than the one before.
    sort -n -c tokens
    [ "$(sort -u tokens | wc -l)" = 1000 ]
    [ -z "$(cat err.*)" ]
}

# Set HF_CROWD=2000 to run this test at its full size.
@test "a crowd of waiters does not harm the holder or other keys, and is served in order" {
    crowd=${HF_CROWD:-150}
    holds a t/n/k
    holder=$started
    children=()
    for ((n = 0; n < crowd; n++)); do
        sh -c 'exec lockrun --key t/n/k -w 600 -- echo $$' >>order 2>>err 3>&- &
        children+=("$!")
    done
    within 120 says "\"waiting\":$crowd," lockctl show t/n/k --json
    lockctl ls --waiting t/n/k --json | grep -o '"pid":[0-9]*' | cut -d: -f2 >queue
    lockrun -n --key t/n/other -- true
    # lockrun must name the holder without reading the whole queue or the leases of the
    # waiters. To check that, count its transactions, each of which ends with
    # flock(LOCK_UN).
    ASAN_OPTIONS=detect_leaks=0 runs strace -o calls -e flock lockrun -n --key t/n/k -- true
    [[ $output == *"; $crowd waiting;"* ]]
    [ "$(grep -c LOCK_UN calls)" -lt 30 ]
    [ ! -s order ]
    ends a "$holder"
    for child in "$holder" "${children[@]}"; do
        wait "$child" || { cat err a.err; false; }
    done
    [ "$(wc -l <order)" = "$crowd" ]
    head -n 1024 order | cmp - queue
    [ ! -s err ]
}

# bats test_tags=embedded:files
@test "L33: a waiter far back makes no transactions, and runs when all ahead of it are killed" {
    holds a t/n/k
    ahead=("$started")
    for n in {1..15}; do
        begins -w 600 -- sleep 600
        ahead=("$started" "${ahead[@]}")
    done
    within 60 says '"waiting":15,' lockctl show t/n/k --json
    : >calls
    ASAN_OPTIONS=detect_leaks=0 strace -o calls -e flock,mknodat \
        lockrun --key t/n/k -w 120 -- touch ran 3>&- &
    last=$!
    pids+=("$last")
    # The waiter creates its FIFO in the transaction that registers its watch, which then
    # unlocks two files. Each check of the predecessor tries a shared lock.
    since_watch() { sed '1,/^mknodat/d' calls | grep -c "$1"; }
    has_checked_twice() { [ "$(since_watch LOCK_SH)" -ge 2 ]; }
    within 60 has_checked_twice
    [ "$(since_watch LOCK_UN)" = 2 ]
    kill -9 "${ahead[@]}"
    wait "$last"
    [ -e ran ]
}

# bats test_tags=embedded:files
@test "the leases of waiters go on while a crowd keeps the store lock taken" {
    holds a t/n/k
    holder=$started
    holder_session=$(find store -name 's-*')
    waiters=()
    for n in {1..9}; do
        begins -w 600 -- sh -c "echo $n >>order"
        waiters+=("$started")
        within 20 says "\"waiting\":$n," lockctl show t/n/k --json
    done
    fifos() { find store -type p; }
    all_watch() { [ "$(fifos | wc -l)" = 9 ]; }
    within 20 all_watch
    # To a waiter, this looks like a crowd that takes the lock in turn and commits.
    touch busy
    flock --no-fork store/db \
        sh -c 'touch locked; while [ -e busy ]; do touch store/db; sleep 0.2; done' 3>&- &
    pids+=("$!")
    appears locked
    # The first waiters poll by themselves. Those far back go to the store only when woken.
    for fifo in $(fifos); do echo 1<>"$fifo"; done
    renewed() { find store -name 's-*' ! -path "$holder_session" -newer since; }
    all_renewed() { [ "$(renewed | wc -l)" = 9 ]; }
    for round in 1 2; do
        touch since
        within 40 all_renewed
    done
    rm busy
    ends a "$holder"
    for waiter in "${waiters[@]}"; do wait "$waiter"; done
    [ "$(cat order)" = "$(seq 9)" ]
}

@test "32 waiters get the key in the order in which they came" {
    holds a t/n/k
    holder=$started
    children=()
    for n in {1..32}; do
        lockrun --key t/n/k -w 120 -- sh -c "echo $n >>order" 2>"err.$n" 3>&- &
        children+=("$!")
        within 20 says "\"waiting\":$n," lockctl show t/n/k --json
    done
    ends a "$holder"
    for n in {1..32}; do
        wait "${children[n - 1]}" || { cat "err.$n"; false; }
    done
    [ "$(cat order)" = "$(seq 32)" ]
}

@test "an attempt with -n never overtakes waiters" {
    holds a t/n/k
    holder=$started
    children=()
    for n in 1 2 3 4 5; do
        lockrun --key t/n/k -w 60 -- sh -c "echo w$n >>order; sleep 0.2" 2>"err.$n" 3>&- &
        children+=("$!")
        within 20 says "\"waiting\":$n," lockctl show t/n/k --json
    done
    (
        while [ ! -e stop ]; do
            lockrun --key t/n/k -n --skip -- sh -c 'echo n >>order'
        done
    ) 3>&- &
    storm=$!
    pids+=("$storm")
    ends a "$holder"
    for n in 1 2 3 4 5; do wait "${children[n - 1]}"; done
    within 20 grep -qx n order
    touch stop
    wait "$storm"
    [ "$(head -n 5 order | tr '\n' ' ')" = 'w1 w2 w3 w4 w5 ' ]
}

@test "if lockrun is killed while it starts the job, nothing is left running, in 150 rounds" {
    for n in {1..150}; do
        lockrun --key t/n/k --ttl 5s -- sleep "7${n}77" 2>/dev/null 3>&- &
        child=$!
        # Kill lockrun at a random moment between its start and the first steps of the job.
        sleep "0.00$((RANDOM % 10))"
        kill -9 "$child" 2>/dev/null || :
        wait "$child" 2>/dev/null || :
    done
    none_left() {
        local n
        for n in 1 40 75 110 150; do none_runs "sleep 7${n}77" || return 1; done
        ! pgrep -f 'sleep 7[0-9]{1,3}77$' >/dev/null
    }
    within 15 none_left
    runs "${L[@]}" -w 20 -- true
    [ "$status" = 0 ]
}
