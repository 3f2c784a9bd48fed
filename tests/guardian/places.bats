#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that a job does not outlive its lock if lockrun is killed, or is stopped for longer
# than its lease, or if the guardian is killed. The tests run where the job's processes are
# hard to track: without a usable cgroup, without a usable /proc, and in pid namespaces.
load guardian

setup() {
    guardian_setup
    [ "$(id -u)" = 0 ] || skip 'only root can arrange cgroups'
}
teardown() {
    cd /
    guardian_teardown
}

# in_place: create the script $D/place. `place HOW COMMAND...` changes the mounts and then
# runs COMMAND. HOW is one of:
#   hidden      no cgroups are mounted
#   readonly    the cgroups of version 2 are read-only
#   one_only    no cgroups of version 2 are mounted
#   no_proc     /proc shows no processes
#   other_proc  COMMAND runs without cgroups in a new pid namespace, whose /proc is still
#               that of the parent namespace. A shell is pid 1, because as pid 1 lockrun
#               could reach all processes with kill(-1), and would not need /proc.
in_place() {
    unshare -m true 2>/dev/null || skip 'no mount namespaces here'
    cat >"$D/place" <<'END'
set -e
how=$1
shift
top=/sys/fs/cgroup
two=$top
[ ! -d $top/unified ] || two=$top/unified
case $how in
hidden)
    umount -l $top 2>/dev/null || mount -t tmpfs none $top
    ;;
readonly)
    mount --bind $two $two
    mount -o remount,bind,ro $two
    ;;
one_only)
    # Only version 1, as on an old machine.
    if [ $two != $top ]; then umount -l $two; else
        mount -t tmpfs none $top
    fi
    ;;
no_proc)
    # Hide /proc, except for the boot id.
    mkdir -p "${0%/*}/sys"
    mount --rbind /proc/sys "${0%/*}/sys"
    mount -t tmpfs none /proc
    mkdir /proc/sys
    mount --rbind "${0%/*}/sys" /proc/sys
    ;;
other_proc)
    # /proc shows the parent pid namespace, and there are no cgroups. The shell stays as
    # pid 1, so that lockrun cannot use kill(-1).
    umount -l $top 2>/dev/null || mount -t tmpfs none $top
    exec unshare --pid --fork --kill-child sh -c '"$@"; exit' sh "$@"
    ;;
esac
exec "$@"
END
}

# placed HOW STORE OPTION... -- COMMAND...: like `launch STORE --verbose` of guardian.bash,
# but lockrun runs in a new mount namespace that $D/place has set up for HOW.
placed() {
    local how=$1 store=$2
    shift 2
    unshare -m bash "$D/place" "$how" lockrun --store="$D/store/$store" \
        --key t/n/k --verbose "$@" 2>"$D/err.$store" 3>&- &
    started=$!
    pids+=("$started")
}

killed_there() {
    local how=$1 w=$D/w.$1
    placed "$how" "$how" --ttl 60s --grace 200ms -- bash "$D/hiding" "$w" "$D/mark.$how"
    appears "$w.up"
    if grep -q 'created a cgroup for the job' "$D/err.$how"; then
        echo "a cgroup was made all the same"
        return 1
    fi
    kill -9 "$started"
    within 20 no_shell_runs "$D/mark.$how"
    within 20 all_gone "$w"
    next "$how" -w 20 -- true
    [ "$status" = 0 ]
    [ ! -e "$w.two" ]
}

stopped_there() {
    local how=$1 w=$D/w.stop.$1
    placed "$how" "stop.$how" --ttl 5s --grace 200ms -- bash "$D/hiding" "$w" "$D/mark.stop.$how"
    appears "$w.up"
    kill -STOP "$started"
    next "stop.$how" -w 20 -- sh -c 'exec 9>>"$1"; flock -n 9' x "$w"
    [ "$status" = 0 ]
    kill -CONT "$started"
    ended "$started"
    [ "$status" = 79 ]
}

for_all() {
    in_place
    local how one both=()
    for how in hidden readonly one_only; do
        "$1" "$how" &
        both+=($!)
    done
    for one in "${both[@]}"; do wait "$one"; done
}

@test "with hidden or read-only cgroups, or only version 1: if lockrun is killed, the job is gone" {
    for_all killed_there
}

@test "with hidden or read-only cgroups, or only version 1: if lockrun is stopped, the job is gone by the deadline" {
    for_all stopped_there
}

@test "without processes in /proc, at least the command itself is killed" {
    in_place
    placed no_proc proc --ttl 60s --grace 200ms -- sh -c 'trap "" TERM; touch "$1"; while :; do sleep 0.1; done' x "$D/up.proc"
    appears "$D/up.proc"
    kill -9 "$started"
    within 10 no_shell_runs "$D/up.proc"
    next proc -w 20 -- true
    [ "$status" = 0 ]
}

