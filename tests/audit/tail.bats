#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockaudit tail`, which copies the history of locks into a sink: an SQLite file or a
# ClickHouse table. It must copy every change once, in order and with its cause, or else
# write a row that marks the missing changes as a gap. Each arbiter also keeps the history
# in its trail.
#
# For a long run of the tests "a tail that is killed...", set HF_AUDIT_CHANGES=1000000 and
# HF_AUDIT_KILLS=200. For the test "a sink that is away...", set HF_AUDIT_CHANGES=500000.
load ../arbiter/arbiter
load ../arbiter/force
load ../etcd/etcd
load clickhouse
load cluster
load ../lib/recipe

setup() {
    arbiter_setup
    etcd_find || skip 'there is no etcd; ./dev deps --peers gets it'
    export HOLDFAST_STORE=unix:$socket HOLDFAST_AUDIT=$D/trail.db
    mkdir "$D/state"
}
teardown() {
    tail -n 20 "$D"/{log,tail.log} || :
    house_kill
    etcd_end
    arbiter_teardown
}

follow() {
    lockaudit tail --metrics="$D/metrics" 2>>"$D/tail.log" 3>&- &
    tail_pid=$!
    pids+=("$tail_pid")
}
metric() { sed -n "s/^holdfast_audit_$1{.*} //p" "$D/metrics"; }
has_gaps() { lockaudit export | lockaudit check - | grep "^no violation.*gaps $1\$"; }
is_complete() { lockaudit export | python3 "$BATS_TEST_DIRNAME/compare.py" "$1"; }

# trail_is CHANGE[:CAUSE][:END-OF-KEY]...: the sink must have exactly these rows, apart from
# checkpoints and changes of the policy.
trail_is() {
    local is
    is=$(lockaudit export "${prefix-}" | grep -Ev '"(checkpoint|policy)"' | sed -E \
        's/.*"change":"//; s/","(token|at_epoch)".*//; s/","cause":"/:/; s|","key":".*/|:|' | xargs)
    echo "$is"
    [ "$is" = "$*" ]
}

@test "tail copies the embedded store into a file without any setup" {
    export HOLDFAST_STORE=$D/lock.db
    exits 69 'has not been used yet' lockaudit tail --once
    lockrun --key=a -- true
    lockaudit tail --once
    lockaudit tail --once
    trail_is watching granted:a released:released:a
    follow
    exits 3 '' lockrun --key=b -- sh -c 'exit 3'
    prefix=local/default/b within 60 trail_is watching granted:b released:released:b
    exits 0 '"outcome":"exit","status":3' lockaudit export
    exits 64 'not an audit trail' lockaudit tail --sink="$HOLDFAST_STORE"
    exits 64 HOLDFAST_AUDIT_NETRC lockaudit tail --sink=clickhouse:http://a:b@localhost
    exits 64 'use only a-z' lockaudit tail --name='"'
}

@test "tail follows an arbiter on SQLite across a restart, and a sink gets all keys or none" {
    force_setup
    arbiter_start
    cycle t/n/a
    follow
    within 60 trail_is watching granted:a released:released:a
    arbiter_stop
    arbiter_start
    cycle t/n/b
    within 60 trail_is watching granted:a released:released:a granted:b released:released:b
    mkdir -m 777 "$D/open"
    as nobody lockaudit tail --once --sink="$D/open/trail"
    arbiter_stop
    declared '{allow: [unix:root], reserves: [pay/*]}' >"$D/classes/pay.yaml"
    arbiter_start
    exits 77 'would lack reserved keys' as nobody lockaudit tail --sink="$D/open/trail"
}

@test "who does not tell a stranger that a reserved key is free" {
    force_setup
    unset HOLDFAST_AUDIT
    declared '{allow: [unix:root], reserves: [pay/n/*]}' >"$D/classes/pay.yaml"
    arbiter_start
    take pay/n/k '"class":"pay"'
    exits 77 reserved as nobody lockaudit who pay/n/k
    exits 2 'reserved for others' as nobody lockaudit who pay/
    for query in '' '?last=1'; do
        within 60 prints '"key":"pay/n/k"' ask GET "/v1/trail$query"
        as nobody curl -fsS --unix-socket "$socket" "http://arbiter/v1/trail$query" >"$D/seen"
        lacks "$D/seen" pay/
    done
}

