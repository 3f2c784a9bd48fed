#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests --leftover, which decides what happens to processes that outlive the command.
# lockrun_tree.bats tests the default.
load lockrun

setup() { lockrun_setup; }
teardown() {
    signal_own KILL $(cat "$D"/left.pid.* 2>/dev/null)
    lockrun_teardown
}

# A command that leaves a process behind, in its own session. That process writes its
# pid, ignores SIGTERM but writes `termed`, and continues.
leaving_job() {
    cat >job <<END
setsid sh -c 'trap "echo asked >>termed" TERM
    echo \$\$ >left.pid.new; mv left.pid.new left.pid.$WAY
    while [ ! -e stop ]; do echo one >>beat; sleep 0.05; done' >/dev/null 2>&1 3>&- &
while [ ! -e left.pid.$WAY ]; do sleep 0.02; done
echo \$\$ >job.pid.new; mv job.pid.new job.pid.$WAY
\$1
exit 3
END
    rm -f "left.pid.$WAY" "job.pid.$WAY"
}
left() { cat "$D/left.pid.$WAY"; }
lives() { ! gone "$(left)"; }
grown() { [ "$(wc -l <beat)" -gt "$1" ]; }
beats() { within 5 grown "$(wc -l <beat)"; }

leaves_them() {
    leaving_job
    runs ${AS-} lockrun --key t/n/k --leftover leave -- sh job
    [ "$status" = 3 ]
    [ -z "$output" ] || { echo "$output"; false; }
    beats
    # The key is free, and the next job runs alongside the leftover process.
    runs ${AS-} lockrun --key t/n/k -n --ttl 5s -- sh -c 'echo two >>beat; sleep 0.2'
    [ "$status" = 0 ]
    beats
    [ ! -e termed ]
    touch stop
    within 10 gone "$(left)"
}
@test "with leave, the key is free immediately and leftover processes are left alone" {
    with_and_without leaves_them
}

@test "leftover processes have no descriptor and no lease of lockrun" {
    WAY=root
    leaving_job
    runs "${L[@]}" --leftover leave -- sh job
    [ "$status" = 3 ]
    lives
    run ls -l "/proc/$(left)/fd"
    [[ $output != *holdfast* && $output != *"$D/store"* ]]
    run lockctl ls --json
    [[ $output == *'"holds":[]'* ]] || { echo "$output"; false; }
}

kills_them() {
    local mark=$D/killed.$WAY
    cat >job <<'END'
(setsid sh -c 'trap "echo asked >>termed" TERM; touch up; while :; do sleep 0.1; done' "$1" >/dev/null 2>&1 &)
while [ ! -e up ]; do sleep 0.02; done
exit 3
END
    runs ${AS-} lockrun --key t/n/k --leftover kill --grace 5s -- sh job "$mark"
    [ "$status" = 3 ]
    [ -z "$output" ] || { echo "$output"; false; }
    none_runs "$mark"
    # The leftover process got SIGTERM once, and then SIGKILL.
    [ "$(cat termed)" = asked ]
    runs ${AS-} lockrun --key t/n/k -n -- true
    [ "$status" = 0 ]
}
@test "with kill, leftover processes get SIGTERM, after the grace period SIGKILL, and the exit status is that of the command" {
    with_and_without kills_them
}

@test "with kill, processes that end right after the command have time to do so" {
    local try
    # On a busy machine the leftover process may need longer than lockrun gives it, so try
    # several times.
    for try in 1 2 3 4 5; do
        rm -f written termed
        runs "${L[@]}" --leftover kill -- bash -c 'echo out > >(trap "echo asked >termed" TERM; sleep 0.1; cat >written)'
        [ "$status" = 0 ]
        [ "$(cat written)" = out ]
        [ -e termed ] || break
    done
    [ ! -e termed ]
}

@test "with leave, if the command is stopped, the whole job is stopped" {
    mark=$D/maxrun
    runs "${L[@]}" --leftover leave --max-run 1s --grace 300ms -- \
        sh -c 'setsid sh -c "trap \"\" TERM; sleep 300; :" "$1" >/dev/null 2>&1 & exec sleep 300' x "$mark"
    [ "$status" = 124 ]
    none_runs "$mark"
}

