#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockctl cluster snapshot`, `restore` and `drill` (a trial restore). A restore ends
# by advancing the epoch. Until then the store is sealed. HF_RESTORE_KILLS=all kills a
# restore at each of its steps.
load restore

@test "the manual's two cron lines work, and so does its restore after two disks are lost" {
    local before
    begin 3
    local CRON_AS="env HOLDFAST_CLUSTERS=$HOLDFAST_CLUSTERS TMPDIR=$TMPDIR"
    recipe lockctl-cluster.8 'cluster drill' | with_our_paths | sed 's/ root / /' >"$D/crontab"
    run in_cron <"$D/crontab"
    echo "$output"
    cat "$D/holdfast-drill"
    [[ $status == 0 && -z $output ]]
    [[ $(<"$D/holdfast-drill") == 'drill     passed'*'old token is refused'*'rebuild   '[0-9]* ]]
    [ "$(ls "$D/backup/main/epochs")" = 1 ]
    [ -z "$(find "$D/backup/main" -perm /077)" ]
    job
    all stop
    rm -r "$D"/c/m[12]/member
    setting longest_ttl 1s
    before=$(date +%s)
    recipe lockctl-cluster.8 'cluster restore' | with_our_paths >"$D/example"
    script -qec "sh -e $D/example" /dev/null <<<main
    job
    ((highest >> 48 == 1001 && highest % 2 ** 48 >= (before - 1767225600) * 60000))
    [ "$(find "$D/c" -name 'holdfast-*' ! -name holdfast-restored)" = "$(echo "$D"/c/m0/holdfast-old-*)" ]
    [ -z "$(find "$D"/c/m?/member -maxdepth 0 -perm /077)" ]
    is_clean
}

@test "L47: the drill passes on a snapshot that has a freeze" {
    echo "operators: [unix:$UID]" >"$D/classes/default.yaml"
    begin
    lockctl freeze holdfast/ --until=1h --reason=work
    lockctl cluster snapshot
    lockctl cluster drill
}

@test "a snapshot can wait for its arbiter, and its stamp follows no symbolic link" {
    begin
    arbiter_stop
    ln -s "$D/victim" "$D/state/snapshot.stamp"
    lockctl cluster snapshot --wait=2m --stamps="$D/state" 2>"$D/out" 3>&- &
    local pid=$!
    pids+=("$pid")
    within 60 grep 'trying again' "$D/out"
    serve
    wait "$pid"
    [[ -f $D/state/snapshot.stamp && ! -e $D/victim && ! -e $D/state/backup.stamp ]]
}

@test "a forged reservation cannot use up the epochs" {
    begin
    lockctl cluster snapshot
    echo '{"epoch":32766}' >"$D/backup/main/epochs/2"
    exits 69 'epochs/2 has epoch 32766' advance
    job
    all stop
    exits 69 'epochs/2 has epoch 32766' restore
    echo '{"epoch":5000}' >"$D/backup/main/epochs/2"
    exits 0 'epoch 5001' restore --above=5000
}

@test "members that are left out are sealed, also after a second restore, but not by a drill" {
    begin 3
    lockctl cluster snapshot
    arbiter_stop
    all stop
    etcd_urls=$(option 0 listen-client-urls)
    serve
    restore m0
    sed -i '/ m1:/,$d' "$HOLDFAST_CLUSTERS"
    lockctl cluster snapshot
    all stop
    restore
    all start
    is_sealed() { ctl get /holdfast/store | grep two-clusters; }
    etcd_urls=$(option 1 listen-client-urls) within 60 is_sealed
    job

    # The list names a member of the real cluster, as it does when a server was added again.
    ctl put /holdfast/left-out "$(ctl get --print-value-only /holdfast/left-out),$etcd_urls"
    lockctl cluster snapshot
    lockctl cluster drill
    job
}

