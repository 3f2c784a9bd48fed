#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Builds the files of a release, and installs them in a bare Debian. It needs root and a
# Debian mirror. HF_PACKAGES names a directory with files that are already built.

load packages

setup_file() {
    export root=$BATS_FILE_TMPDIR/root
    need_packages
}

# inside LINE: run a shell line in the bare Debian at $root. Its processes and mounts end
# with it.
inside() {
    unshare --mount --net --pid --fork --kill-child sh -ec '
        ip link set lo up
        mount --bind "$root" "$root"
        mount -t proc proc "$root/proc"
        mount -t tmpfs tmpfs "$root/run"
        mount --rbind /dev "$root/dev"
        mount -t tmpfs tmpfs "$root/dev/shm"
        env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin chroot "$root" sh -ec "$1"' - "$1"
}

@test "lintian finds no errors and no warnings" {
    lintian --allow-root --fail-on error,warning \
        "$packages"/{holdfast,holdfast-arbiter,libholdfast0,libholdfast-dev}_*.deb
}

@test "the packages work in a bare Debian, and a purge leaves only the locks" {
    [ "$(id -u)" = 0 ] || skip 'not root'
    debian "$root" --include=cron,man-db,systemd-standalone-sysusers \
        --hook-dir=/usr/share/mmdebstrap/hooks/file-mirror-automount \
        --include="$(echo "$packages"/holdfast_*.deb)" \
        --include="$(echo "$packages"/holdfast-arbiter_*.deb)"
    cp "$HF_SRC/debian/tests/installed" "$root/tmp/"
    inside 'AUTOPKGTEST_TMP=$(mktemp -d) /tmp/installed'
    # L47: a purge names the keys and the data that it leaves.
    inside 'install -D /dev/null /etc/holdfast/etcd/authority.pem'
    run inside 'apt-get -y purge holdfast holdfast-arbiter'
    echo "$output"
    [[ $status = 0 && $output == *'kept /etc/holdfast/etcd, with the private keys'* ]]
    [[ $output == *'kept /var/lib/holdfast, '* && $output != *'kept /var/lib/holdfast-etcd'* ]]
    inside 'rm /etc/holdfast/etcd/authority.pem && rmdir /etc/holdfast/etcd /etc/holdfast'
    cd "$root"
    run find etc lib/ usr var/lib -name '*holdfast*' -o -name '*lockrun*' -o -name '*arbiter*'
    echo "$output"
    [ "$output" = var/lib/holdfast ]
}
