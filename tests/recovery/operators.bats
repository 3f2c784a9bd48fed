#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests a restore while a second operator advances the epoch, or restores another snapshot.
# A restore ends by advancing the epoch.
load ../etcd/restore

# begin_restore: start a restore in the background, and return when it has begun to wait for
# the old leases to end. Its pid is in $pid, and its output in $D/out.
begin_restore() {
    timeout 120 lockctl cluster restore --yes >"$D/out" 2>&1 3>&- &
    pid=$!
    pids+=("$pid")
    within 90 grep 'sealed; .* left' "$D/out"
}

# restore_ends STATUS TEXT: the restore of begin_restore must exit with STATUS and print TEXT.
restore_ends() {
    local status=0
    wait "$pid" || status=$?
    cat "$D/out"
    [ "$status" = "$1" ]
    grep -- "$2" "$D/out"
}

# overtake_restore: a restore must finish when another operator has advanced the epoch, and must
# leave that epoch alone.
overtake_restore() {
    local epoch
    begin_restore
    epoch=$(advance | sed -n 's/^epoch \([0-9]*\):.*/\1/p')
    restore_ends 0 "is restored from .*, with epoch $epoch\$"
    exits 0 "\"epoch\":$epoch,\"store_id\"" lockctl epoch show --check --json
    job
}

@test "a restore that waits for longest_ttl ends when another operator ends the wait" {
    begin
    lockctl cluster snapshot
    all stop
    setting longest_ttl 1h
    overtake_restore
}

@test "a restore that waits for a known lease ends when another operator ends the wait" {
    begin
    answers 201 POST /v1/locks/t/n/held '{"ttl_ms":300000}'
    lockctl cluster snapshot
    all stop
    setting longest_ttl 1s
    overtake_restore
}

@test "a restore does not accept an epoch that is lower than a witness knows" {
    begin
    lockctl cluster snapshot
    echo '{"epoch":1500}' >"$D/backup/main/epochs/2"
    all stop
    setting longest_ttl 1h
    begin_restore
    HOLDFAST_CLUSTERS= exits 0 'epoch 1001:' advance
    restore_ends 1 'a witness knows epoch 1500'
    exits 1 'a witness knows epoch 1500' restore
    exits 0 'epoch 1501:' advance
    exits 0 'with epoch 1501' restore
}

@test "a restore does not accept the last epoch of the lost cluster as a new one" {
    begin
    lockctl cluster snapshot
    echo '{"epoch":1001}' >"$D/backup/main/epochs/2"
    all stop
    setting longest_ttl 1h
    begin_restore
    HOLDFAST_CLUSTERS= exits 0 'epoch 1001:' advance
    restore_ends 1 'a witness knows epoch 1001'
    exits 1 'a witness knows epoch 1001' restore
    exits 0 'epoch 1002:' advance
    exits 0 'with epoch 1002' restore
}

# Begins to restore a cluster whose last epoch was 1500. Then kills the restore while it
# waits, and takes away the witness.
lose_witness_during_a_restore() {
    begin
    lockctl cluster snapshot
    echo '{"epoch":1500}' >"$D/backup/main/epochs/2"
    all stop
    setting longest_ttl 1h
    begin_restore
    kill "$pid"
    wait "$pid" || :
    rm -r "$D/backup/main/epochs"
}

@test "a resumed restore advances past the last epoch although the witness is lost" {
    lose_witness_during_a_restore
    exits 0 'with epoch 1501' restore --unwitnessed
}

@test "a resumed restore names the last epoch although the witness is lost" {
    lose_witness_during_a_restore
    exits 0 'epoch 1001:' advance --unwitnessed
    exits 1 'epoch advance --above=1500' restore --unwitnessed
    exits 0 'epoch 1501:' advance --unwitnessed --above=1500
    exits 0 'with epoch 1501' restore --unwitnessed
}

@test "a restore finishes although its first member has no mark any more" {
    begin
    lockctl cluster snapshot
    all stop
    setting longest_ttl 1h
    begin_restore
    rm "$D/c/m0/member/holdfast-restore"
    advance
    restore_ends 0 'is restored from'
}

# Takes two snapshots, begins to restore the newer one, and stops etcd while that restore waits.
# Sets $older to the name of the other snapshot.
stop_etcd_during_a_restore() {
    begin
    lockctl cluster snapshot
    older=$(basename "$D"/backup/main/snapshots/*.db .db)
    lockctl cluster snapshot
    all stop
    setting longest_ttl 1h
    begin_restore
    all stop
}

@test "a restore does not report success if another snapshot was restored meanwhile" {
    stop_etcd_during_a_restore
    restore --snapshot="$older"
    restore_ends 75 'another restore has replaced this one'
    job
}

@test "of two restores that wait, only the one whose data is in place reports success" {
    stop_etcd_during_a_restore
    timeout 120 lockctl cluster restore --yes --snapshot="$older" >"$D/second" 2>&1 3>&- &
    local second=$!
    pids+=("$second")
    within 90 grep 'sealed; .* left' "$D/second"
    advance
    wait "$second"
    grep "is restored from $older" "$D/second"
    restore_ends 75 "the data is that of snapshot $older"
}