@test "one survivor of three serves alone, and the others give no snapshot if they return" {
    begin 3
    lockctl cluster snapshot
    job
    arbiter_stop
    M=$D/c/m0 systemctl stop
    exits 64 'has no member "m7"' restore m7
    exits 64 'named twice' restore m0 m0
    exits 75 'a former member answers' restore m0
    all stop
    etcd_urls=$(option 0 listen-client-urls) serve
    exits 0 'list only the restored ones' restore m0
    job

    # A returned server asks its own member for the data, but its arbiter serves the survivor's.
    cp "$D/backup/main/snapshots/newest.json" "$D/newest"
    all start
    etcd_urls=$(option 1 listen-client-urls) within 60 ctl get any
    sed -i "/ m0:/,/ m1:/{/m1:/!d}" "$HOLDFAST_CLUSTERS"
    exits 69 'a restore has replaced' lockctl cluster snapshot
    cmp "$D/backup/main/snapshots/newest.json" "$D/newest"
}

@test "a restore stays sealed while the members that it has left out have a majority" {
    local pid status=0
    begin 3
    lockctl cluster snapshot
    arbiter_stop
    all stop
    etcd_urls=$(option 0 listen-client-urls) serve
    setting longest_ttl 5m
    lockctl cluster restore --yes m0 2>"$D/out" 3>&- &
    pid=$!
    pids+=("$pid")
    within 120 grep 'then waiting' "$D/out"
    for member in 1 2; do M=$D/c/m$member systemctl start; done
    wait "$pid" || status=$?
    [ "$status" = 75 ]
    exits 75 'the old cluster is back' restore m0
    exits 69 sealed lockrun --key=t/n/k -- true
    for member in 1 2; do M=$D/c/m$member systemctl stop; done
    restore m0
    job
}

@test "the dry run of a restore says how long the restore will wait" {
    begin
    lockctl cluster snapshot
    all stop
    setting longest_ttl 100s
    exits 0 'It waits at least 1m41s ' lockctl cluster restore --dry-run
    exits 0 '"waits_at_least_ms":101000' lockctl cluster restore --dry-run --json
    exits 0 'Without --now it would wait at least 1m41s ' restore --dry-run
    exits 0 '"waits_at_least_ms":0' restore --dry-run --json
}

