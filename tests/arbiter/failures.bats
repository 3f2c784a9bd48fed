#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that a failure reaches a person: the list of jobs, its metrics, and the output.
load arbiter
load force

setup() {
    arbiter_setup
    chmod 755 "$D"
    declared 'keep_output: true' >"$D/classes/told.yaml"
    export HOLDFAST_STORE=unix:$socket
}
teardown() { arbiter_teardown; }

has_metric() { ask GET /metrics | grep -F -- "$1"; }
# listed QUERY: print the keys of a page of jobs in one line.
listed() { ask GET "/v1/jobs?$1" | grep -o '"key":"[^"]*' | cut -d '"' -f 4 | paste -sd ' '; }
# many METHOD PATTERN BODY: send a request for each path of a curl pattern.
many() { curl -sf --unix-socket "$socket" -X "$1" -d "$3" "http://arbiter/v1/$2" >/dev/null; }
starts() { answers 201 POST "/v1/locks/$1" "{\"started_ms\":${EPOCHSECONDS}000,\"ttl_ms\":600000,\"host\":\"$2\"}"; }
dies() { starts "$@" && answers 204 DELETE "/v1/sessions/$(member session <"$D/body")"; }

@test "L22: a failure has a series until the job succeeds, also while it runs again" {
    arbiter_start
    run lockrun --key t/n/k -- false
    run lockrun --key t/n/k -c 'expr 1 / 0'
    within 30 has_metric "holdfast_job_failures{key=\"t/n/k\",state=\"failed\",cause=\"exit 2\",host=\"$HOSTNAME\",program=\"expr\"} 2"
    has_metric 'holdfast_jobs{state="failed"} 1'
    dies t/n/k 'we\"b\n1'
    within 30 has_metric 'state="lost",cause="died or lost its lease",host="we?b?1",program=""} 3'
    starts t/n/k web2
    exits 1 '3 failures in a row' lockctl jobs --check --since=1ms
    [[ $output == *' on we"b\n1 '*'; running: '*' on web2 '* ]]
    answers 204 DELETE "/v1/locks/t/n/k?token=$(member token <"$D/body")&outcome=exit"
    lockctl jobs --check
    within 30 has_metric 'holdfast_jobs{state="ok"} 1'
    lacks "$D/body" '^holdfast_job_failures'
}

@test "L55: a lock that is no job is not listed, and hides no lost run" {
    arbiter_start
    dies t/n/job web1
    answers 201 POST /v1/locks/t/n/job '{}'
    answers 201 POST /v1/locks/t/n/row '{}'
    answers 204 DELETE "/v1/sessions/$(member session <"$D/body")"
    [ "$(listed)" = t/n/job ]
    [ "$(listed states=lost)" = t/n/job ]
}

@test "a grant that its client withdraws is no lost run" {
    arbiter_start
    lockrun --key t/n/k -- true
    grant="\"grant\":\"$(printf %032d 7)\""
    answers 201 POST /v1/locks/t/n/k "{$grant,\"started_ms\":${EPOCHSECONDS}000}"
    answers 204 PUT /v1/withdrawn/t/n/k "{$grant}"
    [ "$(listed states=ok)" = t/n/k ]
}

@test "the arbiter searches, filters and counts" {
    arbiter_start
    dies shop/db/Backup db1
    starts shop/db/vacuum db12
    lockrun --key mail/queue -- /bin/true
    [ "$(listed search=CKU)" = shop/db/Backup ]
    [ "$(listed search=bin/tru)" = mail/queue ]
    [ "$(listed search=db12)" = shop/db/vacuum ]
    [ "$(listed host=db1)" = shop/db/Backup ]
    [ "$(listed 'prefix=shop/&states=ok,running')" = shop/db/vacuum ]
    grep '"total_lost":1,"total_running":1,"now_ms"' "$D/body"
    answers 400 GET '/v1/jobs?states=lost,broken'
}

