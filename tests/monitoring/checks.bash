# SPDX-License-Identifier: Apache-2.0
# Helpers for tests of the checks of the service. They ask the arbiter on $socket. Load this
# file after arbiter.bash.

# doctor_says LEVEL CHECK [REGEX]: wait until lockctl doctor prints such a line. Its output is
# in $D/doctor.
doctor_says() {
    local until=$((SECONDS + 90))
    while "$HF_SRC/tests/lib/all-checks" lockctl doctor --json --store="unix:$socket" >"$D/doctor" || :; do
        ! grep -E "^$1 +$2 .*${3-}" "$D/doctor" || return 0
        ((SECONDS < until)) || { cat "$D/doctor"; return 1; }
        sleep 0.5
    done
}

# reported LEVEL CHECK REGEX: like doctor_says, for a warning or a failure. The arbiter's
# metrics must also make the alert of that level fire, and the guide must list the check.
reported() {
    local -A alerts=([warning]=HoldfastCheckWarns [failure]=HoldfastCheckFailed)
    doctor_says "$@"
    grep -q "^|[^|]*\`$2\`" "$HF_SRC/docs/operations.md"
    cat >"$D/rules-test.yaml" <<END
rule_files: [$HF_SRC/arbiter/alerts.yaml]
tests:
- interval: 1m
  input_series:
$(ask GET /metrics | sed -En "s/^(holdfast_.*) (.*)/  - {series: '\1', values: \2+0x6}/p")
  promql_expr_test:
  - eval_time: 6m
    expr: count by (alertname) (ALERTS{alertstate="firing",check="$2"})
    exp_samples: [{labels: '{alertname="${alerts[$1]}"}', value: 1}]
END
    promtool test rules "$D/rules-test.yaml"
}

# servers_are LINE...: /health must list exactly these servers, as "NAME HEALTHY TEXT".
servers_are() {
    answers 200 GET /health >/dev/null
    python3 -c 'import json, sys
for server in json.load(sys.stdin)["servers"]:
    print(server["name"], server["healthy"], server["text"])' <"$D/body" |
        diff - <(printf '%s\n' "$@")
}

# make_ca DAYS: write $D/ca.pem. All certificates of a test have the key $D/key.pem.
make_ca() {
    [ -e "$D/key.pem" ] ||
        openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$D/key.pem"
    openssl req -x509 -key "$D/key.pem" -subj /CN=ca -days "$1" -out "$D/ca.pem"
}

# certify NAME DAYS: write $D/NAME.pem for a server or a client on this machine.
certify() {
    openssl req -x509 -key "$D/key.pem" -CA "$D/ca.pem" -CAkey "$D/key.pem" -subj "/CN=$1" \
        -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:localhost,IP:127.0.0.1 \
        -days "$2" -out "$D/$1.pem"
}
