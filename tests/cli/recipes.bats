#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the recipes of the manuals and of docs/cron.md. They are extracted from the text and
# run in cron's environment. A recipe that needs more than the tools, such as systemd, etcd
# or a database, is tested in the suite that has it.
load slots_and_periods

setup() { lockrun_setup; }
teardown() { lockrun_teardown; }

# mails STATUS PATTERN: run the recipe on standard input as cron would. It must exit with
# STATUS, and its output, which cron would mail, must match PATTERN.
mails() {
    runs in_cron
    [[ $status == $1 && $output == $2 ]] || { echo "$status: $output"; return 1; }
}
is_silent() { mails 0 ''; }

# behind OUTPUT RECIPE: start RECIPE in the background, with its output in the file OUTPUT.
# $started is the pid of its last command.
behind() {
    rm -f pid
    in_cron <<<"echo \$\$ >pid; exec $2" >"$1" 3>&- &
    within 20 test -s pid
    started=$(cat pid)
    pids+=("$started")
}

# Starts an arbiter for a force-release, which takes two people. The alice and bob of
# docs/operations.md are played by daemon and bin, two users that every Debian has.
two_persons() {
    [ "$(id -u)" = 0 ] || skip 'needs other users'
    chmod 755 "$D"
    mkdir -p etc/holdfast arbiter
    echo "store: sqlite:$D/arbiter/db" >etc/holdfast/arbiter.yaml
    export HOLDFAST_STORE=unix:$D/socket
    arbiter_pid=$(arbiter --config=etc/holdfast/arbiter.yaml --listen="$HOLDFAST_STORE" \
        --classes=classes >arbiter/log 2>&1 3>&- & echo $!)
    within 30 grep -qs ready arbiter/log
    mkdir -p bin
    printf '#!/bin/sh\nexec %s --config=%s "$@"\n' "$(type -P arbiter)" "$D/etc/holdfast/arbiter.yaml" |
        install /dev/stdin bin/arbiter
    alice='setpriv --reuid daemon --regid daemon --clear-groups'
    bob='setpriv --reuid bin --regid bin --clear-groups'
}
name_persons() {
    recipe docs/operations.md 'persons:' | sed 's/unix:alice/unix:daemon/; s/unix:bob/unix:bin/' |
        mails 0 '*batch*'
    lockctl class lint --classes=policy/classes.d
}

@test "every recipe of the manuals and of the guide is taken from the text by some test" {
    local page block text untested=
    for page in docs/cron.md $(cd "$HF_SRC/man" && echo *.[1-9]); do
        grep -rhoE "recipe $page '[^']+'" "$HF_SRC/tests" | cut -d"'" -f2 | sort -u >texts
        while IFS= read -r text; do recipe "$page" "$text" | cksum; done <texts >tested
        while IFS= read -r -d $'\f' block; do
            grep -qxF "$(printf %s "$block" | cksum)" tested || untested+="$page: $block"
        done < <(recipes "$page")
    done
    [ -z "$untested" ] || { echo "$untested"; false; }
}

@test "README: the first example and the crontab work as printed" {
    program job.sh
    for name in fetch-mail reindex backup; do program bin/$name; done
    recipe README.md './job.sh' | is_silent
    recipe README.md 'fetch-mail' | is_silent
    have_run job.sh fetch-mail reindex backup
}

@test "README: the crontab of a fleet has the same lines as before, and runs them" {
    diff <(recipe README.md 'pg_dump') <(recipe README.md 'LOCKRUN_OPTIONS' | tail -n +3 | sed 's/ # job.*//')
    program srv/shop/send-invoices
    program bin/pg_dump
    program upload
    sed -i "1a cat" upload
    through_arbiter
    recipe README.md 'LOCKRUN_OPTIONS' | is_silent
    have_run send-invoices pg_dump upload
}

# ---- the guide ----------------------------------------------------------------

@test "guide: the line runs again at once, and an overlap is reported without a hash" {
    program job.sh '[ ! -e slow ] || exec sleep 300'
    line=$(recipe README.md './job.sh')
    is_silent <<<"$line; $line"
    have_run job.sh job.sh
    touch slow
    behind first "$line"
    appears ran
    mails 75 "lockrun: this job's lock is held by $D/job.sh (pid $started, user *) on $HOSTNAME since *" <<<"$line"
    kill "$started"
    within 20 gone "$started"
    have_run job.sh
}

@test "guide: a line for each host needs no arbiter" {
    program clean-cache 'echo "$LOCK_KEY"'
    recipe docs/cron.md 'clean-cache' | mails 0 local/default/cron/clean-cache
}

