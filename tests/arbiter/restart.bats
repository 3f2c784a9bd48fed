# SPDX-License-Identifier: Apache-2.0
# Tests an arbiter that is killed and started again while jobs run and others wait.
bats_require_minimum_version 1.5.0
load arbiter
load ../cli/cron

# The figure in the manual was measured with HF_JOBS=200.
jobs=${HF_JOBS:-60}
waiters=$((jobs / 4))

setup() {
    arbiter_setup
    export HOLDFAST_STORE=unix:$socket
    # Each job logs its start and its end. If two jobs held one key at once, their lines
    # would interleave.
    cat >"$D/job" <<'END'
#!/bin/sh
echo "begin $$" >>"$1"
sleep "$2"
echo "end $$" >>"$1"
END
    chmod +x "$D/job"
    mkdir "$D/ran"
}
teardown() { [ -z "${KEEP-}" ] || cp -r "$D" "$KEEP"; arbiter_teardown; }

# job KEY SECONDS [OPTION...]: run the job in the background.
job() {
    local key=$1 time=$2
    shift 2
    lockrun --key="t/n/$key" --ttl=9s "$@" -- "$D/job" "$D/ran/$key" "$time" \
        2>>"$D/err" 3>&- &
    pids+=($!)
}

all_have_begun() { [ "$(cat "$D"/ran/* 2>/dev/null | grep -c begin)" -ge "$jobs" ]; }

# Succeeds if on each key every job began only after the previous job had ended.
never_two_at_once() {
    local file
    for file in "$D"/ran/*; do
        awk '$1 == "begin" { if (runs) exit 1; runs = $2 }
             $1 == "end"   { if (runs != $2) exit 1; runs = "" }' "$file" ||
            { echo "${file##*/}:"; cat "$file"; return 1; }
    done
}

# Tries to take the key of each running job. Fails if it gets a key whose job had not ended.
try_all() {
    local i status last
    for ((i = 0; i < jobs; i++)); do
        last=$(tail -n 1 "$D/ran/k$i")
        [[ $last == begin* ]] || continue
        status=0
        lockrun -n --key="t/n/k$i" -- "$D/job" "$D/ran/k$i" 0 2>/dev/null || status=$?
        [ $status != 0 ] || [ "$(grep -A 1 -xF -- "$last" "$D/ran/k$i" |
            sed -n 2p)" = "${last/begin/end}" ] || { echo "k$i: two at once"; cat "$D/err"; return 1; }
    done
}

@test 'after kill -9 of the arbiter no job dies or loses its key, and waiters get their turn' {
    local i pid
    arbiter_start
    for ((i = 0; i < jobs; i++)); do job "k$i" $((12 + i % 8)); done
    within 60 all_have_begun
    for ((i = 0; i < waiters; i++)); do job "k$i" 0 -w 60; done
    for i in 1 2; do
        arbiter_stop KILL || :
        sleep 1
        arbiter_start
        try_all
        sleep 1
        try_all
    done
    for ((i = 0; i < 60; i++)); do
        tail -qn 1 "$D"/ran/* | grep -q begin || break
        try_all
        sleep 0.5
    done
    for pid in "${pids[@]}"; do
        [ "$pid" = "$arbiter_pid" ] || ! kill -0 "$pid" 2>/dev/null || wait "$pid"
    done
    never_two_at_once
    [ "$(cat "$D"/ran/* | grep -c end)" -ge $((jobs + waiters)) ]
    ! grep -v 'renew\|cannot reach\|still valid' "$D/err"
}

@test "a moved arbiter shows its grace period, and an operator ends it while a job runs" {
    echo 'ttl: {min: 5s, default: 300s, max: 300s}' |
        tee "$D/classes/batch.yaml" >"$D/classes/default.yaml"
    in_grace() { ask GET /readyz | grep -q 'grace period'; }
    mkdir "$D/old"
    arbiter_run --store="sqlite:$D/old/lock.db" --listen="unix:$socket" --classes="$D/classes"
    lockrun --key=t/n/k -- sh -c 'touch "$0/up"
        until [ -e "$0/stop" ]; do sleep 0.05; done' "$D" 3>&- &
    holder=$!
    pids+=("$holder")
    within 30 test -e "$D/up"
    arbiter_stop
    cp -a "$D/old/." "$D"
    arbiter_start
    logged 'no new locks are granted for 300 s'
    within 30 in_grace
    run -69 lockrun -n --key=t/n/other -- true
    recipe arbiter.8 'lock.db.resume' | sed "s,/var/lib/holdfast-arbiter,$D," | in_cron
    within 30 lockrun -n --key=t/n/other -- true
    run -75 lockrun -n --key=t/n/k -- true
    touch "$D/stop"
    wait "$holder"
}

@test "a grace period follows if the database and the hidden file are both lost" {
    arbiter_start
    answers 201 POST /v1/locks/t/n/k
    arbiter_stop
    rm "$D/lock.db" "$D"/.lock.db.commit-*
    arbiter_start
    run -69 lockrun -n --key=t/n/k -- true
}
