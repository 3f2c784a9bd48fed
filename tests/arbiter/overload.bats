#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests an arbiter with too many clients. It must refuse new locks, and keep existing locks
# safe.
load arbiter

setup() { arbiter_setup; }
teardown() { arbiter_teardown; }

value() { sed -n "s/.*\"$1\":\"\([^\"]*\)\".*/\1/p" "$D/body"; }
has_metric() { ask GET /metrics | grep -qxF -- "$1"; }

# Prints how many acquire requests the arbiter has answered with 202, "still waiting".
still_waiting() {
    ask GET /metrics | sed -n 's/^holdfast_requests_total{request="acquire",code="202"} //p'
}

@test "with too many operations new locks are refused, renewals and releases are not" {
    local session token grant waiting i
    arbiter_start --operations=3
    answers 201 POST /v1/locks/a/b/c
    session=$(value session) token=$(value token) grant=$(value grant)
    for i in 1 2 3; do waits_for a/b/c $i; done
    within 10 has_metric 'holdfast_waiters 3'
    answers 503 POST /v1/locks/a/b/other
    grep -F 'overloaded' "$D/body"
    grep -iE '^Retry-After: [1-8].?$' "$D/headers"
    answers 503 POST /v1/sessions
    has_metric 'holdfast_refused_total{reason="full"} 2'
    has_metric 'holdfast_overloaded 1'
    # A client that is already in the queue may repeat its request, which replaces the
    # earlier one.
    waiting=$(still_waiting)
    waits_for a/b/c 2
    within 10 eval '[ "$(still_waiting)" -gt "$waiting" ]'
    has_metric 'holdfast_requests_total{request="acquire",code="503"} 1'
    answers 200 PUT "/v1/sessions/$session" \
        "{\"holds\":[{\"key\":\"a/b/c\",\"token\":\"$token\",\"grant\":\"$grant\"}]}"
    grep -F '"stands":true' "$D/body"
    answers 204 DELETE "/v1/locks/a/b/c?token=$token&grant=$grant&session=$session&last=true"
}

# idle COUNT: connect COUNT clients that then do nothing.
idle() {
    mkfifo "$D/end"
    "$BATS_TEST_DIRNAME/idle" "$socket" "$1" <"$D/end" >"$D/idle" 3>&- &
    idle_pid=$!
    pids+=("$idle_pid")
    exec 4>"$D/end"
    within 60 grep -qx ready "$D/idle"
}
# Ends the idle clients, and sets $alive to the number that were still connected.
idle_end() {
    echo >&4
    exec 4>&-
    wait "$idle_pid"
    alive=$(tail -n 1 "$D/idle")
}

# A sanitizer adds memory of its own to each allocation.
# bats test_tags=unsanitized
@test "10,000 idle clients need little memory, and all stay connected" {
    [ "$(ulimit -Hn)" = unlimited ] || [ "$(ulimit -Hn)" -gt 10100 ] ||
        skip 'a process may not open 10,000 files'
    local before after
    arbiter_start
    before=$(awk '/VmRSS/ { print $2 }' "/proc/$arbiter_pid/status")
    idle 10000
    after=$(awk '/VmRSS/ { print $2 }' "/proc/$arbiter_pid/status")
    answers 201 POST /v1/locks/a/b/c
    echo "$(((after - before) * 1024 / 10000)) bytes for each"
    [ $((after - before)) -lt 20000 ]
    idle_end
    [ "$alive" = 10000 ]
}

@test "at the limit of connections, the connection that was idle for longest is closed" {
    arbiter_start --connections=50
    idle 80
    answers 201 POST /v1/locks/a/b/c
    idle_end
    [ "$alive" -le 50 ]
    [ "$alive" -ge 40 ]
}

