#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# What follows from the kind of a host's cron. tests/schedule/crons compares the grammar itself.
load arbiter
load hosts
load crontabs
load ../lib/recipe

setup() {
    crontabs_setup web1 web2
    it_is 1 03:00
}
teardown() { arbiter_teardown; }

has_problem() { exits 1 "$1" operator jobs --check; }
has_no_problem() { exits 0 '' operator jobs --check; }
# table LINE...: root's crontab on web1.
table() {
    printf '%s\n' "$@" | install -m 600 /dev/stdin web1/var/spool/cron/crontabs/root
    syncs web1
}

@test "a line of any user that makes Debian's cron ignore the file is a problem" {
    for fault in 'MAILTO=:has an empty value' 'A="b" # c:does not end where its quotes do' \
        '0 3 * * * nobody-here true:names an unknown user' \
        "0 3 * * * root true $(printf %01000d 0):has too long a command"; do
        write_crontab web1 '0 3 * * * root true # job: a'
        sed -i "1i ${fault%:*}" web1/etc/cron.d/app
        syncs web1
        has_problem "cron ignores this file, because line 1 ${fault##*:}"
    done
}

@test "under cronie, a bad line spoils only itself, and a dropped setting is named" {
    uses_cronie web1
    has_crontab web1 MAILTO= '0 3 * * * root true # job: good' '0 3 * * 1#2 root true # job: bad'
    has_problem 'app:5: cron does not run the line as it is written, because it has no valid schedule'
    state_is good new
    OPTIONS="\"$FLEET\" # the shop" has_crontab web1 '0 3 * * * root true # job: good'
    has_problem 'cron drops a setting, because line 2 does not end where its quotes do'
}

@test "lockctl run starts a line as cronie does: without -n, and with USER and its PATH" {
    uses_cronie web1
    has_crontab web1 '0 3 * * * root -n echo $USER $PATH >>ran # job: env'
    at web1 lockctl run env
    runs_are root /usr/bin:/bin:/usr/sbin:/sbin
}

@test "what BusyBox's crond would cut, drop or not read is a problem" {
    installs_cron web1 busybox
    table "0 3 * * * lockrun $FLEET -c 'true # job: a'"
    has_problem 'ends the line at its first #, even in quotes; name the job with --key'
    table "SHELL=$(type -P lockrun)" "LOCKRUN_OPTIONS=$FLEET" '0 3 * * * true # job: a'
    has_problem 'line 2 sets a variable that this cron does not pass on'
    table "0 3 * * 7 lockrun --class=$CLASS --key=shop/prod/a -c true"
    has_problem 'it has no valid schedule'
    table "0 3 * * 0 lockrun --class=$CLASS --key=shop/prod/a -c true # a remark"
    has_no_problem
    has_crontab web1 '0 3 * * * root true # job: b'
    has_problem 'this cron reads only the crontabs of users'
}

@test "the manual's crontab for BusyBox is watched, and has no problem" {
    installs_cron web1 busybox
    table "$(recipe holdfast-cron.7 'logger -t holdfast' | sed "s/=batch/=$CLASS/")"
    has_no_problem
    state_is backup new
}

@test "a line that BusyBox's crond runs on other days is a conflict" {
    installs_cron web1 busybox
    table "0 9 */2 * * lockrun --class=$CLASS --key=shop/prod/a -c true"
    has_crontab web2 '0 9 */2 * * root true # job: a'
    it_is 1 04:10
    has_problem 'web1 has "0 9 2,4,6,'
}

@test "a crond that is none of the three is a problem" {
    mkdir -p web1/{sbin,var/run}
    cp /bin/true web1/sbin/crond
    has_crontab web1 '0 3 * * * root true # job: a'
    has_problem 'is not one whose rules Holdfast knows'
}

@test "under cronie, a line below CRON_TZ runs once for its time in that zone, and is missed there" {
    local line='echo zoned >>ran # job: zoned'
    for host in web1 web2; do
        uses_cronie $host
        has_crontab $host CRON_TZ=Asia/Tokyo "0 13 * * * root $line"
    done
    it_is 1 04:00
    fires web1 "$line"
    it_is 1 04:20
    exits 75 '' fires web2 "$line"
    runs_are zoned
    it_is 2 03:55
    syncs web1
    has_no_problem
    it_is 2 04:15
    has_problem 'shop/prod/zoned: overdue'
}

@test "root opens no file that CRON_TZ names" {
    uses_cronie web1
    mkfifo zone
    for name in "$D/zone" ":$D/zone" "../../..$D/zone"; do
        has_crontab web1 "CRON_TZ=$name" '0 3 * * * root true # job: a'
        has_problem 'CRON_TZ is not the name of a zone'
    done
}

@test "Debian's cron ignores CRON_TZ, so it is in conflict with cronie, and doctor says why" {
    uses_cronie web2
    for host in web1 web2; do has_crontab $host CRON_TZ=Asia/Tokyo '0 21 * * * root true # job: a'; done
    it_is 1 04:10
    has_problem 'web2 has "0 21 * * *" at UTC+09:00'
    [[ $(at web1 lockctl doctor) == *'this cron ignores CRON_TZ'* ]]
}

@test "hosts in two zones are in conflict only about lines whose times or periods differ" {
    cp /usr/share/zoneinfo/Asia/Tokyo web2/etc/localtime
    for host in web1 web2; do
        has_crontab $host '59 */3 * * * root true # job: same' '59 */2 * * * root true # job: other' \
            '59 */3 * * 0 root true # job: sundays' "LOCKRUN_OPTIONS=$FLEET --once-per=day" \
            '59 */3 * * * root : # job: daily'
    done
    it_is 1 04:05
    state_is same new
    for job in other sundays daily; do state_is $job conflict; done
}

@test "LOCKRUN_OPTIONS may be escaped as Chef writes it" {
    OPTIONS="--class\\=$CLASS\\ --namespace\\=shop/prod"
    has_crontab web1 '0 3 * * * root echo chef >>ran # job: chef'
    fires web1 'echo chef >>ran # job: chef'
    runs_are chef
    operator jobs | grep '^shop/prod/chef  *ok'
    [[ $(at web1 lockctl doctor) != *'names no class'* ]]
}
