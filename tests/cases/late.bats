#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests processes that continue after their lease has expired: a waiter must not run its
# job, and a former holder must not release the lock of the next holder.
load ../cli/lockrun

setup() { lockrun_setup; }
teardown() { lockrun_teardown; }

@test "a waiter that was stopped beyond its lease does not run alongside the next one" {
    holds a t/n/k
    holder=$started
    begins --verbose --ttl 5s -w 60 -- \
        sh -c 'mkdir inside && echo "w $LOCK_TOKEN" >>order && rmdir inside'
    waiter=$started
    within 10 says '"waiting":1,' lockctl show t/n/k --json
    # An arbiter shows the waiter before lockrun has learned that it has a place.
    within 10 grep -q 'held by' err
    kill -STOP "$waiter"
    # The key goes to the stopped waiter, which does not continue in time.
    ends a "$holder"
    holds n t/n/k -w 30
    second=$started
    echo "n $(token_of t/n/k)" >>order
    mkdir inside
    kill -CONT "$waiter"
    # The waiter must be back in the queue or have exited with 69. It must not run its job
    # now.
    is_out() { gone "$waiter" || says '"waiting":1,' lockctl show t/n/k --json; }
    within 15 is_out
    rmdir inside
    ends n "$second"
    ended "$waiter"
    case $status in
    0)
        [ "$(cut -d ' ' -f 1 order | tr '\n' ' ')" = 'n w ' ]
        grep -q 't/n/k: lost the place in the queue because the lease expired' err
        ;;
    69) [ "$(wc -l <order)" = 1 ] ;;
    *) echo "status $status"; cat err order; false ;;
    esac
    # Each run got a higher token than the one before.
    cut -d ' ' -f 2 order | sort -n -c -u
    is_free
}

@test "a holder that lost its key does not release the key of the next holder" {
    setsid lockrun --key t/n/k --ttl 5s -- sh -c 'touch up; while [ ! -e go ]; do sleep 0.05; done' 2>err 3>&- &
    first=$!
    pids+=("$first")
    appears up
    kill -STOP -- "-$first"
    holds b t/n/k -w 30
    second=$started
    token=$(token_of t/n/k)
    touch go
    kill -CONT -- "-$first"
    ended "$first"
    [ "$status" = 79 ] || { echo "$status"; cat err; false; }
    # The second holder still has the key, with the same token.
    runs "${L[@]}" -n -- touch third
    [ "$status" = 75 ]
    [ ! -e third ]
    [ "$(token_of t/n/k)" = "$token" ]
    ends b "$second"
    is_free
}
