#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockctl cron sync`, the watching of schedules, and late starts. What takes 15 minutes of a
# steady clock is tested in unit/test_cron_expiry.c and hosts/slow/schedules.bats.
load arbiter
load hosts
load crontabs

setup() {
    crontabs_setup web1 web2
    it_is 1 02:50
    line='hostname >>ran # job: report'
}
teardown() { arbiter_teardown; }

# ---- late starts ----------------------------------------------------------------

@test "M03: a cron that is late does not repeat a daily line, but runs one that nobody has run" {
    for host in web1 web2; do has_crontab $host "0 3 * * * root $line" '0 3 * * * root true # job: other'; done
    it_is 1 03:00
    fires web1 "$line"
    it_is 1 05:59
    exits 75 '' fires web2 "$line"
    [ -z "$output" ]
    fires web2 'true # job: other'
    exits 75 '' fires web1 'true # job: other'
    it_is 2 03:00
    fires web2 "$line"
    runs_are web1 web2
}

@test "M03: nor a plain call of lockrun, which a person may still repeat" {
    local calls=("lockrun --class=$CLASS -- ./job.sh" "cd $D/web1/ && A=1 lockrun --class $CLASS sh '../job.sh' x >>log 2>&1")
    printf '#!/bin/sh\nhostname >>%s/ran\n' "$D" | install /dev/stdin job.sh
    printf '0 3 * * * root %s\n' "${calls[@]}" >web2/etc/cron.d/app
    syncs web2
    it_is 1 03:00
    for call in "${calls[@]}"; do at web1 ./cron -c 'sh -c "$0"; exit' "$call"; done
    it_is 1 03:02
    for call in "${calls[@]}"; do exits 75 '' at web2 ./cron -c 'sh -c "$0"; exit' "$call"; done
    at web2 timeout 60 ${calls[0]}
    runs_are web1 web1 web2
    [ "$(operator jobs | grep -c ' ok .* 0 3 \* \* \*')" = 2 ]
}

@test "all lines of a job count for a late start, and a list of over four hours does not" {
    has_crontab web2 "0 3 * * * root $line" "30 3,6 * * * root $line"
    it_is 1 03:00
    fires web1 "$line"
    it_is 1 03:30
    fires web2 "$line"
    it_is 1 06:30
    fires web1 "$line"
    it_is 1 07:00
    fires web2 "$line"
}

@test "a late start is known with --expect-every=off, but not if a conditional line has the key too" {
    local call="lockrun --class=$CLASS --key=k/k true"
    printf '%s\n' "0 3 * * * root $call" "0 5 * * * root true && $call" >web2/etc/cron.d/plain
    OPTIONS="$FLEET --expect-every=off"
    has_crontab web2 "0 3 * * * root $line"
    it_is 1 03:00
    fires web1 "$line"
    at web1 $call
    it_is 1 05:00
    exits 75 '' fires web2 "$line"
    at web2 ./cron -c "true && $call; exit"
}

@test "N06: a script that only shares the key of a line is no late start of that line" {
    local dump="lockrun --class=$CLASS --key=shop/db sh -c 'echo dump >>ran'"
    printf '#!/bin/sh\nexec lockrun --class=%s --key=shop/db sh -c "echo vacuum >>ran"\n' $CLASS | install /dev/stdin vacuum
    printf '%s\n' "0 3 * * * root $dump" '0 5 * * * root ./vacuum' >web2/etc/cron.d/db
    syncs web2
    it_is 1 03:00
    at web1 ./cron -c 'sh -c "$0"; exit' "$dump"
    it_is 1 05:00
    exits 75 '' at web2 ./cron -c 'sh -c "$0"; exit' "$dump"
    at web2 ./cron -c 'sh -c ./vacuum; exit'
    runs_are dump vacuum
}