@test "with leave, if the lease is lost, the whole job is killed" {
    mark=$D/lost
    begins --leftover leave --ttl 5s --grace 500ms -- \
        sh -c 'setsid sh -c "trap \"\" TERM; sleep 300; :" "$1" >/dev/null 2>&1 & touch up; sleep 300' x "$mark"
    appears up
    break_store
    ended "$started"
    [ "$status" = 79 ]
    none_runs "$mark"
    mend_store
}

ends_all() {
    local mark=$D/guarded.$WAY
    rm -f up
    ${AS-} lockrun --key t/n/k --leftover leave --ttl 60s --grace 300ms -- \
        sh -c 'setsid sh -c "trap \"\" TERM; sleep 300; :" "$1" >/dev/null 2>&1 & touch up; sleep 300' x "$mark" 3>&- &
    started=$!
    pids+=("$started")
    appears up
    kill -9 "$started"
    within 10 none_runs "$mark"
    runs ${AS-} lockrun --key t/n/k -w 10 -- true
    [ "$status" = 0 ]
}
# bats test_tags=embedded:proof
@test "with leave, if lockrun is killed while the command runs, the guardian ends the whole job" {
    with_and_without ends_all
}

# The command ends while lockrun is stopped, and leaves a process behind.
ends_unseen() {
    leaving_job
    ${AS-} lockrun --key t/n/k --leftover leave --ttl "$1" -- sh job 'exec sleep 300' 3>&- &
    started=$!
    pids+=("$started")
    appears "job.pid.$WAY"
    guardian=$(pgrep -P "$started" -x holdfast-guard)
    kill -STOP "$started"
    kill -9 "$(cat "job.pid.$WAY")"
    within 10 gone "$guardian"
}

lets_go_alone() {
    ends_unseen 60s
    kill -9 "$started"
    within 10 gone "$started"
    # The key is free at once, not after the TTL, and the leftover process is not killed.
    runs ${AS-} lockrun --key t/n/k -w 5 -- true
    [ "$status" = 0 ]
    beats
    touch stop
    within 10 gone "$(left)"
}
# bats test_tags=embedded:proof
@test "with leave, if lockrun is killed before it can release the key, the key is free and leftover processes are left alone" {
    with_and_without lets_go_alone
}

lapses() {
    ends_unseen 5s
    runs ${AS-} lockrun --key t/n/k -w 20 -- true
    [ "$status" = 0 ]
    beats
    kill -CONT "$started"
    ended "$started"
    [ "$status" = 79 ]
    beats
    touch stop
    within 10 gone "$(left)"
}
@test "with leave, whoever takes over the expired key does not kill leftover processes" {
    with_and_without lapses
}

@test "with leave, if the guardian is killed, the job is killed as without leave" {
    mark=$D/noguard
    begins --leftover leave --grace 300ms -- \
        sh -c 'setsid sh -c "trap \"\" TERM; sleep 300; :" "$1" >/dev/null 2>&1 & touch up; sleep 300' x "$mark"
    appears up
    kill -9 "$(pgrep -P "$started" -x holdfast-guard)"
    ended "$started"
    [ "$status" = 137 ]
    none_runs "$mark"
}

@test "with leave, SIGTERM to lockrun reaches only the command" {
    WAY=root
    leaving_job
    begins --leftover leave -- sh job 'exec sleep 300'
    appears job.pid.root
    kill -TERM "$started"
    ended "$started"
    [ "$status" = 143 ]
    beats
    [ ! -e termed ]
}

@test "wait is the default, and the message names the alternatives" {
    begins --leftover wait -- sh -c 'setsid sh -c "touch up; while [ ! -e stop ]; do sleep 0.05; done" >/dev/null 2>&1 & exit 4'
    appears up
    within 10 grep -Eq -- 'the lock is held until (it exits|they exit) \(see --leftover\)' err
    runs "${L[@]}" -n -- true
    [ "$status" = 75 ]
    touch stop
    ended "$started"
    [ "$status" = 4 ]
}

@test "other values are refused, and --dry-run prints the value" {
    runs "${L[@]}" --leftover stay -- touch ran
    [ "$status" = 64 ]
    [[ $output == *wait*kill*leave* ]] || { echo "$output"; false; }
    [ ! -e ran ]
    runs "${L[@]}" --leftover kill --dry-run -- touch ran
    [ "$status" = 0 ]
    [ "${lines[7]}" = 'leftover kill' ]
}