@test "guide: the line of a fleet needs an arbiter, and has the key that the guide names" {
    program srv/shop/send-invoices 'echo "$LOCK_KEY"'
    recipe docs/cron.md 'send-invoices' | mails 78 '*needs an arbiter*'
    through_arbiter
    recipe docs/cron.md 'send-invoices' | is_silent
    have_run send-invoices
    [ "$(<srv/shop/invoices.log)" = shop/prod/invoices ]
}

@test "guide: the line for an outside monitor calls it" {
    through_arbiter
    program bin/curl
    { recipe docs/cron.md 'send-invoices' | head -n 2; recipe docs/cron.md 'heartbeat'; } | is_silent
    have_run curl
}

@test "L13: guide: the hourly line, the timer and the line for anacron run once" {
    through_arbiter
    stay_in_period 86400 30
    program job.sh
    for name in report reindex; do program bin/$name; done
    for expected in 0 75; do
        recipe docs/cron.md '--until-success' | sed s/=30s/=30ms/ | mails $expected ''
        recipe holdfast-recipes.7 'ExecStart=' | cut -d= -f2- | is_silent
        recipe holdfast-recipes.7 '7 10 reindex' | cut -d' ' -f4- | is_silent
    done
    have_run job.sh report reindex
}

@test "L15: a long task of a framework's scheduler does not cost the next minute" {
    program bin/php 'exec >/dev/null 2>&1' 'while [ -e ran ]; do sleep 0.1; done'
    for minute in 1 2; do recipe holdfast-recipes.7 'artisan' | is_silent; done
    have_run php php
}

@test "L15: a monitor hears the result of the job, and nothing of a skip" {
    program bin/backup 'until [ -e go ]; do sleep 0.1; done; exit 3'
    program bin/curl 'echo "$2" >>pings'
    behind first "$(recipe holdfast-recipes.7 'MONITOR' | script_of_crontab)"
    appears ran
    recipe holdfast-recipes.7 'MONITOR' | mails 75 '*is held by backup, curl*'
    touch go
    within 20 gone "$started"
    [ "$(cat pings)" = /3 ]
}

@test "guide: no mail for a job that succeeds; one that fails in silence is reported twice" {
    through_arbiter
    echo 'lockrun --class=batch --output-on-failure -- ./job.sh' >crontab
    recipe docs/cron.md 'jobs --check' >>crontab
    program job.sh 'echo chatter'
    is_silent <crontab
    program job.sh 'exit 3'
    head -n 1 crontab | mails 3 "lockrun: $D/job.sh failed on $HOSTNAME and printed nothing: exited with 3 after *"
    within 30 mails_check
}
mails_check() { tail -n 1 crontab | mails 1 '*job.sh*exit 3*'; }

@test "guide: a dump that fails is a failed job, although the upload succeeds" {
    program bin/pg_dump 'echo refused >&2; exit 2'
    program upload
    recipe docs/cron.md 'pg_dump' | mails 78 '*needs an arbiter*'
    through_arbiter
    recipe docs/cron.md 'pg_dump' | mails 0 'refused*pg_dump exited with 2*'
    exits 1 'exit 2 of pg_dump' lockctl jobs --check
}

@test "guide: two people can force a lock of each built-in class, and a refusal says how to set that up" {
    two_persons
    echo 'persons: {alice: [unix:daemon]}' >>etc/holdfast/arbiter.yaml
    lockctl policy apply
    holds a t/n/k --class=batch
    exits 77 'class batch has no operators; on the arbiter, put "operators: [unix:daemon,' \
        $alice lockctl force-release t/n/k --token "$(token_of t/n/k)" --reason x
    sed -i /persons/d etc/holdfast/arbiter.yaml
    lockctl policy apply
    name_persons
    for class in default batch; do
        holds $class t/n/$class --class=$class --ttl=5s
        token=$(token_of t/n/$class)
        recipe docs/operations.md 'force-release' | sed "s,KEY,t/n/$class,; s/TOKEN/$token/" |
            CRON_AS=$alice in_cron >asked
        $bob $(tail -n 1 asked) --key=t/n/$class --digits="${token: -6}"
        ended "$started"
        [ "$status" = 79 ]
        [[ $(head -n 1 $class.err) == *'was revoked by alice and bob: hangs on NFS; sent SIGTERM'* ]]
        [[ $(cat $class.err) != *expire* ]]
    done
}

# ---- lockrun(1) ---------------------------------------------------------------

@test "lockrun(1): the lines with a period, and the whole line, work as printed" {
    stay_in_period 86400 30
    for name in report.sh prune.sh pg_dump; do program bin/$name; done
    mkdir -p srv/backup
    for expected in 0 75; do
        recipe lockrun.1 'once-per=day -- report.sh' | mails $expected ''
        recipe lockrun.1 'once-per=day --key=prune' | mails $expected ''
    done
    recipe lockrun.1 'LOCKRUN_OPTIONS=' | is_silent
    have_run report.sh prune.sh pg_dump
}

