#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests lockrun with each layout of cgroups that hosts have: version 2 only, together with
# version 1, mounted elsewhere, read-only, or none at all. The tests use their own mount
# namespace.
load ../cli/lockrun

setup() {
    [ "$(id -u)" = 0 ] || skip 'only root can mount'
    unshare -m true 2>/dev/null || skip 'no mount namespaces here'
    grep -qw cgroup2 /proc/filesystems || skip 'no cgroups of version 2 in this kernel'
    lockrun_setup
    cat >job <<'END'
echo "$LOCK_SESSION" >session
sed -n 's/^0:://p' /proc/self/cgroup >group
(setsid sh -c 'trap "" TERM HUP; touch up; while :; do sleep 0.2; done' "$1" &)
while [ ! -e up ]; do sleep 0.02; done
while :; do sleep 0.1; done
END
}
teardown() { lockrun_teardown; }

# among MOUNTS [CLEANUP]: run the shell commands MOUNTS in a new mount namespace, and then a
# job that starts a detached child. When --max-run ends the job, the child must be killed
# too.
among() {
    rm -f up session group
    runs unshare -m bash -eu -c "$1"'
        status=0
        lockrun --key t/n/k --verbose --max-run 4s --grace 200ms -- sh job "$1" || status=$?
        '"${2-}"'
        exit $status' x "$D/mark"
    [ "$status" = 124 ] || { echo "$output"; return 1; }
    none_runs "$D/mark"
}
has_group_in() {
    [[ $output == *"created a cgroup for the job: $1/holdfast-$(cat session)"* ]] ||
        { echo "$output"; return 1; }
    [[ $(cat group) == */holdfast-$(cat session) ]]
}
has_no_group() {
    [[ $output == *"running without a cgroup for the job ($1"* ]] || { echo "$output"; return 1; }
    [[ $(cat group) != *holdfast-* ]]
}
hide='mount -t tmpfs hidden /sys/fs/cgroup; '

@test "the job gets a cgroup on a host with only version 2" {
    among 'mount -t cgroup2 cgroup2 /sys/fs/cgroup; '
    has_group_in "/sys/fs/cgroup$(sed -n 's/^0:://p' /proc/self/cgroup | sed 's|^/$||')"
}

@test "the job gets a cgroup on a host with both version 1 and version 2" {
    among "${hide}mkdir /sys/fs/cgroup/unified; mount -t cgroup2 cgroup2 /sys/fs/cgroup/unified; "
    has_group_in "/sys/fs/cgroup/unified$(sed -n 's/^0:://p' /proc/self/cgroup | sed 's|^/$||')"
}

@test "the job gets a cgroup if version 2 is mounted elsewhere, in a path with a space" {
    mkdir 'else where'
    among "${hide}mount -t cgroup2 cgroup2 '$D/else where'; "
    has_group_in "$D/else where$(sed -n 's/^0:://p' /proc/self/cgroup | sed 's|^/$||')"
}

@test "the job gets a cgroup if only a subtree of version 2 is visible" {
    mkdir whole
    among "${hide}mount -t cgroup2 cgroup2 '$D/whole'; mkdir '$D/whole/hf-test-$$'
        echo \$\$ >'$D/whole/hf-test-$$/cgroup.procs'
        mount --bind '$D/whole/hf-test-$$' /sys/fs/cgroup; umount '$D/whole'; " \
        "mount -t cgroup2 cgroup2 '$D/whole'; echo \$\$ >'$D/whole/cgroup.procs'
        rmdir '$D/whole/hf-test-$$'"
    has_group_in /sys/fs/cgroup
}

@test "the job runs without a cgroup if cgroups are read-only, as in many containers" {
    among "mount -t cgroup2 -o ro cgroup2 /sys/fs/cgroup; mount -o remount,ro,bind /sys/fs/cgroup; "
    has_no_group 'mkdir: Read-only file system'
}

@test "the job runs without a cgroup on a host with only version 1, or with no cgroups" {
    among "$hide"
    has_no_group 'no cgroup v2 mount'
    among "${hide}mkdir /sys/fs/cgroup/memory; mount -t tmpfs fake /sys/fs/cgroup/memory; "
    has_no_group 'no cgroup v2 mount'
}

@test "the job runs without a cgroup for a user who may not create one" {
    chown 65534:65534 . store
    rm -f up
    runs as_nobody lockrun --key t/n/k --verbose --max-run 4s --grace 200ms -- sh job "$D/mark"
    [ "$status" = 124 ]
    has_no_group 'mkdir: Permission denied'
    none_runs "$D/mark"
}

@test "if no process can start in the new cgroup, the job runs without one" {
    # The parent cgroup is threaded, so a new one below it cannot be used yet.
    among "${hide}mount -t cgroup2 cgroup2 /sys/fs/cgroup; mkdir '/sys/fs/cgroup/hf-test-$$'
        echo threaded >'/sys/fs/cgroup/hf-test-$$/cgroup.type'
        echo \$\$ >'/sys/fs/cgroup/hf-test-$$/cgroup.procs'; " \
        "echo \$\$ >/sys/fs/cgroup/cgroup.procs; rmdir '/sys/fs/cgroup/hf-test-$$'"
    [[ $output == *'cannot start the job in its cgroup'* ]] || { echo "$output"; cat group; false; }
    [[ $(cat group) != *holdfast-* ]]
}