@test "the schedule file is written while no arbiter answers, and only its user may read it" {
    write_crontab web1 "0 3 * * * app $line"
    run at web1 timeout 3 lockctl cron sync --store=unix:/nowhere
    [ "$(stat -c '%u %a' web1/var/lib/holdfast-cron/4242)" = '4242 400' ]
    grep -Ex '[0-9a-f]+ 0 3 [*] [*] [*]' web1/var/lib/holdfast-cron/4242
}

# ---- overdue --------------------------------------------------------------------

@test "M07: a missed Tuesday is told on Tuesday, a run by hand ends that, and the weekend is quiet" {
    has_crontab web1 "0 3 * * mon-fri root $line"
    state_is report new
    it_is 1 03:00
    fires web1 "$line"
    it_is 2 03:09
    operator jobs --check
    it_is 2 03:10
    syncs web1
    exits 1 'shop/prod/report: overdue, it was to run 10m' operator jobs --check
    within 30 eval 'ask GET /metrics | grep "key=\"shop/prod/report\",state=\"overdue\""'
    at web1 lockctl run report
    operator jobs --check
    it_is 5 03:00
    fires web1 "$line"
    it_is 8 03:09
    operator jobs --check
}

@test "nothing is due before its schedule was listed, and a new host ends no alarm" {
    has_crontab web1 "0 2 * * * root $line"
    it_is 1 12:00
    has_crontab web1 "0 11 * * * root $line"
    operator jobs --check
    it_is 2 11:10
    has_crontab web2 "0 11 * * * root $line"
    has_crontab web1
    state_is report overdue
    has_crontab web1 "0 0 30 2 * root $line"
    state_is report overdue
}

@test "jitter and wait add to the grace, and a time that --once-per skips is not due" {
    OPTIONS="$FLEET --once-per=week --jitter=20m -w 30m" has_crontab web1 "0 3 * * * root $line"
    it_is 1 03:59
    state_is report new
    it_is 1 04:00
    state_is report overdue
    OPTIONS="$FLEET --once-per=week" fires web1 "$line"
    it_is 8 03:59
    state_is report ok
    it_is 8 04:00
    state_is report overdue
}

@test "a run that is still going keeps its job from being overdue" {
    has_crontab web1 "*/5 * * * * root $line"
    fires web1 'touch began; until [ -e end -o ! -e began ]; do sleep 0.1; done # job: report' 3>&- &
    local job=$!
    within 30 test -e began
    it_is 1 03:55
    state_is report running
    operator jobs --check
    touch end
    wait $job
    state_is report ok
}

@test "--expect-every overrides the schedule, and off ends both" {
    OPTIONS="$FLEET --expect-every=25h"
    has_crontab web1 "0 * * * * root $line"
    fires web1 "$line"
    it_is 2 02:00
    syncs web1
    state_is report ok
    it_is 2 04:00
    state_is report overdue
    OPTIONS="$FLEET --expect-every=off"
    has_crontab web1 "0 * * * * root $line"
    fires web1 "$line"
    it_is 9 00:00
    state_is report ok
}

@test "an interval that the line does not have hides no missed time, and is named" {
    has_crontab web1 "0 3 * * * root $line" '0 23 * * * root true # job: other'
    api web2 expected/shop/prod/report -X PUT -d "{\"class\":\"$CLASS\",\"every_ms\":34560000000}"
    OPTIONS="$FLEET --expect-every=10m" fires web1 'true # job: other'
    it_is 1 03:10
    state_is report overdue
    exits 1 'that its line no longer has' operator jobs --check other
    operator forget other
    syncs web1
    operator jobs --check other
}

@test "a forged list ends no alarm, and cannot repeat a key" {
    local job='{"key":"shop/prod/report","class":"'$CLASS'","schedule":"0 3 * * *"}'
    local list="\"user\":\"root\",\"parts\":1,\"zone\":\"0+600 $((monday / 60 + 185))+0\""
    has_crontab web1 "0 3 * * * root $line"
    it_is 1 03:10
    for n in {1..20}; do api web2 crontabs -f -X PUT -d "{\"host\":\"$n\",$list,\"cron_jobs\":[$job]}"; done
    syncs web1
    state_is report overdue
    exits 0 'only once' api web2 crontabs -X PUT -d "{\"host\":\"a\",$list,\"cron_jobs\":[$job,$job]}"
}

