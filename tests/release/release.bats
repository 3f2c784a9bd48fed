#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the release that tests/release/build has made. Needs root, Go and a Debian mirror.
load ../lib/recipe
load ../package/packages

setup_file() {
    export D=$HF_RUN_TMP/release
    export GNUPGHOME=$D/gnupg root=$BATS_FILE_TMPDIR/root
    [ "$(id -u)" = 0 ] || return 0
    gpg --quiet --batch --passphrase '' --quick-generate-key 'other key' ed25519 sign never
}

teardown_file() { gpgconf --kill gpg-agent; }

setup() {
    [ "$(id -u)" = 0 ] || skip 'not root'
    cd "$D/first"
}

# fails_with TEXT COMMAND...: COMMAND must fail and print TEXT.
fails_with() {
    run "${@:2}"
    echo "$output"
    [[ $status != 0 && $output == *"$1"* ]]
}

# inside LINE: run a shell line in the bare Debian. Its processes and mounts end with it.
inside() {
    unshare --pid --fork --kill-child --root="$root" --mount-proc \
        env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive sh -ec "$1"
}

# Gives the bare Debian a fresh copy of the release, in $repository, and makes apt forget any
# earlier copy.
copy_release() {
    repository=$root/srv/holdfast
    [ -d "$root" ] || debian "$root" --aptopt='APT::Get::Assume-Yes "true"'
    rm -rf "$repository" "$root"/var/lib/apt/lists/{,partial/}_srv_holdfast*
    cp -a "$release" "$repository"
}

install_by_readme() {
    local commands
    commands=$(recipe docs/install.md 'signed-by') && inside "$commands"
}

@test "a release needs exactly one key, which GnuPG must have" {
    fails_with 'run ./dev release KEY' ./dev release
    fails_with 'cannot sign with the key unknown' ./dev release unknown
    fails_with 'several keys match' ./dev release key
}

@test "a tree with a changed file or a new file is refused" {
    git clone -q . "$BATS_TEST_TMPDIR/dirty"
    cd "$BATS_TEST_TMPDIR/dirty"
    echo >>NEWS
    fails_with 'uncommitted changes' ./dev release 'release key'
    git checkout -q NEWS
    touch src/base/new.c
    fails_with 'src/base/new.c' ./dev release 'release key'
}

@test "a clean clone makes all files of a release, with signed checksums" {
    version=$(dpkg-parsechangelog -S Version)
    cd "$release"
    for file in holdfast-"$version"{.tar.gz,-image-*.tar,-1.{x86_64,aarch64}.rpm} \
        holdfast-"$version"-linux-{x86_64,aarch64}.{tar.gz,libraries} \
        holdfast_lock-"$version"-*.whl \
        {holdfast,holdfast-arbiter,holdfast-etcd,libholdfast0,libholdfast-dev}_*.deb; do
        grep -F "  $file" SHA256SUMS
    done
    commands=$(recipe docs/install.md 'SHA256SUMS.asc')
    mkdir -m 700 "$BATS_TEST_TMPDIR/gnupg"
    echo no-autostart >"$BATS_TEST_TMPDIR/gnupg/gpg.conf"
    GNUPGHOME=$BATS_TEST_TMPDIR/gnupg sh -ec "$commands"
}

@test "the image runs a job, and has no settings of the machine that built it" {
    cd "$BATS_TEST_TMPDIR"
    in_storage() { buildah --root "$PWD/storage" --runroot "$PWD/run" --storage-driver vfs "$@"; }
    container=$(in_storage from -q "oci-archive:$(echo "$release"/holdfast-*-image-*.tar)")
    files=$(in_storage mount "$container")
    for file in hostname hosts resolv.conf apt/apt.conf apt/apt.conf.d/99mmdebstrap; do
        [ ! -s "$files/etc/$file" ]
    done
    # This program is set-group-ID, so it must have kept its own group.
    [ "$(stat -c %g "$files/usr/bin/chage")" -ne 0 ]
    in_storage run --isolation=chroot "$container" lockrun --key=a -- lockfence held
}

@test "apt refuses a repository that another key has signed" {
    copy_release
    gpg --local-user 'other key' --clearsign <"$release/Release" >"$repository/InRelease"
    fails_with NO_PUBKEY install_by_readme
}

@test "apt refuses a repository whose signature was removed" {
    copy_release
    rm "$repository/InRelease"
    fails_with 'is not signed' install_by_readme
}

@test "apt refuses a changed list of packages" {
    copy_release
    sed -i 's/^Section: admin/Section: games/' "$repository/Packages"
    fails_with 'Hash Sum mismatch' install_by_readme
}

@test "apt refuses a changed package" {
    copy_release
    # Byte 24 begins a timestamp in the archive, so dpkg would still accept the package.
    printf 0 | dd of="$(echo "$repository"/holdfast_*.deb)" bs=1 seek=24 conv=notrunc
    fails_with 'Hash Sum mismatch' install_by_readme
    [ ! -e "$root/usr/bin/lockrun" ]
}

@test "a bare Debian installs from the repository by the commands of the guide" {
    copy_release
    install_by_readme
    inside 'lockrun --key=a -- lockfence held'
    inside 'apt-get install --no-install-recommends holdfast-arbiter holdfast-etcd libholdfast-dev
        arbiter --version
        etcd --version'
}
