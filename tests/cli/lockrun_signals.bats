#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests signals to lockrun: they must reach the job, or end the wait for the key.
load lockrun

setup() { lockrun_setup; }
teardown() { lockrun_teardown; }

# A job that records each signal, and exits with 7 when the file `stop` exists.
recorder() {
    command -v python3 >/dev/null || skip 'no python3 here'
    cat >recorder.py <<'END'
import os, signal, sys
def note(number, frame):
    os.write(got, (signal.Signals(number).name[3:] + "\n").encode())
got = os.open("got", os.O_CREAT | os.O_WRONLY | os.O_APPEND)
for name in "HUP INT QUIT USR1 USR2 ALRM TERM CONT WINCH PIPE PWR RTMIN".split():
    signal.signal(getattr(signal, "SIG" + name), note)
open("up", "w").close()
while not os.path.exists("stop"):
    signal.sigtimedwait([], 0.02)
sys.exit(7)
END
}
has_got() { [ "$(tr '\n' ' ' <got)" = "$* " ]; }

@test "the job gets exactly the signal that lockrun got, once" {
    recorder
    for name in INT TERM HUP QUIT USR1 USR2 WINCH ALRM CONT PIPE; do
        rm -f up got stop
        begins -- python3 recorder.py
        appears up
        kill -"$name" "$started"
        within 10 has_got "$name"
        # Signals arrive in order, so a duplicate of the first signal would arrive before
        # this SIGHUP.
        kill -HUP "$started"
        within 10 has_got "$name" HUP
        touch stop
        ended "$started"
        [ "$status" = 7 ] || { echo "$name: $status"; cat err; false; }
        [ ! -s err ]
    done
}

@test "a signal that the job does not handle ends it, and lockrun exits with 128+n" {
    for name in INT TERM HUP QUIT USR1 USR2 ALRM; do
        rm -f up
        begins -- sh -c 'ulimit -c 0; touch up; exec sleep 300'
        appears up
        kill -"$name" "$started"
        ended "$started"
        [ "$status" = $((128 + $(kill -l "$name"))) ] || { echo "$name: $status"; false; }
    done
}

@test "without a terminal, a signal to the process group of lockrun reaches the job once" {
    recorder
    for name in INT TERM HUP ALRM PWR RTMIN; do
        rm -f up got stop
        # Give lockrun its own process group and signal the whole group.
        setsid env --default-signal=INT,QUIT lockrun --key t/n/k -- python3 recorder.py 3>&- &
        appears up
        started=$(pgrep -x lockrun -s "$!")
        kill -"$name" -- "-$started"
        within 10 has_got "$name"
        # Signals arrive in order, so a duplicate of the first signal would arrive before
        # this SIGUSR1.
        kill -USR1 "$started"
        within 10 has_got "$name" USR1
        kill -"$name" "$started"
        within 10 has_got "$name" USR1 "$name"
        touch stop
        ended "$!"
        [ "$status" = 7 ]
    done
}

# Real-time signals are queued instead of merged, so this job can count each copy. It
# prints one line for each SIGRTMIN, and exits at SIGRTMIN+1.
counter() {
    command -v python3 >/dev/null || skip 'no python3 here'
    cat >counter.py <<'END'
import signal
wanted = {signal.SIGRTMIN, signal.SIGRTMIN + 1}
signal.pthread_sigmask(signal.SIG_BLOCK, wanted)
open("up", "w").close()
while signal.sigwait(wanted) == signal.SIGRTMIN:
    print("RTMIN", flush=True)
END
}

@test "three real-time signals reach the job three times, through lockrun or its group" {
    counter
    for target in '' -; do
        rm -f up
        setsid lockrun --key t/n/k -- python3 counter.py >got 3>&- &
        appears up
        started=$(pgrep -x lockrun -s "$!")
        kill -s RTMIN -- "$target$started" "$target$started" "$target$started"
        kill -s RTMIN+1 "$started"
        ended "$!"
        [ "$status" = 0 ]
        has_got RTMIN RTMIN RTMIN || { echo "to $target$started:"; cat got; false; }
    done
}

@test "without a terminal, SIGTERM, SIGINT and SIGQUIT reach the command's children, and other signals do not" {
    recorder
    setsid env --default-signal=INT,QUIT lockrun --key t/n/k -- \
        sh -c 'trap : HUP USR1 TERM INT QUIT; python3 recorder.py; exit $?' 3>&- &
    started=$!
    pids+=("$started")
    appears up
    for name in HUP USR1 TERM; do kill -s "$name" "$started"; done
    within 10 has_got TERM
    kill -INT "$started"
    within 10 has_got TERM INT
    kill -QUIT "$started"
    within 10 has_got TERM INT QUIT
    touch stop
    ended "$started"
    [ "$status" = 7 ]
}

# bats test_tags=embedded:files
@test "a signal that lockrun causes itself does not reach the job" {
    begins --ttl 5s --verbose -- sh -c 'trap "touch got" XFSZ
        touch up; while [ ! -e stop ]; do sleep 0.1; done; exit 7'
    appears up
    # With this limit on file sizes, lockrun's messages still fit into their file, but the
    # write of a renewal causes SIGXFSZ.
    prlimit --fsize=700:unlimited --pid "$started"
    within 10 grep -q 'could not renew the lease.*File too large' err
    prlimit --fsize=unlimited --pid "$started"
    touch stop
    ended "$started"
    [ "$status" = 7 ] || { cat err; false; }
    [ ! -e got ]
}

# bats test_tags=embedded:files
@test "if the store may not grow, lockrun says so instead of dying" {
    status=0
    output=$(ulimit -f 4 && "${L[@]}" -- touch ran 2>&1) || status=$?
    [ "$status" = 69 ] || { echo "$status $output"; false; }
    [[ $output == 'lockrun: '*db*'File too large'* ]] || { echo "$output"; false; }
    [ ! -e ran ]
}

