#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the seal. Real clusters lose data in each known way, and must be sealed. Then they
# go through everyday trouble, and must not be sealed.
load ../arbiter/arbiter
load etcd

setup() {
    arbiter_setup
    etcd_find || skip 'there is no etcd; ./dev deps --peers gets it'
    mkdir "$D/state"
    export HOLDFAST_STORE=unix:$socket
    highest=0
}
teardown() {
    cat "$D/log"
    touch "$D/end"
    arbiter_teardown
    etcd_end
}

# ---- the cluster, which is named c ----

# option MEMBER NAME: print the value of that option of an etcd member.
option() { sed -n "s/^--$2=//p" "$D/c/m$1.options" | tail -n 1; }
url() { option "$1" listen-client-urls; }
ctl() { "$etcdctl" --command-timeout=30s --endpoints="$(url "${at:-0}")" "$@"; }
healthy() { etcd_urls=$(url "$1") etcd_answers; }
revision() { ctl get none -w fields | sed -n 's/^"Revision" : //p'; }
member_id() { ctl member list | awk -F', ' -v name="m$1" '$3 == name { print $1 }'; }
# Only processes die here, not the machine, so etcd need not call fsync.
cluster() {
    etcd_cluster c "$1" --heartbeat-interval=50 --election-timeout=500 --unsafe-no-fsync "${@:2}"
}
down() { for m in "$@"; do etcd_kill c "$m"; done; }
up() {
    for m in "$@"; do etcd_member c "$m"; done
    for m in "$@"; do within 60 healthy "$m"; done
}
snapshot() { ctl snapshot save "$D/${1:-snapshot}" >/dev/null 2>&1; }

# unpack MEMBER SNAPSHOT [OPTION...]: replace the data directory of a member with a
# snapshot.
unpack() {
    local -a tool=("$etcdutl")
    [ -e "$etcdutl" ] || tool=("$etcdctl")
    rm -rf "$D/c/m$1"
    "${tool[@]}" snapshot restore "$D/$2" --name="m$1" --data-dir="$D/c/m$1" \
        --initial-cluster="$(option "$1" initial-cluster)" \
        --initial-advertise-peer-urls="$(option "$1" listen-peer-urls)" "${@:3}" &>/dev/null
}
restore() { down 0; unpack 0 snapshot "$@"; up 0; }
copy() { down 0; cp -a --sparse=always "$D/c/m0" "$D/$1"; up 0; }
put_back() { down 0; rm -rf "$D/c/m0"; cp -a --sparse=always "$D/$1" "$D/c/m0"; up 0; }

# Writes unrelated keys, until the revision of the cluster is higher than ever before.
climb() {
    local -a calls=()
    for _ in {1..60}; do calls+=("$(url 0)/v3/kv/put"); done
    curl -fsS -d '{"key":"eA=="}' "${calls[@]}" >/dev/null
}

# ---- the arbiter ----

