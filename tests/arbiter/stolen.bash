# SPDX-License-Identifier: Apache-2.0
# Checks what SECURITY.md promises if the credentials of a host are stolen. The thief has
# the certificate of web3. Loaded by arbiter/stolen.bats and etcd/stolen.bats, each of which
# defines `serve` for its store.

stolen_setup() {
    cd "$D"
    export HOLDFAST_STORE=unix:$socket HOLDFAST_RULES=$D/rules
    echo '{}' >arbiter.yaml
    declared '{allow: [cert:web1], reserves: [pay/*]}' >classes/pay.yaml
    declared '{ttl: {default: 20s, max: 20s}, reserves: [brief/*]}' >classes/brief.yaml
    foreign_ca
    certificate web1 web1
    certificate web3 web3
    serve
}

# member NAME FILE: print the first string member NAME of the JSON in FILE.
member() { grep -o "\"$1\":\"[^\"]*" "$2" | sed -n '1s/.*"//p'; }
# thief STATUS METHOD PATH [BODY]: send a request with the stolen certificate. The answer
# must have STATUS.
thief() { gets "$1" web3 "/v1/$3" -X "$2" ${4:+-d "$4"}; }
# Prints all lock records without their ages and remaining times, which change by
# themselves.
records() { ask GET /v1/locks | sed -E 's/"(age|remaining)_ms":-?[0-9]+//g'; }

others_holds() {
    local key mode token grant session own before
    gets 201 web1 /v1/locks/t/exclusive -d '{"ttl_ms":600000}'
    gets 201 web1 /v1/locks/t/shared -d '{"ttl_ms":600000,"mode":"shared"}'
    waits_for t/exclusive 7 '"ttl_ms":600000'
    pids+=($!)
    within 60 has_metric 'holdfast_waiters 1'
    thief 200 POST sessions '{"ttl_ms":600000}' >own
    own=$(member session own)
    before=$(records)

    for mode in exclusive shared; do
        key=t/$mode
        thief 200 GET locks/$key >seen
        token=$(member token seen) grant=$(member grant seen) session=$(member session seen)
        for as in '' "&session=$session" "&session=$own" "&session=${session:0:16}${own:16}"; do
            thief 412 DELETE "locks/$key?token=$token&grant=$grant&mode=$mode&last=true$as"
        done
        for as in "$session" "${session:0:16}${own:16}"; do
            thief 410 PUT "sessions/$as"
            thief 410 DELETE "sessions/$as"
            thief 410 POST locks/t/other "{\"session\":\"$as\"}"
        done
        hold="\"token\":\"$token\",\"grant\":\"$grant\",\"mode\":\"$mode\""
        thief 200 PUT "sessions/$own" "{\"holds\":[{\"key\":\"$key\",$hold}]}" >renewed
        lacks renewed '"stands":true'
        thief 409 POST locks/$key "{\"grant\":\"$grant\"}"
        thief 403 POST force/$key "{\"token\":\"$token\",\"reason\":\"mine\"}"
    done
    # Try to cancel another client's wait. A wait is identified by a grant id that its
    # client has chosen. Try both the id that the thief sees in the arbiter's answer, and
    # the real id.
    thief 200 GET locks/t/exclusive | grep -o '"kind":"waiter".*' >seen
    for grant in "$(member grant seen)" "$(printf %032d 7)"; do
        https web3 "/v1/locks/t/exclusive?grant=$grant" -X DELETE
        thief 204 PUT withdrawn/t/exclusive "{\"grant\":\"$grant\"}"
    done
    thief 410 DELETE "sessions/$(member session seen)"
    diff <(echo "$before") <(echo "$(records)")
}

# Prints a well-formed example of each request in request.def. The columns are: the status
# that the thief must get, the method, the route, the path and the body.
requests() {
    local session=$1 hold=$2 key="\"public_key\":\"$(printf %0130d 7)\""
    cat <<END
200 GET classes/CLASS classes/batch
200 GET classes classes
200 POST sessions sessions {}
200 PUT sessions/SESSION sessions/$session
403 POST locks/KEY locks/pay/secret {}
403 POST locks/KEY locks/pay/secret {"class":"pay"}
403 POST locks/KEY locks/local/cert:web1/h/0/job {}
412 DELETE locks/KEY locks/pay/secret?token=1
204 PUT withdrawn/KEY withdrawn/pay/secret {"grant":"$(printf %032d 7)"}
403 POST not-started/KEY not-started/pay/secret {}
403 PUT expected/KEY expected/pay/secret {"every_ms":1000,"succeeded":true}
403 DELETE expected/KEY expected/pay/secret
200 GET jobs jobs
200 GET jobs jobs?search=secret
204 PUT crontabs crontabs {"host":"web1","parts":1,"zone":"0+0"}
200 GET crontabs crontabs
403 GET outputs/KEY outputs/pay/secret
403 PUT outputs/KEY outputs/pay/secret {"token":"1","output":"mine"}
403 POST force/KEY force/t/own {"token":"1","reason":"mine"}
403 PUT force/KEY force/t/own {"id":"00000000"}
200 GET force force?all=true
200 GET risk risk
200 GET locks locks?limit=1
200 GET locks locks?ended=true
403 GET locks/KEY locks/pay/secret
200 GET events events?after=1&until=2&not_started=true
200 GET trail trail
200 GET trail trail?last=5
403 GET trail trail?prefix=pay/secret&whole=true
403 GET trail trail?prefix=pay/s
200 GET epoch epoch
403 POST epoch epoch {}
$map_status GET map map
403 PUT map map {"record_revision":1,"ids":"$(printf %016d 0)"}
403 GET job-records job-records
403 PUT job-records job-records {"copies":[{"key":"t/own"}]}
403 PUT freezes freezes {"prefix":"t/","until_ms":$(($(date +%s) + 3600))000,"why":"mine"}
403 DELETE freezes freezes?prefix=t/
200 GET freezes freezes
200 GET quotas quotas
403 PUT policy policy
403 POST policy-checks policy-checks {}
403 PUT copier copier
403 PUT notifier notifier
403 PUT notify-log/KEY notify-log/t/k
403 GET notify-log/KEY notify-log/t/k
403 POST revocations revocations {"identity":"cert:web1"}
403 POST join-tokens join-tokens {"names":"*","uses":1,"ttl_ms":60000}
403 DELETE join-tokens join-tokens?id=000000000000
403 GET join-tokens join-tokens
404 POST enrollments enrollments {"join_secret":"$(printf %032d 7)","name":"web9",$key}
200 PUT enrollments enrollments {$key}
403 PUT hosts hosts {"name":"web9",$key,"issued_ms":1,"expires_ms":2}
403 GET hosts hosts
204 DELETE sessions/SESSION sessions/$session
END
}

