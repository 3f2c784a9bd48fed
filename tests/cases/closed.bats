#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests jobs that close all inherited descriptors. One of these keeps a file of the store
# locked, by which other lockruns normally see that the job is alive. The key must become
# free only when the job's processes are gone, even if lockrun or its guardian has been
# killed.
#
# One case cannot be handled: lockrun and its guardian are both killed, and the job has no
# cgroup. Then nothing can find the job's processes. If they write after the lease has
# ended, only a resource that checks fencing tokens refuses that.
load ../guardian/guardian

setup() {
    command -v python3 >/dev/null || skip 'no python3 here'
    guardian_setup
}
teardown() {
    cd /
    guardian_teardown
}

# Writes the scripts of the jobs. In each, a child in its own session and without inherited
# descriptors keeps appending lines to a file. Its parent either closes its descriptors and
# stays, or exits.
write_jobs() {
    cat >"$D/job.py" <<'END'
import os, subprocess, sys, time
beat = 'while [ ! -e "$0.stop" ]; do echo >>"$0"; sleep 0.05; done'
subprocess.Popen(["sh", "-c", beat, sys.argv[2]], close_fds=True,
                 start_new_session=True)
while not os.path.exists(sys.argv[2]):
    time.sleep(0.01)
if sys.argv[1] == "stay":
    os.closerange(3, 4096)
    open(sys.argv[2] + ".closed", "w").close()
    time.sleep(300)
END
    cat >"$D/shell" <<'END'
for file in /proc/$$/fd/*; do
    [ "${file##*/}" -le 2 ] || eval "exec ${file##*/}>&-"
done
setsid sh -c 'while [ ! -e "$0.stop" ]; do echo >>"$0"; sleep 0.05; done' "$2" &
while [ ! -e "$2" ]; do sleep 0.01; done
touch "$2.closed"
sleep 300
END
}

# beats_of NAME KIND TTL: start one of the jobs of write_jobs on the store NAME, and wait
# until its child writes. KIND says what the parent does: it exits (go), or stays as a
# Python program (stay), or stays as a shell (shell).
beats_of() {
    local words=(python3 "$D/job.py" "$2" "$D/beat.$1")
    [ "$2" != shell ] || words=(bash "$D/shell" shell "$D/beat.$1")
    launch "$1" --ttl "$3" --grace 200ms -- "${words[@]}"
    appears "$D/beat.$1"
    [ "$2" = go ] || appears "$D/beat.$1.closed"
}

# alone NAME OPTION...: get the key; while it is held, the old job must not write. The
# check takes one second, in which the job would write twenty lines.
alone() {
    local name=$1
    shift
    next "$name" "$@" -- sh -c \
        'wc -l <"$1" >"$1.at"; sleep 1; wc -l <"$1" >"$1.after"' x "$D/beat.$name"
    [ "$status" = 0 ] || { echo "$name: $status $output"; return 1; }
    cmp "$D/beat.$name.at" "$D/beat.$name.after"
}

killed() {
    local kind
    write_jobs
    for kind in go stay shell; do
        beats_of "$kind" "$kind" 60s
        kill -9 "$started"
        # The key must be free long before the TTL ends, but not while a process of the job
        # is running.
        alone "$kind" -w 20
    done
}
@test "if lockrun is killed and its job has no descriptors, the key is free when the processes are gone" {
    each_way killed
}

both_killed() {
    beats_of "$1" "$1" 15s
    kills_both "$started"
    # Nothing proves that the job is dead, so the lease keeps the key taken.
    next "$1" -n -- true
    [ "$status" = 75 ] || { echo "$1: $status $output"; return 1; }
    alone "$1" -w 40
}
@test "if lockrun and its guardian are killed, the next holder first kills the job's cgroup" {
    [ "$(id -u)" = 0 ] || skip 'only root may make a cgroup here'
    write_jobs
    both=()
    for kind in go stay shell; do
        both_killed "$kind" &
        both+=($!)
    done
    for one in "${both[@]}"; do wait "$one"; done
}

@test "if lockrun is killed, a job under sudo, which closes descriptors, ends before the key is free" {
    [ "$(id -u)" = 0 ] || skip 'only root may call sudo here'
    command -v sudo >/dev/null || skip 'no sudo here'
    launch sudo --ttl 60s --grace 200ms -- sudo -n sh -c \
        'touch "$1"; while :; do echo >>"$1"; sleep 0.05; done' x "$D/beat.sudo"
    appears "$D/beat.sudo"
    next sudo -n -- true
    [ "$status" = 75 ]
    kill -9 "$started"
    alone sudo -w 20
}