@test "M08: a pause is silent, and its times are not due afterwards" {
    OPTIONS="$FLEET --on-failure='touch hook'"
    has_crontab web1 "0 3 * * * root $line" '0 3 * * * root true # job: other'
    operator freeze report --until=5d --reason=migration
    operator freeze other --until=1h --reason=migration
    it_is 1 03:00
    exits 87 '' fires web1 "$line"
    [[ -z $output && ! -e hook ]]
    it_is 1 12:00
    state_is report paused
    operator jobs --check
    operator freeze report --until=6d --reason=migration
    exits 0 'it has skipped shop/prod/report, which was due at ' operator thaw report
    [[ $output == *03:00* && $output != *other* ]]
    it_is 2 03:09
    operator jobs --check
    it_is 2 03:10
    for name in report other; do state_is $name overdue; done
}

@test "M06: the jobs of files that cron ignores are overdue, and unreadable lines are reported" {
    file() { write_crontab web1 "${@:2}" && mv web1/etc/cron.d/{app,$1}; }
    file no-newline '0 3 * * * root true # job: no-newline'
    truncate -s -1 web1/etc/cron.d/no-newline
    file shop.cron '0 3 * * * root true # job: dot'
    file writable '0 3 * * * root true # job: writable'
    chmod 664 web1/etc/cron.d/writable
    file no-user '0 3 * * * /bin/true now # job: no-user'
    file bad-hour '0 24 * * * root true # job: hour' '0 3 * * * root true # job: bad-hour'
    syncs web1
    exits 1 'web1: 6 problems, such as /etc/cron.d/bad-hour:3: cron ignores this file' operator jobs --check
    run at web1 lockctl doctor
    grep '/no-user:3: its user does not exist' <<<"$output"
    for name in no-newline shop.cron writable no-user bad-hour; do grep "/$name:3: " <<<"$output"; done
    it_is 1 03:10
    for name in no-newline dot writable bad-hour; do state_is $name overdue; done
}

@test "M04: hosts that differ in zone or schedule for an hour are named; a spelling or TZ= is no difference" {
    [ -e /usr/share/zoneinfo/Asia/Tokyo ] || skip 'no time zones'
    has_crontab web1 "@daily root $line" '0 22 * * * root true # job: moved'
    TZ=Asia/Tokyo has_crontab web2 TZ=Asia/Tokyo "0 00 * * * root $line" '0 23 * * * root true # job: moved'
    it_is 1 03:49
    operator jobs --check
    it_is 1 03:52
    state_is report new
    state_is moved conflict
    cp /usr/share/zoneinfo/Asia/Tokyo web2/etc/localtime
    syncs web2
    it_is 1 04:54
    exits 1 'web1 has "@daily" at UTC+00:00 as root, but web2 has "0 00 * * *" at UTC+09:00' \
        operator jobs --check report
}

@test "what is not understood is not watched, and doctor says so" {
    OPTIONS='--class=default --slots=2' has_crontab web1 '0 3 * * * root true # job: slots'
    printf '0 3 * * * root %s\n' 'test -e x && lockrun --class=batch --once-per=day -- true' 'lockrun --key=$A -- true' \
        'lockrun --store=/x.db -- true' 'lockrun -- echo $(touch evaluated)' >web1/etc/cron.d/plain
    syncs web1
    it_is 3 00:00
    operator jobs --check
    [ "$(at web1 lockctl doctor | grep -c 'is not watched')" = 5 ]
    [ ! -e evaluated ]
}

