#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests a large crowd of waiters on a busy machine. Everything runs on one processor, so that
# a failure does not overload the others. HF_HOLD is how many seconds the crowd waits.
load ../../cli/lockrun

setup() { lockrun_setup; }
# Signal only the waiters that still run. The pids of the others may have been used again.
teardown() {
    pids=($(jobs -pr))
    lockrun_teardown
}

# takes_at_most SECONDS COMMAND: like within, but by the clock, and reports the time.
takes_at_most() {
    local began=$SECONDS
    until "$2"; do
        ((SECONDS - began < $1)) || return 1
        sleep 1
    done
    echo "# $2 after $((SECONDS - began)) s" >&3
}

# Each waiter has a FIFO. A waiter that has failed also ends the wait.
all_wait() { [ -s err ] || [ "$(find store -type p | wc -l)" = 2000 ]; }
all_ran() { [ -s err ] || [ "$(wc -l <tokens)" = 2000 ]; }

@test "L33: 2,000 waiters beside four busy loops all run, and other keys can be taken" {
    processors=$(grep Cpus_allowed_list /proc/self/status)
    taskset -cp "${processors##*[!0-9]}" "$BASHPID"
    begins -- sh -c 'touch up; until [ -e stop ]; do sleep 1; done'
    children=("$started")
    appears up
    # The waiters start at the same moment, when the gate is unlocked.
    exec {gate}>gate
    flock "$gate"
    for n in {1..2000}; do
        flock --shared --no-fork gate lockrun --key t/n/k -w 600 -- printenv LOCK_TOKEN \
            >>tokens 2>>err 3>&- &
        children+=("$!")
    done
    for n in 1 2 3 4; do
        timeout 600 sh -c 'while [ -e up ]; do :; done' 3>&- &
    done
    flock --unlock "$gate"
    takes_at_most 180 all_wait

    for ((end = SECONDS + ${HF_HOLD:-90}; SECONDS < end; )); do
        timeout 5 lockrun -n --key t/n/other -- true
        sleep 1
    done
    [ ! -s tokens ] || { head err; false; }

    # Use a subshell, because bash forgets the status of a child if a new one gets its pid.
    (touch stop && takes_at_most 240 all_ran && rm up)
    [ ! -s err ] || { head err; false; }
    for child in "${children[@]}"; do wait "$child"; done
    sort -n -c -u tokens
}