@test "lockrun(1): the lines that run a job print nothing" {
    for name in poll.sh backup.sh query.sh rebuild.sh prune create; do program bin/$name; done
    recipe lockrun.1 'Skip this run' | is_silent
    recipe lockrun.1 'weekly backup' | is_silent
    recipe lockrun.1 'rebuild.sh' | is_silent
    recipe lockrun.1 'prune && create' | is_silent
    have_run poll.sh backup.sh backup.sh query.sh rebuild.sh prune create
}

@test "lockrun(1): the examples of hooks work as printed" {
    program bin/poll.sh 'exec sleep 300'
    program bin/logger 'echo "$@"'
    behind first "$(recipe lockrun.1 '--on-busy')"
    appears ran
    recipe lockrun.1 '--on-busy' | mails 0 "-t poll *is held by $D/bin/poll.sh*"
    recipe lockrun.1 'LOCK_CAUSE' | sed 's/=1h/=1s --key=slow/' | mails 124 '*-t poll stopped: *--max-run*'
    program bin/notify 'echo "notified: $*"'
    recipe lockrun.1 'on_failure:' | sed "s,/usr/local,$D," >holdfast.yaml
    echo 'lockrun --log=none --key=k false' |
        HOLDFAST_CONFIG=$D/holdfast.yaml mails 1 '*notified: local/default/k exited with 1*'
}

@test "lockctl(1): kill PID stops a job, and kill -9 PID one that ignores it" {
    holds a t/n/k
    recipe lockctl.1 'kill PID' | sed "s/PID/$started/" | is_silent
    within 20 gone "$job"
    starts deaf --key t/n/deaf --grace 100ms -c "trap '' TERM; echo \$\$ >up; exec sleep 300"
    within 20 test -s up
    recipe lockctl.1 'kill -9 PID' | sed "s/PID/$started/" | is_silent
    within 20 gone "$(cat up)"
}

@test "lockfence(1): the loop over items works as printed" {
    program bin/next-item '[ "$(wc -l <ran)" -lt 3 ]'
    recipe lockfence.1 'next-item' >loop
    is_silent <<<'lockrun -- sh loop'
    have_run next-item next-item next-item
}

@test "lockrun(1): a standby passes the liveness check, and only the leader passes the leader check" {
    needs_hosts
    program bin/scheduler 'exec sleep 300'
    service=$(recipe lockrun.1 '--restart')
    alive=$(recipe lockrun.1 '--or-waiting')
    leads=$(recipe lockrun.1 'is-holder services')
    printf '#!/bin/bash\nexec %s new "$@"\n' "${ON[*]@Q}" >bin/on-new
    chmod +x bin/on-new
    behind old.out "$service"
    old=$started
    appears ran
    mails 0 '*' <<<"$alive; $leads"
    mails 1 '*' <<<"on-new $alive"
    behind new.out "on-new $service"
    succeeds() { mails 0 '*' <<<"$1"; }
    within 20 succeeds "on-new $alive"
    mails 0 '{"key":"services/scheduler","held":false,"waiting":true}' <<<"on-new $alive --json"
    mails 1 '*' <<<"on-new $leads"
    kill "$old"
    within 20 succeeds "on-new $leads"
}

@test "lockrun(1): a script that locks itself runs once in an open class without its arbiter" {
    echo 'quorum_loss: open' >classes/default.yaml
    through_arbiter
    program script "$(recipe lockrun.1 '--locked')" 'echo "work: $*"'
    mails 0 'work: a b' <<<'./script a b'
    have_run script script
    kill_arbiter
    mails 0 '*WITHOUT A LOCK*work: a b' <<<'./script a b'
    have_run script script
}

@test "lockrun(1): a locked part of a bash script keeps its shell and set -e" {
    line=$(recipe lockrun.1 '-w 30')
    echo STAGE=production >activate
    mails 1 production <<<"${line/line/source ./activate; echo \$STAGE; false; echo too far}"
}

# ---- holdfast-recipes(7) and holdfast-class(5) --------------------------------

@test "holdfast-recipes(7): a second host runs no task of a list, neither at the same time nor later" {
    through_arbiter
    program bin/import 'until [ -e go ]; do sleep 0.05; done'
    program bin/send-invoices
    stay_in_period 300 60
    recipe holdfast-recipes.7 'cron/nightly' >crontab
    behind first "$(head -n 1 crontab | script_of_crontab)"
    appears ran
    head -n 1 crontab | is_silent
    have_run import
    touch go
    within 20 gone "$started"
    is_silent <crontab
    is_silent <crontab
    have_run send-invoices
    for host in 1 2; do recipe holdfast-recipes.7 'cron/invoices' | is_silent; done
    have_run send-invoices
}

