#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the usual ways to stop a job that has no terminal. The job is a script that dies at
# once, and a worker that must keep the key until it has cleaned up. For ^C, see
# lockrun_terminal.bats.
load lockrun

setup() {
    lockrun_setup
    command -v python3 >/dev/null || skip 'no python3 here'
    cat >worker.py <<'END'
import os, signal
wanted = {signal.SIGTERM, signal.SIGINT, signal.SIGQUIT}
signal.pthread_sigmask(signal.SIG_BLOCK, wanted)
with open("got", "w", buffering=1) as got:
    open("up", "w").close()
    while (info := signal.sigtimedwait(wanted, 0.02)) or not os.path.exists("stop"):
        if info:
            print(signal.Signals(info.si_signo).name[3:], file=got)
open("cleaned", "w").close()
END
    JOB=(--key t/n/k --ttl 5m --grace 60s --verbose -- sh -c 'ulimit -c 0; python3 worker.py; :')
}
teardown() { lockrun_teardown; }

# detached COMMAND...: start it without a terminal, and wait for the job. Sets $started.
detached() {
    rm -f up stop cleaned
    setsid env --default-signal=INT,QUIT "$@" 2>err 3>&- &
    started=$!
    pids+=("$started")
    appears up
}

# cleans_up STATUS: the worker gets a signal, and keeps the key until it has finished.
cleans_up() {
    within 10 test -s got
    within 10 grep -q 'the command exited' err
    runs "${L[@]}" -n -- true
    [ "$status" = 75 ]
    touch stop
    ended "$started"
    [ "$status" = "$1" ] || { echo "status $status"; cat err; false; }
    [ -e cleaned ]
    is_free
}

@test "kill of lockrun or of its process group stops the job with one signal" {
    for target in '' -; do
        detached lockrun "${JOB[@]}"
        kill -- "$target$started"
        cleans_up 143
        [ "$(<got)" = TERM ]
    done
}

@test "timeout(1) stops the job" {
    detached timeout 300 lockrun "${JOB[@]}"
    # For timeout, SIGALRM means that the time is over.
    kill -ALRM "$started"
    cleans_up 124
    [ "$(sort -u got)" = TERM ]
}

@test "L01: start-stop-daemon stops the job" {
    PATH+=:/usr/sbin:/sbin
    command -v start-stop-daemon >/dev/null || skip 'no start-stop-daemon here'
    # It signals all processes of an executable, so this test needs a copy of its own.
    cp "$(command -v lockrun)" lockrun
    detached ./lockrun "${JOB[@]}"
    start-stop-daemon --stop --exec "$D/lockrun"
    cleans_up 143
    [ "$(<got)" = TERM ]
}

@test "L01: SIGTERM to lockrun and its children stops the job" {
    detached lockrun "${JOB[@]}"
    kill $(children_of "$started") "$started"
    cleans_up 143
    [ "$(<got)" = TERM ]
}

CONTAINER=(unshare --pid --fork --mount-proc --kill-child)
needs_containers() { "${CONTAINER[@]}" true 2>/dev/null || skip 'no pid namespaces here'; }

@test "the stop signal of a container stops the job, and nothing restarts" {
    needs_containers
    for name in TERM QUIT; do
        detached "${CONTAINER[@]}" lockrun --restart "${JOB[@]}"
        kill -s "$name" $(children_of "$started")
        cleans_up $((128 + $(kill -l "$name")))
        [ "$(<got)" = "$name" ]
    done
}

@test "the stop signal of a container also ends the sleep of --jitter" {
    needs_containers
    "${CONTAINER[@]}" "${L[@]}" --jitter 24h --verbose -- sleep 300 2>err 3>&- &
    started=$!
    pids+=("$started")
    within 10 grep -q 'starting in' err
    kill $(children_of "$started")
    within 10 gone "$started"
    ended "$started"
    [ "$status" = 143 ]
}

@test "L08: as pid 1, lockrun reaps orphans and obeys SIGHUP before it has asked for the key" {
    needs_containers
    "${CONTAINER[@]}" env --default-signal=HUP "${L[@]}" --jitter 24h --verbose -- sleep 300 2>err 3>&- &
    started=$!
    pids+=("$started")
    within 10 grep -q 'starting in' err
    init=$(pgrep -P "$started")
    nsenter --pid --target "$init" sh -c 'sleep 300 &' 3>&-
    orphan=$(pgrep -P "$init")
    kill -9 "$orphan"
    within 10 test ! -e "/proc/$orphan"
    kill -HUP "$init"
    within 10 gone "$started"
    ended "$started"
    [ "$status" = 129 ]
}

@test "SIGTERM and SIGCONT, as timeout sends them, end a script whose child is stopped" {
    detached "${L[@]}" -- sh -c 'trap "exit 3" TERM; sh -c "echo \$\$ >child; touch up; kill -STOP \$\$"'
    within 10 grep -q stopped "/proc/$(cat child)/status"
    kill -TERM "$started"
    kill -CONT "$started"
    within 10 gone "$started"
    ended "$started"
    [ "$status" = 3 ]
}

@test "setsid as the command does not detach from its lock" {
    runs setsid --wait "${L[@]}" --leftover=leave -- setsid sh -c 'exit 3'
    [ "$status" = 3 ]
}

@test "L08: as pid 1, lockrun reaps orphans while it waits for the key" {
    needs_containers
    holds a t/n/k
    "${CONTAINER[@]}" "${L[@]}" -w 5m -- true 3>&- &
    container=$!
    pids+=("$container")
    within 10 says '"waiting":1,' lockctl show t/n/k --json
    init=$(pgrep -P "$container")
    nsenter --pid --target "$init" sh -c 'sleep 300 &' 3>&-
    orphan=$(pgrep -P "$init")
    kill -9 "$orphan"
    within 10 test ! -e "/proc/$orphan"
    ends a "$started"
    wait "$container"
}

@test "nothing restarts after a command that has handled SIGTERM, SIGINT or SIGQUIT" {
    for name in TERM INT QUIT; do
        detached "${L[@]}" --restart -- python3 worker.py
        kill -s "$name" "$started"
        within 10 test -s got
        touch stop
        within 10 gone "$started"
    done
}

@test "a worker that outlasts the command gets SIGTERM, and SIGKILL after the grace period" {
    detached "${L[@]}" --grace 10s --ttl 5m -- sh -c 'python3 worker.py & exec sleep 300'
    kill -INT "$started"
    within 30 gone "$started"
    [ "$(xargs <got)" = 'INT TERM' ]
    is_free
}