@test "five causes of an end are recorded, with the same rows in SQLite and ClickHouse 18 and 26" {
    force_setup
    begin --config="$D/arbiter.yaml"
    answers 201 POST /v1/locks/t/n/dead '{"ttl_ms":5000}'
    within 60 prints '"ended"' ask GET '/v1/events?after=0'
    take t/n/a "\"note\":\"é ' \\\" \\\\ /\""
    lockrun --key=t/n/a -w 120 -- true 3>&- &
    job=$!
    within 60 prints '"waiting":1' ask GET /v1/locks/t/n/a
    release t/n/a
    wait "$job"
    take $key '"class":"fenced"'
    alice_asks
    approves games
    for name in b c; do take t/n/$name; advance; done
    for sink in file 18 26; do
        [ $sink = file ] || house_start $sink
        lockaudit tail --once
        lockaudit tail --once
        trail_is watching granted:dead ended:expired:dead granted:a queued:a \
            handed-over:handed-on:a released:released:a granted:ledger force-asked:ledger \
            forced:forced:ledger granted:b outdated:epoch:b epoch granted:c outdated:epoch:c epoch
        prefix=t/n/d trail_is watching granted:dead ended:expired:dead epoch epoch
        prefix="') OR 1 --\\" trail_is watching epoch epoch
        has_gaps 0
        exits 0 "$token" lockaudit who t/n/c --until now --json
        lockaudit export >"$D/rows"
        sed -E '/"checkpoint"/d; s/"(time|time_ms|seen_ms|earliest_ms)":[^,]*,//g' "$D/rows" >"$D/$sink"
        diff "$D/file" "$D/$sink"
        [ $sink != file ] || continue
        # Insert the same rows again, as if the INSERT of a killed tail had arrived late.
        sql "INSERT INTO holdfast_audit FORMAT JSONEachRow
            $(sed 's/"time":[^,]*,//; s/"seen_ms":/&1/' "$D/rows")"
        lockaudit export | diff "$D/rows" -
        house_kill
        rm -r "$D/house"
    done
}

# Kills `lockaudit tail` at random moments while locks change, and then checks that the sink
# is complete.
killed() {
    local kills=${HF_AUDIT_KILLS:-10} grants load began status
    grants=$((${HF_AUDIT_CHANGES:-9000} / 2 / kills))
    begin
    lockaudit tail --once
    for ((i = 0; i < kills; i++)); do
        cycles 32 $grants >/dev/null 3>&- &
        load=$!
        follow
        sleep "$((RANDOM % (grants / 3 + 1)))e-3"
        kill -9 "$tail_pid"
        status=0
        wait "$tail_pid" || status=$?
        unset 'pids[-1]'
        [ $status = 137 ]
        wait "$load"
    done
    # Two tails that run at the same time must not duplicate rows either.
    began=$SECONDS
    follow
    lockaudit tail --once
    echo "# $((2 * grants * kills)) changes, $kills kills in $began s; caught up in $((SECONDS - began)) s" >&3
    is_complete $((grants * kills))
}
@test "a tail that is killed repeatedly copies each change once into SQLite" { killed; }
@test "a tail that is killed repeatedly copies each change once into ClickHouse 18" { house_start 18; killed; }
@test "a tail that is killed repeatedly copies each change once into ClickHouse 26" { house_start 26; killed; }

@test "a sink that is away for several compactions misses nothing" {
    local grants=$((${HF_AUDIT_CHANGES:-3000} / 6)) old
    begin --etcd-compact-every=1s
    house_start 18
    follow
    within 60 trail_is watching
    house_kill
    for i in 1 2 3; do
        old=$(revision)
        cycles 32 $grants
        within 60 is_compacted "$old"
    done
    lags() { [ "$(metric lag_seconds)" -ge 2 ] && grep 'trying again' "$D/tail.log"; }
    within 60 lags
    house_start 18
    within 600 prints $((6 * grants)) sql "SELECT count() FROM holdfast_audit FINAL WHERE key != ''"
    is_complete $((3 * grants))
}

@test "tail logs in to ClickHouse with a password, and copes if ClickHouse loses accepted rows" {
    arbiter_start
    house_start 18
    cycle t/n/a
    export HOLDFAST_AUDIT_NETRC=$D/netrc
    echo 'machine 127.0.0.1 login audit password wrong' >"$D/netrc"
    exits 77 'denies access' lockaudit tail
    [[ $output == *'Wrong password'* ]]
    sed -i s/wrong/secret/ "$D/netrc"
    follow
    within 60 trail_is watching granted:a released:released:a
    sql 'ALTER TABLE holdfast_audit DROP PARTITION tuple()'
    cycle t/n/b
    within 60 trail_is watching granted:a released:released:a granted:b released:released:b
}