@test "if nobody reads the log, the arbiter drops lines and reports that later" {
    mkfifo "$D/pipe"
    exec 4<>"$D/pipe"
    arbiter --verbose --store="sqlite:$D/lock.db" --listen="unix:$socket" \
        --classes="$D/classes" 2>&4 3>&- &
    pids+=($!)
    within 15 answers 200 GET /readyz
    curl -fsS --max-time 60 --fail-early --unix-socket "$socket" "http://a/v1/locks/a/b/[1-3000]" >/dev/null
    ask GET /metrics | grep '^holdfast_log_lines_dropped_total [1-9]'
    cat <&4 >"$D/log" 3>&- &
    pids+=($!)
    within 10 eval 'ask GET /v1/locks; logged "lines of the log were dropped"'
}

@test "lists are complete with 1,100 sessions that have long notes" {
    local note=$(printf '\\u0001%.0s' {1..200})
    arbiter_start
    export HOLDFAST_STORE=unix:$socket
    take() { curl -fsS -Z --unix-socket "$socket" -d "{\"ttl_ms\":600000,\"note\":\"$note\"$2}" $1 >/dev/null; }
    take 'http://a/v1/locks/a/b/k[1-550]'
    take "$(printf 'http://a/v1/locks/a/b/shared %.0s' {1..550})" ',"mode":"shared"'
    grants() { lockctl --json "$@" | grep -o '"session":"[0-9a-f]*"' | sort -u | wc -l; }
    [ "$(grants ls)" = 1100 ]
    [ "$(grants show a/b/shared)" = 550 ]
    lockctl ls --sort=age >/dev/null
    lockaudit who a/b/k99 --at now
    run lockctl epoch advance --reason=test --dry-run
    [[ $output == *'ends 1100 holds'* ]]
    ask GET /v1/epoch | grep -E '"longest_lease_ms":(5[0-9]{5}|600000),'
}

@test "a session that asks for its own key again is answered at once" {
    arbiter_start
    answers 201 POST /v1/locks/a/b/c
    answers 409 POST /v1/locks/a/b/c "{\"session\":\"$(value session)\",\"wait_ms\":600000}"
}

@test "a waiter that has vanished blocks a free key for one TTL at most" {
    local token wait='{"wait_ms":600000,"ttl_ms":6000,"grant":"00000000000000000000000000000001"}'
    arbiter_start
    answers 201 POST /v1/locks/a/b/c
    token=$(value token)
    answers 202 POST /v1/locks/a/b/c "$wait"
    # This is the waiter's last request. From now on, the arbiter must not renew the
    # waiter's lease, not even when it hands the key to that waiter.
    ask POST /v1/locks/a/b/c "$wait"
    answers 204 DELETE "/v1/locks/a/b/c?token=$token"
    answers 200 GET /v1/locks/a/b/c
    lacks "$D/body" '"remaining_ms":(5[1-9]..|6...)'
    within 30 answers 201 POST /v1/locks/a/b/c
}

@test "a waiter on a slow network keeps its position between two requests" {
    arbiter_start
    PYTHONPATH=$HF_SRC/tests/etcd python3 -B - "$socket" <<'END'
import sys, time
from client import Client
holder, slow = Client(sys.argv[1]), Client(sys.argv[1])
holder.acquire("a/b/c")
slow.send_acquire("a/b/c", wait_ms=600000)
slow.receive(202)
time.sleep(3)
assert holder.ask(200, "GET", "locks/a/b/c").get("waiting") == 1
END
}

@test "a waiter on a slow network also keeps its position if it has opened its session separately" {
    arbiter_start
    PYTHONPATH=$HF_SRC/tests/etcd python3 -B - "$socket" <<'END'
import sys, time
from client import Client
holder, slow = Client(sys.argv[1]), Client(sys.argv[1])
holder.acquire("a/b/c")
session = slow.ask(200, "POST", "sessions", ttl_ms=600000)["session"]
slow.send_acquire("a/b/c", wait_ms=600000, session=session)
slow.receive(202)
time.sleep(3)
assert holder.ask(200, "GET", "locks/a/b/c").get("waiting") == 1
END
}
