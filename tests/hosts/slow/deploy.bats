#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests pauses and a hang with real cron and a chat. A job is slow only after ten minutes, so the
# hang begins first, and the other steps use that time.
load ../hosts
load chat

declare -gA ip=([s1]=192.0.2.1 [s2]=192.0.2.2 [s3]=192.0.2.3 [web1]=192.0.2.11 [web2]=192.0.2.12)

deploy_step() { recipe docs/cron.md 'freeze shop/prod/' | grep "^lockctl $1" | on s2 'sh -e'; }
runs_of() { grep -c "^$1" "$D/backups/ran" || :; }
has_run() { [ "$(runs_of "$1")" = 1 ]; }

@test "two hosts get daily lines, and one that will hang" {
    local daily
    set_up_chat
    touch "$D/backups/ran"
    echo $(((EPOCHSECONDS + 150) / 60 * 60)) >"$D/due"
    daily="$(date -ud "@$(cat "$D/due")" '+%-M %-H') * * *"
    for name in web1 web2; do
        install_lines $name "$daily echo bill >>/mnt/backup/ran # job: bill" \
            "$daily echo refund >>/mnt/backup/ran # job: refund" \
            'LOCKRUN_OPTIONS=--class=batch --namespace=blog/prod' \
            "$daily echo digest >>/mnt/backup/ran # job: digest" \
            '* * * * * test ! -e /mnt/backup/hangs || sleep 1000 # job: feed'
        on $name 'lockctl cron sync'
    done
    on web1 'lockctl run feed'
    touch "$D/backups/hangs"
}

@test "a deploy over a daily line's time runs it once afterwards" {
    on s1 "lockctl freeze refund --until 1d --reason 'double refunds'"
    on s1 "lockctl freeze digest --until $(($(cat "$D/due") + 20 - EPOCHSECONDS))s --reason 'new theme'"
    deploy_step freeze
    sleep $(($(cat "$D/due") + 20 - EPOCHSECONDS))
    [ "$(runs_of bill)" = 0 ]
    deploy_step thaw 2>"$D/thaw.err"
    within 60 has_run bill
}

@test "a plain pause is told when it expires" {
    told 120 '^SKIPPED job blog/prod/digest: a pause has skipped its run'
    [ "$(runs_of digest)" = 0 ]
}

@test "the freeze of an incident outlasts the deploy" {
    grep 'shop/prod/refund stays frozen .*double refunds' "$D/thaw.err"
    on web1 'lockctl jobs refund' | grep 'refund  *paused'
    [ "$(runs_of refund)" = 0 ]
}

@test "a hang is told, and nothing else" {
    told 660 '^PROBLEM job blog/prod/feed: slow, it has been running on web. for 10m'
    [ "$(count_told '^(PROBLEM|SKIPPED|WAS A PROBLEM) job')" = 2 ]
    has_run bill
}
