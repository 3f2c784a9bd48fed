#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests what the tools do while the arbiter cannot be reached.
load ../cli/lockrun

setup() {
    HF_THROUGH_ARBITER=yes lockrun_setup
    declared 'quorum_loss: open' | tee classes/open.yaml >classes/former.yaml
    reload_classes
}
teardown() { lockrun_teardown; }

@test "during an outage only a class known to have quorum_loss: open runs, with a warning and no token" {
    for class in open former default; do "${L[@]}" --class=$class -- printenv LOCK_TOKEN; done
    declared 'quorum_loss: closed' >classes/former.yaml
    reload_classes
    "${L[@]}" --class=former -- true
    cp -r rules public
    chmod 777 public
    holds a t/n/k --class=open --ttl=6s
    holder=$started
    runs "${L[@]}" --class=open -- touch ran
    [ "$status" = 75 ]
    break_store
    refused=()
    for way in --class={former,default,unknown} --store=unix:other; do
        starts other --class=open "$way" -- touch ran
        refused+=("$started")
    done
    HOLDFAST_RULES=$D/public starts other --class=open -- touch ran
    LOCK_TOKEN=5 runs "${L[@]}" --class=open --max-run=5s -- sh -c 'echo "token=$LOCK_TOKEN"; exec sleep 300'
    [ "$status" = 124 ]
    [[ ${lines[0]} == 'lockrun: t/n/k: running WITHOUT A LOCK, because class open '* ]]
    [ "${lines[1]}" = token= ]
    for pid in "${refused[@]}" "$started"; do
        ended "$pid"
        [ "$status" = 69 ]
    done
    [ ! -e ran ]
    # The job that was already running has outlived its lease. The file in its LOCK_STATE
    # must say that the lock is lost.
    within 30 grep 'WITHOUT A LOCK' a.err
    within 30 grep -x 'state lost' "$(tr '\0' '\n' <"/proc/$job/environ" | sed -n 's/^LOCK_STATE=//p')"
    mend_store
    ends a "$holder"
    wait "$holder"
    [ "$(grep -c '"key":"t/n/k"' rules/unlocked.log)" = 2 ]
}

@test "quorum_loss: a job of an open class is ended if the arbiter says that its lock is gone" {
    holds a t/n/k --class=open --ttl=9s
    lockctl epoch advance --yes --now --reason test
    ended "$started"
    [ "$status" = 79 ]
}

# resumed_by FILE COMMAND...: run COMMAND with a lockrun whose clock jumps when FILE
# appears, as if the machine had resumed from suspend (see suspend.c).
resumed_by() {
    [ -e suspend.so ] || ${CC:-cc} -shared -fPIC -o suspend.so "$BATS_TEST_DIRNAME/suspend.c" -ldl
    LD_PRELOAD=$D/suspend.so SHIM_RESUMED=$D/$1 "${@:2}"
}

@test "when --restart switches from an arbiter to a local store, an earlier suspension ends no lease" {
    local arbiter=$HOLDFAST_STORE holder
    unset HOLDFAST_STORE
    export HOLDFAST_CONFIG=$D/config.yaml
    mkdir -m 700 local
    touch resumed
    echo "store: $arbiter" >config.yaml
    holds a t/n/k --store="$D/local/lock.db" --ttl=10m
    holder=$started
    resumed_by resumed starts b --restart --key=t/n/k -- \
        sh -c "echo 'store: $D/local/lock.db' >config.yaml"
    within 30 says '"waiting":1' lockctl ls --store="$D/local/lock.db" --json
    ends a "$holder"
    wait "$holder"
}

@test "after a suspension beyond its deadline a job dies at once, also while lockrun is stopped" {
    local round
    for round in CONT STOP; do
        resumed_by $round holds "job$round" "t/n/$round" --ttl=10m
        kill -$round "$started"
        touch $round
        within 30 gone "$job"
        kill -CONT "$started" || :
        ended "$started"
        [ "$status" = 79 ]
    done
}

@test "a wait keeps its timeout and its position across restarts of the arbiter, and a watch continues" {
    holds a t/n/k
    holder=$started
    lockctl watch t/n/k >changes 2>&1 3>&- &
    pids+=("$!")
    for n in 1 2 3; do
        # The first waiter has to wait for longer than its TTL.
        starts "w$n" --key t/n/k -w 120 --ttl=$((n == 1 ? 6 : 60)) -- sh -c "echo $n >>order"
        within 20 says "\"waiting\":$n," lockctl show t/n/k --json
    done
    last=$started before=$SECONDS
    begins -w 12 -- touch ran
    within 20 says '"waiting":4,' lockctl show t/n/k --json
    break_store
    mend_store
    sleep 1
    kill "$arbiter_pid"
    within 20 gone "$arbiter_pid"
    mend_store
    ended "$started"
    [ "$status" = 75 ]
    [ $((SECONDS - before)) -ge 12 ]
    ends a "$holder"
    within 30 gone "$last"
    cat w?.err order
    [ "$(xargs <order)" = '1 2 3' ]
    within 20 grep -q released changes
}

# copy_sockets PID: start a process that holds copies of the descriptors of PID, as a child
# does between fork and execve.
copy_sockets() {
    python3 - "$1" 3>&- <<'END' &
import ctypes, os, sys, time
PIDFD_GETFD, pid = 438, int(sys.argv[1])
copies = [ctypes.CDLL(None).syscall(PIDFD_GETFD, os.pidfd_open(pid), int(fd), 0)
          for fd in os.listdir(f"/proc/{pid}/fd")]
open("copied" if max(copies) >= 0 else "denied", "w")
time.sleep(300)
END
    pids+=("$!")
    within 30 test -e copied -o -e denied
    [ -e copied ] || skip 'no process may be traced here'
}

