#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that each problem of a job or a host reaches a chat, and so does its end. A host becomes
# silent only after 15 minutes, so web2 dies first, and the other steps use that time.
load ../hosts
load chat

declare -gA ip=([s1]=192.0.2.1 [s2]=192.0.2.2 [s3]=192.0.2.3 [web1]=192.0.2.11 [web2]=192.0.2.12)

lines=('* * * * * test -e repaired || { date >failed; echo no space; exit 3; } # job: fails'
    'LOCKRUN_OPTIONS=--class=batch --namespace=shop/prod --max-run=10s'
    '* * * * * test -e repaired || sleep 1000 # job: hangs')

# Prints how often the most repeated news was posted.
most_repeats() {
    grep -oE '^(PROBLEM|OVER) [^ ]+ [^ ]+' "$D/backups/posted" | sort | uniq -c | sort -n | awk 'END { print $1 }'
}

# has_told_ends N: the headlines count so many problems as over.
has_told_ends() {
    [ "$(grep -oP '^Holdfast on .* \K\d+(?= over)' "$D/backups/posted" | awk '{ n += $1 } END { print n }')" = "$1" ]
}

@test "one setting makes the servers post" {
    set_up_chat
    recipe docs/cron.md 'keep_output' | on s1 'sh -e'
}

@test "a host dies during a run" {
    install_lines web2 '* * * * * true # job: missed' \
        '* * * * * test -e began || { sleep 5; touch began; sleep 1000; } # job: lost' \
        LOCKRUN_OPTIONS=--class=default '* * * * * true # job: own'
    # This saves the wait for the package's own sync, which web1 relies on.
    on web2 'lockctl cron sync'
    within 120 on web2 'test -e began'
    hub ip link set vb-web2 down
    on web2 'systemctl kill -s KILL cron; systemctl stop cron'
}

@test "a failed job is told within 30 s, and so are one that hangs and a lost one" {
    install_lines web1 "${lines[@]}" 'LOCKRUN_OPTIONS=--clas-batch' '0 3 * * * true # job: refused'
    within 120 on web1 'test -e failed'
    told 30 '^PROBLEM job shop/prod/fails: .*exit 3.* on web1'
    told 1 '^\| no space'
    told 60 '^PROBLEM job shop/prod/hangs: .*ran too long'
    told 120 '^PROBLEM job shop/prod/lost: .*died.* on web2'
}

@test "300 jobs that fail together make at most three messages" {
    local before jobs
    # On a slow machine it takes minutes to start them, so each waits until a FIFO is opened.
    on web1 'mkfifo go; touch started
        for n in {1..300}; do
            lockrun --key=many/jobs/$n -- sh -c "echo >>started; : <go; exit 1" &
            while (($(wc -l <started) < n - 8)); do sleep 0.1; done
        done
        wait' 3>&- &
    jobs=$!
    within 600 on web1 '[ "$(wc -l <started)" = 300 ]'
    before=$(count_told '^Holdfast on')
    on web1 'exec 9>go; rm go'
    wait $jobs
    sleep 60
    told 1 '^And [0-9]+ more'
    (($(count_told '^Holdfast on') - before <= 3))
    on s1 'lockctl forget many/jobs/ >/dev/null'
    told 60 '^OVER job many/jobs/'
    within 60 has_told_ends 300
    [ "$(most_repeats)" = 1 ]
}

@test "the webhook fails for ten minutes, which fails a check, delays no lock and loses nothing" {
    local mode end
    echo 500 >"$D/backups/mode"
    on web1 'touch repaired; lockrun --key=shop/prod/meanwhile -- false || :'
    for mode in hang 307 429 500; do
        echo $mode >"$D/backups/mode"
        for ((end = SECONDS + 150; SECONDS < end; )); do
            on web1 'timeout 5 lockrun --key=shop/prod/quick -- true; sleep 5'
        done
        grep -c $mode "$D/backups/refused"
        exits 1 'a message was not delivered' web1 'lockctl doctor'
    done
    [ "$(count_told meanwhile)" = 0 ]
    rm "$D/backups/mode"
    told 40 '^PROBLEM job shop/prod/meanwhile'
    told 40 '^OVER job shop/prod/fails'
    told 1 '^OVER job shop/prod/hangs'
}

@test "a refused line, a missed job and the dead host are told" {
    told 60 '^PROBLEM crontab of web1: .*lockrun refuses this line'
    install_lines web1 "${lines[@]}"
    told 120 '^PROBLEM job shop/prod/missed: overdue'
    told 420 '^PROBLEM host web2: silent'
}

@test "their ends are told, and no server has told anything twice" {
    hub ip link set vb-web2 up
    on web2 'systemctl start cron'
    told 180 '^OVER job shop/prod/lost'
    told 60 '^OVER job shop/prod/missed'
    told 420 '^OVER host web2'
    told 120 '^OVER crontab of web1'
    [ "$(most_repeats)" = 1 ]
}

@test "the address is in no log, process list or answer to a host" {
    for name in s1 s2 s3; do on $name 'journalctl; ps axeww'; done >"$D/seen"
    on web1 'for page in "" health metrics v1/trail v1/classes v1/locks; do
        curl -fsSk --cert /etc/holdfast/web1.pem https://s1:7420/$page; done' >>"$D/seen"
    grep -q 'the message will be retried' "$D/seen"
    [ "$(grep -c s3cret "$D/seen")" = 0 ]
    exits 77 'only root on the arbiter' web1 'lockctl notify --test'
    forget_messages
}
