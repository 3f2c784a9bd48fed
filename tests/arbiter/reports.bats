#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockctl report` with and without an arbiter, the related metrics, and the alert
# rules.
load arbiter
load ../cli/cron
load force
load reports

setup() {
    arbiter_setup
    export HOLDFAST_STORE=$D/local.db HOLDFAST_CLASSES=$D/classes
    rules=$HF_SRC/arbiter/alerts.yaml
}
teardown() { arbiter_teardown; }

serve() {
    unset HOLDFAST_STORE HOLDFAST_CLASSES
    arbiter_start "$@"
    export HOLDFAST_STORE=unix:$socket
}
# waiver CLASS DATE [WHY [LINE...]]: write a class file with a waiver that expires on DATE,
# and with any further LINEs. A waiver lets a class with "purpose: correctness" do without a
# fence.
waiver() {
    declared 'purpose: correctness' "waiver: {owner: ops, expires: $2, why: '${3:-NFS}'}" \
        "${@:4}" >"$D/classes/$1.yaml"
}
# locks NAMESPACE CLASS: take 12 keys in NAMESPACE.
locks() { curl -fsS --unix-socket "$socket" "http://a/v1/locks/$1/[1-12]" -d "{\"class\":\"$2\"}"; }

@test "a class with purpose: correctness needs a fence or a complete waiver" {
    lints() {
        echo "{$1}" >"$D/classes/a.yaml"
        lockctl class lint
    }
    local c='purpose: correctness'
    exits 0 ok lints "$c, enforcement: fenced, quorum_loss: closed"
    exits 78 'a.yaml:1:11: purpose: a lock alone' lints "$c"
    exits 78 'a.yaml:1:11:' lockctl report risk
    exits 78 'remove it' lints 'waiver: {owner: a}'
    exits 78 'takes a mapping' lints "$c, waiver: yes"
    exits 78 'needs owner, expires and why' lints "$c, waiver: {owner: a, expires: 2030-01-01}"
    exits 78 'takes a date' lints "$c, waiver: {owner: a, why: b, expires: 2030-02-29}"
    exits 78 '1 to 48 bytes' lints "$c, waiver: {owner: ' '}"
    exits 78 '1 to 48 bytes' lints "$c, waiver: {owner: $(printf %049d 0)}"
    exits 78 'no directory' lockctl report risk --classes="$D/none"
}

@test "risk lists overdue waivers first, and their jobs still run" {
    declared '{purpose: correctness, enforcement: fenced}' >"$D/classes/safe.yaml"
    exits 0 'No class has a waiver' lockctl report risk
    waiver a 2099-12-31
    exits 0 'days left' lockctl report risk
    waiver z 2001-01-01
    for step in : serve; do
        $step
        exits 1 'days overdue' lockctl report risk
        reports '[(r["class"], r["owner"], r["why"], r["overdue"]) for r in risks]
            == [("z", "ops", "NFS", True), ("a", "ops", "NFS", False)]' report risk
        lockrun --class=z -- true
    done
    exits 0 'holdfast_waiver_expires_seconds{class="z"} 978393600' ask GET /metrics
}

@test "waits, holds and keys are counted on one machine" {
    counts_a_queue
}

@test "waits, holds and keys are counted through an arbiter" {
    serve
    counts_a_queue
    answers 201 POST /v1/locks/t/n/hot
    exits 75 '' lockrun --key=t/n/hot -n -- true
    within 30 answers 409 POST /v1/locks/t/n/hot "$(printf '{"wait_ms":1,"grant":"%032d"}' 1)"
    exits 0 $'{outcome="granted"} 2\nholdfast_waits_total{outcome="timeout"} 1\n' ask GET /metrics
}

@test "reports and metrics do not give reserved keys away" {
    [ "$(id -u)" = 0 ] || skip 'needs other users'
    chmod 755 "$D"
    waiver pay 2099-01-01 secret 'allow: [unix:root]' 'reserves: [secret/*]'
    declared 'tier: entity' >"$D/classes/rows.yaml"
    serve
    locks secret/n pay
    locks t/n default
    locks t/rows rows
    exits 0 secret/n lockctl report all --keys=1
    exits 0 'do not name you' as nobody lockctl report all --keys=1
    [[ $output != *secret* ]]
    # The arbiter counts grants in their order, so the keys of t/rows come before this one.
    lockrun --key=t/n/last -- true
    within 30 eval "ask GET /metrics | grep -F '{namespace=\"t/n\"} 13'"
    [ "$(ask GET /metrics | sed -n 's/^holdfast_namespace_keys//p' | sort)" = \
        $'{namespace="class pay"} 12\n{namespace="t/n"} 13' ]
}

