#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the arbiter's web page in a real browser.
load arbiter
load force

setup() {
    arbiter_setup
    command -v chromium >/dev/null || skip 'no chromium'
    export HOLDFAST_STORE=unix:$socket
}
teardown() { arbiter_teardown; }

# browse [#KEY]: load the page and let its scripts run. The resulting DOM goes to $D/dom.
# The browser's console must be empty unless HAS_ERRORS is set.
browse() {
    HOME=$D timeout 100 chromium --headless --no-sandbox --disable-gpu \
        --user-data-dir="$D/browser" --enable-logging=stderr ${CLOCK---virtual-time-budget=3000} \
        --dump-dom "http://localhost:$port/$1" >"$D/all" 2>"$D/console" 3>&-
    sed -n '/<header/,/<noscript/p' "$D/all" | tee "$D/dom"
    [ -n "$HAS_ERRORS" ] || lacks "$D/console" 'CONSOLE'
}
shows() { grep -F -- "$1" "$D/dom" >/dev/null || { echo "no \"$1\""; return 1; }; }

@test "the page lists problems first, and shows runs, a timeline, force requests and freezes" {
    force_setup
    echo '{reserves: [pay/*], allow: [unix:0]}' >"$D/classes/pay.yaml"
    http_start --config="$D/arbiter.yaml"
    answers 201 POST /v1/locks/shop/prod/migrate \
        '{"class":"advisory","ttl_ms":600000,"host":"<u>web1","program":"migrate.py","note":"<b>ask</b>"}'
    token=$(member token <"$D/body")
    as daemon lockctl force-release shop/prod/migrate --token "$token" --reason '<s>hangs'
    lockrun --key shop/prod/migrate --skip --expect-every 1s -- true
    lockrun --key a/fine -- true
    lockrun --key z/removed --expect-every 1s -- true
    lockrun --key m/failed -- true
    run lockrun --key m/failed -- false
    run lockrun --key m/retired -- false
    lockctl forget m/retired
    lockrun --key m/missing -- "$D/none" || lockctl forget m/missing
    lockctl freeze cold/ --until 1h --why '<em>moving'
    run lockrun --class pay --key pay/secret --expect-every 1h -- false
    lockctl freeze pay/secret --until 1h --why secret
    within 60 eval 'lockctl jobs --check | grep z/removed'
    browse '#m/failed'
    shows '>2 overdue, 1 failed</h1>'
    [ "$(grep -o '>[a-z/]*</a>' "$D/dom" | tr -d '\n')" = \
        "$(printf '>%s</a>' shop/prod/migrate z/removed m/failed a/fine)" ]
    shows 'Never started'
    shows 'Skipped behind migrate.py on &lt;u&gt;web1.'
    grep -E '<td><i class="good"[^>]*></i><i class="bad" title="[^"]*exit 1' "$D/dom"
    grep -E '<div class="lane"><i class="good"[^>]*left: 0%' "$D/dom"
    shows 'alice asks to force shop/prod/migrate free'
    shows 'cold/ is frozen until'
    shows 'reserved keys are left out'
    lacks "$D/dom" 'secret|<[bus]>[ahw]|<em>'
    shows '&lt;b&gt;ask&lt;/b&gt;'
}

@test "neither a run without an outcome nor a forgotten start hides a failure on the page" {
    http_start
    run lockrun --key t/n/fails -- false
    answers 201 POST /v1/locks/t/n/fails '{}'
    answers 204 DELETE "/v1/locks/t/n/fails?token=$(member token <"$D/body")"
    answers 201 POST /v1/locks/t/n/dies '{}'
    session=$(member session <"$D/body")
    lockrun --key t/n/dies -- "$D/none" || lockctl forget t/n/dies
    answers 204 DELETE "/v1/sessions/$session"
    within 60 eval 'lockctl jobs --check | grep "it died"'
    browse
    shows '>2 failed</h1>'
}

