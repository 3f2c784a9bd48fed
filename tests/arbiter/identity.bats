#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that the arbiter goes by a client's verified identity. What a client claims about
# itself (host, pid, user) must give it no rights, and must not put the blame on others.

load arbiter
load hosts

setup() {
    arbiter_setup
    chmod 755 "$D"
    cd "$D"
}
teardown() { arbiter_teardown; }

@test "every view names the certificate, not the host that a client claims" {
    local view
    hosts_start web1 mallory
    api mallory locks/pay/ledger -d '{"host":"web1","pid":4242,"program":"payroll"}' >grant
    api mallory locks/pay/other -d '{"identity":"cert:web1"}' | grep -F '"status":400'
    lockaudit tail --once --sink=trail.db
    lockctl ls | grep -E '^pay/ledger .* mallory +4242 '
    for view in 'lockctl ls --json' 'lockctl show pay/ledger' \
        'lockctl history pay/ledger' 'lockaudit export --sink=trail.db' \
        'lockaudit who pay/ledger --sink=trail.db' 'lockaudit who pay/ledger --json'; do
        run $view
        echo "$view: $output"
        [[ $output == *cert:mallory* && $output != *'on web1'* ]]
    done
    exits 75 ') on mallory since' on web1 lockrun -n --key=pay/ledger -- true
    api mallory "locks/pay/ledger?token=$(member token <grant)&outcome=exit" -X DELETE
    lockctl jobs --json | grep -F '"identity":"cert:mallory"'
}

@test "N34: only the metrics of a reader name a hidden job" {
    declared '{reserves: [pay/*], allow: [cert:pay1]}' >classes/pay.yaml
    declared 'reserves: [shop/*]' >classes/shop.yaml
    hosts_start pay1 web1 monitor
    arbiter_stop
    echo 'readers: [cert:monitor]' >arbiter.yaml
    arbiter_run --store="sqlite:$D/state/lock.db" --classes=classes --config=arbiter.yaml \
        --listen="unix:$socket,https:127.0.0.1:$port" --address="localhost:$port"
    lockctl policy apply
    for team in shop pay; do exits 1 '' on pay1 lockrun --class=$team --key=$team/job -- false; done
    scrape() { curl -sSk --cert "$1.pem" "https://localhost:$port/metrics" >scraped && grep "$2" scraped; }
    within 30 scrape monitor 'key="pay/job"'
    scrape web1 'key="shop/job"'
    lacks scraped pay/job
}

# forged PID: print a request body which claims that the process PID of this machine is the
# holder.
forged() {
    printf '{"host":"%s","pid":%d,"pid_namespace":%d}' "$(hostname)" "$1" \
        "$(stat -L -c %i /proc/self/ns/pid)"
}

@test "no job joins the forged hold of another host, or of another user" {
    [ "$(id -u)" = 0 ] || skip 'needs other users'
    admit_all_users
    hosts_start web1 mallory
    api mallory locks/t/remote -d "$(forged $$)" | grep token
    exits 75 'on mallory since' on web1 lockrun -n --nested=join --key=t/remote -- touch ran
    exits 75 'on mallory since' lockrun -n --nested=join --key=t/remote -- touch ran
    exits 1 'not held' on web1 lockctl is-holder t/remote
    setpriv --reuid nobody curl -sS --unix-socket "$socket" http://a/v1/locks/t/local \
        -d "$(forged $$)" | grep token
    exits 75 nobody lockrun -n --nested=join --key=t/local -- touch ran
    [ ! -e ran ]
    on web1 lockrun --key=t/true -- lockrun --nested=join --key=t/true -- touch ran
    [ -e ran ]
}

@test "no job joins a hold that was forged with a copy of its own host's credentials" {
    hosts_start web1
    api web1 locks/t/k -d "$(forged $$)" | grep token
    exits 75 'on web1 since' on web1 lockrun -n --nested=join --key=t/k -- touch ran
    [ ! -e ran ]
    on web1 lockrun --key=t/true -- env -u LOCK_SESSION lockrun --nested=join --key=t/true -- touch ran
    [ -e ran ]
}

@test "show does not take the same uid on another host for the caller" {
    arbiter_start
    answers 201 POST /v1/locks/t/n/k '{"host":"s2","pid":4242}'
    HOLDFAST_STORE=unix:$socket lockctl show t/n/k | grep -E '^holder +s2, .*, on another host$'
}

@test "a user of another host is not called by the name that its uid has here" {
    [ "$(id -u)" = 0 ] || skip 'needs other users'
    hosts_start s2
    api s2 locks/t/n/k -d '{"host":"s2","uid":1}' | grep token
    for view in ls 'show t/n/k' history; do
        within 30 exits 0 s2 lockctl $view
        [[ $output != *daemon* ]]
    done
}

