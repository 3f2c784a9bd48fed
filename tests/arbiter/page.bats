#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the arbiter's web page in a real browser.
load arbiter
load force
load hosts

setup() {
    arbiter_setup
    command -v chromium >/dev/null || skip 'no chromium'
    export HOLDFAST_STORE=unix:$socket
}
teardown() { arbiter_teardown; }

# browse [#VIEW]: load the page and let its scripts run. The resulting DOM goes to $D/dom.
# The browser's console must be empty unless HAS_ERRORS is set.
browse() {
    HOME=$D timeout 100 chromium --headless --no-sandbox --disable-gpu \
        --user-data-dir="$D/browser" --enable-logging=stderr ${CLOCK---virtual-time-budget=3000} \
        --ignore-certificate-errors --dump-dom "${SITE:-http://localhost:$port}/$1" >"$D/all" 2>"$D/console" 3>&-
    sed -n '/<header/,/<noscript/p' "$D/all" | tee "$D/dom"
    [ -n "$HAS_ERRORS" ] || lacks "$D/console" 'CONSOLE'
}
shows() { grep -F -- "$1" "$D/dom" >/dev/null || { echo "no \"$1\""; return 1; }; }
# Print the keys in the table of jobs, in one line.
job_rows() { sed '/id="locks"/,$d' "$D/dom" | grep -oP 'class="key"[^>]*>\K[^<]*' | paste -sd ' '; }

@test "the page lists problems first, and shows runs, a timeline, force requests and freezes" {
    force_setup
    declared '{reserves: [pay/*], allow: [unix:0]}' >"$D/classes/pay.yaml"
    declared 'keep_output: true' >"$D/classes/told.yaml"
    http_start --config="$D/arbiter.yaml"
    answers 201 POST /v1/locks/shop/prod/migrate \
        '{"class":"advisory","ttl_ms":600000,"host":"<u>web1","program":"migrate.py","note":"<b>ask</b>"}'
    token=$(member token <"$D/body")
    as daemon lockctl force-release shop/prod/migrate --token "$token" --reason '<s>hangs'
    lockrun --key shop/prod/migrate --skip --expect-every 1s -- true
    lockrun --key a/fine -- true
    lockrun --key z/removed --expect-every 1s -- true
    lockrun --key m/failed -- true
    run lockrun --class told --key m/failed --output-on-failure -- sh -c 'printf "<em>disk\033 full"; exit 1'
    run lockrun --key m/retired -- false
    lockctl forget m/retired
    lockrun --key m/missing -- "$D/none" || lockctl forget m/missing
    lockctl freeze cold/ --until 1h --reason '<em>moving'
    run lockrun --class pay --key pay/secret --expect-every 1h -- false
    lockctl freeze pay/secret --until 1h --reason secret
    within 60 eval 'lockctl jobs --check | grep z/removed'
    within 30 eval 'ask GET /metrics | grep key=.pay/secret'
    lockctl jobs # waits until the trail has the runs
    browse '#key=m/failed'
    shows '>1 failed, 2 overdue, 1 hidden problem</h1>'
    [ "$(job_rows)" = 'm/failed shop/prod/migrate z/removed a/fine' ]
    shows 'its last run failed (exit 1)'
    shows '<pre>&lt;em&gt;disk\x1b full</pre>'
    shows 'never started'
    shows 'did not get the lock'
    shows '>&lt;u&gt;web1</a>'
    grep -E '<div class="lane"><i class="good"[^>]*left: 0%' "$D/dom"
    shows 'alice asks to force shop/prod/migrate free'
    shows 'cold/ is frozen until'
    shows 'The jobs of teams are hidden here'
    grep -E '<div class="chart"[^>]*><i class="good"[^>]*></i><i class="bad"' "$D/dom"
    lacks "$D/dom" 'secret|<[bus]>[ahw]|<em>'
    shows '&lt;b&gt;ask&lt;/b&gt;'
}

@test "L20: among 400 jobs the failed one is the first row, and filters find any job" {
    http_start
    curl -sf --unix-socket "$socket" -X PUT -d '{"every_ms":9000000}' \
        'http://arbiter/v1/expected/t/k[100-499]' >/dev/null
    ask POST /v1/not-started/z/backup '{"status":127,"host":"db1"}'
    browse
    [[ $(job_rows) == 'z/backup t/k100 '* ]]
    shows '>db1</a>'
    shows '300 more'
    browse '#search=K499&state=ok'
    [ "$(job_rows)" = t/k499 ]
    shows '>1 failed</h1>'
}

@test "the page names jobs and hosts for people, and leaves out the notifier's lock" {
    http_start
    ask POST /v1/not-started/local/unix:$UID/m/0/default/cron/clean '{"status":127,"host":"s1"}'
    answers 201 POST /v1/locks/local/holdfast:servers/notify '{"ttl_ms":600000}'
    lockctl freeze cold/ --until 1h --reason test
    browse
    [ "$(job_rows)" = 'clean on s1' ]
    lacks "$D/dom" 'unix:0|notify'
    [ -z "$(lockctl ls)" ]
}

