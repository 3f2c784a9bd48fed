#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests what lockctl notify posts when members of etcd are lost. All members have the address
# 127.0.0.1, so they count as one server; tests/hosts/slow/chat_servers.bats has separate ones.
load ../arbiter/arbiter
load ../arbiter/notifier
load etcd

setup() {
    etcd_setup
    cd "$D"
    echo "notify_command: cat >>$D/posted" >holdfast.yaml
    export HOLDFAST_CONFIG=$D/holdfast.yaml
    etcd_cluster three 3
    echo 'arbiters: [127.0.0.1:1]' >arbiter.yaml
    serve
    first_epoch
    notifier_start
    told 'summary'
    # N33: this arbiter has never had a snapshot.
    told '^NOTE check snapshot'
    : >posted
}
teardown() {
    cat posted notify.log || :
    etcd_teardown
}

serve() { etcd_serve --config=arbiter.yaml --address=127.0.0.1:1; }

# Prints what was posted as a problem.
subjects() { sed -nE 's/^(WAS A )?PROBLEM ([^:]*):.*/\2/p' posted; }

@test "a lost member is one problem" {
    etcd_kill three 2
    told '^PROBLEM server 127.0.0.1: etcd does not answer .2 of 3 .*Replace a dead server'
    told '^127.0.0.1 is down; jobs go on'
    etcd_member three 2
    told '^OVER server 127.0.0.1'
    [ "$(subjects)" = 'server 127.0.0.1' ]
}

@test "a lost majority is one problem" {
    etcd_kill three 1
    etcd_kill three 2
    told '^PROBLEM arbiter on .*no majority'
    sleep 20 # for the problems that would be noticed later
    etcd_member three 1
    etcd_member three 2
    told '^OVER arbiter on '
    # If that has taken a minute, its end is told as an outage too.
    [ "$(subjects | sed '2{/^outage$/d}')" = "arbiter on $HOSTNAME" ]
}

@test "an arbiter that starts without a majority ends no problem, and adds none" {
    etcd_kill three 2
    told '^PROBLEM server'
    etcd_kill three 1
    told '^PROBLEM arbiter on .*no majority'
    arbiter_stop KILL || :
    serve
    sleep 30
    [ "$(grep -c ^OVER posted)" = 0 ]
    [ "$(subjects | paste -sd,)" = "server 127.0.0.1,arbiter on $HOSTNAME" ]
}
