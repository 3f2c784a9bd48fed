# SPDX-License-Identifier: Apache-2.0
# Tests failing system calls like run.bats, but makes the nth call fail in each process:
# lockrun, its guardian, and the job's process before execve.
bats_require_minimum_version 1.5.0
. "${BATS_TEST_DIRNAME}/attack.bash"
setup() { attack_setup; }
teardown() { lockrun_teardown; }

@test "lockrun works or fails cleanly if the nth system call of any of its processes fails" {
    follow=-f
    # run.bats already tests the system calls that only lockrun and the store make.
    left_out='pwrite64 pread64 flock getrandom newfstatat statx fsync access'
    each -- lockrun --key t/n/k -- "${work[@]}"
}

@test "lockrun works on older kernels without close_range" {
    follow=-f must_succeed=yes
    any close_range ENOSYS -- lockrun --key t/n/k -- "${work[@]}"
}

@test "lockrun works on older kernels without clone3" {
    follow=-f must_succeed=yes
    ! lockrun --key t/n/k --verbose -- true 2>&1 | grep -q 'without a cgroup for the job' ||
        skip 'jobs get no cgroup here, and only that needs clone3'
    any clone3 ENOSYS -- lockrun --key t/n/k -- "${work[@]}"
    any clone3 EPERM -- lockrun --key t/n/k -- "${work[@]}"
}