@test "tail leaves ClickHouse alone for as long as Retry-After says" {
    house_port=$(free_port)
    python3 "$BATS_TEST_DIRNAME/busy_server.py" "$house_port" >"$D/asked" 3>&- &
    house_pid=$!
    HOLDFAST_STORE=$D/lock.db lockrun --key=a/b true
    HOLDFAST_STORE=$D/lock.db HOLDFAST_AUDIT=clickhouse:http://127.0.0.1:$house_port/ follow
    within 60 awk 'END { exit NR < 2 }' "$D/asked"
    awk 'NR == 2 { exit $1 - first < 3 } { first = $1 }' "$D/asked"
}

@test "a ClickHouse user who may change no setting can read the history" {
    arbiter_start
    house_start 18
    cycle t/n/a
    lockaudit tail --once
    lockaudit export >"$D/want"
    grep granted "$D/want"
    echo 'machine 127.0.0.1 login auditor password secret' >"$D/netrc"
    HOLDFAST_AUDIT_NETRC=$D/netrc lockaudit export >"$D/got"
    cmp "$D/want" "$D/got"
}

@test "the query of the manual finds every failed job, in SQLite and in ClickHouse" {
    local query=$(recipe lockaudit.1 'SELECT identity') job
    begin
    run lockrun --key=t/n/a -- false
    lockrun --key=t/n/a -- "$D/none" || :
    lockrun --key=t/n/a -- true
    take t/n/dead
    answers 204 DELETE "/v1/sessions/$(member session <"$D/body")"
    # Play a job that fails, and whose release hands the key directly to a waiter.
    take t/n/a
    lockrun --key=t/n/a -w 120 -- true 3>&- &
    job=$!
    within 60 prints '"waiting":1' ask GET /v1/locks/t/n/a
    answers 204 DELETE "/v1/locks/t/n/a?token=$token&outcome=exit&status=3"
    wait "$job"
    HOLDFAST_AUDIT= within 60 prints expired lockaudit export
    lockaudit tail --once
    exits 0 "[('unix:$UID', 4)]" python3 -c 'import sqlite3, sys
print(sqlite3.connect(sys.argv[1]).execute(sys.argv[2]).fetchall())' "$HOLDFAST_AUDIT" "$query"
    for version in 18 26; do
        house_start $version
        lockaudit tail --once
        exits 0 "unix:$UID"$'\t'4 sql "${query/runs/holdfast_runs}"
        house_kill
        rm -r "$D/house"
    done
}

@test "wiping the arbiter's trail leaves no gap in a complete sink, which still names the holder" {
    begin
    during=$(lockrun --key=t/n/k -- date +@%s.%3N)
    ctl put other x
    lockaudit tail --once
    ctl compact --physical "$(lockaudit export | tail -n 1 | member at_revision)"
    arbiter_stop
    rm "$D"/state/*.trail*
    serve
    lockrun --key=t/n/k -- true
    lockaudit tail --once
    has_gaps 0
    exits 0 'held by' lockaudit who t/n/k --at "$during"
    HOLDFAST_AUDIT= exits 2 'reaches back only' lockaudit who t/n/k --at "$during"
}

@test "a gap in the arbiter's trail is also a gap in the sink" {
    begin
    take t/n/a
    lockaudit tail --once
    while_away release t/n/a
    take t/n/a
    exits 0 'has a gap' lockaudit tail --once --metrics="$D/metrics"
    trail_is watching granted:a missed:compacted granted:a
    [ "$(metric gaps_total)" = 1 ]
    has_gaps 1
}

@test "a release at the very revision of a compaction is a gap, too" {
    begin
    take t/n/a
    release t/n/a
    within 60 prints '"released"' ask GET '/v1/events?after=0'
    at=$(sed 's/.*"released","revision":\([0-9]*\).*/\1/' "$D/body")
    arbiter_stop
    ctl compact --physical "$at"
    serve
    exits 0 '"missed":true' ask GET "/v1/events?after=$((at - 1))&until=$at"
}

@test "an expiry keeps its cause for a reader that begins just before it" {
    begin
    take t/n/a
    answers 204 DELETE "/v1/sessions/$(member session <"$D/body")"
    within 60 prints '"ended"' ask GET '/v1/events?after=0'
    at=$(sed 's/.*"ended","revision":\([0-9]*\).*/\1/' "$D/body")
    arbiter_stop
    serve
    exits 0 '"ended"' ask GET "/v1/events?after=$((at - 1))&until=$at"
}

