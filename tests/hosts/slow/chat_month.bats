#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# The mishaps of a month within half an hour. Each must be told once, and nothing else. The last
# step prints all messages, for a person to judge.
load ../hosts
load chat

declare -gA ip=([s1]=192.0.2.1 [s2]=192.0.2.2 [s3]=192.0.2.3 [web1]=192.0.2.11 [web2]=192.0.2.12
    [webdb]=192.0.2.13 [auto1]=192.0.2.21)

own=(LOCKRUN_OPTIONS=--class=default '*/2 * * * * true # job: clean-tmp')
note() { echo "--- $(date -u +%T) $*" >>"$D/backups/posted"; }
thaw_names_all_tasks() {
    [ "$(on s1 "lockctl thaw $* amo/prod/" | grep -c 'has skipped amo/prod/task')" = 30 ]
}

@test "three hosts and an ephemeral one have lines for the fleet, and lines of their own" {
    local paused
    set_up_chat
    recipe docs/cron.md 'keep_output' | on s1 'sh -e'
    on auto1 "dpkg -i packages/holdfast_*.deb; lockctl host enroll $(on s1 'lockctl join-token create --ephemeral')"
    mapfile -t paused < <(seq -f '*/5 * * * * true # job: task-%g' 30)
    install_lines web1 '* * * * * test -e repaired || { echo no database; exit 3; } # job: invoices' \
        '* * * * * rm failed 2>/dev/null || ! touch failed # job: flaky' \
        'LOCKRUN_OPTIONS=--class=batch --namespace=amo/prod' "${paused[@]}" "${own[@]}"
    install_lines webdb '*/2 * * * * true # job: pg-backup' "${own[@]}"
    for name in web2 auto1; do install_lines $name "${own[@]}"; done
    for name in web1 web2 webdb auto1; do on $name 'lockctl cron sync'; done
}

@test "two hosts leave, a cron stops, a job fails, and 30 jobs are paused" {
    note 'auto1 (ephemeral) and web2 are switched off, web2 is revoked, and the cron of webdb stops'
    on webdb 'systemctl stop cron'
    for name in auto1 web2; do power_off $name; done
    on s1 'lockctl host revoke web2; lockctl freeze amo/prod/ --until=1h --reason=deploy'
    note 'amo/prod/ is paused; invoices fails; flaky fails every other run'
    told 120 '^PROBLEM job shop/prod/invoices'
    told 180 '^PROBLEM job shop/prod/flaky'
}

@test "the poster dies; its successor repeats nothing, and tells the end of a problem" {
    local dead
    dead=$(poster)
    sleep 5
    note "$dead, which posts, loses power"
    kill_server "$dead"
    told 180 "^$dead is down; jobs go on"
    note "invoices is mended, and $dead is back"
    on web1 'touch repaired'
    revive_server "$dead"
    told 180 '^OVER job shop/prod/invoices'
    told 180 "^OVER server $dead"
    # The pause may have been too short so far to include a time of its jobs.
    within 330 thaw_names_all_tasks --dry-run
    thaw_names_all_tasks
}

@test "the host without cron is one problem beside its job for the fleet" {
    told 900 '^PROBLEM job shop/prod/pg-backup: overdue'
    told 600 '^PROBLEM host webdb: silent'
    exits 1 'webdb: silent' web1 'lockctl jobs --check'
    on s1 'curl -s --unix-socket /run/holdfast-arbiter/socket http://a/metrics' | grep 'silent_with_jobs.* 1$'
    note 'cron is started on webdb'
    on webdb 'systemctl start cron; lockctl cron sync'
    told 60 '^OVER host webdb'
    told 180 '^OVER job shop/prod/pg-backup'
}

@test "all servers are cut off for four minutes" {
    # No job runs in the middle of a minute.
    sleep $(((80 - EPOCHSECONDS % 60) % 60))
    note 'the switch of all servers fails'
    for name in s1 s2 s3; do hub ip link set vb-$name down; done
    sleep 240
    note 'the switch is back'
    for name in s1 s2 s3; do hub ip link set vb-$name up; done
    told 120 '^WAS A PROBLEM outage: no server was seen to work for about 4m'
    sleep 130
}

@test "each thing was told once" {
    sed 's/^/# /' "$D/backups/posted" >&3
    diff <(grep -oP '^(WAS A )?PROBLEM \K[^:]*' "$D/backups/posted" | grep -v flaky | sed 's/ s[123]$//' | sort) - <<'END'
host webdb
job shop/prod/invoices
job shop/prod/pg-backup
outage
server
END
    [ "$(count_told flaky:)" = 1 ]
}