@test "a live cluster, a damaged snapshot and a wrong answer change nothing" {
    local older
    begin
    exits 69 'no snapshot' restore
    read -r _ older _ < <(lockctl cluster snapshot | tr -d :)
    exits 64 'needs --yes' lockctl cluster restore </dev/null
    kill -STOP "$(<"$D/c/m0.pid")"
    exits 75 'm0 is running' restore
    kill -CONT "$(<"$D/c/m0.pid")"
    job
    mkdir "$D/it's \$(x)"
    sed "s|data: .*|data: $D/it's \$(x)|" "$HOLDFAST_CLUSTERS" >"$D/wrong"
    HOLDFAST_CLUSTERS=$D/wrong exits 75 'the arbiter can read it' restore
    [[ $(lockctl cluster snapshot --json) =~ \"name\":\"([^\"]*) ]]
    echo >>"$D/backup/main/snapshots/${BASH_REMATCH[1]}.db"
    arbiter_stop
    all stop
    exits 69 'does not match its checksum' restore
    exits 69 'step fetch' lockctl cluster drill --report="$D/report"
    grep -x 'drill     failed' "$D/report"
    exits 64 'nothing was changed' \
        script -qec "lockctl cluster restore --snapshot=${older}" /dev/null <<<other
    [ "$(ls "$D/c/m0")" = member ]
}

@test "root works in a data directory only as its owner" {
    [ "$(id -u)" = 0 ] || skip 'needs root'
    begin
    lockctl cluster snapshot
    all stop
    chmod 755 "$D"
    chown -R 65534:65534 "$D/c/m0"
    mkdir "$D/real"
    cp "$etcdutl" "$D/real/"
    printf '#!/bin/sh\nid -u >>%s\nexec %s "$@"\n' "$D/c/m0/users" "$D/real/etcdutl" >"$D/bin/etcdutl"
    chmod 755 "$D/bin/etcdutl"
    restore
    job
    [ "$(sort -u "$D/c/m0/users")" = 65534 ]
    [ "$(stat -c %u "$D/c/m0/member/snap/db")" = 65534 ]
}

@test "errors in the cluster settings are reported by name" {
    begin
    setting prefix /other/
    exits 69 "does not have the arbiter's store" lockctl cluster snapshot
    exits 64 'has no cluster "east"' lockctl cluster snapshot --cluster=east
    exits 78 'needs an arbiter' lockctl cluster snapshot --store="$D/lock.db"
    setting witness /mnt
    exits 78 'clusters.yaml:2:3: unknown setting witness' advance
    chmod g+w "$HOLDFAST_CLUSTERS"
    exits 78 'others can write' lockctl cluster snapshot
}

# Restores the data, but makes the restore fail before it advances the epoch. Then starts
# etcd and one arbiter, which gets the outdated state files from $D/asleep.
restore_and_wake() {
    forget
    all stop
    setting start false
    exits 69 'not finished' restore
    all start
    within 60 etcd_answers
    cp "$D"/asleep/* "$D/state"
    serve
}

@test "no epoch repeats although the arbiters that saw it are gone" {
    begin
    lockctl cluster snapshot
    arbiter_stop
    mv "$D/state" "$D/asleep"
    mkdir "$D/state"
    serve
    advance --above=1500
    job
    restore_and_wake
    exits 69 'no snapshot is taken' lockctl cluster snapshot
    HOLDFAST_CLUSTERS= exits 0 'It chooses epoch 1001.' advance --dry-run
    exits 0 '"waits_ms":60600,' lockctl epoch advance --dry-run --json
    exits 124 '' timeout 1 lockctl epoch advance --reason=test --yes
    exits 0 '"epoch":1502}' restore --json
    job
    # The witnesses also prevent a repeated epoch if the cluster is started empty, without a
    # snapshot.
    forget
    ctl del --prefix /holdfast/
    serve
    exits 0 '"waits_ms":60600,' lockctl cluster init main --dry-run --json
    setting longest_ttl 100ms
    exits 0 'epoch 1503' first_epoch main
}

@test "history says that a run was forced, although the trail was lost with the disks" {
    force_setup
    begin
    arbiter_stop
    serve --config="$D/arbiter.yaml"
    lockctl policy apply
    touch "$D/may-stop"
    stuck advisory --ttl=6s --grace=2s
    alice_asks
    approves games
    within 40 gone "$job"
    lockctl cluster snapshot
    all stop
    forget
    serve --config="$D/arbiter.yaml"
    restore
    exits 0 ' lease lost (forced) ' lockctl history $key
    [[ $output == *'alice and bob: hangs on NFS'* ]]
    exits 0 '"ended_by":"forced"' lockctl history $key --json
}

@test "a snapshot removes old ones, and notices wrong members and a replaced cluster" {
    local folder=$D/backup/main/snapshots name
    begin
    mkdir "$folder"
    touch "$folder"/{1991,1992,1993,2991}0101T000000.000Z.{db,json} \
        "$folder"/19900101T000000.000Z.db.{part-abcdef,mine} "$folder/19940101T000000.000Z.db"
    setting keep 1
    exits 78 'keep takes a number' lockctl cluster snapshot
    setting keep 2
    read -r _ name _ < <(ETCDCTL_WRITE_OUT=json lockctl cluster snapshot | tr -d :)
    diff <(ls "$folder") <(printf '%s\n' 19900101T000000.000Z.db.mine 19940101T000000.000Z.db \
        {{1993,2991}0101T000000.000Z,"$name"}.{db,json} newest.json | sort)
    [ "$(ls "$D/backup/main/epochs")" = 1 ]
    sed '/peer:/s/.$//' "$HOLDFAST_CLUSTERS" >"$D/wrong"
    HOLDFAST_CLUSTERS=$D/wrong exits 78 'saved, but the members' lockctl cluster snapshot
    within 60 ctl member add --learner m1 --peer-urls=http://127.0.0.1:1
    exits 78 'saved, but the members' lockctl cluster snapshot
    echo '{"epoch":1001}' >"$D/backup/main/epochs/2"
    exits 69 'a witness knows 1001' lockctl cluster snapshot
}

@test "a snapshot from the future fails the drill, and that of another cluster is refused" {
    begin
    lockctl cluster snapshot
    sed -i 's/"at_wall_ms":/&1/' "$D/backup/main/snapshots/newest.json"
    exits 69 'in the future' lockctl cluster drill
    mv "$D"/backup/{main,east}
    sed -i s/^main:/east:/ "$HOLDFAST_CLUSTERS"
    exits 69 'cluster main, not of east' restore
}

@test "after a loss, neither an arbiter that was away nor an empty witness is trusted" {
    begin
    lockctl cluster snapshot
    arbiter_stop
    mv "$D/state" "$D/asleep"
    mkdir "$D"/{state,unmounted}
    serve
    answers 201 POST /v1/locks/t/n/held '{"ttl_ms":60000}'
    restore_and_wake
    exits 0 '"waits_ms":60600,' lockctl epoch advance --dry-run --json
    setting witnesses "[$D/unmounted]"
    exits 69 'unmounted remembers nothing' restore --dry-run
    exits 69 'unmounted remembers nothing' advance
    exits 0 'epoch 1001' restore --unwitnessed
}

@test "a restore does not undo what another operator has done meanwhile" {
    begin
    lockctl cluster snapshot
    arbiter_stop
    all stop
    # A member of the cluster is started while the restore waits for the operator to
    # confirm. The restore must then give up.
    sed "/members:/a\\    first: {client: 'http://127.0.0.1:1', peer: 'http://127.0.0.1:2', data: $D/first}" \
        "$HOLDFAST_CLUSTERS" >"$D/two"
    HOLDFAST_CLUSTERS=$D/two exits 69 'create it for the user of etcd' restore
    mkdir -p "$D/first/member"
    HOLDFAST_CLUSTERS=$D/two exits 69 'started meanwhile' \
        script -qfec 'lockctl cluster restore' "$D/screen" < <(
            within 60 grep -qs 'To continue' "$D/screen"
            all start
            within 60 etcd_answers
            echo main
        )
    [ -z "$(find "$D/first" "$D/c" -name 'holdfast-*')" ]
    # A second restore overtakes this one. The first must not advance the epoch again,
    # because that would end new holds.
    all stop
    setting start "systemctl start; touch $D/started; flock $D/gate true"
    exec 7>"$D/gate"
    flock 7
    lockctl cluster restore --yes --now >"$D/out" 3>&- 7>&- &
    local pid=$!
    pids+=("$pid")
    within 120 test -e "$D/started"
    within 60 etcd_answers
    serve
    exits 0 'with epoch 1001' restore
    flock -u 7
    wait "$pid"
    grep 'with epoch 1001' "$D/out"
}

@test "reserving an epoch needs a majority of the witnesses, and only one of two operators gets the reservation" {
    begin
    setting witnesses "[$D/backup, $D/second, $D/third]"
    exits 69 '1 of 3 witnesses work' advance
    exits 0 'epoch 1001:' advance --unwitnessed
    mkdir "$D/second"
    exits 0 'epoch 1002:' advance
    mkdir "$D/third"
    lockctl cluster snapshot
    grep '"epoch":1002' "$D/third/main/epochs/1"
    echo junk >"$D/third/main/epochs/1"
    exits 69 'third does not confirm' lockctl cluster drill
    # While this advance waits at its prompt, another operator reserves the same new epoch
    # in the witness.
    exits 1 'somebody else has just reserved' \
        script -qfec 'lockctl epoch advance --reason=test --now' "$D/screen" < <(
            within 60 grep -qs 'To continue' "$D/screen"
            echo '{"epoch":1003}' >"$D/backup/main/epochs/4"
            echo 1002
        )
    exits 0 '"epoch":1002,"store_id"' lockctl epoch show --check --json
    exits 0 'epoch 1004:' advance
}

@test "S3 keeps snapshots and epochs; the drill opens a snapshot with users and holds" {
    s3_clean
    begin
    stub fail-put=1:503
    setting snapshots s3://backup/holdfast/
    answers 201 POST /v1/locks/t/n/held '{"ttl_ms":600000}'
    ctl user add root:secret
    ctl user grant-role root root
    arbiter_stop
    ctl auth enable
    echo secret >"$D/password"
    serve --etcd-user=root --etcd-password-file="$D/password"
    export ETCDCTL_USER=root:secret ETCDCTL_ENDPOINTS=$etcd_urls
    lockctl cluster snapshot
    advance
    exits 69 'more than --max-age' lockctl cluster drill --json --max-age=1ms
    [[ $output == *'"failed"'*'"fence":'*"\"old_token\":\"$(((1002 << 48) - 1))\""* ]]
    [ "$(requests 'BAD|PUT.*epochs/3')" = 0 ]
    stub ignore-none-match
    exits 69 'cannot be a witness' advance
    setting snapshots "$D/backup"
    lockctl cluster snapshot
    # The password of etcd is set in the cron file, but not in the operator's shell.
    unset ETCDCTL_USER
    arbiter_stop
    all stop
    exits 78 'check ETCDCTL_USER' restore
}

@test "a move reserves its epoch, and one of several clusters can be drilled" {
    local main
    begin
    forget
    main=$etcd_urls
    etcd_cluster east 1 --unsafe-no-fsync --heartbeat-interval=50 --election-timeout=500
    printf '%s\n' 'tiers: {coord: [main, east]}' clusters: "  main: etcd:$main" \
        "  east: etcd:$etcd_urls" >"$D/arbiter.yaml"
    arbiter_run --config="$D/arbiter.yaml" --listen="unix:$socket" --classes="$D/classes"
    exits 0 'only the arbiters remember' lockctl cluster init east --yes --above=1999
    lockctl cluster move --yes
    grep '"epoch":200' "$D/backup/main/epochs/2"
    lockctl cluster snapshot --cluster=main
    exits 69 'more than --max-time' lockctl cluster drill --max-time=1m
}

@test "a snapshot or a drill that is killed leaves a whole snapshot, and no process" {
    local point pid
    begin
    lockctl cluster snapshot
    killed writer:/^rename lockctl cluster snapshot
    exits 75 alive restore --dry-run # restore verifies the snapshot before it refuses
    # lockctl waits for one process after each program that it runs and each file that it writes.
    for ((point = 1; ; point++)); do
        killed "wait4:$point" lockctl cluster snapshot || break
        exits 75 alive restore --dry-run
    done
    ((status == 0 && point > 7))
    printf '#!/bin/sh\ntouch $D/reached\nwhile kill -0 $PPID; do sleep 0.1; done\n' >"$D/bin/printenv"
    chmod +x "$D/bin/printenv"
    lockctl cluster drill --report="$D/report" 3>&- &
    pid=$!
    pids+=("$pid")
    within 120 test -e "$D/reached"
    # The drill's etcd must refuse other clients, who could read the copy of the data.
    [[ $(pgrep -aP "$pid" -x etcd) =~ listen-client-urls\ ([^ ]*) ]]
    run curl -sk "${BASH_REMATCH[1]}/version"
    [ "$status" != 0 ]
    kill -9 "$pid"
    within 60 is_clean
    grep -x 'drill     unfinished' "$D/report"
    rm "$D/bin/printenv"
    job
}

is_decided() {
    state=$(lockctl epoch show --json) && value=$(ctl --command-timeout=3s get later)
}

@test "a restore that is killed leaves the cluster served or sealed, and can be run again" {
    # By default, kill the restore at two points: when two of three members have the new
    # data, and just after the advance.
    local point state value is_new points=(before:9 before:13)
    [ "${HF_RESTORE_KILLS-}" != all ] || points=(before:{4..16} during:{4,7,8,9} writer:/^link)
    begin 3
    lockctl cluster snapshot
    for point in "${points[@]}"; do
        ctl put later 'than the snapshot'
        all stop
        killed "$point" lockctl cluster restore --yes --now
        all start # as after a reboot
        within 5 is_decided
        echo "$state"
        # If the cluster is not sealed, it must have either all the data from before the
        # restore, or a new epoch.
        [[ $state =~ \"epoch\":([0-9]+) ]]
        is_new=$((BASH_REMATCH[1] > highest >> 48))
        [[ $state == *'"sealed":true'* || -n $value ]] || ((is_new)) ||
            { echo 'old data is served: two holders are possible'; false; }
        run restore
        echo "$output"
        ((!is_new)) || [[ $output == *'advanced already'* ]]
        if [ "$status" = 75 ]; then all stop; restore; else [ "$status" = 0 ]; fi
        job
        [ -z "$(ctl get later)" ]
        rm -r "$D"/c/m?/holdfast-old-*
    done
    within 60 is_clean
}

@test "a restore brings back the expected jobs of the snapshot, and does not report a lost run as a success" {
    begin
    lockrun --key=t/n/old --expect-every=1s -- true
    # Just after a restore, only a job that was overdue before is overdue.
    within 30 eval "ctl get --prefix '' | grep -a '\"overdue\":true'"
    lockctl cluster snapshot
    lockrun --key=t/n/new --expect-every=1h -- true
    all stop
    setting longest_ttl 1s
    restore
    job
    within 30 exits 1 't/n/old: overdue' lockctl jobs --check
    exits 1 'no job is known' lockctl jobs --check t/n/new
    exits 0 'forgot t/n/old' lockctl forget t/n/old
}

@test "no symbolic link in a blob store is followed" {
    begin
    mkdir "$D/private"
    ln -s "$D/private" "$D/backup/main/snapshots"
    exits 69 'symbolic link' lockctl cluster snapshot
    rmdir "$D/private"
    rm "$D/backup/main/snapshots"
    lockctl cluster snapshot
    ln -sf /dev/zero "$D"/backup/main/snapshots/*.db
    exits 69 'symbolic link' lockctl cluster drill
}

# Leaves 127.0.9.1 as the last of three packaged servers. Sets `own` to the description of its
# snapshot, and `sent` to the folder of the backups.
become_survivor() {
    own=$D/backup/main/snapshots/newest.json sent=$D/place/main/backups
    begin
    lockctl cluster snapshot
    all stop
    sed -i '/members:/,$d' "$HOLDFAST_CLUSTERS"
    setting server 127.0.9.1
    # The data of a packaged server has a fixed path, which lockctl passes to sh.
    printf '%s\n' '#!/bin/bash' 'exec /bin/sh "${@//\/var\/lib\/holdfast-etcd/$D/c/m0}"' |
        install /dev/stdin "$D/bin/sh"
    sed -i 's/^{/{"servers":"127.0.9.1,127.0.9.2,127.0.9.3",/' "$own"
    echo "{\"place\":\"$D/place\",\"recipients\":\"\"}" >"$D/backup/main/backup.json"
    mkdir -p "$sent"/127.0.9.{2,4}
}

@test "a survivor finds the newest backup, although an older one was sent after it" {
    become_survivor
    jq '.server = "127.0.9.2" | .servers += ",127.0.9.4"' "$own" |
        tee "$sent/newest.json" >"$sent/127.0.9.2/newest.json"
    jq '.server = "127.0.9.4" | .revision = "999999"' "$own" >"$sent/127.0.9.4/newest.json"
    exits 69 'of 127.0.9.4 is newer' restore --dry-run --unwitnessed 127.0.9.1
    # All data comes from this server, so the backup of a server that is kept counts too.
    printf '%s\n' '#!/bin/sh' 'echo 0' | install /dev/stdin "$D/bin/ssh"
    exits 69 'of 127.0.9.4 is newer' restore --dry-run --unwitnessed 127.0.9.1 127.0.9.4
    # A higher epoch is that of a rehearsal, whose newest.json the operator has removed.
    sed -i 's/"epoch": .*,/"epoch": 1001,/' "$sent/127.0.9.4/newest.json"
    restore --dry-run --unwitnessed 127.0.9.1
    echo damaged >"$sent/127.0.9.4/newest.json"
    exits 0 'may exist: main/backups/127.0.9.4' restore --dry-run --unwitnessed 127.0.9.1
}

@test "a survivor does not choose between the backups of two clusters, even if unwitnessed" {
    become_survivor
    jq '.server = "127.0.9.2" | .epoch = 1001' "$own" |
        tee "$sent/newest.json" >"$sent/127.0.9.2/newest.json"
    jq '.server = "127.0.9.3"' "$own" >"$sent/lower-epoch.json"
    exits 69 'two clusters have sent' restore --dry-run --unwitnessed --identity=/dev/null 127.0.9.1
    [[ $output == *'add --snapshot='* && $output != *'using the backup'* ]]
}
