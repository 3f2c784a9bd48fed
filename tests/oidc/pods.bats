#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the service-account tokens of Kubernetes as identities. The suite "pods" uses real
# pods.
load ../arbiter/arbiter
load ../arbiter/hosts
load ../lib/recipe
load oidc

POD=kubernetes:prod/shop/backup

setup() {
    oidc_setup
    unset SSL_CERT_FILE
    export HOLDFAST_RULES=$D/rules
    setting=$(recipe arbiter.8 'kubernetes:' |
        sed "s,https://api.prod.example.org:6443,$provider,; s,/etc/holdfast/prod-ca.pem,$D/tls.pem,")
}
teardown() {
    touch "$D/end"
    arbiter_teardown
}

sign() { "$HF_SRC/tests/oidc/issuer" sign "$provider" "$@"; }

start() {
    issuer_start
    serve "$setting"
    within 30 logged 'got the keys'
    sign one >token
    openssl x509 -in tls/authority.pem -out ca.pem
    printf '%s\n' "store: https://localhost:$port" "ca: $D/ca.pem" "token_file: $D/token" >pod.yaml
}

# gets STATUS TEXT TOKEN PATH [CURL-OPTION...]: send a request with this bearer token. The
# answer must have STATUS and contain TEXT.
gets() {
    run curl -s -w ' %{http_code}' --cacert ca.pem -H "Authorization: Bearer $3" \
        "https://localhost:$port/v1/$4" "${@:5}"
    echo "$output"
    [[ $output == *"$2"*" $1" ]]
}

@test "a pod is its service account, is shown with its name, and is never an operator" {
    declared 'allow: [kubernetes:prod/shop/*]' >classes/shop.yaml
    start
    exits 0 "$POD ($(hostname))" on pod lockrun --class=shop --key=t/k -- lockctl ls
    [[ $output != *root* ]]
    exits 77 'is a pod' on pod lockctl freeze t/ --until=1h --reason=test
    exits 77 'is a pod' on pod lockctl host ls
    sign one '{"sub": "system:serviceaccount:mail:backup"}' >token
    exits 77 'not among those who may lock' on pod lockrun --class=shop --key=t/k -- true
    rm token
    exits 78 'cannot read the token_file' on pod lockctl ls
}

@test "a token of another audience, issuer, algorithm, key or namespace is refused" {
    start
    while IFS='|' read -r text key claims; do
        gets 401 "$text" "$(sign "$key" "$claims")" locks
    done <<'END'
another audience|one|{"aud": ["https://kubernetes.default.svc"]}
its issuer is not|one|{"iss": "https://other"}
algorithm|one|{"alg": "none"}
algorithm|one|{"alg": "HS256"}
algorithm|one|{"alg": "RS512"}
signature|two|{"kid": "one"}
expired|one|{"exp": 1000}
no expiry|one|{"exp": null}
namespace|one|{"sub": "system:serviceaccount:sho:backup"}
namespace|one|{"sub": "system:serviceaccount:default:backup"}
not that of a service account|one|{"sub": "system:node:shop:backup"}
invalid|one|{"sub": "system:serviceaccount:shop:a unix:0"}
invalid|one|{"sub": "system:serviceaccount:shop"}
END
    gets 503 'does not have the key' "$(sign two)" locks
    gets 400 'may not send' "$(<token)" locks -H 'X-Forwarded-Client-Cert: Cert="x"'
    # A valid token in one request must not count for the next request on the same
    # connection.
    request=(-s -o /dev/null -w '%{http_code} %{num_connects},' --cacert ca.pem
        "https://localhost:$port/v1/locks")
    for second in 'Authorization: Bearer x' 'X: y'; do
        [ "$(curl "${request[@]}" -H "Authorization: Bearer $(<token)" \
            --next "${request[@]}" -H "$second")" = '200 1,401 0,' ]
    done
}

@test "without the issuer's keys a job goes on and ends, but no token is taken on trust" {
    start
    on pod lockrun --key=t/job --ttl=15s --grace=1s -- \
        sh -c 'touch up; until [ -e end ]; do sleep 0.1; done' 3>&- &
    job=$!
    within 30 test -e up
    gets 201 '' "$(<token)" locks/t/open -d '{"ttl_ms":600000}'
    open=$output
    issuer_stop
    arbiter_stop
    serve "$setting"
    within 60 eval 'ask GET /metrics | grep -q "request=\"renew\",code=\"200\""'
    gets 503 'does not have the key' "$(<token)" locks/t/new -d '{}'
    gets 503 'does not have the key' "$(<token)" locks

    # Without the issuer's public keys, the arbiter cannot tell a forged token from a real
    # one. An attacker may also have read the id of the session earlier. Without the
    # session's secret, the attacker must still be unable to end the session or its hold.
    forged=$(sign two) guess=$(printf %032d 7)
    ask GET /v1/locks/t/job >hold
    session=$(member session <hold)
    hold="locks/t/job?token=$(member token <hold)&grant=$(member grant <hold)"
    gets 410 '' "$forged" "sessions/$session?secret=$guess" -X DELETE
    gets 412 '' "$forged" "$hold&session=$session&secret=$guess" -X DELETE
    [[ $output != *"$POD"* ]]
    gets 503 'needs a session' "$forged" "$hold&secret=$guess" -X DELETE
    gets 503 'needs a session' "$forged" "sessions/$(member session <<<"$open")" -X DELETE

    touch end
    wait $job
    answers 201 POST /v1/locks/t/job
}

@test "a token with an unknown key renews no session while the issuer answers" {
    start
    secret="{\"secret\":\"$(printf %032d 9)\"}"
    gets 201 '' "$(<token)" locks/t/k -d "$secret"
    renewal=("sessions/$(member session <<<"$output")" -X PUT -d "$secret")
    gets 200 '' "$(<token)" "${renewal[@]}"
    gets 503 'does not have the key' "$(sign two)" "${renewal[@]}"
}

@test "settings that would admit too much are refused" {
    checks() {
        printf '%s\n' "$@" >arbiter.yaml
        arbiter --check --config=arbiter.yaml --classes="$D/classes"
    }
    good='{issuer: "https://a", namespaces: [a]}'
    exits 0 ok checks "kubernetes: {a: $good}"
    exits 78 'list of namespaces' checks 'kubernetes: {a: {issuer: "https://a"}}'
    exits 78 'list of namespaces' checks 'kubernetes: {a: {issuer: "https://a", namespaces: ["*"]}}'
    exits 78 'with https://' checks 'kubernetes: {a: {issuer: "https://a", keys: "http://a"}}'
    exits 78 'issuer of its own' checks "kubernetes: {a: $good, b: $good}"
    exits 78 'issuer of its own' checks "kubernetes: {a: $good}" 'oidc: {issuer: "https://a", client: a}'
    exits 78 'an identity is' checks "persons: {alice: [$POD]}"
    declared "operators: [$POD]" >classes/a.yaml
    exits 78 'a.yaml:1:' checks "kubernetes: {a: $good}"
}

@test "lockrun names the helper that it lacks" {
    mkdir alone
    cp "$(command -v lockrun)" alone/lockrun-copy
    exits 69 '/lockrun-copy-https, which is missing' \
        alone/lockrun-copy --store=https://localhost:1 --key=t/k -- true
}