@test "a user on the socket cannot pose as a host" {
    [ "$(id -u)" = 0 ] || skip 'needs other users'
    echo 'allow: [unix:daemon, cert:web1]' >classes/default.yaml
    hosts_start web1
    chmod 755 "$D"
    as daemon curl -fsS --unix-socket "$socket" http://a/v1/locks/t/n/k -d '{"host":"web1"}'
    as daemon curl -fsS --unix-socket "$socket" http://a/v1/not-started/local/unix:1/m/x -d '{"host":"web1"}'
    exits 75 ") on $HOSTNAME+web1 since" on web1 lockrun -n --key=t/n/k -- true
    exits 1 "x on $HOSTNAME+web1: " lockctl jobs --check
    exits 1 "x on $HOSTNAME+web1" lockctl jobs --check "x on $HOSTNAME+web1"
    # The longest name that can be claimed does not push the server's name out.
    as daemon curl -fsS --unix-socket "$socket" http://a/v1/locks/t/n/long -d "{\"host\":\"$(printf %064d 0)\"}"
    lockctl show t/n/long | grep -E "^holder +$HOSTNAME\+0+,"
    for claim in '' "$HOSTNAME"; do
        as daemon curl -fsS --unix-socket "$socket" "http://a/v1/locks/t/n/own$claim" -d "{\"host\":\"$claim\"}"
        lockctl show "t/n/own$claim" | grep -E "^holder +$HOSTNAME,"
    done
}

# in_container NAME COMMAND...: run COMMAND as the user daemon, under the host name NAME.
in_container() {
    unshare --uts sh -c 'hostname "$0" && exec setpriv --reuid daemon --regid daemon --clear-groups "$@"' "$@"
}

@test "a user in a container on the socket recognizes its own jobs, and no others" {
    [ "$(id -u)" = 0 ] && unshare --uts true || skip 'needs other users and host names'
    admit_all_users
    arbiter_start
    chmod 755 "$D"
    export HOLDFAST_STORE=unix:$socket
    exits 0 joined in_container old lockrun --key=t/n/j -- lockrun --nested=join --key=t/n/j -- echo joined
    exits 0 'which is you' in_container old lockrun --key=t/n/j -- lockctl show t/n/j

    local until_done=(sh -c 'until [ -e "$0" ] || [ ! -d "${0%/*}" ]; do sleep 0.1; done' "$D/done") holder waiter
    in_container old lockrun --key=t/n/k -- "${until_done[@]}" 3>&- &
    holder=$!
    within 30 in_container old lockctl is-holder t/n/k
    exits 1 'not held' in_container new lockctl is-holder --or-waiting t/n/k
    exits 1 'not held' lockctl is-holder t/n/k
    in_container new lockrun -w 2m --key=t/n/k -- true 3>&- &
    waiter=$!
    within 30 in_container new lockctl is-holder --or-waiting t/n/k
    exits 1 'not held' in_container new lockctl is-holder t/n/k
    touch "$D/done"
    wait $holder
    wait $waiter
}

@test "a user on another server cannot pose as this one" {
    [ "$(id -u)" = 0 ] && unshare --uts true || skip 'needs other users and host names'
    admit_all_users
    chmod 755 "$D"
    local here=$HOSTNAME other
    for other in other "$here-2"; do
        arbiter() { exec unshare --uts sh -c 'hostname "$0" && exec arbiter "$@"' "$other" "$@"; }
        arbiter_start
        as daemon curl -fsS --unix-socket "$socket" "http://a/v1/locks/t/n/$other" -d "{\"host\":\"$here\",\"uid\":1}"
        arbiter_stop
    done
    unset -f arbiter
    arbiter_start
    export HOLDFAST_STORE=unix:$socket
    for other in other "$here-2"; do
        exits 1 'not held' as daemon lockctl is-holder "t/n/$other"
        # lockrun --nested=join judges by this answer.
        as daemon curl -sS --unix-socket "$socket" "http://a/v1/locks/t/n/$other" -d '{}' | grep -F '"foreign":true'
    done
}

@test "the message about another host's job has names, and no hash or pid namespace" {
    unshare --pid --fork true 2>/dev/null || skip 'no pid namespaces here'
    hosts_start web1 web2
    env -u HOLDFAST_STORE HOLDFAST_CONFIG="$D/web1.yaml" \
        unshare --pid --fork --kill-child lockrun --class=batch -- /bin/sleep 300 3>&- &
    local holder=$!
    pids+=("$holder")
    within 20 sh -c 'lockctl ls | grep -q sleep'
    exits 75 "lockrun: this job's lock is held by /bin/sleep (pid 1, user root) on web1 since" \
        on web2 lockrun --class=batch --once-per=off -w 0.1 -- /bin/sleep 300
    [[ $output == *'; nothing was run; for details: lockctl ls' ]]
    kill -9 "$holder"
}

key_on() { on "$1" lockrun --dry-run "${@:2}" | awk '$1 == "key" { print $2 }'; }

