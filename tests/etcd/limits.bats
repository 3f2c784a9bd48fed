#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests freezes and quotas with two arbiters on one cluster. shards.bats tests them with
# several clusters.
load ../arbiter/arbiter
load ../arbiter/limits
load etcd

serve() { arbiter_run --store="etcd:$etcd_urls" --listen="unix:$1" --classes="$D/classes"; }

setup() {
    limits_setup
    etcd_find || skip 'there is no etcd; ./dev deps --peers gets it'
    etcd_cluster one 1 --unsafe-no-fsync
    serve "$socket"
    first_epoch
    serve "$D/other"
    socket=$D/other within 60 answers 200 GET /readyz
}
teardown() {
    etcd_end
    arbiter_teardown
}

@test "an arbiter obeys the freeze of another, for an open class even without etcd" {
    freeze_scene --store="unix:$D/other"
    lockctl freeze t/ --until=1h --reason='etcd moves' --store="unix:$D/other"
    answers 423 POST /v1/locks/t/n/k '{}'
    etcd_kill one 0
    exits 87 'etcd moves' lockrun --class=open --key=t/n/k -- true
}

@test "a quota is exact with one arbiter, and two stay within the stated excess" {
    local granted
    [ "$(rush few 't/one/[1-40]' "$socket")" = 5 ]
    [ "$(rush few 't/one/more[1-3]' "$D/other")" = 0 ]
    granted=$(rush few 't/two/[1-20]' "$socket" "$D/other")
    ((granted >= 5 && granted <= 10))
    [ "$(rush few 't/two/more[1-3]' "$socket" "$D/other")" = 0 ]
    lockctl quota | grep -E "^t/two/ +few +$granted/5 "
}

@test "an open class obeys a freeze if etcd is stopped right after it" {
    lockctl freeze t/ --until=1h --reason='etcd moves'
    etcd_kill one 0
    exits 87 'etcd moves' lockrun --class=open --key=t/n/k -- true
}

@test "a burst of freezes of other keys turns no job away" {
    local at burst body="{\"prefix\":\"x/\",\"why\":\"x\",\"until_ms\":$(($(date +%s) + 3600))000}"
    for at in socket:4 other:1; do
        curl -s -Z --parallel-immediate --parallel-max "${at#*:}" --unix-socket "$D/${at%:*}" \
            -X PUT -d "$body" 'http://arbiter/v1/freezes#[1-200]' &>"$D/freezes" 3>&- &
        burst=$! pids+=($!)
        curl -s -Z --parallel-immediate --parallel-max 16 --unix-socket "$socket" -d '{}' \
            -w ' status=%{http_code}\n' "http://arbiter/v1/locks/t/${at%:*}/[1-600]" &>"$D/answers"
        wait "$burst"
        grep -q '"prefix":"x/"' "$D/freezes"
        grep -q status=201 "$D/answers"
        [ -z "$(grep -oE 'status=409|could not confirm' "$D/answers" | uniq -c | tee /dev/stderr)" ]
    done
}

@test "a damaged list of freezes stops new jobs, but no holder, until it is discarded" {
    answers 201 POST /v1/locks/t/n/held '{"ttl_ms":600000}'
    local session=$(grep -oP '"session":"\K[^"]*' "$D/body")
    "$etcdctl" --endpoints="$etcd_urls" put /holdfast/kv/holdfast/freezes '{"freezes":[{'
    lockctl freeze x/ --until=1h --reason=other
    exits 87 'cannot be read' lockrun --key=t/n/k -- true
    answers 200 PUT "/v1/sessions/$session"
    lockctl thaw --all-keys
    lockrun --key=t/n/k -- true
}