half_gone() {
    local left=$(ask GET "/v1/locks/t/gone$1" | grep -o '"remaining_ms":[0-9]*')
    ((10#0${left#*:} < $1 * 500))
}

@test "a holder is stuck when half of its lease has passed without a renewal" {
    http_start
    # On a slow machine the lease may end before the browser has loaded the page. In that
    # case try again with a longer TTL.
    for ttl in 16 64 256; do
        answers 201 POST "/v1/locks/t/gone$ttl" "{\"ttl_ms\":${ttl}000}"
        within "$ttl" half_gone "$ttl"
        browse
        shows 'Last run' && ! shows 'No sign of life' || break
    done
    shows '1 stuck</h1>'
    shows 'No sign of life from the holder'
}

@test "the page does not count a waiting standby as a problem" {
    http_start
    answers 201 POST /v1/locks/shop/leader '{"ttl_ms":600000,"host":"web1"}'
    waits_for shop/leader 1 '"host":"web2"'
    within 30 eval 'ask GET /v1/locks | grep web2'
    browse
    shows '>Everything is all right</h1>'
    shows '1 held, 1 waiting'
    shows 'waiting: a client on web2'
}

@test "without a trail the page does not say that all is right" {
    mkdir "$D/lock.db.trail"
    http_start
    within 30 eval 'ask GET /metrics | grep -x "holdfast_trail_ok 0"'
    HAS_ERRORS=1 browse
    shows '>Something is wrong</h1>'
    shows 'The trail cannot be written'
    shows 'No lock and no job is known'
}

# Puts the proxy tests/arbiter/meddle between the browser and the arbiter.
meddle() {
    mkdir "$D/instead"
    "$HF_SRC/tests/arbiter/meddle" "$port" "$D/instead" >"$D/port" 3>&- &
    pids+=($!)
    within 30 test -s "$D/port"
    port=$(<"$D/port") HAS_ERRORS=1
}

@test "the page reports an arbiter that hangs or gives no metrics" {
    http_start
    meddle
    : >"$D/instead/metrics"
    browse
    shows '>The arbiter does not answer</h1>'
    touch "$D/instead/hang"
    CLOCK= browse
    shows '>The arbiter does not answer</h1>'
}

@test "the page says that the state is unknown if there are no jobs or the store does not answer" {
    http_start
    browse
    shows '>Not everything is known</h1>'
    shows 'No job is known'
    lockrun --key t/k --expect-every 1s -- true
    lockctl jobs # waits until the trail has the run
    meddle
    touch "$D"/instead/{expected,locks}
    browse
    shows '<b class="unknown">unknown</b>'
    lacks "$D/dom" ' held,|>ok<'
}

@test "the page does not guess why a job is overdue, and prefers the newer of two records" {
    http_start
    run lockrun --key t/late -- sh -c \
        'lockctl forget t/late; sleep $(($(date +%s%3N) - $0 + 20))e-3; exit 3' "$(date +%s%3N)"
    run lockrun --key t/share --shared -- sh -c \
        'env -i PATH="$PATH" HOLDFAST_STORE="$HOLDFAST_STORE" lockrun --key t/share --shared true
        lockctl jobs; sleep 0.05; exit 4'
    [[ $status == 4 && $output == *' ok '* ]]
    lockctl jobs # waits until the trail has the run
    meddle
    late='"every_ms":1000,"age_ms":9000,"overdue":true'
    echo '{"jobs":[{"key":"t/moved","every_ms":1000,"age_ms":5},{"key":"t/moved",'$late'},
        {"key":"t/cold","tried_ms":1,'$late'},{"key":"t/step","every_ms":1000,"age_ms":-99000,"overdue":true},
        '"$(ask GET /v1/expected | grep -o '{"key[^}]*}')"']}' >"$D/instead/expected"
    browse
    shows '>2 overdue, 2 failed</h1>'
    shows 'but did not get the lock'
    shows 'dated in the future'
    : >"$D/instead/trail"
    browse
    shows 'Why is not known'
    lacks "$D/dom" 'did not get the lock'
}
