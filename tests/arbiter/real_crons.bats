#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# A fleet with one host on each of the three crons, which really run. This takes three minutes.
load arbiter
load hosts
load crontabs

HOSTS='debian cronie busybox'

setup() {
    crontabs_setup $HOSTS
    for host in $HOSTS; do
        installs_cron $host $host
        mkdir -p $host/etc/{holdfast,pam.d}
        cp $host.yaml $host/etc/holdfast/holdfast.yaml
        cp $host.pem $host/etc/holdfast/
        printf '%s required pam_permit.so\n' auth account session >$host/etc/pam.d/cron
        : >$host/etc/crontab
    done
}
teardown() { arbiter_teardown; }

# Each host has the job "all", and one of its own in its cron's dialect.
write_lines() {
    local call
    call="$(type -P lockrun) --class=$CLASS --key=shop/prod"
    write_crontab debian '* * * * * root echo all >>ran # job: all' \
        '* * * * 0-7 root echo debian >>ran # job: debian'
    write_crontab cronie '* * * * * root echo all >>ran # job: all' CRON_TZ=Asia/Kathmandu \
        '* * * * * root -n echo cronie-$USER >>ran # job: cronie'
    printf '%s\n' "* * * * * $call/all -c 'echo all >>ran'" \
        "* 23-22 * * * $call/busybox -c 'printf %s-%s\\\\n busybox \$USER >>ran' # its own" \
        >busybox/var/spool/cron/crontabs/root
}

# starts HOST COMMAND...: run a daemon there, and remember its pid for the teardown.
starts() {
    at "$1" sh -c 'echo $$ >"$0.pid"; exec "$@"' "$@" >"$1.log" 2>&1 3>&- &
    within 20 test -s "$1.pid"
    pids+=("$(<"$1.pid")")
}

is_within_minute() { ((EPOCHSECONDS % 60 >= $1 && EPOCHSECONDS % 60 < $2)); }
have_all_run() { [ -e ran ] && [ "$(sort ran | xargs)" = 'all busybox-root cronie-root debian' ]; }
are_all_ok() { [ "$(operator jobs | grep -c '^shop/prod/[a-z]*  *ok')" = 4 ]; }

@test "each line runs once, is watched, waits out an outage, and runs by hand" {
    write_lines
    for host in $HOSTS; do syncs $host; done
    within 70 is_within_minute 0 50
    starts debian /usr/sbin/cron -f
    starts cronie /usr/sbin/crond -n
    starts busybox /usr/sbin/crond -f
    within 90 have_all_run
    within 30 is_within_minute 15 50
    have_all_run
    are_all_ok
    operator jobs --check
    [ "$(operator jobs --json | grep -o '"next_ms"' | wc -l)" = 4 ]

    arbiter_stop
    rm ran
    within 70 is_within_minute 8 15
    [ ! -e ran ]
    arbiter_run --store="sqlite:$D/state/lock.db" --classes="$D/classes" \
        --listen="unix:$socket,https:127.0.0.1:$port" --address="localhost:$port"
    within 40 have_all_run
    for host in $HOSTS; do end_own "$(<$host.pid)"; done
    within 60 is_within_minute 0 5
    have_all_run

    rm ran
    at busybox lockctl run all
    for host in $HOSTS; do at $host lockctl run $host; done
    have_all_run
    are_all_ok
}
