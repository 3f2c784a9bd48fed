#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# What lockrun cannot prevent is a problem from the first sync on, and its cure ends it.
load arbiter
load hosts
load crontabs

setup() {
    crontabs_setup web1 web2
    it_is 1 03:00
    CALL="lockrun --class=$CLASS --key=shop/prod/report --"
}
teardown() { arbiter_teardown; }

# plain LINE...: these are all lines of web1.
plain() { printf '%s\n' "$@" >web1/etc/cron.d/app && syncs web1; }
has_problem() { exits 1 "$1" operator jobs --check; }
has_no_problem() { exits 0 '' operator jobs --check; }

@test "a file or pipe that a skipped host would empty is a problem, but a log is none" {
    for rest in '>/srv/report' '| gzip >/srv/r.gz' '2>&1 | ./upload' '| tee /srv/report' '2>err >out'; do
        plain "0 3 * * * root $CALL report $rest"
        has_problem "empties the result; lock the whole line with lockrun -c"
    done
    for rest in '>>log' '>log 2>&1' '2>&1 | logger -t x' '| mail -s x root' '>/dev/null' '| tee -a log'; do
        plain "0 3 * * * root $CALL report $rest"
        has_no_problem
    done
    plain "0 3 * * * root lockrun --class=$CLASS --key=shop/prod/report -c 'report >/srv/report'"
    has_no_problem
}

@test "a crontab in UTF-16, or one that is too large to be read whole, is a problem" {
    write_crontab web1 '0 3 * * * root true # job: a'
    cp web1/etc/cron.d/app good
    iconv -t UTF-16 good >web1/etc/cron.d/app
    syncs web1
    has_problem 'is in UTF-16'
    { cat good; seq -f '# %0900g' 1200; } >web1/etc/cron.d/app
    syncs web1
    has_problem 'more than 1 MiB'
}

@test "a file that cron ignores or misreads is a problem that names the cause" {
    write_crontab web1 '0 3 * * * root true # job: a'
    cp web1/etc/cron.d/app good
    for fault in '1s/^/\xef\xbb\xbf/:byte order mark' 's/$/\r/:carriage returns' \
        '$s/^0/60/:line 3 has no valid schedule' '2a SHELL=/bin/bash:runs without a lock' \
        '2a LOCKRUN_OPTIONS=--max-run=2h:runs on each host'; do
        sed "${fault%:*}" good >web1/etc/cron.d/app
        syncs web1
        has_problem "${fault##*:}"
    done
    cp good web1/etc/cron.d/app
    syncs web1
    has_no_problem
}

@test "a crontab that systemd-cron runs is a problem" {
    write_crontab web1 '0 3 * * * root true # job: a'
    at web1 sh -ec 'mount -t tmpfs tmpfs /run; mkdir -p /run/systemd/generator
        touch /run/systemd/generator/cron-app-root-0.timer; lockctl cron sync'
    has_problem 'systemd-cron runs this file'
}

@test "a line of the fleet that is not watched is a problem until it has a period" {
    has_crontab web2 '@yearly root true # job: other'
    for line in "test -e /ready && $CALL report" "lockrun --class=$CLASS -- report \$(date)" \
        "sleep \$DELAY; $CALL report"; do
        plain "0 3 * * * root $line"
        has_problem 'may run twice'
        plain "0 3 * * * root ${line/lockrun/lockrun --once-per=day}"
        has_no_problem
    done
}

@test "a line of the fleet that has kept a store of its host is a problem" {
    has_crontab web2 '@yearly root true # job: other'
    plain HOLDFAST_STORE=/var/lib/holdfast/lock.db "0 3 * * * root $CALL report"
    has_problem 'its store is a file of this host; remove HOLDFAST_STORE'
    plain HOLDFAST_STORE=/var/lib/holdfast/lock.db '0 3 * * * root lockrun -- report'
    has_no_problem
}

@test "a line that cronie starts at random runs once, and is watched" {
    uses_cronie web1 web2
    for host in web1 web2; do
        has_crontab $host '0~20 4 * * * root echo tilde >>ran # job: tilde' RANDOM_DELAY=30 \
            '0 4 * * * root echo delayed >>ran # job: delayed'
    done
    for start in web1:04:02 web2:04:19; do
        it_is 1 "${start#*:}"
        syncs "${start%%:*}"
        for job in tilde delayed; do fires "${start%%:*}" "echo $job >>ran # job: $job" || :; done
    done
    runs_are tilde delayed
    it_is 2 04:25
    syncs web1
    has_no_problem
    it_is 2 04:45
    has_problem 'shop/prod/tilde: overdue'
}

