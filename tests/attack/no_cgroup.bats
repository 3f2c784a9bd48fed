# SPDX-License-Identifier: Apache-2.0
# Tests failing system calls like run.bats, for a job without a cgroup. lockrun then has to
# track the job's processes individually.
bats_require_minimum_version 1.5.0
. "${BATS_TEST_DIRNAME}/attack.bash"
setup() { attack_setup; }
teardown() { lockrun_teardown; }

@test "lockrun works or fails cleanly if the nth system call fails, without a cgroup" {
    [ "$(id -u)" = 0 ] || skip 'run.bats and guardian.bats do so then'
    mkdir its
    touch trace all
    chown -R 65534:65534 its trace all "$tokens"
    chmod 755 "$D"
    export HOLDFAST_STORE=$D/its/db
    by=(as_nobody)
    "${by[@]}" lockrun --key t/n/k --verbose -- "${work[@]}" 2>"$D/err"
    grep -q 'without a cgroup for the job' "$D/err"
    follow=-f
    left_out='pwrite64 pread64 flock getrandom newfstatat statx fsync access mkdir'
    each -- lockrun --key t/n/k --ttl 5s -- "${work[@]}"
}
