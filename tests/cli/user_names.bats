#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# The names of users who are not in /etc/passwd, but in a directory service.
load lockrun

setup() { lockrun_setup; }
teardown() { lockrun_teardown; }

@test "a user from a directory service has a name, except in the portable build" {
    unshare --map-root-user --mount true || skip 'no user namespaces here'
    name=remote-alice
    [ -z "${HF_IS_PORTABLE-}" ] || name=root
    ${CC:-cc} -shared -fPIC -o libnss_directory.so.2 "$BATS_TEST_DIRNAME/nss_directory.c"
    echo 'passwd: directory' >nsswitch.conf
    LD_LIBRARY_PATH=$D unshare --map-root-user --mount sh -ec '
        mount --bind nsswitch.conf /etc/nsswitch.conf
        [ ! -d /run/nscd ] || mount -t tmpfs tmpfs /run/nscd
        lockrun --key t/n/k -- lockctl show t/n/k >shown
        lockctl history t/n/k >history'
    grep -F "0 ($name)" shown
    grep -w "$name" history
}

@test "a list does not look up the same user for each row" {
    for number in {1..30}; do lockrun --key "t/n/k$number" -- true; done
    ASAN_OPTIONS=detect_leaks=0 strace -o calls -e trace=openat lockctl jobs t/n/ >listed
    [ "$(grep -cw "$(id -un)" listed)" = 30 ]
    (($(grep -c /etc/passwd calls) < 30))
}