@test "no problem is cut off, and a restart finds running jobs among many other locks" {
    arbiter_start
    many POST 'not-started/t/k[1-1050]' '{"status":127}'
    many POST 'locks/t/a[1-300]' '{"ttl_ms":600000}'
    starts t/a150x web1
    starts t/b web1
    starts t/z web1
    arbiter_stop
    arbiter_start
    [ "$(lockctl jobs --check | sort -u | wc -l)" = 1050 ]
    [ "$(listed states=running)" = 't/a150x t/b t/z' ]
    within 30 has_metric 'holdfast_jobs{state="failed"} 1050'
    [ "$(grep -c ^holdfast_job_failures "$D/body")" = 1000 ]
}

@test "by default no output reaches the arbiter, nor does it accept any" {
    arbiter_start
    run lockrun --key t/n/k --output-on-failure -- sh -c "echo \$LOCK_TOKEN >$D/token; echo secret; exit 1"
    ask GET /metrics >/dev/null
    lacks "$D/body" 'request="output'
    answers 403 PUT /v1/outputs/t/n/k "{\"token\":\"$(<"$D/token")\",\"output\":\"secret\"}"
    [[ $(lockctl jobs --json) != *secret* ]]
}

@test "L22: the end of hostile output goes to the hook and the record, until the next run ends" {
    arbiter_start
    cat >"$D/job" <<'END'
echo first
head -c "${HF_OUTPUT_BYTES:-3000000}" /dev/urandom
printf '\n<b>\033[2J\377\0"a\\b"\tend\n'
exit 1
END
    last=$'<b>\\x1b[2J\\xff\\x00"a\\b"\tend'
    lockrun --class told --key t/n/k --output-on-failure \
        --on-failure "printf %s \"\$LOCK_OUTPUT\" >$D/hook" -- sh "$D/job" 2>/dev/null || :
    [ "$(tail -n 1 "$D/hook")" = "$last" ]
    size=$(wc -c <"$D/hook")
    ((size > 4080 && size <= 4096))
    [ "$(lockctl jobs --check | tail -n 1)" = "  | $last" ]
    lockctl jobs --json | python3 -c 'import json, sys; print(json.load(sys.stdin)["jobs"][0]["output"], end="")' |
        cmp - "$D/hook"
    run lockrun --class told --key t/n/k -- false
    answers 200 GET /v1/outputs/t/n/k
    lacks "$D/body" output
}

@test "only the run that has failed records output, and only those who may see the key read it" {
    [ "$(id -u)" = 0 ] || skip 'needs other users'
    other() { setpriv --reuid 65534 --regid 65534 --clear-groups curl -s --unix-socket "$socket" "${@:2}" "http://arbiter$1"; }
    declared '{keep_output: true, reserves: [pay/*], allow: [unix:0]}' >"$D/classes/pay.yaml"
    arbiter_start
    run lockrun --class pay --key pay/k --output-on-failure -- sh -c 'echo secret; exit 1'
    ask GET /v1/outputs/pay/k | grep secret
    other /v1/outputs/pay/k | grep '"status":403'
    [[ $(other '/v1/jobs?search=pay') != *@(total|pay)* ]]
    token=$(lockrun --class told --key t/n/k -- sh -c 'echo $LOCK_TOKEN; exit 1') || :
    other /v1/outputs/t/n/k -X PUT -d "{\"token\":\"$token\",\"output\":\"forged\"}" | grep '"code":"not.held"'
    answers 412 PUT /v1/outputs/t/n/k "{\"token\":\"$((token - 1))\",\"output\":\"old\"}"
    ask PUT /v1/outputs/t/n/k "{\"token\":\"$token\",\"output\":\"\\u001b[2J\"}"
    ask GET /v1/outputs/t/n/k | grep -F '"output":"\\x1b[2J"'
}

@test "output is shown only while its class keeps it" {
    declared "{keep_output: true, reserves: [pay/*], allow: [unix:$UID]}" >"$D/classes/pay.yaml"
    arbiter_start
    run lockrun --class pay --key pay/k --output-on-failure -- sh -c 'echo secret; exit 1'
    ask GET /v1/outputs/pay/k | grep secret
    rm "$D/classes/pay.yaml"
    lockctl policy apply
    answers 200 GET /v1/outputs/pay/k >"$D/shown"
    lacks "$D/shown" secret
}
