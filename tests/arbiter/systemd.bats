#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the arbiter as a systemd service: its notifications, how it stops, what it logs, and
# the example unit.
load arbiter

setup() { arbiter_setup; }
teardown() { arbiter_teardown; }

# Plays systemd's notification socket, $D/notify. Each message becomes a line of $D/told.
listen_to_it() {
    python3 -c '
import socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind(sys.argv[1])
with open(sys.argv[2], "w") as told:
    while True:
        print(s.recv(4096).decode().replace("\n", " "), file=told, flush=True)
' "$D/notify" "$D/told" 3>&- &
    pids+=("$!")
    within 10 test -S "$D/notify"
}

told() { grep -q "^$1" "$D/told"; }

@test "the arbiter tells systemd when it is ready, alive, reloading and stopping" {
    listen_to_it
    NOTIFY_SOCKET=$D/notify WATCHDOG_USEC=200000 arbiter_start
    within 10 told READY=1
    within 10 told WATCHDOG=1
    kill -HUP "$arbiter_pid"
    within 10 told 'RELOADING=1 MONOTONIC_USEC=[0-9]'
    [ "$(grep -c READY=1 "$D/told")" = 2 ] || within 10 told READY=1
    arbiter_stop
    within 10 told STOPPING=1
}

@test "the arbiter takes over sockets from systemd" {
    cat >"$D/pass" <<'END'
import os, socket, sys
s = socket.socket(socket.AF_UNIX)
s.bind(sys.argv[1])
s.listen()
os.dup2(s.fileno(), 3)
os.set_inheritable(3, True)
os.environ.update(LISTEN_FDS="1", LISTEN_PID=str(os.getpid()))
os.execvp("arbiter", sys.argv[2:])
END
    : >"$D/log"
    python3 "$D/pass" "$socket" arbiter --store="sqlite:$D/lock.db" \
        --classes="$D/classes" 2>"$D/log" 3>&- &
    arbiter_pid=$!
    pids+=("$!")
    within 15 logged ready
    answers 200 GET /healthz
    arbiter_stop
    # The socket belongs to systemd, so the arbiter must not remove it.
    [ -S "$socket" ]
}

@test "on SIGTERM the arbiter tells waiters to ask again, and exits soon" {
    arbiter_start
    answers 201 POST /v1/locks/a/b/c
    answers 202 POST /v1/locks/a/b/c '{"wait_ms":60000,"grant":"00000000000000000000000000000001"}' &
    waiter=$!
    curl -sv --unix-socket "$socket" -o "$D/watched" -w '%{http_code}' \
        'http://x/v1/events?after=9000000000000000' >"$D/watch" 2>"$D/sent" 3>&- &
    watcher=$!
    within 10 grep -qs '^> GET' "$D/sent"
    within 10 has_metric 'holdfast_waiters 1'
    arbiter_stop
    wait "$waiter"
    wait "$watcher"
    [ "$(cat "$D/watch")" = 503 ]
    grep -F 'ask again' "$D/watched"
}

has_metric() {
    curl -s --unix-socket "$socket" http://x/metrics | grep -qxF -- "$1"
}

@test "in the journal each line has its priority; requests are logged with -v" {
    : >"$D/log"
    export JOURNAL_STREAM
    JOURNAL_STREAM=$(stat -c %d:%i "$D/log")
    arbiter_start --verbose
    answers 201 POST /v1/locks/a/b/c '{"note":"x"}'
    answers 409 POST /v1/locks/a/b/c
    answers 400 POST /v1/locks/a/b/c '{"colour":"red"}'
    arbiter_stop
    lacks "$D/log" '^([^<]|<[^3-6])'
    grep -E '^<5>ready on ' "$D/log"
    grep -E '^<6>acquire granted: by=unix:[0-9]+ status=201 us=[0-9]+ key=a/b/c token=[0-9]+$' "$D/log"
    grep -E '^<6>acquire taken: .* status=409 .* key=a/b/c' "$D/log"
    grep -E '^<6>acquire refused: .* status=400 .*why=.*colour' "$D/log"
    # The log must contain no session or grant id, with which a reader could act for the
    # holder.
    lacks "$D/log" '[0-9a-f]{32}'
}

@test "the example unit is valid and hardened" {
    command -v systemd-analyze >/dev/null || skip 'no systemd-analyze'
    sed "s|/usr/local/sbin/arbiter|$(command -v arbiter)|" \
        "$BATS_TEST_DIRNAME/../../examples/holdfast-arbiter.service" \
        >"$D/holdfast-arbiter.service"
    run systemd-analyze verify --man=no "$D/holdfast-arbiter.service"
    echo "$output"
    [ "$status" = 0 ]
    [[ $output != *holdfast-arbiter* ]]
    # --threshold is the highest acceptable exposure score, in tenths.
    run systemd-analyze security --offline=true --threshold=15 \
        "$D/holdfast-arbiter.service"
    echo "$output" | tail -n 1
    [ "$status" = 0 ]
}

@test "the example unit of the notifier is valid" {
    command -v systemd-analyze >/dev/null || skip 'no systemd-analyze'
    sed "s|/usr/local/bin/lockctl|$(command -v lockctl)|" \
        "$HF_SRC/examples/holdfast-notify.service" >"$D/holdfast-notify.service"
    exits 0 '' systemd-analyze verify --man=no "$D/holdfast-notify.service"
    [[ $output != *holdfast-notify* ]]
}