@test "a hold whose end has no time is certain only up to the previous change" {
    begin
    take t/n/a
    during=$(date +@%s.%3N)
    lockrun --key=t/n/b -- true
    # Let an arbiter with another state folder serve the release, so that our arbiter's
    # trail does not know when the release happened.
    lockaudit tail --once
    arbiter_stop
    serve --etcd-state="$(mktemp -d -p "$D")"
    release t/n/a
    after=$(date +@%s.%3N)
    arbiter_stop
    serve
    lockaudit tail --once
    for HOLDFAST_AUDIT in "$HOLDFAST_AUDIT" ''; do
        exits 0 "token  $token" lockaudit who t/n/a --at "$during"
        exits 2 'perhaps held' lockaudit who t/n/a --at "$after"
    done
}

@test "a restore is recorded, also by a tail that was away until revisions had repeated" {
    local -a options expected
    begin
    take t/n/a
    ctl snapshot save "$D/snapshot"
    release t/n/a
    take t/n/b
    lockaudit tail --once --sink="$D/away" --name=away
    lost=$(date +@%s.%3N)
    follow
    expected=(watching granted:a released:released:a granted:b)
    within 60 trail_is "${expected[@]}"
    etcd_kill c 0
    rm -r "$D/c/m0"
    mapfile -t options < <(grep -E '^--(name|data-dir|initial)' "$D/c/m0.options")
    "$etcdutl" snapshot restore "$D/snapshot" "${options[@]}"
    etcd_member c 0
    within 60 prints 'is sealed' lockaudit tail --once
    for i in {1..15}; do ctl put other x; done
    advance
    take t/n/b
    advance
    expected+=(missed:restored outdated:epoch:a granted:b outdated:epoch:b epoch)
    within 60 trail_is "${expected[@]}"
    HOLDFAST_AUDIT=$D/away
    lockaudit tail --once --name=away
    trail_is "${expected[@]}"
    has_gaps 1
    [ "$(lockctl history t/n/a --json | grep -o '"token"' | wc -l)" = 1 ]
    # The snapshot is outdated for both keys: it shows t/n/a as held although that was
    # released later, and it lacks t/n/b, which was held at the time of the restore.
    exits 2 'gap between' lockaudit who t/n/a --at "$lost"
    HOLDFAST_AUDIT= exits 2 'gap between' lockaudit who t/n/a --at "$lost"
    # The hold that was running at the restore is shown, with an unknown end.
    exits 0 '"ended_by":"unknown"' lockctl history t/n/b --json
    exits 0 '"ended_by":"released"' lockctl history t/n/a --json
    exits 0 '"runs":1,"failures":0' answers 200 GET '/v1/trail?prefix=t/n/a&last=1'
}