@test "reports escape the texts that come from clients and class files" {
    waiver a 2099-01-01 '</td><script>x</script>'
    serve
    local who='"host":"<img src=x>&\"","program":"\u001b[2J\u202e"'
    answers 201 POST /v1/locks/t/n/k "{$who}"
    waits_for t/n/k 1 "$who"
    pids+=("$!")
    within 60 reports 'total["waited_ms"] > 0' report contention
    exits 0 '\x1b[2J\u202e on <img' lockctl report contention
    lockctl report all --keys=1 --html >"$D/page"
    python3 - "$D/page" <<'END'
import sys, xml.etree.ElementTree as tree
page = tree.parse(sys.argv[1])
cells = [cell.text for cell in page.iter("td")]
assert cells.count(r'\x1b[2J\u202e on <img src=x>&"') == 3, cells
assert "</td><script>x</script>" in cells
assert not any(e.tag == "script" or e.get("src") or e.get("href") for e in page.iter())
tops = [max(int(bar.get("height")) for bar in plot.iter("rect")) for plot in page.iter("svg")]
assert len(tops) == 2 and all(0 < top <= 100 for top in tops), tops
END
    exits 64 'either --json or --html' lockctl report all --json --html
}

@test "the example in the manual works as printed" {
    mkdir "$D/empty"
    cd "$D/empty"
    recipe holdfast-reports.7 'lockctl report all' >"$D/example"
    D=$PWD exits 0 'days overdue' in_cron <"$D/example"
    grep -E '^shop/invoices +25 +25 ' <<<"$output"
    grep -q '<svg' locks.html
}

@test "promtool accepts the alert rules, and each fires when it should" {
    command -v promtool >/dev/null || skip 'no promtool'
    promtool check rules --lint-fatal "$rules"
    recipe holdfast-reports.7 'rule_files' |
        sed "s|/usr/share/holdfast/alerts.yaml|$rules|" >"$D/prometheus.yml"
    exits 0 'rules found' promtool check config "$D/prometheus.yml"
    promtool test rules "$BATS_TEST_DIRNAME/alerts.yaml"
    diff <(grep -o 'Holdfast[A-Z]\w*' "$rules" | sort) \
        <(grep -o 'Holdfast[A-Z]\w*' "$BATS_TEST_DIRNAME/alerts.yaml" | sort -u)
}

@test "arbiter and lockaudit export every metric and label that the alert rules select" {
    waiver a 2099-01-01
    echo 'oidc: {issuer: "https://127.0.0.1:1", client: a}' >"$D/arbiter.yaml"
    arbiter_start --config="$D/arbiter.yaml" --listen="unix:$socket,https:127.0.0.1:$(free_port)"
    locks t/n default
    answers 410 PUT "/v1/sessions/$(printf %032d 1)"
    answers 200 PUT /v1/expected/t/n/k '{"every_ms":1000}'
    ask POST /v1/not-started/t/n/failed '{"status":127}'
    for state in failed overdue; do
        within 30 eval "ask GET /metrics | grep '^holdfast_job_failures.*state=.$state'"
    done
    lockaudit tail --once --store="unix:$socket" --sink="$D/trail.db" --metrics="$D/audit"
    cat "$D/audit" >>"$D/body"
    python3 - "$rules" "$D/body" <<'END'
import re, sys
rules, metrics = (open(path).read() for path in sys.argv[1:])
selectors = re.findall(r"(holdfast_\w+)(\{.*?\})?", rules)
assert selectors
for name, labels in selectors:
    assert re.search(f"^{name}[ {{]", metrics, re.M), name
    for label, value in re.findall(r'(\w+)=~?"(.*?)"', labels):
        # Prometheus itself adds the label "job". There is no series with a status 5xx,
        # because no request has failed in this test.
        if value in ("removed|conflict", "slow"):
            # These states take long. holdfast_jobs has a series for every state.
            for state in value.split("|"):
                assert f'holdfast_jobs{{state="{state}"}}' in metrics, state
        elif label != "job" and value != "5..":
            assert re.search(f'^{name}.*{label}="({value})"', metrics, re.M), (name, label)
END
    ! command -v promtool >/dev/null || promtool check metrics <"$D/body"
}
