#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Packs, checks and installs the settings and keys of a server that "arbiter join" has set up.
# The step "pack" writes a tar archive to standard output. The other steps read it from standard
# input. Both must be files, not pipes. See backup.h.
# usage: server_files.sh STEP
set -eu
settings=etc/holdfast
state=var/lib/holdfast-arbiter
etcd_data=var/lib/holdfast-etcd
authorities="$settings/etcd/authority.pem $state/tls/authority.pem"
cd /

fail() {
    echo "$1" >&2
    exit 1
}

print_packed() {
    tar -xOf /dev/stdin "$1" 2>/dev/null
}

require_complete() {
    for file in $authorities $settings/arbiter.yaml $settings/clusters.yaml \
        $settings/etcd/etcd.env $settings/etcd/ca.pem $settings/etcd/member.pem \
        $settings/etcd/client.pem; do
        [ -n "$(print_packed "$file")" ] || fail "the backup lacks /$file"
    done
}

# Symbolic links are followed only in the settings. The arbiter's user could plant one in its own
# folder, to have root pack any file.
step_pack() {
    tar -cf /dev/stdout --dereference --hard-dereference $settings
    tar -rf /dev/stdout $state/tls
}

# Checks that a server with these files would be trusted by today's hosts and members.
step_compare() {
    require_complete
    for file in $authorities; do
        print_packed "$file" | cmp -s - "$file" ||
            fail "the backup has another CA than /$file; run systemctl start holdfast-snapshot"
    done
}

# Checks that no file is missing, and prints clusters.yaml.
step_clusters() {
    require_complete
    print_packed $settings/clusters.yaml
}

# Checks that the files can be installed, and that no server would be overwritten.
step_inspect() {
    [ "$(id -u)" = 0 ] || fail 'this command needs root'
    for user in holdfast-arbiter holdfast-etcd; do
        id $user >/dev/null 2>&1 ||
            fail "there is no user $user; install the package holdfast-arbiter"
    done
    for file in "$etcd_data/member" "$state"/*; do
        [ "$file" = $state/tls ] || [ ! -e "$file" ] ||
            fail "this machine has been a server (/$file exists); use a new machine"
    done
    require_complete
}

# tar finds the owners of the settings by name, so their ids may differ on the new machine.
step_install() {
    install -d -m 700 -o holdfast-arbiter -g holdfast-arbiter $state
    install -d -m 700 -o holdfast-etcd -g holdfast-etcd $etcd_data
    install -d -m 700 var/backups/holdfast
    tar -xf /dev/stdin $settings
    setpriv --reuid=holdfast-arbiter --regid=holdfast-arbiter --clear-groups tar -xpf - $state/tls
    sync -f $settings $state
}

"step_$1"
