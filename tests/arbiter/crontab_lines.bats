#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests how lockctl matches the jobs of an arbiter with the lines of this host's crontabs.
load arbiter

setup() {
    arbiter_setup
    unshare --map-root-user --mount true 2>/dev/null || skip 'no namespaces here'
    arbiter_start
    export HOLDFAST_STORE=unix:$socket
    cd "$D"
    mkdir -p etc/cron.d home other
    echo "list:x:38:38::$D/home:/bin/sh" >etc/passwd
    echo 0123456789abcdef0123456789abcdef >etc/machine-id
    printf '%s\n' "SHELL=$(type -P lockrun)" LOCKRUN_OPTIONS=--class=batch >etc/cron.d/app
}
teardown() { arbiter_teardown; }

# on_host COMMAND...: run COMMAND on a machine whose /etc is $D/etc, and whose name is $HOST.
on_host() {
    unshare --map-root-user --mount --uts sh -ec 'hostname "${HOST:-web1}"
        mount --bind "$0" /etc; mount -t tmpfs none /var/spool; exec "$@"' "$D/etc" "$@"
}

# cron USER DIRECTORY LINE [OPTIONS]: run LINE as cron does.
cron() {
    on_host env -C "$2" LOGNAME="$1" SHELL=lockrun LOCKRUN_OPTIONS="${4---class=batch}" lockrun -c "$3"
}

split_lines() { on_host lockctl doctor | grep '^warning *crontab' || :; }

@test "lockctl jobs names the file and line of jobs that have the same programs" {
    cat >>etc/cron.d/app <<END
* * * * * list sh -c 'exit 0' secret
* * * * * list sh -c 'exit 1' \\%F%input
HOME=$D/other
LOCKRUN_OPTIONS=--class=default
* * * * * list sh -c 'exit 2'
END
    cron list home "sh -c 'exit 0' secret"
    run cron list home "sh -c 'exit 1' %F"
    run cron list other "sh -c 'exit 2'" --class=default
    on_host lockctl jobs | tee table
    grep ' ok .*/etc/cron.d/app:3$' table
    grep 'failed (exit 1).*its line here is /etc/cron.d/app:4$' table
    grep 'failed (exit 2).*its line here is /etc/cron.d/app:7$' table
    lacks table secret
    on_host lockctl jobs --json | grep '"crontab":"/etc/cron.d/app:3"'
    lockctl history | grep "crontab of list in $D/other"
}

@test "doctor reports a line whose user has another home on another host, until it is mended" {
    echo '* * * * * list echo digest' >>etc/cron.d/app
    cron list home 'echo digest'
    [ -z "$(split_lines)" ]
    HOST=web2 cron list other 'echo digest'
    split_lines | tee found
    grep "app:3: the line runs twice.*(crontab of list in $D/other)" found
    lockctl forget "$(grep -oP "as \K\S+(?= on \S+ .crontab of list in $D/other)" found)"
    [ -z "$(split_lines)" ]
}

@test "doctor reports a HOME that another host lacks, but not slots or a move on one host" {
    printf '%s\n' "HOME=$D/home" '* * * * * list echo digest' >>etc/cron.d/app
    cron list home 'echo digest'
    cron list other 'echo digest'
    HOST=web2 cron list home 'echo digest' '--class=batch --slots=2'
    [ -z "$(split_lines)" ]
    HOST=web2 cron list / 'echo digest'
    split_lines | grep 'app:4: the line runs twice'
}

@test "of two users with the same line, lockctl jobs names the one whose job has failed" {
    printf '* * * * * %s /bin/false\n' news list >>etc/cron.d/app
    run cron list home /bin/false --class=default
    on_host lockctl jobs | grep 'its line here is /etc/cron.d/app:4$'
}

@test "doctor accepts the same line for another user, below HOME=, and without a home on any host" {
    cat >>etc/cron.d/app <<END
* * * * * list echo digest
* * * * * nobody echo clean
HOME=$D/other
* * * * * list echo digest
END
    cron list home 'echo digest'
    HOST=web2 cron list other 'echo digest'
    HOST=web3 cron news / 'echo digest'
    cron nobody / 'echo clean'
    [ -z "$(split_lines)" ]
    cron nobody / 'echo clean' --class=default
    [ "$(on_host lockctl jobs | grep -c app:4)" = 2 ]
}

@test "no directory and no user name keeps a line from running" {
    for name in $'a\nb\e\xff' "$(printf 'x%.0s' {1..250})"; do
        mkdir "$name"
        [ "$(cron "$name" "$name" 'echo ran')" = ran ]
    done
    cron list home 'echo ran' '--class=batch --note=mine'
    lockctl jobs --json | grep '"note":"mine"'
}