# guardian_killed_there HOW OPTION...: the command kills its guardian, and leaves a child
# that lockrun cannot find. The key must stay taken until that child has exited.
guardian_killed_there() {
    local how=$1 name=lost.$1.$#
    shift
    touch "$D/$name"
    placed "$how" "$name" --ttl 60s --grace 200ms "$@" -- sh -c '
        (while [ -e "$1" ]; do sleep 0.05; done; echo last words) &
        sleep 1
        kill -9 $PPID
        wait' x "$D/$name"
    key_is_kept_for_child "$name"
    [ "$status" = 137 ]
}

# key_is_kept_for_child NAME: check that the key stays taken after the guardian was killed,
# and is released once the job's child has exited. That child must run for as long as
# $D/NAME exists; this function removes the file. Leaves lockrun's exit status in $status.
key_is_kept_for_child() {
    local name=$1
    within 20 grep -q 'guardian was killed' "$D/err.$name"
    next "$name" -w 2 -- true
    rm "$D/$name"
    [ "$status" = 75 ]
    ended "$started"
    grep -q 'released the key' "$D/err.$name"
}

@test "without processes in /proc: if the guardian is killed, the key is kept until the job is gone" {
    in_place
    guardian_killed_there no_proc
    guardian_killed_there no_proc --output-on-failure
    grep -q 'last words' "$D/err.lost.no_proc.2"
}

@test "with the /proc of another pid namespace: if the guardian is killed, the key is kept too" {
    in_place
    guardian_killed_there other_proc
    guardian_killed_there other_proc --output-on-failure
}

@test "if /proc disappears during the run and the guardian is killed, the key is kept too" {
    in_place
    touch "$D/late"
    # /proc must disappear only after lockrun has used it. So the command's child hides
    # /proc when lockrun has printed its message about leftover processes, which it finds in
    # /proc.
    placed hidden late --ttl 60s --grace 200ms -- sh -c '
        trap "" TERM
        (until grep -q "lock is held until" "$2"; do sleep 0.05; done
        mount -t tmpfs none /proc
        kill -9 $PPID
        while [ -e "$1" ]; do sleep 0.05; done) &' x "$D/late" "$D/err.late"
    key_is_kept_for_child late
}

@test "in a pid namespace, killing its first process ends everything, and the key is free" {
    unshare -Urpf --mount-proc true 2>/dev/null || skip 'no user namespaces here'
    for n in 1 2 3; do
        rm -f "$D/up.ns"
        unshare -Urpf --mount-proc lockrun --store="$D/store/ns" --key t/n/k -- \
            sh -c 'trap "" TERM; touch "$1"; setsid sleep 300 & while :; do sleep 0.1; done' x "$D/up.ns" 3>&- &
        outer=$!
        appears "$D/up.ns"
        runs unshare -Urpf --mount-proc lockrun --store="$D/store/ns" --key t/n/k -n -- true
        [ "$status" = 75 ]
        kill -9 "$(pgrep -P "$outer")"
        wait "$outer" || :
        within 10 no_shell_runs "$D/up.ns"
        runs unshare -Urpf --mount-proc lockrun --store="$D/store/ns" --key t/n/k -w 5 -- true
        [ "$status" = 0 ]
    done
}

@test "if lockrun is not the first process, the guardian ends the job inside the namespace" {
    unshare -Urpf --mount-proc true 2>/dev/null || skip 'no user namespaces here'
    unshare -Urpf --mount-proc sh -c '
        lockrun --store="$1/store/in" --key t/n/k --grace 200ms -- bash -c "
            trap : TERM; setsid sleep 300 & touch \"\$1\"; while :; do sleep 0.1; done" x "$1/up.in" &
        while [ ! -e "$1/up.in" ]; do sleep 0.05; done
        kill -9 $!
        lockrun --store="$1/store/in" --key t/n/k -w 20 -- sh -c "
            touch \"\$1/ran\"; pgrep -lx \"bash|sleep\" >\"\$1/seen\"" x "$1"
        [ -e "$1/ran" ]' x "$D" 3>&-
    # Neither the shell of the first job nor its child is left.
    [ ! -s "$D/seen" ] || { cat "$D/seen"; false; }
}

@test "a removed container leaves nothing behind, and the key is free immediately" {
    unshare -Urpf --mount-proc true 2>/dev/null || skip 'no user namespaces here'
    unshare -Urpf --mount-proc lockrun --store="$D/store/ci" --key t/n/k --ttl 60s -- \
        sh -c 'trap "" INT TERM; touch "$1"; while :; do sleep 0.1; done' x "$D/up.ci" 3>&- &
    outer=$!
    appears "$D/up.ci"
    kill -9 "$(pgrep -P "$outer")"
    next ci -w 20 -- true
    [ "$status" = 0 ]
    no_shell_runs "$D/up.ci"
}
