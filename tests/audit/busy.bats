#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that a trail and its copy stay whole while etcd's history is compacted by its size.
load ../arbiter/arbiter
load ../etcd/etcd
load cluster

setup() {
    etcd_setup
    export HOLDFAST_AUDIT=$D/copy.db
    mkdir "$D/state" "$D/other"
}
teardown() { etcd_teardown; }

# in_copy CHANGE: print how many such rows the copy has.
in_copy() {
    python3 -c 'import sqlite3, sys
print(sqlite3.connect(sys.argv[1]).execute(
    "SELECT (SELECT count(*) FROM events WHERE change = ?1)"
    " + (SELECT count(*) FROM runs WHERE granted_epoch AND ?1 = \"granted\")", sys.argv[2:]).fetchone()[0])' \
        "$HOLDFAST_AUDIT" "$1"
}
compacted() { etcd_metric "$etcd_urls" etcd_debugging_mvcc_compact_revision; }

# until_compaction: run jobs through the other arbiter until etcd is compacted once more.
until_compaction() {
    local before end=$((SECONDS + 240))
    before=$(compacted)
    while [ "$(compacted)" = "$before" ]; do
        ((SECONDS < end))
        socket=$D/other/socket cycles 64 2000
        jobs=$((jobs + 2000))
    done
    echo "# compacted to $(compacted) of $(revision) after $jobs jobs and $SECONDS s" >&3
}

@test "a trail saves its place after many revisions that gave it no row" {
    local start
    begin
    cycles 1 1
    lockctl jobs --since=1d
    start=$(revision)
    socket=$etcd_urls cycles 8 600
    has_checkpoint() {
        python3 -c 'import sqlite3, sys
newest, = sqlite3.connect(sys.argv[1]).execute("SELECT max(at_revision) FROM events").fetchone()
sys.exit(newest < int(sys.argv[2]))' "$D"/state/*.trail $((start + 1000))
    }
    within 30 has_checkpoint
}

@test "an arbiter that is down during a compaction under load leaves no gap" {
    local jobs=0 ours
    begin
    ours=$arbiter_pid
    STATE_DIRECTORY=$D/other arbiter_run --store="etcd:$etcd_urls" --listen="unix:$D/other/socket" \
        --classes="$D/classes"
    until_compaction
    arbiter_pid=$ours
    arbiter_stop
    until_compaction
    serve
    socket=$D/other/socket cycles 64 10000
    jobs=$((jobs + 10000))
    is_copied() { lockaudit tail --once && [ "$(in_copy granted)" = "$jobs" ]; }
    within 120 is_copied
    [ "$(in_copy missed)" = 0 ]
}
