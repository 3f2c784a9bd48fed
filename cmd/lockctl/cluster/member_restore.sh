#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Performs one step of a restore in the data directory of the etcd member $name. The result of a
# step is the last line of its output. See restore.c.
# usage: member_restore.sh STEP ID MARK PEER PEERS BUMP
set -eu
step=$1
id=$2    # the random id of this restore
mark=$3  # the line for $mark_file
peer=$4  # this member's peer URL
peers=$5 # NAME=URL,... of all members
bump=$6  # how far to raise the revision

# This file says which restore produced the member's data. It is renamed when that restore has
# finished.
mark_file=member/holdfast-restore
finished_mark_file=member/holdfast-restored
new=holdfast-new-$id

fail() {
    echo "$1" >&2
    exit 1
}

# Tests that etcd is not running, by taking the lock that etcd holds on its database file.
is_stopped() {
    [ -e member/snap/db ] || return 0
    exec 8<member/snap/db
    flock -n 8
}

require_stopped() {
    is_stopped || fail 'etcd has started meanwhile; see lockctl epoch show before you stop it'
}

# Prints 1 if etcd is running and 0 if not, followed by the mark of an unfinished restore.
step_inspect() {
    [ -w . ] || fail "cannot write to $PWD"
    etcdutl snapshot restore --help 2>&1 | grep -q bump-revision ||
        fail 'no etcdutl with --bump-revision is in PATH'
    if is_stopped; then printf 0; else printf 1; fi
    [ ! -e $mark_file ] || cat $mark_file
}

# Unpacks the snapshot, which arrives on standard input, next to the member's data. etcdutl
# verifies the checksum that etcd has put into the snapshot.
step_unpack() {
    require_stopped
    umask 077
    [ ! -e "$new" ] || fail 'another member has the same data directory'
    rm -rf holdfast-new-*
    mkdir "$new"
    cat >"$new/snapshot"
    etcdutl snapshot restore "$new/snapshot" --data-dir="$new/data" --name="${name:?}" \
        --initial-advertise-peer-urls="$peer" --initial-cluster="$peers" \
        --initial-cluster-token="holdfast-$id" --bump-revision="$bump" --mark-compacted
    rm "$new/snapshot"
    echo "$mark" >"$new/data/$mark_file"
    find "$new" -exec sync {} +
}

# Replaces the member's data with the unpacked snapshot. The two renames run in a subshell that
# ignores signals, so that both are done even if lockctl or the ssh connection dies.
step_install() {
    require_stopped
    [ -e "$new/data/$mark_file" ] || fail 'another restore is running'
    (
        trap '' HUP INT TERM
        [ ! -e member ] || mv -T member "holdfast-old-$id"
        mv -T "$new/data/member" member
        sync .
    )
    rm -r "$new"
}

step_discard() {
    rm -rf "$new"
}

# Prints the mark of the last restore, or "none".
step_origin() {
    cat $mark_file 2>/dev/null || cat $finished_mark_file 2>/dev/null || echo none
}

step_finish() {
    [ ! -e $mark_file ] || mv $mark_file $finished_mark_file
}

# Lock the data directory, because a step of an earlier, killed restore may still be running.
exec 9<.
flock 9
"step_$step"