@test "signals that were ignored at the start remain ignored in lockrun and the job" {
    (
        trap '' HUP
        exec lockrun --key t/n/k -- sh -c 'touch up; while [ ! -e stop ]; do sleep 0.05; done; exit 6'
    ) 3>&- &
    started=$!
    pids+=("$started")
    appears up
    kill -HUP "$started"
    kill -HUP "$started"
    touch stop
    ended "$started"
    [ "$status" = 6 ]
}

@test "nohup also protects a waiting lockrun" {
    holds a t/n/k
    holder=$started
    nohup lockrun --key t/n/k -w 60 -- touch ran >nohup.log 2>&1 3>&- &
    started=$!
    pids+=("$started")
    within 10 says '"waiting":1,' lockctl show t/n/k --json
    kill -HUP "$started"
    ends a "$holder"
    ended "$started"
    [ "$status" = 0 ]
    [ -e ran ]
}

@test "signals that are ignored by default do not end the wait" {
    holds a t/n/k
    holder=$started
    begins -w 60 -- touch ran
    within 10 says '"waiting":1,' lockctl show t/n/k --json
    kill -WINCH "$started"
    kill -CONT "$started"
    kill -URG "$started"
    ends a "$holder"
    ended "$started"
    [ "$status" = 0 ]
    [ -e ran ]
}

@test "a signal ends the wait immediately with 128+n, and the other waiters keep their order" {
    holds a t/n/k
    holder=$started
    queue=()
    for n in 1 2 3 4 5; do
        lockrun --key t/n/k -w 60 -- sh -c "echo $n >>order" 2>"err.$n" 3>&- &
        queue[n]=$!
        pids+=("$!")
        within 10 says "\"waiting\":$n," lockctl show t/n/k --json
    done
    kill -TERM "${queue[2]}"
    ended "${queue[2]}"
    [ "$status" = 143 ]
    [ ! -s err.2 ]
    within 10 says '"waiting":4,' lockctl show t/n/k --json
    kill -9 "${queue[4]}"
    ended "${queue[4]}"
    ends a "$holder"
    for n in 1 3 5; do
        ended "${queue[n]}"
        [ "$status" = 0 ]
    done
    [ "$(tr '\n' ' ' <order)" = '1 3 5 ' ]
}

@test "while waiting, each signal gives its own exit status" {
    holds a t/n/k
    holder=$started
    for name in INT TERM HUP QUIT USR1 USR2 ALRM; do
        begins -w 60 -- touch ran
        within 10 says '"waiting":1,' lockctl show t/n/k --json
        kill -"$name" "$started"
        ended "$started"
        [ "$status" = $((128 + $(kill -l "$name"))) ] || { echo "$name: $status"; false; }
        within 10 says '"waiting":0,' lockctl show t/n/k --json
    done
    [ ! -e ran ]
    ends a "$holder"
}

@test "timeout(1) ends a wait" {
    holds a t/n/k
    runs timeout 1 lockrun --key t/n/k -w 100 -- touch ran
    [ "$status" = 124 ]
    [ ! -e ran ]
    ends a "$started"
}

@test "SIGTERM to lockrun also ends child processes that a killed shell left behind" {
    mark=$D/orphans.$$
    begins -- sh -c "sh -c 'touch up; sleep 300; :' '$mark'; :"
    appears up
    kill -TERM "$started"
    ended "$started"
    [ "$status" = 143 ]
    none_runs "$mark"
    is_free
}

@test "background work that SIGTERM cuts short is no success, and a SIGKILL is reported" {
    begins --grace 1s -- sh -c "trap '' TERM; sleep 300 &"
    within 30 grep -q 'still running' err
    kill -TERM "$started"
    ended "$started"
    [ "$status" = 143 ]
    grep 'sent SIGKILL; --grace' err
    lockctl jobs --check | grep SIGTERM
}

@test "the next job starts only after the first one has cleaned up" {
    cat >job <<END
#!/bin/sh
trap 'echo in >>$D/order; sleep 1; echo out >>$D/order; exit 0' TERM
touch $D/up
while :; do sleep .1; done
END
    chmod +x job
    begins -- ./job
    appears up
    lockrun --key t/n/k -w 20 -- sh -c 'echo second >>order' 3>&- &
    second=$!
    pids+=("$second")
    within 10 says '"waiting":1,' lockctl show t/n/k --json
    kill -TERM "$started"
    ended "$started"
    [ "$status" = 0 ]
    ended "$second"
    [ "$(tr '\n' ' ' <order)" = 'in out second ' ]
}

@test "when lockrun has exited the key is free, in 30 rounds" {
    for round in {1..30}; do
        rm -f up
        begins -- sh -c 'touch up; exec sleep 300'
        appears up
        kill -TERM "$started"
        ended "$started"
        [ "$status" = 143 ]
        run "${L[@]}" -n -- true
        [ "$status" = 0 ] || { echo "round $round: $output"; false; }
    done
}

@test "a job that ignores SIGINT and SIGTERM keeps running, and is killed when lockrun is killed" {
    cat >job <<'END'
#!/bin/sh
trap '' INT TERM
touch up
while :; do sleep .1; done
END
    chmod +x job
    begins --ttl 6s -- ./job "$D/mark"
    appears up
    kill -INT "$started"
    kill -TERM "$started"
    run "${L[@]}" -n -- true
    [ "$status" = 75 ]
    [ -e "/proc/$started" ]
    kill -9 "$started"
    runs "${L[@]}" -w 30 -- true
    [ "$status" = 0 ]
    none_runs "$D/mark"
}