@test "the page does not show the hash of a command line" {
    http_start
    run lockrun --class=batch -- false -pswordfish
    browse
    shows false
    sed 's/<[^>]*>//g' "$D/dom" >"$D/text"
    lacks "$D/text" 'line-[0-9a-f]'
}

@test "the jobs of the fleet come before hundreds of the hosts' own" {
    http_start
    curl -sf --unix-socket "$socket" -X PUT -d '{"every_ms":9000000}' \
        "http://arbiter/v1/expected/local/unix:$UID/k[100-299]" http://arbiter/v1/expected/shop/backup >/dev/null
    browse
    [[ $(job_rows) == 'shop/backup k100 on '* ]]
    shows '100 more'
}

@test "L24: the page names a dead server" {
    echo 'arbiters: [127.0.0.1:1, localhost:2]' >"$D/arbiter.yaml"
    http_start --config="$D/arbiter.yaml" --address=127.0.0.1:1
    within 60 eval 'ask GET /health | grep "the arbiter does not answer"'
    browse
    shows '>The service needs attention</h1>'
    shows 'localhost</b> the arbiter does not answer'
}

@test "a colleague reads the page through examples/nginx.conf, and only with a password" {
    PATH=$PATH:/usr/sbin
    command -v nginx >/dev/null || skip 'no nginx'
    declared '{reserves: [t/*], allow: [unix:'$UID'], keep_output: all}' >"$D/classes/team.yaml"
    hosts_start page
    mkdir "$D/policy" && cp -r "$D/classes" "$D/policy/classes.d"
    echo 'readers: [cert:page]' >"$D/policy/settings.yaml"
    lockctl policy apply "$D/policy"
    cp "$D/page.pem" "$D/holdfast-reader.pem"
    run lockrun --class=team --key=t/pay -c 'echo salary; false'
    ask POST /v1/not-started/t/backup '{"class":"team","status":127,"host":"db1"}'
    ask POST /v1/not-started/t/other '{"class":"team","status":127,"host":"db2"}'
    front=$(free_port)
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost \
        -keyout "$D/holdfast.key" -out "$D/holdfast.crt" 2>/dev/null
    echo "reader:$(openssl passwd -6 word)" >"$D/holdfast.htpasswd"
    {
        echo "daemon off; master_process off; pid $D/nginx.pid; events {} http { access_log off;"
        printf "%s_temp_path $D/temp;\n" client_body proxy fastcgi uwsgi scgi
        sed "s,/etc/nginx,$D,; s/s1:7420/localhost:$port/; s/listen 443/listen 127.0.0.1:$front/" "$HF_SRC/examples/nginx.conf"
        echo '}'
    } >"$D/nginx.conf"
    nginx -e stderr -c "$D/nginx.conf" 3>&- &
    pids+=($!)
    status_is() { [ "$(curl -sk -o /dev/null -w '%{http_code}' "${@:3}" "https://localhost:$front$2")" = "$1" ]; }
    within 30 status_is 401 /v1/jobs
    status_is 401 / -u reader:wrong
    status_is 200 /v1/jobs -u reader:word -H 'Host: locks.example.org'
    status_is 403 /v1/expected/t/backup -u reader:word -X DELETE
    SITE=https://reader:word@localhost:$front browse '#host=db1'
    [ "$(job_rows)" = t/backup ]
    SITE=https://reader:word@localhost:$front browse '#key=t/pay'
    shows '>3 failed</h1>'
    shows 'The last run took up to'
    lacks "$D/dom" salary
}

half_gone() {
    local left=$(ask GET "/v1/locks/t/gone$1" | grep -o '"remaining_ms":[0-9]*')
    ((10#0${left#*:} < $1 * 500))
}

@test "the page marks a holder when half of its lease has passed without a renewal" {
    http_start
    # On a slow machine the lease may end before the browser has loaded the page. In that
    # case try again with a longer TTL.
    for ttl in 16 64 256; do
        answers 201 POST "/v1/locks/t/gone$ttl" "{\"ttl_ms\":${ttl}000}"
        within "$ttl" half_gone "$ttl"
        browse
        ! shows 'No sign of life' || break
    done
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
    grep -E '>waiting</td><td><a[^>]*>web2<' "$D/dom"
}

@test "without a trail the page does not say that all is right" {
    mkdir "$D/lock.db.trail"
    http_start
    within 30 eval 'ask GET /metrics | grep -x "holdfast_trail_ok 0"'
    HAS_ERRORS=1 browse
    shows '>The service needs attention</h1>'
    shows 'the history cannot be written'
}

# Puts the proxy tests/arbiter/page-proxy between the browser and the arbiter.
start_proxy() {
    mkdir "$D/instead"
    "$HF_SRC/tests/arbiter/page-proxy" "$port" "$D/instead" >"$D/port" 3>&- &
    pids+=($!)
    within 30 test -s "$D/port"
    port=$(<"$D/port") HAS_ERRORS=1
}

@test "the page reports an arbiter that hangs or gives no answer" {
    http_start
    start_proxy
    : >"$D/instead/health"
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
    start_proxy
    touch "$D"/instead/{jobs,locks}
    browse
    shows '>Not everything is known</h1>'
    shows 'Jobs are not known'
    lacks "$D/dom" ' held,|>ok<'
}