@test "holdfast-recipes(7): a job waits for another, and runs only if that has succeeded" {
    through_arbiter
    program bin/import 'until [ -e go ]; do sleep 0.05; done; exit "$(cat go)"'
    program bin/report
    recipe holdfast-recipes.7 'job: import' >crontab
    for result in 3 0; do
        rm -f go
        grep -v 'job: report' crontab | in_cron >import.mail 3>&- &
        pids+=($!)
        appears ran
        have_run import
        grep -v 'job: import' crontab | in_cron >report.mail 3>&- &
        pids+=($!)
        within 30 eval 'lockctl ls shop/prod/import --json | grep \"waiting\":1'
        echo $result >go.new && mv go.new go
        wait "${pids[@]: -2}" || :
        [ $result = 0 ] || { grep 'exit 3' report.mail && [ ! -e ran ]; }
    done
    have_run report
}

@test "holdfast-recipes(7): slots work as printed" {
    touch {1..5}.log
    recipe holdfast-recipes.7 '--slots' | is_silent
    ls {1..5}.log.gz
}

@test "holdfast-class(5): the class file is valid" {
    recipe holdfast-class.5 'backups.yaml:' >backups.yaml
    recipe holdfast-class.5 'class lint' | mails 0 '*'
}

# ---- lockctl(1) ---------------------------------------------------------------

@test "lockctl(1): the commands that inspect jobs work as printed" {
    program bin/backup
    program bin/report 'exit 3'
    recipe lockctl.1 '--expect-every' | is_silent
    recipe lockctl.1 '-w forever' | is_silent
    mails 3 '' <<<'lockrun /usr/local/bin/report'
    recipe lockctl.1 '--log=journal' | mails 3 '*'
    holds a backup
    recipe lockctl.1 'lockctl ls' | mails 0 '*local/default/backup*'
    recipe lockctl.1 'show backup' | mails 0 '*why *held*'
    recipe lockctl.1 'history /usr/local' | mails 0 '*exit 3*'
    recipe lockctl.1 '--failed' | mails 0 '*report*report*'
}

@test "lockctl(1): the commands that watch work as printed" {
    a_store
    behind changes "$(recipe lockctl.1 'watch --json team')"
    sees_a_job() { lockrun --key=team/prod/x true && grep -q team/prod/x changes; }
    within 20 sees_a_job
    # The watch ends only when it writes its next line after grep has exited, so keep
    # causing changes.
    recipe lockctl.1 'grep -E' | in_cron >release 3>&- &
    has_ended() { lockrun --key=backup true && gone $!; }
    within 20 has_ended
    grep '"event":"released"' release
}

@test "lockctl(1): a key is freed by its owner" {
    leaves_unproved local/default/backup
    token=$(token_of backup)
    recipe lockctl.1 'release backup' | sed "s/TOKEN/$token/" | mails 0 '*'
    lockrun --key=backup true
}

# ---- lockaudit(1) and arbiter(8) ----------------------------------------------

@test "lockaudit(1): the queries, the sink and the check of recorded changes work as printed" {
    lockrun --key=billing/eu/invoices true
    recipe lockaudit.1 'lockaudit who' >questions
    head -n 1 questions | mails '[12]' '*nightly*'
    tail -n 1 questions | mails 0 '*'
    grep -q billing/eu/invoices incident.svg
    recipe lockaudit.1 'tail --once' | mails 0 '*'
    [ -s trail.db ]
    recipe lockaudit.1 'lockctl watch' >check
    behind watch.out "$(head -n 1 check)"
    sees_a_job() { lockrun --key=t/n/k true && grep -qs released changes; }
    within 20 sees_a_job
    kill "$started"
    within 20 gone "$started"
    tail -n 1 check | mails 0 '*'
}

# The group "ops" is played by alice's own group. bob is not in it, so he is added by name.
@test "arbiter(8): the printed persons and operators can force a lock" {
    two_persons
    recipe arbiter.8 'policy apply' | sed '/policy apply/d' | mails 0 'wrote policy*'
    recipe arbiter.8 'bob: [unix:bob]' | sed 's/unix:alice/unix:daemon/; s/unix:bob/unix:bin/' \
        >>policy/settings.yaml
    recipe arbiter.8 'operators:' | sed 's/group:ops/group:daemon/; s/cert:alice-laptop/&, unix:bin/' \
        >policy/classes.d/default.yaml
    recipe arbiter.8 'policy apply' | sed '/arbiter export/d' | mails 0 '*default*'
    holds a t/n/k --ttl=5s
    token=$(token_of t/n/k)
    $alice lockctl force-release t/n/k --token="$token" --reason=hangs >asked
    exits 0 'revoked by alice and bob' $bob $(tail -n 1 asked) --key=t/n/k --digits="${token: -6}"
    ended "$started"
    [ "$status" = 79 ]
}