@test "a leading sleep is jitter too" {
    for host in web1 web2; do
        echo "0 3 * * * root sleep \$((RANDOM \\% 600)); $CALL tee -a ran" >$host/etc/cron.d/app
        syncs $host
    done
    echo job | at web1 ./cron -c "$CALL tee -a ran; exit"
    it_is 1 03:09
    exits 75 '' at web2 ./cron -c "$CALL tee -a ran; exit" <<<job
    runs_are job
    has_no_problem
}

@test "a delay that can reach the next time refuses the line" {
    uses_cronie web1 web2
    has_crontab web1 RANDOM_DELAY=6 '*/5 * * * * root echo often >>ran # job: often'
    exits 78 'shorten the delay' fires web1 'echo often >>ran # job: often'
    has_problem 'lockrun refuses this line'
    has_crontab web1 RANDOM_DELAY=5 '*/5 * * * * root echo often >>ran # job: often'
    fires web1 'echo often >>ran # job: often'
    for sleep in 5m '$(shuf -i 0-300 -n 1)' '$((RANDOM \% 6))m'; do
        plain "*/5 * * * * root sleep $sleep && $CALL report"
        has_problem 'lockrun refuses this line'
    done
}

@test "one name with two commands is a conflict after a day, and no digest can be read" {
    both() {
        has_crontab web1 '@yearly root backup /var/lib/postgresql # job: backup'
        has_crontab web2 "@yearly root backup $1 # job: backup"
    }
    both /srv/uploads
    it_is 2 02:00
    both /srv/uploads
    has_no_problem
    it_is 2 03:10
    both /srv/uploads
    has_problem 'different commands under this name for a day'
    [[ $(api web1 jobs)$(api web1 cron-hosts) != *digest* ]]
    both /var/lib/postgresql
    has_no_problem
}

@test "one line under two keys is a conflict, unless one of them is paused" {
    has_crontab web1 '0 4 * * * root ./bill # job: old'
    has_crontab web2 '0 4 * * * root ./bill # job: new'
    has_problem 'under another key, so it runs twice'
    operator freeze old --until=1h --reason=rename
    has_no_problem
}

@test "a command that has two homes is such a conflict" {
    mkdir other
    sed -i "s,$D,$D/other," web2/etc/passwd
    for host in web1 web2; do
        echo "0 4 * * * root lockrun --class=$CLASS -- ./job.sh" >$host/etc/cron.d/app
        syncs $host
    done
    has_problem 'under another key'
}

@test "equal lines in other namespaces, with other variables, or side by side are no conflict" {
    has_crontab web1 '0 4 * * * root ./bill # job: bill' '0 5 * * * root ./work # job: a' \
        '0 5 * * * root ./work # job: b' SITE=eu '0 6 * * * root ./sync # job: eu'
    has_crontab web2 '0 5 * * * root ./work # job: a' SITE=us '0 6 * * * root ./sync # job: us' \
        "LOCKRUN_OPTIONS=--class=$CLASS --namespace=shop/staging" '0 4 * * * root ./bill # job: bill'
    has_no_problem
}

@test "another program that takes the key of a listed job neither ends nor starts its failure" {
    borrows() { at web2 lockrun --class="$CLASS" --key=shop/prod/import --once-per=off -w 1m -- "$1"; }
    has_crontab web1 '0 3 * * * root test -e good # job: import'
    exits 1 '' fires web1 'test -e good # job: import'
    borrows true
    state_is import failed
    touch good
    at web1 lockctl run import
    exits 1 '' borrows false
    borrows missing || [ $? = 127 ]
    state_is import ok
}

@test "lockctl run exits with the verdict, and a day off meets the schedule" {
    local guarded='[ $(date +\%Y) = 1999 ] && false # job: rare'
    has_crontab web1 '@yearly root false | cat # job: backup' "5 3 * * * root $guarded"
    it_is 1 03:05
    exits 1 '' fires web1 "${guarded/\\/}"
    [ -z "$output" ]
    it_is 1 03:30
    syncs web1
    has_no_problem
    exits 0 'has skipped its work today' at web1 lockctl run rare
    exits 1 'false exited with 1' at web1 lockctl run backup
}
