#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockctl ls --waiting`, which lists the waiters of a key in order.
load lockctl

setup() { lockctl_setup; }
teardown() { lockctl_teardown; }

@test "without waiters the queue is empty" {
    a_store
    run lockctl ls --waiting
    [ "$status" = 0 ]
    [ "$output" = "" ]
    holds a t/n/k
    run lockctl ls --waiting t/n/k
    [ "$output" = "" ]
    run lockctl ls --waiting --json
    [ "$output" = "{\"store\":\"$PLACE\",\"waiters\":[],\"waiting\":0,\"more\":false}" ]
}

@test "waiters are listed in the order of their arrival, with user and start" {
    holds a t/n/k
    waits b t/n/k --note 'the first'
    first=$started
    waits c t/n/k
    second=$started
    run lockctl ls --waiting t/n/k
    [ "$status" = 0 ]
    [ "${#lines[@]}" = 3 ]
    [[ ${lines[0]} =~ ^PLACE\ +STATE\ +MODE\ +HOST\ +PID\ +USER\ +PROGRAM\ +SINCE\ +WAITED\ +LEASE\ +NOTE$ ]]
    [[ ${lines[1]} =~ ^\ +1\ +live\ +exclusive\ +$(hostname)\ +$first\ +$(id -un)\ +[^\ ]*/true\ +20[0-9-]+T[0-9:]+Z\ +[0-9]+s\ +[0-9ms]+\ +the\ first$ ]]
    [[ ${lines[2]} =~ ^\ +2\ +live\ +exclusive\ +$(hostname)\ +$second\  ]]
}

@test "without a key, the queues of all keys are listed, each with its own places" {
    holds a t/n/k
    holds b t/n/other
    waits c t/n/other
    waits d t/n/k
    waits e t/n/k -s
    run lockctl ls --waiting
    [ "${#lines[@]}" = 4 ]
    [[ ${lines[0]} == KEY\ * ]]
    [[ ${lines[1]} =~ ^t/n/k\ +1\ +live\ +exclusive\  ]]
    [[ ${lines[2]} =~ ^t/n/k\ +2\ +live\ +shared\  ]]
    [[ ${lines[3]} =~ ^t/n/other\ +1\  ]]
    # An operand that ends with a slash is a prefix.
    holds f t/m/k
    waits g t/m/k
    run lockctl ls --waiting t/m/
    [ "${#lines[@]}" = 2 ]
    [[ ${lines[1]} =~ ^t/m/k\ +1\  ]]
}

@test "a name alone is a key in the default namespace" {
    holds a k
    waits b k
    run lockctl ls --waiting k
    [ "${#lines[@]}" = 2 ]
}

@test "--json has the same fields" {
    holds a t/n/k
    waits b t/n/k --note n
    run lockctl ls --waiting t/n/k --json
    [ "$status" = 0 ]
    [[ $output == "{\"store\":\"$PLACE\",\"waiters\":[{\"state\":\"live\",\"place\":1,\"kind\":\"waiter\",\"key\":\"t/n/k\",\"mode\":\"exclusive\","* ]]
    for field in host pid program since_ms age_ms remaining_ms note; do
        [[ $output == *"\"$field\":"* ]]
    done
    [[ $output == *'}],"waiting":1,"more":false}' ]]
    [ "$(lockctl ls --waiting --json)" != "" ]
}

@test "a narrow terminal hides some columns, but never place, state and pid" {
    holds a t/n/k
    waits b t/n/k
    COLUMNS=30 run lockctl ls --waiting
    [ "${#lines[0]}" -le 30 ]
    [[ ${lines[1]} =~ ^t/n/k\ +1\ +live\ +$started ]]
}

@test "an invalid key is refused" {
    run lockctl ls --waiting t//n
    [ "$status" = 64 ]
    [[ $output == "lockctl: key: "* ]]
    run lockctl ls --waiting a b
    [ "$status" = 64 ]
}