# each_request STATUS: send every kind of request as the thief, and check each answer. Then
# revoke the certificate, and check that all requests are refused. STATUS is the HTTP status
# to expect for GET /v1/map, which differs because only an arbiter on etcd supports it.
each_request() {
    local map_status=$1 status method row path body
    gets 204 web1 /v1/not-started/pay/secret -d '{"class":"pay"}'
    https web1 /v1/expected/pay/secret -X PUT -d '{"class":"pay","every_ms":60000}'
    ask GET /v1/jobs | grep pay/secret
    gets 201 web1 /v1/locks/pay/secret -d '{"class":"pay","ttl_ms":600000}'
    thief 201 POST locks/t/own '{"ttl_ms":600000}' >own
    lockctl history pay/secret | grep cert:web1
    requests "$(member session own)" "\"token\":\"$(member token own)\"" >requests
    diff <(cut -d' ' -f2,3 requests | sort -u) <(sed -n \
        's/^HF_REQUEST([^"]*"\([A-Z]\+\)", "\([^"]*\)".*/\1 \2/p' "$HF_SRC/src/api/request.def" | sort)
    while read -r status method row path body; do
        thief "$status" "$method" "$path" "$body" >answer || { echo "$path"; cat answer; false; }
        lacks answer 'secret|"cert:web1"'
    done <requests
    revoke web3
    while read -r status method row path body; do
        thief 403 "$method" "$path" "$body" | grep 'was revoked'
    done <requests
}

longer_lease() {
    thief 400 POST locks/brief/k '{"class":"brief","ttl_ms":600000}'
    thief 200 POST sessions '{"ttl_ms":600000}' >long
    thief 200 POST sessions '{"ttl_ms":20000}' >short
    local long=$(member session long) short=$(member session short)
    thief 400 POST locks/brief/k "{\"class\":\"brief\",\"session\":\"$long\"}" | grep 'longer TTL'
    thief 410 POST locks/brief/k "{\"class\":\"brief\",\"session\":\"${long:0:16}${short:16:2}${long:18}\"}"
    thief 201 POST locks/t/k "{\"session\":\"$long\"}"
    thief 201 POST locks/brief/k '{"class":"brief"}'
}

borrowed_grant() {
    local view
    gets 201 web1 /v1/locks/t/k -d '{"ttl_ms":600000}' >theirs
    gets 204 web1 "/v1/sessions/$(member session theirs)" -X DELETE
    thief 201 POST locks/t/k '{"grant":"'"$(member grant theirs)"'",
        "ttl_ms":600000,"host":"web1\nroot \u001b[2J\u202e",
        "program":"\u009b2J\r","note":"\u001b]0;x\u0007\ncert:web1"}' >own
    records | grep -o '"kind":"hold".*' >held
    [ "$(member grant held)" = "$(member grant own)" ]
    [ "$(member grant held)" != "$(member grant theirs)" ]
    for view in ls 'show t/k' 'history t/k' jobs; do
        lockctl $view | tee shown
        lacks shown $'[\e\r\a]|\u009b|\u202e|^root|^cert:web1'
    done
}

what_is_left() {
    thief 201 POST locks/t/k '{"ttl_ms":600000}'
    gets 204 web1 /v1/not-started/t/other -d '{}'
    exits 0 'did you mean cert:web3?' revoke wbe3
    exits 64 'not the exact name' revoke 'web*' --dry-run
    exits 0 'holds and waits: 0' revoke web1 --dry-run
    [[ $output != *spelling* ]]
    exits 0 'would be revoked' revoke web3 --dry-run
    exits 0 '"dry_run":true,"holds_and_waits":1}' revoke web3 --dry-run --json
    thief 200 GET locks
    exits 0 'holds and waits: 1' revoke web3
    thief 403 GET locks
}

hidden_past() {
    declared 'allow: [cert:web1]' >classes/pay.yaml
    lockctl policy apply
    declared 'allow: [cert:secret]' >classes/pay.yaml
    lockctl policy apply
    within 60 eval 'ask GET /v1/trail | grep cert:secret'
    thief 200 GET trail >answer
    ask GET '/v1/events?after=1&not_started=true' | grep cert:secret
    thief 200 GET 'events?after=1&until=2&not_started=true' >>answer
    thief 200 GET classes >>answer
    lacks answer secret
}
