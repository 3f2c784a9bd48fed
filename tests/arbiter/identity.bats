#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# What a client claims about itself decides nothing, and blames nobody else.

load arbiter
load hosts

setup() {
    arbiter_setup
    chmod 755 "$D"
    cd "$D"
}
teardown() { arbiter_teardown; }

@test "J42: every view names the certificate, not the host that a client claims" {
    local view
    hosts_start web1 mallory
    api mallory locks/pay/ledger -d '{"host":"web1","pid":4242,"program":"payroll"}' >grant
    api mallory locks/pay/other -d '{"identity":"cert:web1"}' | grep -F '"status":400'
    lockaudit tail --once --sink=trail.db
    for view in 'lockctl ls' 'lockctl ls --json' 'lockctl show pay/ledger' \
        'lockctl history pay/ledger' 'lockaudit export --sink=trail.db' \
        'lockaudit who pay/ledger --sink=trail.db' 'lockaudit who pay/ledger --json' \
        'on web1 lockrun -n --key=pay/ledger -- true'; do
        run $view
        echo "$view: $output"
        [[ $output == *cert:mallory* && $output != *'on web1'* ]]
    done
    api mallory "locks/pay/ledger?token=$(member token <grant)&outcome=exit" -X DELETE
    lockctl jobs --json | grep -F '"identity":"cert:mallory"'
}

# forged PID: the claim that this process of this machine holds a key.
forged() {
    printf '{"host":"%s","pid":%d,"pid_namespace":%d}' "$(hostname)" "$1" \
        "$(stat -L -c %i /proc/self/ns/pid)"
}

@test "J41: no job joins the forged hold of another host, or of another user" {
    [ "$(id -u)" = 0 ] || skip 'needs other users'
    hosts_start web1 mallory
    api mallory locks/t/remote -d "$(forged $$)" | grep token
    exits 75 cert:mallory on web1 lockrun -n --nested=join --key=t/remote -- touch ran
    exits 75 cert:mallory lockrun -n --nested=join --key=t/remote -- touch ran
    exits 1 'not held' on web1 lockctl held t/remote
    setpriv --reuid nobody curl -sS --unix-socket "$socket" http://a/v1/locks/t/local \
        -d "$(forged $$)" | grep token
    exits 75 nobody lockrun -n --nested=join --key=t/local -- touch ran
    [ ! -e ran ]
    on web1 lockrun --key=t/true -- lockrun --nested=join --key=t/true -- touch ran
    [ -e ran ]
}
