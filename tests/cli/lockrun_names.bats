#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that a job gets either the intended lock or none: after a mistake in the name of a
# store, a file or a class directory, and when a machine changes its name or runs
# containers.
load slots_and_periods

setup() { lockrun_setup; }
teardown() { lockrun_teardown; }

# refuses TEXT [OPTION...]: neither lockrun nor lockctl falls back to another store.
refuses() {
    exits 78 "$1" lockrun "${@:2}" --key=t/n/k -- touch ran
    [ ! -e ran ]
    exits 78 "$1" lockctl "${@:2}" ls
}

@test "lockrun runs nothing if its configuration file is missing or does not clearly name a store" {
    unset HOLDFAST_STORE
    export HOLDFAST_CONFIG=$D/host.yaml
    refuses 'host.yaml does not exist; correct or unset HOLDFAST_CONFIG'
    ln -s gone host.yaml
    refuses 'is a symlink to a file that does not exist'
    rm host.yaml
    : >host.yaml
    refuses host.yaml
    echo 'credentials: web1.pem' >host.yaml
    refuses 'has credentials for an arbiter, but does not name one'
    for store in locks.example.org sqlite:lock.db store/db; do
        echo "store: $store" >host.yaml
        refuses 'would be another file in each directory'
    done
}

@test "lockrun runs nothing if the file in /etc/holdfast is a dangling link or ends in .yml" {
    unshare -m true 2>/dev/null || skip 'no mount namespaces here'
    unset HOLDFAST_STORE
    with_etc() { unshare -m sh -c 'mount --bind etc /etc && exec lockrun --dry-run true'; }
    mkdir -p etc/holdfast
    touch etc/holdfast/holdfast.yml
    exits 78 'rename it to /etc/holdfast/holdfast.yaml' with_etc
    ln -s gone etc/holdfast/holdfast.yaml
    exits 78 'is a symlink' with_etc
}

@test "the name of an arbiter without its scheme does not become a file" {
    refuses 'write https://HOST:PORT for an arbiter' --store=s1
    HOLDFAST_STORE=locks.example.org refuses 'HOLDFAST_STORE: there is no store'
    [ -z "$(find . -name 's1*' -o -name 'locks*')" ]
    lockrun --store=./s1 true
    lockrun --store=s1 true
}

# bats test_tags=embedded:files
@test "a built-in class does not replace one whose directory or file is misnamed" {
    HOLDFAST_CLASSES=$D/clases exits 78 "class directory $D/clases" lockrun true
    exits 78 "class directory $D/clases" arbiter --check --store="sqlite:$D/db" --classes="$D/clases"
    echo 'key: site/one/lock' >classes/batch.yml
    exits 78 'only files that end in .yaml' lockrun --class=batch true
}

@test "a cron line does not overlap with itself after the host was renamed" {
    needs_hosts
    [ -n "$arbiter_pid" ] || through_arbiter
    program job.sh 'exec sleep 300'
    "${ON[@]}" before lockrun -- "$D/job.sh" 3>&- &
    pids+=($!)
    appears ran
    exits 75 ' before since' "${ON[@]}" after lockrun -- "$D/job.sh"
    exits 0 'why       held' "${ON[@]}" after lockctl show "$D/job.sh"
}

@test "two machines with one identity and one host name have locks of their own" {
    unshare -m true 2>/dev/null || skip 'no mount namespaces here'
    [ -n "$arbiter_pid" ] || through_arbiter
    mkdir etc
    key_with_id() {
        printf '%032d\n' "$1" >etc/machine-id
        unshare -m sh -c 'mount --bind etc /etc && exec lockrun --dry-run /bin/true' | grep '^key'
    }
    [ "$(key_with_id 1)" = "$(key_with_id 1)" ]
    [ "$(key_with_id 1)" != "$(key_with_id 2)" ]
}

# bats test_tags=embedded:files
@test "the boot id of a container ends no lease of a job that may run" {
    unshare -m true 2>/dev/null || skip 'no mount namespaces here'
    cat /proc/sys/kernel/random/uuid >boot_id
    inside() { unshare -m sh -c 'mount --bind boot_id /proc/sys/kernel/random/boot_id && "$@"' - "$@"; }
    leaves_unproved t/n/k
    exits 75 '' inside lockrun -n --key=t/n/k -- true
    exits 75 '' lockrun -n --key=t/n/k -- true
}
