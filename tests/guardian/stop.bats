#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests a lockrun that is stopped beyond its lease: alone, with its job, or with everything
# including its guardian. HF_TRIES sets the number of tries per loop; `make long` uses 200.
load guardian

setup() { guardian_setup; }
teardown() {
    cd /
    guardian_teardown
}

tries=${HF_TRIES:-20}

stopped_once() {
    local n=$1 mark=$D/mark.$1 w=$D/w.$1
    launch "s$n" --ttl 5s --grace 300ms -- bash "$D/hiding" "$w" "$mark"
    local first=$started
    pause $(((RANDOM * 32768 + RANDOM) % 120000))
    kill -STOP "$first"
    next "s$n" -w 20 -- bash -c 'exec 9>>"$1"; flock -n 9 || echo "the next one at $EPOCHREALTIME" >>"$1.two"; sleep 0.2' x "$w"
    # If the first lockrun was stopped inside a transaction, it blocks the store. The second
    # lockrun then fails with a message that says so.
    if [ "$status" = 69 ] && [[ $output == *"is stopped, resume or kill it"* ]]; then
        kill -CONT "$first"
        kill -9 "$first"
        wait "$first" 2>/dev/null || :
        next "s$n" -w 20 -- true
        [ "$status" = 0 ] && [ ! -e "$w.two" ]
        return
    fi
    [ "$status" = 0 ] || { echo "try $n: the next one: $status $output"; return 1; }
    within 20 no_shell_runs "$mark" || { echo "try $n: some of the job lives"; return 1; }
    within 20 all_gone "$w" || { echo "try $n: the witness is taken"; return 1; }
    [ ! -e "$w.two" ] || { echo "try $n: two at once: $(cat "$w.two"); beats: $(sed -n '1p;$p' "$w.beat" | xargs)"; return 1; }
    local ran= beats=0
    [ ! -e "$w.up" ] || ran=yes
    [ ! -e "$w.beat" ] || beats=$(wc -l <"$w.beat")
    kill -CONT "$first" 2>/dev/null || :
    # Check the first lockrun only if its job had started. If it was stopped before it had
    # the key, it may rightly get the key now and run the job.
    if [ -n "$ran" ]; then
        ended "$first"
        [ "$status" = 79 ] || { echo "try $n: status $status"; cat "$D/err.s$n"; return 1; }
        [ "$beats" = "$(wc -l <"$w.beat")" ] || { echo "try $n: the job ran on"; return 1; }
    fi
    kill -9 "$first" 2>/dev/null || :
    within 20 none_runs "$mark"
}

