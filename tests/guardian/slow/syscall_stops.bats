#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests a run that is stopped for longer than its lease, at the nth system call of lockrun
# or its guardian. For every n, two jobs must never overlap, and lockrun must either run the
# job to its end or exit with 79 and say why. If everything was stopped and nobody took the
# key meanwhile, the job must continue. With HF_EVERY=N only every Nth system call is tried;
# `make long` tries all.
load ../guardian

every=${HF_EVERY:-3}
stand=$HF_BUILD/tests/guardian/stand
at_once=40

setup() {
    guardian_setup
    "$stand" lockrun 1 one 1 "$D/probe" true 2>/dev/null || [ $? != 201 ] ||
        skip 'no process may be traced here'
}
teardown() {
    cd /
    guardian_teardown
}

# Checks the result of a try in the directory $at. Returns 2 if the only fault is that the
# job was killed although nobody took its key.
judge() { # STATUS WITH TAKEN
    local said order
    said=$(grep -v 'the job has ended$' "$at/err")
    order=$(paste -s -d ' ' "$at/turns")
    case $1 in
    0) [[ $order == *'first end'* ]] || { echo 'it did not run'; return 1; } ;;
    79) [ -n "$said" ] || { echo 'nobody says why'; return 1; } ;;
    *) echo 'no such status is documented'; return 1 ;;
    esac
    if [ -n "$3" ]; then
        [[ $order == *'second begin'*'second end'* ]] || { echo 'no second'; return 1; }
        # A process that was stopped before execve must not start the command while the
        # second job runs.
        [ "$whose" != command ] || [[ $order != *'second begin'*'first begin'*'second end'* ]] ||
            { echo 'it began beside the second'; return 1; }
        # Allow an overlap if the guardian was stopped too: the job then runs for a moment
        # before it is killed. Only a fence at the resource can stop its writes in that
        # moment. stop.bats checks how long the moment lasts.
        [ "$2" = all ] || [[ $order != *'second begin'*'first '*'second end'* ]] ||
            { echo 'two at once'; return 1; }
    elif [ "$2" = all ] && [ -s "$at/had_begun" ] && [ "$1" != 0 ]; then
        echo 'nobody took it, and it does not go on'
        return 2
    fi
}

stood_once() { # WHOSE NTH WITH TAKEN
    local whose=$1 at=$D/$1.$2.$3.$4${again-} tries=0 turn lock verdict=0
    mkdir "$at"
    : >"$at/turns"
    [ -z "${AS-}" ] || chown -R 65534:65534 "$at"
    lock=(lockrun --store="$at/db" --key t/n/k --ttl 5s --grace 500ms -w 60)
    ${AS-} "${lock[@]}" -- true
    turn='echo "$1 begin" >>"$2/turns"; sleep 2.2; echo "$1 end" >>"$2/turns"'
    ${AS-} "$stand" "$1" "$2" "$3" 6500 "$at/stopped" "${lock[@]}" \
        -- sh -c "$turn" x first "$at" 2>"$at/err" 3>&- &
    started=$!
    until [ -e "$at/stopped" ] || ! kill -0 "$started" 2>/dev/null || [ $((++tries)) -gt 300 ]; do
        pause 100000
    done
    grep begin "$at/turns" >"$at/had_begun" || :
    if [ -n "$4" ] && [ -e "$at/stopped" ]; then
        runs ${AS-} "${lock[@]}" -- sh -c \
            'echo second begin >>"$1/turns"; until [ -e "$1/stopped.on" ]; do sleep 0.1; done; sleep 0.4; echo second end >>"$1/turns"' x "$at"
        [ "$status" = 0 ] || echo "$*: the second one: $status $output"
    fi
    ended "$started"
    echo "$* ${AS:+user}: status $status, $(paste -s -d ' ' "$at/turns")"
    [ "$status" != 200 ] || { : >"$D/last.$1"; return 0; }
    judge "$status" "$3" "$4" || { verdict=$?; cat "$at/err"; }
    # After a stall, the guardian waits between 25 ms and a second for lockrun to renew the
    # lease, and then kills the job. Here up to 80 lockruns continue at the same time, so a
    # lockrun may be too slow, and its job is killed although it could have continued. That
    # is safe. So repeat the try, and fail only if it happens again.
    [[ $verdict == 2 && -z ${again-} ]] || return "$verdict"
    again=.again stood_once "$@"
}

# stop_at_each_call WHOSE WITH [TAKEN]: make one try for each system call of WHOSE (lockrun, guardian or
# command). WITH says what is stopped: that process (one), its process group (group), or
# everything (all). With TAKEN, a second job takes the key meanwhile.
stop_at_each_call() {
    local nth n=0
    for ((nth = 1; nth < 600; nth += every)); do
        [ ! -e "$D/last.$1" ] || break
        ((++n <= at_once)) || wait -n || :
        { stood_once "$1" "$nth" "$2" "${3-}" || : >"$D/failed"; } >"$D/$1.$nth.said" 2>&1 &
    done
    wait
    cat "$D/$1".*.said
    [ "$nth" -gt "${least:-20}" ]
    [ ! -e "$D/failed" ]
}

@test "a run is safe if everything stops at any system call of lockrun and another job takes the key" {
    each_way stop_at_each_call lockrun all taken
}
@test "the job continues if everything stops at any system call of lockrun and nobody takes the key" {
    each_way stop_at_each_call lockrun all
}
@test "jobs never overlap if lockrun and its process group stop at any of its system calls" {
    each_way stop_at_each_call lockrun group taken
}
@test "jobs never overlap if only lockrun stops at any of its system calls" {
    each_way stop_at_each_call lockrun one taken
}
@test "a run is safe if everything stops at any system call of the guardian and another job takes the key" {
    each_way stop_at_each_call guardian all taken
}
@test "the job continues if everything stops at any system call of the guardian and nobody takes the key" {
    each_way stop_at_each_call guardian all
}
@test "a run ends properly if only the guardian stops at any of its system calls" {
    each_way stop_at_each_call guardian one
}
# The next test stops the guardian's child before that child executes the command. The test
# runs only without a cgroup. With a cgroup, the child is created inside the cgroup, so the
# next holder would kill it, and it could never start the command late.
@test "a new process that is stopped before execve does not start the command beside the next job" {
    local every=1 least=5
    AS='setpriv --reuid 65534 --regid 65534 --clear-groups'
    [ "$(id -u)" = 0 ] || AS=
    (in_own_folder user stop_at_each_call command all taken)
}
