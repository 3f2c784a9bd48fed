#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the arbiter's endpoints for monitoring: health, readiness and metrics.
load arbiter

setup() { arbiter_setup; }
teardown() { arbiter_teardown; }

metrics() { answers 200 GET /metrics | "$BATS_TEST_DIRNAME/metrics" >"$D/metrics"; }
has() { metrics && grep -qxF -- "$1" "$D/metrics"; }

@test "the metrics can be parsed, and count what has happened" {
    arbiter_start
    answers 201 POST /v1/locks/a/b/c
    answers 409 POST /v1/locks/a/b/c
    answers 409 POST /v1/locks/a/b/c
    answers 404 GET /v1/nothing
    within 10 has 'holdfast_holds 1'
    cat "$D/metrics"
    grep -xF 'holdfast_requests_total{request="acquire",code="201"} 1' "$D/metrics"
    grep -xF 'holdfast_requests_total{request="acquire",code="409"} 2' "$D/metrics"
    grep -xF 'holdfast_requests_total{request="other",code="404"} 1' "$D/metrics"
    grep -xF 'holdfast_request_seconds_count{request="acquire"} 3' "$D/metrics"
    grep -xF 'holdfast_waiters 0' "$D/metrics"
    grep -xF 'holdfast_ready 1' "$D/metrics"
    grep -E '^holdfast_store_commits_total [1-9]' "$D/metrics"
    waits_for a/b/c 1
    within 10 has 'holdfast_waiters 1'
}

@test "an arbiter with a sealed store is alive but not ready, until the epoch is advanced" {
    local revision
    arbiter_start
    within 10 answers 200 GET /readyz
    answers 201 POST /v1/locks/a/b/c '{"ttl_ms":600000}'
    revision=$(ask GET /v1/epoch | sed -n 's/.*"record_revision":\([0-9]*\).*/\1/p')
    # Advance the epoch. The request waits until the existing leases have ended. Meanwhile
    # the store is sealed.
    curl -s --unix-socket "$socket" http://x/v1/epoch \
        -d "{\"record_revision\":$revision,\"why\":\"test\"}" >"$D/advance" 3>&- &
    pids+=("$!")
    answers 200 GET /healthz
    within 10 says_sealed
    answers 503 GET /readyz
    within 10 has 'holdfast_sealed 1'
    grep -xF 'holdfast_ready 0' "$D/metrics"
    logged 'the store is sealed'
}

says_sealed() { ask GET /readyz | grep -qx 'not ready: the store is sealed.*'; }

@test "pages can only be read, and not by other web sites" {
    arbiter_start
    answers 405 POST /metrics
    answers 200 GET /metrics '' -I
    answers 200 GET /v1/locks '' -H 'Host: localhost:8080' -H 'Origin: http://localhost:8080'
    answers 421 GET /v1/locks '' -H 'Origin: http://example.org'
    answers 421 POST /v1/locks/a/b/c '' -H 'Host: localhost:8080' -H 'Origin: null'
    answers 421 GET /v1/locks '' -H 'Host: example.org'
    answers 421 GET /v1/locks '' -H 'Host: 127.example.org'
    answers 200 GET /v1/locks '' -H 'Host: 127.0.0.1:8080'
}