@test "without an arbiter, lockctl jobs reads the crontabs of all users itself" {
    echo 'log: none' >web1.yaml
    OPTIONS=--class=default
    write_crontab web1 "0 3 * * * root $line" '0 3 * * * app true # job: theirs'
    exits 0 'has no arbiter' syncs web1
    exits 1 'cron/report: overdue' at web1 lockctl jobs --check
    [[ $output == *'cron/theirs: overdue'* ]]
    fires web1 "$line"
    at web1 lockctl jobs --check report
    OPTIONS=$FLEET write_crontab web1 "0 3 * * * root $line"
    exits 1 'this host: /etc/cron.d/app:3: lockrun refuses' at web1 lockctl jobs --check
}

# ---- the sync -------------------------------------------------------------------

@test "a line that lockrun would refuse is a problem of its host, and nothing of it leaves the host" {
    fires web1 "$line"
    for options in "$FLEET --max-runn=secret" --class=$CLASS '--class=secret' "$FLEET --ttl=1d" '""'; do
        OPTIONS=$options has_crontab web1 '0 3 * * * root dump -psecret # job: dump'
        exits 1 'web1: /etc/cron.d/app:3: lockrun refuses this line' operator jobs --check
    done
    OPTIONS=--class=batch has_crontab web1 '0 3 * * * root dump' '0 4 * * * root load'
    exits 1 'web1: 2 problems, such as /etc/cron.d/app:3' operator jobs --check
    has_crontab web1 '0 3 * * * root dump secret # job: dump' '0 4 * * * root load # job: dump'
    exits 1 'app:4: its name is also that of another command' operator jobs --check
    has_crontab web1 '0 3 * * * root A=secret dump secret'
    exits 1 'app:3: lockrun refuses this line' operator jobs --check
    OPTIONS=--class=default has_crontab web1 '0 3 * * * root A=secret dump secret' '0 4 * * * root load # job: dump%secret'
    operator jobs --check
    cat state/lock.db state/lock.db-wal | grep -a cron_jobs | grep -ao '{"identity":"cert:web1[[:print:]]*' >lists
    lacks lists secret
}

@test "a sync by cron does not bring back a line that was removed during its delay" {
    has_crontab web1 "0 3 * * * root $line"
    at web1 ./cron -c 'lockctl cron sync; exit' 3>&- &
    pids+=($!)
    sleep 2 # the delay lasts at least five seconds
    rm web1/etc/cron.d/app
    syncs web1
    wait $!
    [ -z "$(ls web1/var/lib/holdfast-cron)" ]
    operator jobs report --json | tee /dev/stderr | grep -v listing_hosts
}

@test "a user who cannot lock a key cannot make it expected" {
    write_crontab web1 "0 3 * * * app $line"
    exits 78 'jobs of app are not listed' syncs web1
    exits 1 'the lines of app cannot run' operator jobs --check
    exits 1 'the last sync: the lines of app cannot run' at web1 lockctl doctor
    exits 1 'no job is known' operator jobs report

    team_class shop unix:0 unix:daemon
    echo 'allow: [unix:4242, cert:web2]' >classes/default.yaml
    OPTIONS='--class=shop --namespace=shop/prod' write_crontab web1 "0 3 * * * app $line"
    operator policy apply
    at web1 lockctl cron sync --store="unix:$socket"
    exits 1 'the policy refuses a line of app' operator jobs --check
    OPTIONS=--key=shop/prod/report has_crontab web2 '0 3 * * * root true'
    OPTIONS=--key=local/cert:web1/report has_crontab web2 '0 3 * * * root true'
    OPTIONS='--class=shop --namespace=shop/prod' write_crontab web1 "0 3 * * * root $line"
    chown 4242 web1/etc/cron.d/app
    at web1 lockctl cron sync --store="unix:$socket"
    exits 1 'no job is known' operator jobs report
    exits 0 'only root may' as nobody curl -s --unix-socket "$socket" -X PUT http://arbiter/v1/crontabs \
        -d '{"host":"web1","uid":0,"parts":1,"zone":"0+0"}'
}