many() {
    local n=0 failed=0 jobs=() job
    while ((n < tries)); do
        jobs=()
        while ((n < tries && ${#jobs[@]} < 20)); do
            "$1" "$n.${AS:+user}" &
            jobs+=($!)
            n=$((n + 1))
        done
        for job in "${jobs[@]}"; do wait "$job" || failed=$((failed + 1)); done
    done
    echo "$failed of $tries failed"
    [ "$failed" = 0 ]
}

@test "if lockrun is stopped at a random moment, the job is gone by the deadline and the next job gets the key" {
    each_way many stopped_once
}

# beats_on NAME: start a job that ignores SIGTERM and writes the time every 5 ms.
beats_on() {
    cat >"$D/beat" <<'END'
trap '' TERM
while :; do echo "${EPOCHREALTIME/./}" >>"$1"; read -rt 0.005 <>"$2"; done
END
    launch "$1" --ttl 5s --grace 300ms -- bash "$D/beat" "$D/beat.$1" "$D/never"
    appears "$D/beat.$1"
    within 10 has_guardian "$started"
}
now_us() { echo "${EPOCHREALTIME/./}"; }

group_stopped() {
    cat >"$D/beat" <<'END'
trap '' TERM
echo "$LOCK_STATE" >"$1.state"
while :; do echo "${EPOCHREALTIME/./}" >>"$1"; read -rt 0.005 <>"$2"; done
END
    ${AS-} setsid lockrun --store="$D/store/group" --key t/n/k --ttl 5s --grace 300ms \
        -- bash "$D/beat" "$D/beat.group" "$D/never" 2>"$D/err.group" 3>&- &
    started=$!
    pids+=("$started")
    appears "$D/beat.group"
    exec 8<"$(cat "$D/beat.group.state")"
    within 10 has_guardian "$started"
    job=$(command_of "$started")
    kill -STOP -- "-$started" "-$job"
    within 5 is_stopped "$started"
    within 5 is_stopped "$job"
    stopped_at=$(now_us)
    next group -w 20 -- sh -c 'echo "second" >>"$1"; lockfence held; echo "held $?"' x "$D/beat.group"
    [ "$status" = 0 ]
    # The first job's state file (LOCK_STATE) must say that the job no longer holds the
    # lock.
    runs env LOCK_STATE=/proc/self/fd/8 lockfence held
    [ "$status" = 1 ] || { echo "held: $status $output"; false; }
    exec 8<&-
    kill -CONT -- "-$started"
    ended "$started"
    [ "$status" = 79 ]
    grep -q 'its guardian sent SIGKILL to the job' "$D/err.group"
    [ "$(tail -n 1 "$D/beat.group")" = second ]
    [ "$(tail -n 2 "$D/beat.group" | head -n 1)" -le "$stopped_at" ]
}
@test "if lockrun and the job are stopped beyond the TTL, a second job gets the key, and the first job runs no further command" {
    each_way group_stopped
}

brought_back() { # NAME STATUS COMMAND...: the job, which creates the file up.NAME
    local n=$1 wanted=$2
    shift 2
    ${AS-} setsid lockrun --store="$D/store/$n" --key t/n/k --ttl 30s --grace 16s \
        -- "$@" 2>"$D/err.$n" 3>&- &
    started=$!
    pids+=("$started")
    appears "$D/up.$n"
    within 10 has_guardian "$started"
    group=$(command_of "$started")
    kill -STOP -- "-$started" "-$group"
    # Without a renewal, lockrun would send the job SIGTERM 13.8 s after the grant, and
    # SIGKILL 16 s later.
    sleep 15
    kill -CONT -- "-$group" "-$started"
    # Wait for lockrun's message that the job continues. Although SIGTERM is overdue,
    # lockrun must not have sent it.
    within 20 grep -q . "$D/err.$n"
    : >"$D/go.$n"
    kill -TERM "$started" || :
    ended "$started"
    [ "$status" = "$wanted" ] || { echo "$n: status $status"; cat "$D/err.$n"; return 1; }
    grep -q 'nobody took the key, so the job continues' "$D/err.$n"
    [ "$(wc -l <"$D/err.$n")" = 1 ]
}
all_brought_back() {
    local n jobs=() job
    for n in 1 2; do
        brought_back "$n" 143 sh -c 'echo >"$1"; sleep 300' x "$D/up.$n" &
        jobs+=($!)
    done
    # These jobs stop their own process group, often before lockrun has begun to wait for
    # them.
    for n in 3 4; do
        brought_back "$n" 143 sh -c 'echo >"$1"; kill -STOP 0; sleep 300' x "$D/up.$n" &
        jobs+=($!)
    done
    # These jobs are stopped inside vfork, where they handle no signal.
    local ways=([5]=-uVFORK [6]=-uVFORK [7]=VFORK=blocked [8]=VFORK=thread)
    for n in 5 6 7 8; do
        brought_back "$n" 6 env "${ways[n]}" "$HF_BUILD/tests/guardian/in_vfork" "$D/up.$n" "$D/go.$n" sleep 300 &
        jobs+=($!)
    done
    for job in "${jobs[@]}"; do wait "$job"; done
}
@test "if lockrun and the job are stopped and continued within the TTL, the job continues, even after the time for SIGTERM" {
    each_way all_brought_back
}

asked_in_vfork() {
    launch asked --max-run 5s --grace 60s --ttl 5m --verbose -- \
        "$HF_BUILD/tests/guardian/in_vfork" "$D/up.asked" "$D/go.asked" true
    appears "$D/up.asked"
    within 10 has_guardian "$started"
    kill -STOP -- "-$(command_of "$started")"
    # With SIGTERM alone the job would remain stopped, and could not handle the signal.
    ended "$started"
    [ "$status" = 124 ]
    grep -q 'the command exited with 6$' "$D/err.asked" || { cat "$D/err.asked"; false; }
}
@test "a job that was stopped in vfork and gets SIGTERM is also continued" {
    each_way asked_in_vfork
}
@test "a job that was stopped in vfork with all signals blocked is also continued" {
    VFORK=blocked each_way asked_in_vfork
}

alone_stopped() {
    beats_on alone
    kill -STOP -- "-$started"
    within 5 is_stopped "$started"
    next alone -w 20 -- sh -c 'echo second >>"$1"; sleep 0.3' x "$D/beat.alone"
    [ "$status" = 0 ]
    [ "$(tail -n 1 "$D/beat.alone")" = second ]
    kill -CONT "$started"
    ended "$started"
    [ "$status" = 79 ]
    [ "$(tail -n 1 "$D/beat.alone")" = second ]
}
@test "if the process group of lockrun is stopped, the guardian ends the job at the deadline" {
    each_way alone_stopped
}

# strace delays the guardian's setsid(2), so that the job's signal comes before that call.
group_signalled_at_start() { # SIGNAL
    ${AS-} setsid strace -DDD -f -qq -o /dev/null -e trace=setsid -e inject=setsid:delay_enter=1s \
        lockrun --store="$D/store/early" --key t/n/k --ttl 8s --grace 300ms -- \
        bash -c 'exec 9>"$2"; flock 9; sleep 300 & kill -s "$1" -- -$(($(ps -o sid= $$))) && >"$2.up"; wait' \
        x "$1" "$D/witness" 2>"$D/err.early" 3>&- &
    pids+=($!)
    appears "$D/witness.up"
    next early -w 30 -- flock -n "$D/witness" true
    [ "$status" = 0 ]
}
@test "a job does not outlive its lock if the process group of lockrun is killed or stopped as the job starts" {
    command -v strace >/dev/null || skip 'needs strace'
    each_way group_signalled_at_start KILL
    each_way group_signalled_at_start STOP
}

asks_in_time() {
    cat >"$D/polite" <<'END'
trap 'echo asked >>"$1"; exit 0' TERM
touch "$1.up"
while :; do sleep 0.05; done
END
    launch asks --ttl 5s --grace 1500ms -- sh "$D/polite" "$D/asked"
    appears "$D/asked.up"
    kill -STOP "$started"
    next asks -w 20 -- true
    [ "$status" = 0 ]
    [ "$(cat "$D/asked")" = asked ]
    kill -CONT "$started"
    ended "$started"
    [ "$status" = 79 ]
    grep -q 'its guardian sent SIGTERM to the job' "$D/err.asks"
}
@test "if only lockrun is stopped, the job gets SIGTERM one grace period before the deadline" {
    each_way asks_in_time
}

# all_stopped: stop all processes of the run $started, including the guardian.
all_stopped() {
    mapfile -t all < <(tree_of "$started")
    kill -STOP "${all[@]}"
    for pid in "${all[@]}"; do within 5 is_stopped "$pid"; done
}

taken() {
    beats_on taken
    all_stopped
    next taken -w 30 -- true
    [ "$status" = 0 ]
    beats=$(wc -l <"$D/beat.taken")
    next taken -n -- bash -c '
        echo "${EPOCHREALTIME/./}" >"$1"
        shift
        kill -CONT "$@"
        sleep 0.5' x "$D/went_on" "${all[@]}"
    [ "$status" = 0 ]
    ended "$started"
    [ "$status" = 79 ] || [ "$status" = 137 ]
    last=$(tail -n 1 "$D/beat.taken")
    echo "$(($(wc -l <"$D/beat.taken") - beats)) beats, the last $((last - $(cat "$D/went_on"))) us after all went on"
    [ "$last" -le $(($(cat "$D/went_on") + 50000)) ]
}
@test "if everything was stopped and the key was taken, the job is dead within 50 ms after it continues" {
    each_way taken
}

# Simulates a stall of the whole machine, after which the next holder happens to run before
# the guardian.
guardian_is_late() {
    launch tardy --ttl 5s --grace 300ms -- bash "$D/hiding" "$D/w" "$D/mark"
    appears "$D/w.up"
    within 10 has_guardian "$started"
    guardian=$(guardian_of "$started")
    kill -STOP "$started" "$guardian"
    exec 8<"$(echo "$D"/store/tardy.run/s-*)"
    before=$(cksum </proc/self/fd/8)
    pause 7500000
    # A lockrun that wants or takes the key records that in the file that the store keeps
    # for the holder's lease. So wait for that file to change.
    is_asked() { [ "$(cksum </proc/self/fd/8)" != "$before" ]; }
    {
        within 20 is_asked || :
        pause 100000
        kill -CONT "$guardian" 2>/dev/null || :
    } 3>&- &
    next tardy -n -- bash -c 'exec 9>>"$1"; flock -n 9' x "$D/w"
    wait $!
    [ "$status" = 0 ]
}
@test "however long the lease has been over, the next holder gives the guardian time to kill the job" {
    each_way guardian_is_late
}

taken_by_none() {
    beats_on none
    beyond=$(($(now_us) + 6500000))
    all_stopped
    is_beyond() { [ "$(now_us)" -gt "$beyond" ]; }
    within 20 is_beyond
    beats=$(wc -l <"$D/beat.none")
    kill -CONT "${all[@]}"
    beats_again() { [ "$(wc -l <"$D/beat.none")" -gt $((beats + 100)) ]; }
    within 20 beats_again
    grep -q 'was stalled for [0-9.]*s.*nobody took the key, so the job continues' "$D/err.none"
    # The lock is held and renewed again: it stays taken for longer than the TTL.
    next none -w 6 -- true
    [ "$status" = 75 ]
    kill -9 "$started"
    next none -w 20 -- true
    [ "$status" = 0 ]
}
@test "if everything was stopped and nobody took the key, the lease is renewed and the job continues" {
    each_way taken_by_none
}

late_one_by_one() {
    beats_on late
    all_stopped
    beyond=$(($(now_us) + 6500000))
    is_beyond() { [ "$(now_us)" -gt "$beyond" ]; }
    within 20 is_beyond
    # Continue the guardian first: it waits a little for lockrun, which is still stopped.
    for pid in "$(guardian_of "$started")" "$started" "${all[@]}"; do kill -CONT "$pid"; done
    beats=$(wc -l <"$D/beat.late")
    beats_again() { [ "$(wc -l <"$D/beat.late")" -gt $((beats + 100)) ]; }
    within 20 beats_again
    kill -TERM "$started"
    kill -9 "$started"
    next late -w 20 -- true
    [ "$status" = 0 ]
}
@test "a guardian that continues first waits until lockrun has asked the store" {
    each_way late_one_by_one
}

stays_dead() {
    beats_on dead
    all_stopped
    beyond=$(($(now_us) + 6500000))
    is_beyond() { [ "$(now_us)" -gt "$beyond" ]; }
    within 20 is_beyond
    # lockrun does not continue, so nobody renews the lease, and the job must be killed.
    mapfile -t rest < <(printf '%s\n' "${all[@]}" | grep -vx "$started")
    kill -CONT "${rest[@]}"
    within 10 gone "${all[2]}"
    next dead -w 5 -- true
    [ "$status" = 0 ]
    kill -CONT "$started"
    ended "$started"
    [ "$status" = 79 ]
}
@test "if everything was stopped and lockrun does not continue, the guardian ends the job" {
    each_way stays_dead
}

not_renewed() {
    launch renew --ttl 5s --grace 500ms -- sh -c 'trap "" TERM; touch "$1"; while :; do sleep 0.05; done' x "$D/up.renew"
    appears "$D/up.renew"
    mv "$D/store" "$D/store.away"
    ended "$started"
    [ "$status" = 79 ]
    # lockrun was running and ended the job itself; the guardian reports nothing.
    [ -z "$(grep 'was stalled' "$D/err.renew")" ]
    grep -q 'about to expire' "$D/err.renew"
    no_shell_runs "$D/up.renew"
}
@test "if the lease cannot be renewed, lockrun ends the job, and does not report a stall" {
    each_way not_renewed
}

gate_is_taken() {
    : >"$D/gate"
    launch gate --ttl 5s --grace 500ms -- sh -c 'trap "" TERM; echo $$ >"$1.new"; mv "$1.new" "$1"; while :; do sleep 0.05; done' x "$D/up.gate"
    appears "$D/up.gate"
    job=$(cat "$D/up.gate")
    flock "$D/store/gate" sh -c 'while [ -e "$1" ]; do sleep 0.05; done' x "$D/gate" 3>&- &
    pids+=("$!")
    # Make the next renewal block on the store's file lock. A renewal takes that lock only
    # if the store needs a repair. So wait until flock has the lock, and then damage the
    # store by deleting its file gate.mark.
    while flock -n "$D/store/gate" true; do sleep 0.02; done
    rm "$D/store/gate.mark"
    within 20 gone "$job"
    # Block the store long enough that the guardian could mistake the blocked lockrun for a
    # stopped one, but not so long that lockrun gives up on the store's lock.
    sleep 2.5
    rm "$D/gate"
    ended "$started"
    [ "$status" = 79 ]
    grep -q 'about to expire' "$D/err.gate"
    [ -z "$(grep 'was stalled' "$D/err.gate")" ]
    [ -z "$(grep 'the job continues' "$D/err.gate")" ]
}
@test "if another process blocks the store beyond the lease, lockrun ends the job in time, and does not report a stall" {
    each_way gate_is_taken
}

# Makes execve of a file hang: the kernel asks this program for permission and gets a late
# answer. A file on a slow network file system behaves in the same way.
hold_up() { # FILE SECONDS
    cat >"$D/hold.py" <<'END'
import ctypes, os, struct, sys, time
libc = ctypes.CDLL(None, use_errno=True)
libc.fanotify_mark.argtypes = [ctypes.c_int, ctypes.c_uint, ctypes.c_uint64,
                               ctypes.c_int, ctypes.c_char_p]
CLASS_CONTENT, MARK_ADD, OPEN_EXEC_PERM, AT_FDCWD, ALLOW = 4, 1, 0x40000, -100, 1
group = libc.fanotify_init(CLASS_CONTENT, os.O_RDONLY)
if group < 0 or libc.fanotify_mark(group, MARK_ADD, OPEN_EXEC_PERM, AT_FDCWD,
                                   sys.argv[1].encode()):
    sys.exit(os.strerror(ctypes.get_errno()))
open(sys.argv[2], "w").close()
file = struct.unpack("IBBHQii", os.read(group, 4096)[:24])[5]
time.sleep(float(sys.argv[3]))
os.write(group, struct.pack("iI", file, ALLOW))
END
    python3 "$D/hold.py" "$1" "$D/there" "$2" 3>&- &
    pids+=($!)
    appears "$D/there"
}
file_hangs() { # [SIGNAL [STATUS]]: lockrun gets SIGNAL while execve hangs
    printf '#!/bin/sh\necho first >>"$1"\n' >"$D/slow"
    chmod 755 "$D/slow"
    : >"$D/ran"
    chmod 666 "$D/ran"
    hold_up "$D/slow" 7
    launch slow --ttl 5s -- "$D/slow" "$D/ran"
    sleep 0.5
    [ -z "${1-}" ] || kill -"$1" "$started"
    next slow -w 20 -- sh -c 'echo second >>"$1"; sleep 2.5; echo third >>"$1"' x "$D/ran"
    [ "$status" = 0 ]
    kill -CONT "$started" || :
    ended "$started"
    [ "$status" = "${2-79}" ]
    [ -n "${1-}" ] || grep -q 'about to expire before .*slow had started' "$D/err.slow"
    [ "$(cat "$D/ran")" = $'second\nthird' ] || { cat "$D/ran"; false; }
}
can_hold_up() {
    [ "$(id -u)" = 0 ] || skip 'only root may hold up what others execute'
    command -v python3 >/dev/null || skip 'no python3 here'
}
@test "a command whose file hangs beyond the lease never runs" {
    can_hold_up
    each_way file_hangs
}
@test "a command whose file hangs beyond the lease never runs, also if lockrun is killed meanwhile" {
    can_hold_up
    each_way file_hangs KILL 137
}
@test "a command whose file hangs beyond the lease never runs, also if lockrun is stopped meanwhile" {
    can_hold_up
    each_way file_hangs STOP
}

# Sends SIGTSTP to the command's process while its execve hangs. The command is a script
# without #!, so execve fails, and lockrun tries again with a shell. The pending signal
# stops the process between these two calls of execve.
stopped_before_it_runs() {
    printf 'touch "$1"\n' >"$D/script"
    chmod 755 "$D/script"
    hold_up "$D/script" 5
    launch before --ttl 30s -- "$D/script" "$D/ran"
    three_of() { [ "$(pgrep -c -s "$1" -x lockrun)" = 3 ]; }
    within 10 three_of "$started"
    # Like ^Z at a terminal, which would also signal lockrun.
    kill -TSTP "$(pgrep -n -s "$started" -x lockrun)"
    ended "$started"
    [ "$status" = 0 ] || { echo "status $status"; cat "$D/err.before"; false; }
    [ -e "$D/ran" ]
}
@test "^Z while the command is being started does not leave it stopped" {
    can_hold_up
    each_way stopped_before_it_runs
}

# Stops lockrun and the guardian, and continues the guardian just after the deadline, but
# before another job may take the key. The guardian then has time to kill the job, but no
# time to wait for the stopped lockrun.
woken_late() {
    cat >"$D/late.py" <<'END'
import os, re, signal, sys, time
lockrun, guardian, state, beats = int(sys.argv[1]), int(sys.argv[2]), *sys.argv[3:]
deadline = int(re.search(rb"deadline (\d+)", open(state, "rb").read()).group(1))
monotonic, wall = time.CLOCK_MONOTONIC, time.CLOCK_REALTIME
def until(at):
    while time.clock_gettime_ns(monotonic) < at:
        time.sleep(0.001)
until(deadline - 100_000_000)
os.kill(guardian, signal.SIGSTOP)
until(deadline + 40_000_000)
os.kill(guardian, signal.SIGCONT)
if time.clock_gettime_ns(monotonic) > deadline + 80_000_000:
    sys.exit(9)  # this script was late itself, so the result means nothing
time.sleep(1)
deadline += time.clock_gettime_ns(wall) - time.clock_gettime_ns(monotonic)
last = int(open(beats).read().split()[-1]) * 1000
# Between the deadline and the end of the lease lies 1/128 of its TTL (20 s).
sys.exit(f"{(last - deadline) / 1e6} ms" if last > deadline + 20e9 / 128 else 0)
END
    cat >"$D/beat" <<'END'
trap '' TERM
echo "$LOCK_STATE" >"$1.state"
while :; do echo "${EPOCHREALTIME/./}" >>"$1"; read -rt 0.005 <>"$2"; done
END
    local try status=9
    for try in 1 2 3; do
        launch "late$try" --ttl 20s --grace 300ms -- bash "$D/beat" "$D/beat.$try" "$D/never"
        appears "$D/beat.$try"
        within 10 has_guardian "$started"
        kill -STOP "$started"
        status=0
        python3 "$D/late.py" "$started" "$(guardian_of "$started")" \
            "$(cat "$D/beat.$try.state")" "$D/beat.$try" || status=$?
        kill -CONT "$started"
        [ "$status" = 9 ] || break
    done
    [ "$status" = 0 ]
}
@test "a guardian that continues late, but in time, does not wait for a lockrun that is stopped" {
    command -v python3 >/dev/null || skip 'no python3 here'
    each_way woken_late
}

# Like cpulimit(1), which slows a process down by stopping and continuing it.
asks_the_slowed() {
    cat >"$D/polite" <<'END'
trap 'echo asked >>"$1"; exit 0' TERM
echo $$ >"$1.pid.new"
mv "$1.pid.new" "$1.pid"
while :; do sleep 0.01; done
END
    launch slowed --ttl 6s --grace 2s -- bash "$D/polite" "$D/asked"
    appears "$D/asked.pid"
    local job
    job=$(cat "$D/asked.pid")
    kill -STOP "$started"
    while kill -STOP "$job" 2>/dev/null; do
        sleep 0.03
        kill -CONT "$job" || break
        sleep 0.03
    done
    [ "$(cat "$D/asked")" = asked ]
    kill -CONT "$started"
    ended "$started"
    [ "$status" = 79 ]
}
@test "a job that is stopped and continued again and again also gets SIGTERM" {
    each_way asks_the_slowed
}