@test "the key of a job without --key and --class belongs to its host" {
    local key
    hosts_start web1 mallory
    key=$(key_on web1 -- touch ran)
    [[ $key == local/cert:web1/????????/"$(id -u)/default/touch/line-"* ]]
    api mallory "locks/$key" -d '{}' | grep -F '"status":403'
    api mallory "not-started/$key" -d '{"status":127}' | grep -F '"status":403'
    exits 77 'belongs to the identity' on mallory lockrun --class=batch --key="$key" -- true
    on web1 lockrun -n --skip -- touch ran
    [ -e ran ]
}

# on_machine ID COMMAND...: run COMMAND in a mount namespace where /etc/machine-id is ID.
on_machine() {
    mkdir -p etc.$1
    printf '%032d\n' "$1" >etc.$1/machine-id
    unshare -m sh -c 'mount --bind "$0" /etc && exec "$@"' "$D/etc.$1" "${@:2}"
}

@test "another machine cannot use a derived key to check a guess at a job's arguments" {
    unshare -m true || skip 'needs mount namespaces'
    arbiter_start
    key_of() {
        on_machine "$1" lockrun --store="unix:$socket" --dry-run "${@:2}" | grep -o 'line-.*'
    }
    [ "$(key_of 1 -- /bin/true -psecret)" = "$(key_of 1 -- /bin/true -psecret)" ]
    [ "$(key_of 1 -- /bin/true -psecret)" != "$(key_of 1 -- /bin/true -pother)" ]
    [ "$(key_of 1 -- /bin/true -psecret)" != "$(key_of 2 -- /bin/true -psecret)" ]
    # With --class=batch, all hosts and all versions must derive the same lock key from a
    # command line. So the hash in that lock key is SipHash-2-4 with an all-zero secret.
    [ "$(key_of 1 --class=batch -- /bin/true -psecret)" = line-ccc027f054155858 ]
    [ "$(key_of 2 --class=batch -- /bin/true -psecret)" = line-ccc027f054155858 ]
}

@test "a line with --class=batch runs on one host, also if a file tunes that class" {
    local minute
    echo 'ttl: {default: 50s}' >classes/batch.yaml
    hosts_start web1 web2
    printf '#!/bin/sh\n[ -n "$INNER" ] || INNER=1 HOLDFAST_CONFIG=web2.yaml exec %s\n' \
        'env -u LOCK_SESSION lockrun $1 -- ./job.sh $1' >job.sh
    chmod +x job.sh
    minute=$(date +%M)
    exits 75 '' on web1 lockrun --class=batch -- ./job.sh --class=batch
    # In the same minute, the run on web2 is a silent duplicate. In the next, it is an overlap.
    [[ -z $output || ($(date +%M) != "$minute" && $output == *') on web1'*) ]]
    on web1 lockrun -- ./job.sh
}

@test "a list that begins with a socket is a mistake, and not an arbiter that is down" {
    for list in "unix:$D/a,unix:$D/b" "unix:$D/a,https://localhost:1"; do
        exits 64 'name one socket' lockrun --store="$list" --key=k -- touch ran
        exits 64 'name one socket' lockctl --store="$list" ls
    done
    [ ! -e ran ]
}

@test "with --require-arbiter a host that is not enrolled runs nothing" {
    hosts_start web1
    exits 78 'needs an arbiter' lockrun --store="$D/own.db" --require-arbiter --key=k -- touch ran
    [ ! -e ran ]
    on web1 lockrun --require-arbiter --key=k -- touch ran
    [ -e ran ]
}

@test "records of jobs that did not start obey freeze, quota and limit" {
    [ "$(id -u)" = 0 ] || skip 'needs other users'
    declared 'quota: {rate: 1}' >classes/slow.yaml
    admit_all_users
    hosts_start mallory
    lockctl freeze evil/ --until 1h --reason abuse
    api mallory not-started/evil/x/k -d '{"status":127}' | grep -F '"code":"frozen"'
    # curl sends 40 requests on one connection, far faster than the quota of one per second.
    api mallory 'not-started/t/n/[1-40]' -d '{"class":"slow","status":127}' >answers
    grep -F 'rate: 1 per second' answers
    lockctl jobs --json >jobs
    grep -F '"t/n/1"' jobs
    lacks jobs evil/
    arbiter_stop
    arbiter_start --identity-records=3
    setpriv --reuid nobody curl -sS --unix-socket "$socket" 'http://a/v1/not-started/t/m/[1-9]' -d '{}' >answers
    [ "$(grep -o '"status":429' answers | wc -l)" = 6 ]
    recorded() { [ "$(ask GET '/v1/locks?ended=true' | grep -o 't/m/[0-9]' | xargs)" = "$*" ]; }
    within 30 recorded t/m/{1,2,3}
}

@test "a job that changes its user still joins the hold that it runs under" {
    [ "$(id -u)" = 0 ] || skip 'needs other users'
    admit_all_users
    arbiter_start
    export HOLDFAST_STORE=unix:$socket HOLDFAST_RULES=/nonexistent
    local caps=+setuid,+setgid
    exits 0 joined setpriv --reuid daemon --inh-caps $caps --ambient-caps $caps \
        lockrun --key=t/k -- setpriv --reuid games lockrun --nested=join --key=t/k -- echo joined
}