@test "a host without lines sends nothing, a deleted crontab deletes its list, and neither adds history" {
    syncs web2
    has_crontab web1 "0 3 * * * root $line"
    [ "$(ask GET /v1/crontabs | grep -o 'cert:web.')" = cert:web1 ]
    exits 0 '"runs":[]' operator history --json
    exits 1 '' fires web1 'false # job: report'
    rm web1/etc/cron.d/app
    syncs web1
    exits 0 '"cron_hosts":[]' ask GET /v1/crontabs
    state_is report failed
}

@test "N35: a host's own job is overdue only if the host was heard since, and goes with its revocation" {
    for host in web1 web2; do OPTIONS=--class=default has_crontab $host '0 3 * * * root true # job: clean'; done
    OPTIONS=--class=default exits 1 '' fires web1 'false # job: unlisted'
    it_is 1 03:10
    exits 1 '' operator jobs --check
    [[ $output != *overdue* ]]
    for host in web1 web2; do syncs $host; done
    [ "$(operator jobs --check | grep -c ': overdue')" = 2 ]
    exits 0 '"has_own_jobs":true' ask GET /v1/crontabs
    operator host revoke web1
    within 60 eval '! ask GET /v1/crontabs | grep web1'
    exits 1 web2 operator jobs --check
    [[ $output != *web1* ]]
}

@test "500 lines of a user are listed, and fewer take their place" {
    mapfile -t many < <(seq -f '0 3 * * * root true # job: nightly-task-%g' 501)
    exits 0 'listed 500 jobs of root; /etc/cron.d/app:503: its user has too many' has_crontab web1 "${many[@]}"
    [ "$(operator jobs | grep -c 'Mon 03:00')" = 500 ]
    has_crontab web1 "${many[@]:0:3}"
    [ "$(operator jobs | grep -c 'Mon 03:00')" = 3 ]
    operator jobs --check
}

@test "M21: lists cannot pass the limit of records, and a listed job makes no room" {
    it_is 1 02:51 --identity-records=2
    for name in a b c d; do has_crontab web1 "0 3 * * * root true # job: $name"; done
    exits 1 'it has too many jobs' operator jobs --check
    for name in a b e; do at web1 lockrun --class=$CLASS --once-per=off --key=shop/prod/$name true; done
    [ "$(operator jobs | grep -o '^shop/prod/.' | xargs)" = 'shop/prod/a shop/prod/b' ]
}

# claims HOST KEY AGO_MS PERIOD_MS OUTCOME [MEMBERS]: report a run that started in the past.
claims() {
    local now=$(($("${clock[@]}" date +%s) * 1000))
    api "$1" "locks/$2" -d "{\"started_ms\":$((now - $3)),\"period_start_ms\":$((now - $3)),
        \"period_ms\":$4,\"clock_ms\":$now${6-}}" >answer
    api "$1" "locks/$2?token=$(member token <answer)&session=$(member session <answer)&outcome=$5" -X DELETE
}

@test "M21: nor can runs that give their period back" {
    it_is 1 02:51 --identity-records=4
    for n in {1..12}; do
        claims web1 t/$n 7200000 2678400000 exit
        claims web1 t/$n 3600000 1000 not-started
        at web1 lockrun --key=t/$n true
    done
    [ "$(operator jobs | grep -c '^t/[0-9]* ')" = 4 ]
}

@test "M20: no host can move a recorded start back" {
    local owner=',"may_repeat":true,"owner_id":"11111111111111111111111111111111"'
    at web1 lockrun --key=jobs/pay --once-per=month true
    it_is 1 03:00
    claims web2 jobs/pay 0 1000 exit "$owner"
    grep token answer
    for days in 20 40; do claims web2 jobs/pay $((days * 86400000)) 2678400000 exit "$owner"; done
    exits 75 '' at web1 lockrun --key=jobs/pay --once-per=month true
}