serve() {
    arbiter_run --store="etcd:$etcd_urls" --listen="unix:$socket" --classes="$D/classes" \
        --etcd-state="$D/state" --allow-unsafe-etcd "$@"
}
begin() { cluster "${1:-1}"; serve; first_epoch; job; job; }
forget() { arbiter_stop; rm "$D"/state/*; }
says() { [[ $(lockctl epoch show --check 2>&1) == *"$1"* ]]; }

# Runs a job, and checks that its token is higher than all before.
job() {
    local token
    token=$(lockrun --key=t/n/k -w 60 --ttl=5s -- printenv LOCK_TOKEN)
    [ "$token" -gt "$highest" ]
    highest=$token
}

# holder TTL: start a job that runs until $D/end exists.
holder() {
    lockrun --key=t/n/long --ttl="$1" -- \
        sh -c "touch $D/began; until [ -e $D/end ]; do sleep 0.2; done" 3>&- &
    holder=$!
    pids+=("$holder")
    within 30 test -e "$D/began"
}

unready() { [[ $(answers 503 GET /readyz) == *"sealed: failed check $1: "* ]]; }
sealed_by() {
    within 30 says "failed    $1: "
    # Use curl, because lockrun would retry for ten seconds. demo.bats checks lockrun's
    # message.
    output=$(answers 503 POST /v1/locks/t/n/k '{}')
    [[ $output == *"sealed: failed check $1: "* ]]
}

# opens EPOCH [OPTION...]: advance the epoch, which must become EPOCH, and check that a job
# runs again.
opens() {
    [[ $(lockctl epoch advance --reason test --yes --now "${@:2}") == "epoch $1: "* ]]
    job
    lockctl epoch show --check
}

# ---- data is lost ----

@test "cluster init asks for the name again, and only starts an empty cluster" {
    cluster 1
    serve
    run lockctl epoch advance --reason test --yes
    [[ $status == 69 && $output == *'lockctl cluster init NAME'* ]]
    run lockctl cluster init main </dev/null
    [ "$status" = 64 ]
    run script -qec 'lockctl cluster init main' /dev/null <<<other
    [ "$status" = 64 ]
    [[ $(lockctl cluster init main --dry-run) == *'It chooses epoch 1000.'* ]]
    run lockctl epoch show --check
    [ "$status" = 69 ]
    script -qec 'lockctl cluster init main' /dev/null <<<main
    run lockctl cluster init again --yes
    [ "$status" = 1 ]
    [[ $(lockctl epoch show --check --json) == *'"epoch":1000,"store_id"'*'"next_epoch":'+([0-9])',"witness_here"'*'"name":"main"'* ]]
}

@test "-w outlasts a seal" {
    begin
    snapshot
    restore --initial-cluster-token=other
    sealed_by cluster-id
    lockrun --key=t/n/waiter -w forever --verbose -- true 2>"$D/waiter.err" 3>&- &
    local waiter=$!
    pids+=("$waiter")
    within 60 grep -q 'sealed.*trying again' "$D/waiter.err"
    lockctl epoch advance --reason test --yes --now
    wait "$waiter"
}

@test "a snapshot restored under another cluster token seals the store, and its holder is not renewed" {
    begin
    holder 5s
    snapshot
    job
    restore --initial-cluster-token=other
    sealed_by cluster-id
    within 30 unready cluster-id
    within 30 gone "$holder"
    opens 1001
}

@test "the same snapshot restored twice under the same names never repeats an epoch" {
    begin
    snapshot
    job
    restore
    sealed_by log
    opens 1001
    arbiter_stop KILL || :
    restore
    serve
    sealed_by log
    run lockctl epoch advance --dry-run
    [[ $output == *'last seen by this arbiter: epoch 1001'*'It chooses epoch 1002.'* ]]
    opens 1002
}

@test "an advance is refused while nobody knows the last epoch, until an arbiter that has seen it returns" {
    begin
    snapshot
    opens 1001
    arbiter_stop
    restore
    mkdir "$D/new"
    serve --etcd-state="$D/new"
    sealed_by log
    [[ $(lockctl epoch advance --dry-run) == *'needs --above or --unwitnessed'* ]]
    run lockctl epoch advance --reason test --yes
    [[ $status == 69 && $output == *'no arbiter or witness'* ]]
    socket=$D/second serve
    says 'the arbiter that sealed it: epoch 1001'
    opens 1002
}

@test "the operator can name the last epoch, with --above" {
    begin
    snapshot
    opens 1001
    forget
    restore
    serve
    sealed_by log
    opens 1002 --above=$((highest >> 48))
}

@test "an advance waits for a holder that the snapshot does not know" {
    begin
    snapshot
    holder 10m
    arbiter_stop
    restore
    serve
    sealed_by log
    [[ $(lockctl epoch advance --dry-run --json) =~ \"waits_ms\":[56][0-9]{5}, ]]
    opens 1001
}

@test "--force-new-cluster seals the store, even if no arbiter remembers anything" {
    begin 3
    forget
    down 0 1 2
    echo --force-new-cluster >>"$D/c/m0.options"
    up 0
    serve
    sealed_by members
    opens 1001 --unwitnessed
}

@test "an old data directory seals the store, even after its revision has caught up" {
    begin
    copy older
    job
    arbiter_stop
    put_back older
    climb
    serve
    sealed_by commit
    opens 1001
}

@test "an old data directory seals the store, even after its history has been compacted too" {
    begin
    copy older
    job
    arbiter_stop
    serve # a restarted arbiter writes a canary at once, not after a minute
    arbiter_stop
    put_back older
    climb
    ctl compact "$(revision)"
    serve
    sealed_by canary
    opens 1001
}

@test "a falling revision seals the store, and the seal stays when the right data comes back" {
    begin
    holder 60s
    copy older
    touch "$D/end"
    # The only change after the older copy is this release, which only deletes keys. So
    # going back to that copy imitates an etcd that crashes during a compaction and forgets
    # its latest deletions.
    wait "$holder"
    copy right
    put_back older
    sealed_by revision
    arbiter_stop KILL || :
    put_back right
    serve
    sealed_by epoch
    opens 1002
}

@test "a new, empty cluster is sealed, even if an arbiter without a state file has initialized it" {
    begin
    mkdir -m 700 "$D/nothing" "$D/new"
    put_back nothing
    sealed_by empty
    [[ $output == *'no epoch record'* ]]
    [[ $(first_epoch) == *'with epoch 1001' ]]
    job
    arbiter_stop
    put_back nothing
    socket=$D/second serve --etcd-state="$D/new"
    HOLDFAST_STORE=unix:$D/second first_epoch
    serve
    sealed_by lineage
    opens 1002
}

@test "a new arbiter that was started on a wrong prefix does not seal the right store" {
    begin
    for epoch in first later; do
        rm -rf "$D/new"
        mkdir -m 700 "$D/new"
        for prefix in /mistyped/ "/wrong-$epoch/"; do
            socket=$D/second serve --etcd-state="$D/new" --etcd-prefix="$prefix"
            within 30 lockctl epoch show --store="unix:$D/second"
            arbiter_stop
        done
        socket=$D/second serve --etcd-state="$D/new"
        HOLDFAST_STORE=unix:$D/second job
        job
        arbiter_stop
        lockctl epoch advance --yes --now --reason test
    done
}

@test "a new arbiter on an empty cluster knows no epoch of the snapshot that is restored there" {
    begin
    snapshot first
    opens 1001
    snapshot later
    opens 1002
    for name in first later; do
        forget
        mkdir -p -m 700 "$D/nothing"
        put_back nothing
        serve
        within 30 lockctl epoch show
        down 0
        unpack 0 $name --initial-cluster-token=restored
        up 0
        sealed_by cluster-id
        lockctl epoch advance --dry-run --json | grep '"outcome":"needs-witness"'
    done
    opens 1003 --above=1002
}

@test "a new arbiter on an emptied cluster does not report in place of an arbiter that is lost" {
    begin
    mkdir -m 700 "$D/nothing" "$D/lost" "$D/new"
    local survivor=$arbiter_pid
    socket=$D/second serve --etcd-state="$D/lost"
    HOLDFAST_STORE=unix:$D/second job
    job
    arbiter_stop
    arbiter_pid=$survivor arbiter_stop
    put_back nothing
    socket=$D/second serve --etcd-state="$D/new"
    within 30 lockctl epoch show --store="unix:$D/second"
    serve
    sealed_by lineage
    # After a seal, each arbiter reports the longest TTL that it has granted, so that the
    # operator's command knows how long to wait. The new arbiter has granted nothing, and
    # must not send a report in place of the lost arbiter. Wait until it shows the seal,
    # because it would have sent its report by then.
    HOLDFAST_STORE=unix:$D/second within 30 says 'failed    lineage'
    lockctl cluster init test --dry-run | grep 'cannot be asked for their leases'
}

@test "an arbiter that has seen only the start of the first epoch notices its loss" {
    cluster 1
    serve
    within 30 lockctl epoch show
    copy unused
    first_epoch
    lockctl epoch show # is answered only after the arbiter has saved the epoch
    arbiter_stop KILL || :
    put_back unused
    climb
    ctl compact "$(revision)"
    serve
    sealed_by epoch
}

@test "another store with a later epoch is refused until the state file is removed" {
    begin
    arbiter_stop
    mkdir -m 700 "$D/nothing" "$D/new"
    put_back nothing
    socket=$D/second serve --etcd-state="$D/new"
    HOLDFAST_STORE=unix:$D/second first_epoch
    HOLDFAST_STORE=unix:$D/second lockctl epoch advance --yes --now --reason test
    run timeout 60 arbiter --store="etcd:$etcd_urls" --listen="unix:$socket" \
        --classes="$D/classes" --etcd-state="$D/state"
    echo "$status: $output"
    [[ $status == 69 && $output == *'another store'*"remove $D/state/etcd.json"* ]]
    rm "$D/state/etcd.json"
    serve
    job
}

@test "healthy members with equal revisions but different data seal the store" {
    cluster 3
    snapshot
    ctl put /holdfast/x one
    snapshot one
    down 0 1 2
    for m in 0 1 2; do unpack $m snapshot; done
    up 0 1 2
    ctl put /holdfast/x two
    snapshot two
    down 0 1 2
    unpack 0 one; unpack 1 one; unpack 2 two
    up 0 1 2
    [ "$(revision)" = "$(at=2 revision)" ]
    # An arbiter that knows only one member cannot see that the members have different data.
    etcd_urls=$(url 0) serve
    first_epoch
    job
    arbiter_stop
    serve
    sealed_by agreement
    # Starting an epoch does not help while the members differ: the store is sealed again.
    lockctl epoch advance --reason test --yes --now
    within 30 says 'epoch     1001, sealed'
    down 2
    within 30 says '2 of 3 answered' # wait, because the killed member may have been the leader
    within 30 ctl put x y
    opens 1002
}

@test "etcd's alarm CORRUPT seals the store, and disarming it is not enough" {
    begin
    forget
    curl -fsS "$(url 0)/v3/maintenance/alarm" \
        -d '{"action":"ACTIVATE","memberID":"1","alarm":"CORRUPT"}'
    serve || :
    ctl alarm disarm
    arbiter_stop || :
    serve
    sealed_by corruption
    opens 1001 --above=1000
}

@test "a state file that is in use or damaged is refused" {
    local -a second
    cluster 1
    serve
    second=(arbiter --store="etcd:$etcd_urls" --listen="unix:$D/second" --classes="$D/classes")
    STATE_DIRECTORY=$D/state run "${second[@]}"
    [[ $status == 78 && $output == *'is in use'* ]]
    arbiter_stop
    truncate -s 20 "$D"/state/*.json
    STATE_DIRECTORY=$D/state run "${second[@]}"
    [[ $status != 0 && $output == *'is damaged'* ]]
}

# ---- nothing is lost ----

# Runs short jobs all the time, so that the faults hit requests in flight.
traffic() {
    until [ -e "$D/end" ] || [ ! -d "$D" ]; do
        lockrun -n --key=t/n/k$RANDOM -- sleep 0.02 || sleep 0.1
    done &>/dev/null 3>&- &
    pids+=($!)
}
works() { within 10 lockrun -n --key=t/n/w$RANDOM -- true; }
never_sealed() {
    touch "$D/end"
    wait "$holder"
    [[ $(lockctl epoch show --check --json) == *'"epoch":1000,"store_id"'* ]]
}

@test "elections, a frozen member, restarts and compaction do not seal" {
    local m i
    begin 3
    holder 5m
    traffic
    within 30 says '3 of 3 answered'
    for ((i = 0; i < ${HF_SEAL_ROUNDS:-1}; i++)); do
        etcd_kill c 0 STOP
        works
        etcd_kill c 0 CONT
        for m in 1 2 0; do
            down $m
            works
            up $m
        done
        down 0 1 2
        up 0 1 2
        works
        arbiter_stop KILL || :
        climb
        ctl compact "$(revision)"
        serve
    done
    never_sealed
}

# Prints a counter of the arbiter's full rounds of checks for lost data. Requests have to
# wait for a full round, but not for a periodic one. Only a full round makes one more Status
# call than MemberList calls to etcd, so the counter is the difference between etcd's counts
# of these two calls. The arbiter also calls Status every two seconds, to learn the size of
# the database; those calls are subtracted.
full_rounds() {
    curl -sS "$(url 0)/metrics" | awk -v n=-$((SECONDS / 2)) '
        /^grpc_server_started_total.*"Status"/ { n += $2 }
        /^grpc_server_started_total.*"MemberList"/ { n -= $2 } END { print n }'
}

@test "each new leader is checked, also if the connection stays" {
    local before one two id
    cluster 3
    etcd_urls=$(url 0) serve
    first_epoch
    job
    one=$(member_id 1) two=$(member_id 2)
    before=$(full_rounds)
    for id in $one $two $one $two $one; do
        for at in 0 1 2; do # only the leader can transfer leadership, so ask all
            curl -sS "$(url $at)/v3/maintenance/transfer-leadership" \
                -d "{\"targetID\":\"$(printf %u "0x$id")\"}"
        done
        job
    done
    [ "$(full_rounds)" -ge $((before + 3)) ]
}

# is_recorded MEMBER: succeed if the arbiter has recorded this etcd member in the store. A
# test must wait for that before it replaces the next member. The arbiter checks the members
# only every five seconds, and seals the store if half or more of them have changed at once.
is_recorded() {
    local id
    id=$(member_id "$1") && [ -n "$id" ] &&
        ctl get --prefix '' --print-value-only | grep -aF "$(printf '"%u"' "0x$id")" >/dev/null
}

@test "replacing every member, one after the other, does not seal" {
    local m
    cluster 3 --strict-reconfig-check=false
    serve
    first_epoch
    holder 5m
    for m in 0 1 2; do
        at=$(((m + 1) % 3))
        within 30 ctl member remove "$(member_id $m)"
        kill -KILL "${etcd_pid[c/$m]}" || :
        wait "${etcd_pid[c/$m]}" || :
        rm -rf "$D/c/m$m"
        within 30 healthy $at
        within 30 ctl member add m$m --peer-urls="$(option $m listen-peer-urls)"
        echo --initial-cluster-state=existing >>"$D/c/m$m.options"
        up $m
        within 30 is_recorded $m
    done
    arbiter_stop
    serve
    works
    never_sealed
}

@test "a learner among the endpoints neither seals nor stops the grants" {
    cluster 2 --strict-reconfig-check=false
    within 30 ctl member remove "$(member_id 1)"
    kill -KILL "${etcd_pid[c/1]}" || :
    wait "${etcd_pid[c/1]}" || :
    rm -rf "$D/c/m1"
    within 30 ctl member add m1 --learner --peer-urls="$(option 1 listen-peer-urls)"
    echo --initial-cluster-state=existing >>"$D/c/m1.options"
    etcd_member c 1
    at=1 within 60 ctl get none --consistency=s
    etcd_urls=$(url 1),$(url 0)
    serve
    first_epoch
    holder 5m
    # Meanwhile the arbiter can connect only to the learner.
    down 0
    sleep 2
    up 0
    works
    never_sealed
}
