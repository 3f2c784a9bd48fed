#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests what happens when the holder, the store, or all traces of both suddenly disappear.
# Besides its database, the store has a session file for each lease, which in these tests
# is in the directory PATH.run.
load ../cli/lockrun

setup() { lockrun_setup; }
teardown() { lockrun_teardown; }

@test "after kill -9 of the whole process group the key is free immediately, and the next token is higher" {
    setsid env --default-signal=INT,QUIT lockrun --key t/n/k --ttl 600s -- \
        sh -c 'echo "$LOCK_TOKEN" >up.new; sleep 300 & mv up.new up; wait' 2>err 3>&- &
    started=$!
    pids+=("$started")
    appears up
    kill -9 -- "-$started"
    within 10 gone "$started"
    runs "${L[@]}" -w 15 -- sh -c 'echo $LOCK_TOKEN'
    [ "$status" = 0 ]
    [ "$output" -gt "$(cat up)" ]
}

# rebooted LINE: run the shell line as if after a reboot: with another boot id, and with a
# monotonic clock that began at another time. The offset of the time namespace is hidden,
# because Holdfast would subtract it.
rebooted() {
    echo 'monotonic 0 0' >offsets
    unshare -m --time --monotonic 100 --fork sh -ec '
        mount --bind boot_id /proc/sys/kernel/random/boot_id
        mount --bind offsets /proc/$$/timens_offsets
        '"$1"
}

@test "after a reboot the key is free immediately, and the next token is higher" {
    [ "$(id -u)" = 0 ] || skip 'only root can mount'
    unshare -m true 2>/dev/null || skip 'no mount namespaces here'
    # Run the job as a user who cannot create a cgroup. Once lockrun and its guardian are
    # killed, only a reboot can then prove that all processes of the job are dead.
    chown 65534:65534 . store
    setpriv --reuid 65534 --regid 65534 --clear-groups lockrun --key t/n/k --ttl 600s -- \
        sh -c 'echo "$LOCK_TOKEN" >up.new; mv up.new up; exec sleep 300' 2>err 3>&- &
    started=$!
    pids+=("$started")
    appears up
    kills_both "$started"
    runs as_nobody lockrun -n --key t/n/k -- true
    [ "$status" = 75 ] || { echo "$status $output"; false; }
    cat /proc/sys/kernel/random/uuid >boot_id
    # lockctl must report the holder as dead, whether or not the session files have survived
    # the reboot.
    for run in kept gone; do
        runs rebooted "[ $run = kept ] || mount -t tmpfs none $HOLDFAST_STORE.run
            exec lockctl show t/n/k"
        [[ $output == *"the kernel reports that its holder is dead"* ]] || { echo "$run: $output"; false; }
    done
    runs rebooted 'exec setpriv --reuid 65534 --regid 65534 --clear-groups \
            lockrun -n --key t/n/k -- sh -c "echo \$LOCK_TOKEN"'
    [ "$status" = 0 ] || { echo "$status $output"; false; }
    [ "$output" -gt "$(cat up)" ]
}

@test "if the store or the session files are deleted while a job runs, there are never two holders" {
    for what in store/db 'store/db.run' 'store/db store/db.run store/db.mark store/db-journal'; do
        rm -rf store up stop
        mkdir -m 700 store
        begins --ttl 5s -- sh -c 'touch up; while [ ! -e stop ]; do sleep 0.05; done; exit 3'
        appears up
        rm -rf $what
        runs "${L[@]}" -n -- touch second
        [ "$status" = 75 ] || [ "$status" = 69 ] || { echo "$what: $status $output"; false; }
        [ ! -e second ]
        [ "${#lines[@]}" -ge 1 ]
        said=$output
        touch stop
        ended "$started"
        [[ $status == 3 || $status == 79 ]] || { echo "$what: $status"; cat err; false; }
        # Either lockrun may be the one that repairs the store.
        [ "$what" != store/db ] || grep 'created again; recovered 1 running session$' err - <<<"$said"
    done
}

@test "if the store and the session files are deleted, running jobs keep their leases" {
    # In the rounds "some" and "all", the running lockrun discovers the loss itself. In the
    # other two, a second lockrun repairs the store first.
    local job=()
    declare -A what=([some]='db db.run' [all]='db db.run db.mark db-journal'
        [repaired]='db db.run' [renewed]='db db.run db.mark db-journal')
    for way in "${!what[@]}"; do
        mkdir -m 700 "$way"
        HOLDFAST_STORE=$D/$way/db begins --ttl 5s -- sh -c "touch $way/up; sleep 7; exit 3"
        job[started]=$way
        appears "$way/up"
        (cd "$way" && rm -r ${what[$way]})
        [[ $way = [sa]* ]] || ! HOLDFAST_STORE=$D/$way/db lockrun -n --key other -- true
    done
    for started in "${!job[@]}"; do
        ended "$started"
        [ "$status" = 3 ] || { echo "${job[started]}: $status"; cat err; false; }
    done
}

@test "tokens still rise after the store was deleted, damaged, replaced by an older copy, or lost completely" {
    token() { "${L[@]}" -n -- sh -c 'echo $LOCK_TOKEN' 2>>err; }
    last=$(token)
    cp store/db copy
    for what in 'rm store/db' 'cp copy store/db' 'head -c 5000 /dev/urandom >store/db' 'rm -rf store/db*'; do
        next=$(token)
        [ "$next" -gt "$last" ]
        sh -c "$what"
        last=$(token) || { echo "$what: $(tail -n 1 err)"; false; }
        [ "$last" -gt "$next" ]
    done
    # Each problem and its repair is reported in one line.
    grep -q 'had been deleted and was created again' err
    grep -q 'older copy' err
    grep -q 'was damaged and has been replaced; the old file is kept as' err
}

@test "if the store and all session files are lost, nothing is granted until it is safe, and the message says when" {
    begins --ttl 600s -- sh -c 'touch up; exec sleep 300'
    appears up
    rm -r store/db store/db.run
    runs "${L[@]}" -n -- touch ran
    [ "$status" = 69 ]
    [[ $output == *'new locks are granted in '* ]]
    [ ! -e ran ]
}

@test "after a container was killed, the next one gets its key" {
    unshare -Urpf --mount-proc true 2>/dev/null || skip 'no user namespaces here'
    mkdir -m 700 ns
    unshare -Urpf --mount-proc lockrun "--store=$D/ns/db" --key t/n/k --ttl 6s -- \
        sh -c 'trap "" INT TERM; touch up; while :; do sleep 0.1; done' "$D/mark" 3>&- &
    started=$!
    pids+=("$started")
    appears up
    kill -9 $(cat "/proc/$started"/task/*/children)
    within 10 none_runs "$D/mark"
    # The key must be free at the latest when the lease has expired.
    runs lockrun "--store=$D/ns/db" --key t/n/k -w 30 -- true
    [ "$status" = 0 ]
}
