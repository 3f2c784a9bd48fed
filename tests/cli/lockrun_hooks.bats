#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests --on-busy, --on-doubt and --on-failure: shell lines that lockrun runs when an event
# occurs.
load lockrun

setup() {
    lockrun_setup
    # A hook can run `sh tells FILE` to write its LOCK_* variables to FILE. The file appears
    # only when it is complete.
    cat >tells <<'END'
env | grep ^LOCK_ | sort >"$1.new"
mv "$1.new" "$1"
END
}
teardown() {
    signal_own KILL $(cat "$D"/stray* 2>/dev/null)
    lockrun_teardown
}

# A job that writes the path of its state file (LOCK_STATE), and runs until the file `stop`
# exists.
runs_on() {
    begins "$@" -- sh -c 'echo "$LOCK_STATE" >state.new; mv state.new state; while [ ! -e stop ]; do sleep 0.05; done; exit 3'
    appears state
}
value() { sed -n "s/^$2=//p" "$1"; }

@test "--on-busy gets the holder, with or without --skip and -E" {
    holds a t/n/k --note 'nightly work'
    runs "${L[@]}" -n --on-busy 'sh tells busy' -- touch ran
    [ "$status" = 75 ]
    [ "${#lines[@]}" = 1 ]
    [ "$(value busy LOCK_EVENT)" = busy ]
    [ "$(value busy LOCK_KEY)" = t/n/k ]
    [ "$(value busy LOCK_CLASS)" = default ]
    [ "$(value busy LOCK_STATUS)" = 75 ]
    [ "$(value busy LOCK_HOLDER_PID)" = "$started" ]
    [ "$(value busy LOCK_HOLDER_UID)" = "$(id -u)" ]
    [ "$(value busy LOCK_HOLDER_HOST)" = "$(uname -n)" ]
    [[ $(value busy LOCK_HOLDER_PROGRAM) == */*sh ]]
    [ "$(value busy LOCK_HOLDER_NOTE)" = 'nightly work' ]
    [[ $(value busy LOCK_HOLDER_SINCE) =~ ^20[0-9-]{8}T[0-9:]{8}Z$ ]]
    [[ $(value busy LOCK_REASON) == 't/n/k is held by '*"(pid $started,"* ]]
    # This run holds no lock, so it has no token.
    ! grep -Eq '^LOCK_(TOKEN|SESSION|STATE|EPOCH|REVISION)=' busy || false
    runs "${L[@]}" -w 0.2 --skip --on-busy 'sh tells skip' -- touch ran
    [ "$status" = 0 ]
    [ -z "$output" ]
    [ "$(value skip LOCK_STATUS)" = 0 ]
    runs "${L[@]}" -n -E 9 --on-busy 'sh tells nine' -- touch ran
    [ "$status" = 9 ]
    [ "$(value nine LOCK_STATUS)" = 9 ]
    [ ! -e ran ]
    ends a "$started"
}

@test "lines for other events do not run" {
    runs "${L[@]}" -n --on-busy 'touch busy' --on-doubt 'touch doubt' -- sh -c 'exit 3'
    [ "$status" = 3 ]
    [ -z "$output" ]
    runs "${L[@]}" -n --on-busy 'touch busy' -- no-such-command
    [ "$status" = 127 ]
    runs "${L[@]}" --on-busy 'touch busy' -- lockrun -n --key t/n/k --on-busy 'touch busy' -- true
    [ "$status" = 64 ]
    [ ! -e busy ]
    [ ! -e doubt ]
}

@test "a line does not change the exit status, and its own failure is reported" {
    holds a t/n/k
    runs "${L[@]}" -n --on-busy 'exit 3' -- true
    [ "$status" = 75 ]
    [ "${lines[1]}" = 'lockrun: --on-busy: exited with 3' ]
    [ "${#lines[@]}" = 2 ]
    runs "${L[@]}" -n --skip --on-busy 'kill -9 $$' -- true
    [ "$status" = 0 ]
    [ "$output" = 'lockrun: --on-busy: exited with 137' ]
    ends a "$started"
}

@test "a line writes to standard error, has empty input, and inherits no other descriptor" {
    holds a t/n/k
    exec 7>other
    status=0
    echo typed | "${L[@]}" -n --skip --on-busy 'read -r x; echo "heard <$x>"; (exec >fds; ls -l /proc/$$/fd); ps -o sid= -p $$ >sid' \
        -- true >out 2>err || status=$?
    [ "$status" = 0 ]
    [ ! -s out ]
    [ "$(cat err)" = 'heard <>' ]
    [ "$(grep -c -- "->" fds)" = 3 ] || { cat fds; false; }
    [ "$(tr -d ' ' <sid)" != "$(ps -o sid= -p $$ | tr -d ' ')" ]
    exec 7>&-
    ends a "$started"
}

@test "text from others is not executed as part of the line" {
    holds a t/n/k --note '$(touch evil); touch evil; `touch evil`'
    runs "${L[@]}" -n --on-busy 'printf "%s\n" "$LOCK_HOLDER_NOTE" >note' -- true
    [ "$(cat note)" = '$(touch evil); touch evil; `touch evil`' ]
    [ ! -e evil ]
    ends a "$started"
}

@test "a line that runs for more than 30s is killed, with everything that it started" {
    holds a t/n/k
    runs "${L[@]}" -n --skip --on-busy 'trap "" TERM; (setsid sh -c "trap \"\" TERM HUP; echo \$\$ >stray; while :; do sleep 1; done" &); while :; do sleep 1; done' -- true
    [ "$status" = 0 ]
    [ "$output" = 'lockrun: --on-busy: killed, because it was still running after 30s' ]
    within 5 gone "$(cat stray)"
    ends a "$started"
}

@test "a signal ends lockrun while a line is running" {
    holds a t/n/k
    holder=$started
    begins -n --on-busy 'echo $$ >stray.new; mv stray.new stray; exec sleep 300' -- true
    appears stray
    kill -TERM "$started"
    ended "$started"
    [ "$status" = 75 ]
    ends a "$holder"
}

@test "--on-doubt runs when a renewal fails, and the job continues" {
    runs_on --ttl 15s --grace 500ms --on-doubt 'sh tells doubt'
    break_store
    appears doubt
    mend_store
    [ "$(value doubt LOCK_EVENT)" = doubt ]
    [ "$(value doubt LOCK_KEY)" = t/n/k ]
    [ "$(value doubt LOCK_PID)" = "$started" ]
    [ "$(value doubt LOCK_STATE)" = "$(cat state)" ]
    [[ $(value doubt LOCK_TOKEN) =~ ^[0-9]+$ ]]
    [ -n "$(value doubt LOCK_REASON)" ]
    ! grep -q '^LOCK_STATUS=' doubt || false
    within 10 grep -q '^state held' "$(cat state)"
    # The --on-doubt hook must run again the next time that renewals fail.
    rm doubt
    break_store
    appears doubt
    mend_store
    touch stop
    ended "$started"
    [ "$status" = 3 ]
}

# bats test_tags=embedded:files
@test "a process that blocks the store does not delay --on-doubt, --on-failure or signals" {
    runs_on --ttl 15s --grace 500ms --on-doubt 'sh tells doubt' --on-failure 'sh tells lost'
    flock --no-fork "$D/store/db" sleep 300 3>&- &
    pids+=("$!")
    echo "$!" >stray
    # Make the next renewal block on the store's file lock. A renewal takes that lock only
    # if the store needs a repair. So wait until flock has the lock, and then damage the
    # store by deleting its file db.mark.
    while flock -n "$D/store/db" true; do sleep 0.02; done
    rm "$D/store/db.mark"
    appears doubt
    [[ $(value doubt LOCK_REASON) == *"$D/store/db could not be locked within "*": another process holds the lock; "* ]]
    [ ! -e lost ]
    within 30 exists lost
    kill -KILL "$(cat stray)"
    ended "$started"
    [ "$status" = 79 ]
    # lockrun itself must have stopped the job in time. The message "was stalled" would mean
    # that its watchdog process, the guardian, had to do that.
    [ "$(grep -c 'is about to expire' err)" = 1 ]
    [ -z "$(grep 'was stalled' err)" ]
}

@test "--on-doubt can end the job" {
    runs_on --ttl 6s --grace 500ms --on-doubt 'kill "$LOCK_PID"' --on-failure 'sh tells failure'
    break_store
    ended "$started"
    [ "$status" = 143 ]
    mend_store
    [ "$(value failure LOCK_CAUSE)" = command ]
}

@test "an --on-doubt line that hangs does not hold the key, and is not part of the job" {
    runs_on --ttl 15s --on-doubt 'echo $$ >stray.new; mv stray.new stray; exec sleep 300'
    break_store
    appears stray
    mend_store
    within 10 grep -q '^state held' "$(cat state)"
    touch stop
    # The key must be free although lockrun still waits for the hook to end.
    runs "${L[@]}" -w 60 -- true
    [ "$status" = 0 ]
    [ -e "/proc/$(cat stray)" ]
    [ -e "/proc/$started" ]
    kill -9 "$(cat stray)"
    ended "$started"
    [ "$status" = 3 ]
    grep -q -- '--on-doubt: exited with 137' err
}

@test "if the guardian is killed, a running --on-doubt line is not killed with the job" {
    runs_on --ttl 60s --grace 500ms --on-doubt 'echo $$ >stray.new; mv stray.new stray; sleep 300'
    break_store
    within 30 exists stray
    kill -9 "$(pgrep -P "$started" -x holdfast-guard)"
    mend_store
    within 10 grep -q "the job's guardian was killed" err
    runs "${L[@]}" -w 30 -- true
    [ "$status" = 0 ]
    [ -e "/proc/$(cat stray)" ]
    kill -9 "$(cat stray)" $(children_of "$(cat stray)")
    ended "$started"
    [ "$status" = 137 ]
}

@test "--on-failure runs when the lease is lost and the job is gone" {
    cat >job <<'END'
echo $$ >pid
trap '' TERM
echo "$LOCK_STATE" >state.new; mv state.new state
while :; do sleep 0.05; done
END
    begins --ttl 5s --grace 500ms --on-failure '[ -e "/proc/$(cat pid)" ] && touch lived; sh tells lost' -- sh job
    appears state
    break_store
    ended "$started"
    [ "$status" = 79 ]
    [ -e lost ]
    [ ! -e lived ]
    [ "$(value lost LOCK_EVENT)" = failure ]
    [ "$(value lost LOCK_CAUSE)" = lost ]
    [ "$(value lost LOCK_STATUS)" = 79 ]
    [[ $(value lost LOCK_JOB_TOKEN) =~ ^[0-9]+$ ]]
    [ -n "$(value lost LOCK_REASON)" ]
    mend_store
}

@test "--on-failure also runs when --max-run has stopped the job" {
    runs "${L[@]}" --max-run 500ms --grace 200ms --on-failure 'sh tells lost' -- sleep 300
    [ "$status" = 124 ]
    [ "$(value lost LOCK_STATUS)" = 124 ]
    [ "$(value lost LOCK_CAUSE)" = max-run ]
    [[ $(value lost LOCK_REASON) == *--max-run* ]]
}

@test "a lockrun that was stopped runs --on-failure when it continues" {
    runs_on --ttl 5s --grace 500ms --on-failure 'sh tells lost'
    job=$(children_of "$(pgrep -P "$started" -x holdfast-guard)")
    kill -STOP "$started"
    within 20 gone "${job%% *}"
    kill -CONT "$started"
    ended "$started"
    [ "$status" = 79 ]
    [ "$(value lost LOCK_STATUS)" = 79 ]
}

@test "--dry-run prints the lines; the job keeps the caller's variables with the same names" {
    runs "${L[@]}" --on-busy 'mail root' --on-doubt 'a
b' --on-failure c --dry-run -- true
    [ "$status" = 0 ]
    [ "${lines[7]}" = 'on-busy  mail root' ]
    [ "${lines[8]}" = 'on-doubt a\nb' ]
    [ "${lines[9]}" = 'on-failure c' ]
    [ "$(LOCK_STATUS=mine LOCK_EVENT=mine lockrun --key t/n/k -- sh -c 'echo $LOCK_STATUS $LOCK_EVENT')" = 'mine mine' ]
    runs "${L[@]}" --on-doubt '' -- touch ran
    [ "$status" = 64 ]
    [ ! -e ran ]
}

@test "while lockrun only waits for a line, it has no file of the store open" {
    holds a t/n/k
    mkfifo hook.ready hook.end
    lockrun --key t/n/k -n --on-busy 'echo >hook.ready; read -r x <hook.end' -- true 2>/dev/null 3>&- &
    waiting=$!
    pids+=("$waiting")
    read -r _ <hook.ready
    opens() { ls -l "/proc/$waiting/fd" | grep -q " $D/store"; }
    opens_nothing() { ! opens; }
    within 5 opens_nothing
    echo >hook.end
    wait "$waiting" || [ $? = 75 ]
    ends a "$started"
}

@test "LOCK_CAUSE tells a job's own exit status from the same status of lockrun" {
    runs "${L[@]}" --on-failure 'sh tells own' -- sh -c 'echo "$LOCK_TOKEN" >token; exit 79'
    [ "$(value own LOCK_STATUS) $(value own LOCK_CAUSE)" = '79 command' ]
    [ "$(value own LOCK_JOB_TOKEN)" = "$(cat token)" ]
    runs "${L[@]}" --on-failure 'sh tells missing' -- no-such-command
    [ "$(value missing LOCK_CAUSE)" = exec ]
    runs "${L[@]}" --store="unix:$D/none" --on-failure 'sh tells away' -- true
    [ "$(value away LOCK_CAUSE)" = unavailable ]
    [ -z "$(value away LOCK_JOB_TOKEN)" ]
}