@test "lockrun stops polling a closed connection of which another process has a copy" {
    holds a t/n/k
    copy_sockets "$started"
    break_store
    mend_store
    timeout 20 sh -c 'echo >a.end'
    wait "$started"
}

@test "the arbiter stops polling a closed connection of which another process has a copy" {
    holds a t/n/k
    copy_sockets "$arbiter_pid"
    ends a "$started"
    for _ in 1 2 3; do timeout 60 "${L[@]}" -- true; done
    # The listening socket must be the only socket left in the arbiter's epoll set.
    watched() { cat "/proc/$arbiter_pid"/fdinfo/* | grep -c "^tfd.* sdev:$1\$"; }
    device=$(stat -Lc '%F %D' "/proc/$arbiter_pid"/fd/* | sed -n 's/^socket //p' | head -n 1)
    within 10 eval '[ "$(watched "$device")" = 1 ]'
}

@test "signals that come while lockrun waits for its release are all read" {
    holds a t/n/k
    kill -STOP "$arbiter_pid"
    ends a "$job"
    for signal in TERM USR1 USR2; do
        sleep 0.2
        kill -$signal "$started"
        within 5 grep -q '^ShdPnd:.0*$' "/proc/$started/status"
    done
    kill -CONT "$arbiter_pid"
}

@test "the curl commands in protocol.md take, show, renew and release a lock" {
    sed -n '/^ask() /,/^```/{/^```/d; s|/run/holdfast-arbiter/socket|arbiter.socket|; p}' "$HF_SRC/docs/protocol.md" >lines
    [ "$(wc -l <lines)" = 5 ]
    . <(head -n 3 lines) >answers
    [ "$(grep -o '"token"' answers | wc -l)" = 2 ]
    TOKEN=$(grep -o '"token":"[^"]*' answers | head -n 1 | cut -d '"' -f 4)
    SESSION=$(grep -o '"session":"[^"]*' answers | head -n 1 | cut -d '"' -f 4)
    GRANT=$(grep -o '"grant":"[^"]*' answers | head -n 1 | cut -d '"' -f 4)
    [ "$(token_of jobs/nightly)" = "$TOKEN" ]
    . <(sed -n 4p lines) | grep '"ttl_ms":120000'
    . <(tail -n 1 lines)
    lockctl history jobs/nightly | grep " released "
    lockrun -n --key=jobs/nightly -- true
}

# After a pause that stops the host's clocks, only a renewal reveals that the lock is lost.
@test "L03: even a long lease is renewed every few seconds" {
    begins --ttl 5m -- sh -c 'echo "$LOCK_STATE" >state.new; mv state.new state; exec sleep 300'
    appears state
    deadline() { grep '^deadline ' "$(<state)"; }
    has_moved() { [ "$(deadline)" != "$first" ]; }
    first=$(deadline)
    within 30 has_moved
}

@test "L05: -w waits for an arbiter that is not reachable yet" {
    break_store
    starts short --key t/n/short -w 1s -- touch ran.short
    short=$started
    starts stopped --key t/n/stopped --verbose --on-failure='touch hooked' -w forever -- touch ran.stopped
    stopped=$started
    starts slot --key t/n/slot --verbose --slots=2 -w 10m -- touch ran.slot
    slot=$started
    starts long --key t/n/long --verbose -w 10m -- touch ran.long
    for name in stopped slot long; do within 60 grep -q 'trying again' "$D/$name.err"; done
    ended "$short"
    [ "$status" = 69 ]
    kill "$stopped"
    ended "$stopped"
    [ "$status" = 143 ]
    [ -e hooked ]
    mend_store
    wait "$slot"
    wait "$started"
    [ "$(echo ran.*)" = 'ran.long ran.slot' ]
}

@test "L03: lockrun renews at once when the kernel says that the wall clock was set" {
    begins --ttl 5m -- sh -c 'echo "$LOCK_STATE" >state.new; mv state.new state; exec sleep 300'
    appears state
    # 03 is TFD_TIMER_ABSTIME | TFD_TIMER_CANCEL_ON_SET, and clock 0 is CLOCK_REALTIME.
    find_timer() { grep -ls '^settime flags: 03$' "/proc/$started/fdinfo/"* | grep . >timer; }
    within 20 find_timer
    grep -x 'clockid: 0' "$(<timer)"
    # A test must not set the clock. Instead it lets that timer expire, which makes the
    # descriptor readable too. Regular renewals would need over four minutes for this.
    timeout 120 python3 - "$started" "$(basename "$(<timer)")" "$(<state)" <<'PYTHON'
import ctypes, os, sys, time

PIDFD_GETFD = 438
libc = ctypes.CDLL(None, use_errno=True)
timer = libc.syscall(PIDFD_GETFD, os.pidfd_open(int(sys.argv[1])), int(sys.argv[2]), 0)
assert timer >= 0, os.strerror(ctypes.get_errno())

def deadline():
    with open(sys.argv[3]) as state:
        return [line for line in state if line.startswith("deadline ")]

for _ in range(50):
    before = deadline()
    assert libc.timerfd_settime(timer, 0, (ctypes.c_long * 4)(0, 0, 0, 10**7), None) == 0
    while deadline() == before:
        time.sleep(0.01)
PYTHON
}