@test "after the loss of all servers, who is not certain of a hold that the snapshot brought back" {
    local -a options
    begin
    take t/n/k
    ctl snapshot save "$D/snapshot"
    lockaudit tail --once
    release t/n/k
    during=$(lockrun --key=t/n/k -- date +@%s.%3N)
    arbiter_stop
    etcd_kill c 0
    rm -r "$D/c/m0" "$D"/state/*
    mapfile -t options < <(grep -E '^--(name|data-dir|initial)' "$D/c/m0.options")
    "$etcdutl" snapshot restore "$D/snapshot" "${options[@]}" --bump-revision=1000000 --mark-compacted
    etcd_member c 0
    within 60 etcd_answers
    serve
    within 60 lockctl epoch advance --reason test --yes --now --above=1000
    lockrun --key=t/n/other -- true
    lockaudit tail --once
    for HOLDFAST_AUDIT in "$HOLDFAST_AUDIT" ''; do
        exits 2 'not known' lockaudit who t/n/k --at "$during"
    done
}

@test "tail and watch handle a revision with more changes than fit into one answer" {
    local long
    begin
    long=$(printf '%0100d' 0)
    curl -fsS -Z --parallel-max 16 --unix-socket "$socket" \
        -d "{\"ttl_ms\":600000,\"note\":\"$long$long\"}" \
        "http://arbiter/v1/locks/$long/$long/$long/$long/[1-1200]" >/dev/null
    timeout 120 lockctl watch --json --count=1200 >"$D/watched" 3>&- &
    job=$!
    within 60 test -s "$D/watched"
    advance
    wait "$job"
    [ "$(grep -o '"key":"[^"]*' "$D/watched" | sort -u | wc -l)" = 1200 ]
    [ "$(HOLDFAST_AUDIT= lockctl history --json | grep -o '"ended_by":"epoch"' | wc -l)" = 1200 ]
    HOLDFAST_AUDIT= exits 0 'holds 1200, keys 1200, gaps 0' lockaudit check
    lockaudit tail --once
    lockaudit export | grep '"cause":"epoch"' | grep -o '"key":"[^"]*' | sort >"$D/keys"
    [ "$(wc -l <"$D/keys") $(uniq "$D/keys" | wc -l)" = '1200 1200' ]
}

@test "all clusters of an arbiter go into one trail" {
    printf 'tiers: {coord: [a], entity: [b], entity_keys: [e/]}\nclusters:\n' >"$D/yaml"
    for name in a b; do
        cluster $name
        echo "  $name: etcd:$etcd_urls" >>"$D/yaml"
    done
    STATE_DIRECTORY=$D/state arbiter_run --config="$D/yaml" --listen="unix:$socket" \
        --classes="$D/classes"
    first_epoch a
    first_epoch b
    lockctl cluster move --yes
    within 60 answers 200 GET /readyz
    cycle t/n/k
    cycle e/n/k
    HOLDFAST_AUDIT= exits 0 'holds 1,' lockaudit check --cluster=b
    # etcd stores no time for this release.
    HOLDFAST_AUDIT= exits 1 "no recorded holder" lockaudit who e/n/k
    clusters() { lockaudit export | grep '"key"' | grep -o '"cluster":".' | cut -c12 | sort | xargs; }
    lockaudit tail --once --cluster=b
    [ "$(clusters)" = 'b b' ]
    follow
    take e/n/k
    within 60 prints 'a a b b b' clusters
    lockaudit export | lockaudit check -
}

@test "systemd accepts the unit" {
    command -v systemd-analyze || skip 'systemd is not installed'
    sed "s|/usr/local/bin|$HF_BUILD|" "$HF_SRC/examples/holdfast-audit.service" >"$D/audit.service"
    systemd-analyze verify --man=no --recursive-errors=no "$D/audit.service" &>"$D/said"
    lacks "$D/said" audit.service
    sed "s|/usr/local/bin|$HF_BUILD|" "$HF_SRC/examples/holdfast-archive.service" >"$D/archive.service"
    cp "$HF_SRC/examples/holdfast-archive.timer" "$D/archive.timer"
    systemd-analyze verify --man=no --recursive-errors=no "$D"/archive.{service,timer} &>"$D/said"
    lacks "$D/said" archive.
}

@test "who reads the store if the sink is behind, and check reads only the sink" {
    holds_are() {
        [ "$(lockaudit who k --until now --json | grep -o '"token"' | wc -l)" = "$1" ]
        [ ! -e "${HOLDFAST_STORE#unix:}" ] ||
            [ "$(lockctl history k --json | grep -o '"token"' | wc -l)" = "$1" ]
        exits 0 "holds ${2:-$1}, keys 1, gaps 0" lockaudit check
    }
    begin
    for HOLDFAST_STORE in "$HOLDFAST_STORE" "$D/lock.db"; do
        lockrun --key=k -- true
        HOLDFAST_AUDIT= holds_are 1
        HOLDFAST_AUDIT=archive:$(mktemp -d -p "$D")
        lockrun --key=k -- lockaudit tail --once
        lockrun --key=k -- lockaudit who k
        holds_are 3 2
        lockaudit tail --once
        holds_are 3
    done
    rm -r "$D"/lock.db*
    holds_are 3
}

@test "a table that was dropped comes back from the archive with the same rows" {
    begin
    for version in 18 26; do
        house_start $version
        lockrun --key=k --note="é '\\\"" -- true
        take t/n/$version
        lockaudit tail --once
        lockaudit archive "$D/archive$version"
        all='SELECT * FROM holdfast_audit FINAL ORDER BY at_revision, at_index'
        sql "$all" >"$D/before"
        sql 'DROP TABLE holdfast_audit'
        lockaudit import "$D/archive$version"
        lockaudit import "$D/archive$version"
        sql "$all" | cmp - "$D/before"
        exits 0 "token  $token" lockaudit who t/n/$version
        house_kill
        rm -rf "$D/house"
    done
}
