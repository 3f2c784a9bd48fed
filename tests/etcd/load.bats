#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests many clients on etcd: what they cost by etcd's own counters, and what happens to
# them when its leader is suspended or its space runs out.
load ../arbiter/arbiter
load etcd
load space

setup() { etcd_setup; }
teardown() { etcd_teardown; }

serve() {
    etcd_serve "$@"
    first_epoch
}

# costs SCENE COMMITS [PUTS [RANGES [CALLS [BYTES]]]]: run the workload SCENE of tests/etcd/crowd.
# It must cause at most these numbers of commits, puts, range reads and calls in etcd, and put
# at most BYTES of keys and values. Each condition counts as a range read.
costs() {
    [ -n "$arbiter_pid" ] || { etcd_cluster one 1 --unsafe-no-fsync; serve; }
    "$HF_SRC/tests/etcd/crowd" "$socket" "$arbiter_pid" "$etcd_urls" "$@"
}

@test "a job of lockrun costs two commits, four puts, 13 ranges and two round trips" {
    costs lockrun 2 4 13 2
}

@test "a job costs no more if it has run before and three arbiters keep trails" {
    local name
    etcd_cluster one 1 --unsafe-no-fsync
    for name in b c; do
        XDG_STATE_HOME=$D/$name arbiter_run --store="etcd:$etcd_urls" \
            --listen="unix:$D/$name.socket" --classes="$D/classes"
    done
    serve
    costs lockrun_again 2 4 13 2
}

@test "64 jobs at once cost a tenth of a commit each, at most, and share a condition" {
    costs jobs 6 128 $((64 * 9 + 12))
}

@test "a run in a new period needs no read, and its duplicate nothing but one read" {
    costs next_period 2 4 13 2 2200
    costs duplicate 0 0 2 1 0
}

@test "a library's lock costs two round trips, and neither reads nor writes a job's record" {
    costs library_lock 2 2 11 2 360
}

@test "under load, a release with an outcome needs no read of its own" {
    local locks=320
    costs outcomes 30 $((locks * 3)) $((locks * 9 + 60)) 30 $((locks * 670))
}

@test "32 contenders for one key cost 34 commits" {
    costs contenders 34
}

@test "a losing try costs no commit, even if the key was free when it came" {
    costs loser 0
    costs race 2
}

@test "renewals write nothing, and 500 holds cost as much as one" {
    costs sessions 0 0
    costs many_holds 0 0 530 7
    costs same_holds 0 0 3 1
    costs first_renewal 0 0 3 1
}

@test "after a grant the arbiter uses no CPU" {
    etcd_cluster one 1
    serve
    answers 201 POST /v1/locks/t/n/k '{}'
    # Prints the arbiter's CPU time in ticks of 10 ms. A busy machine can only lower this
    # time, and so cannot make the test fail.
    cpu() { awk '{ print $14 + $15 }' "/proc/$arbiter_pid/stat"; }
    local before=$(cpu)
    sleep 1
    (($(cpu) - before < 50))
}

# start_jobs COUNT OPTION...: start COUNT jobs with the keys t/n/1 and so on. They run until
# end_jobs.
start_jobs() {
    local i count=$1
    shift
    mkdir "$D/began"
    exec {gate}>"$D/gate"
    flock "$gate"
    running=()
    for ((i = 1; i <= count; i++)); do
        lockrun --key=t/n/$i "$@" -- \
            sh -c ": >$D/began/$i; exec flock -s $D/gate true" 3>&- {gate}>&- &
        running+=($!) pids+=($!)
    done
    within 60 eval "[ \$(ls $D/began | wc -l) = $count ]"
}

# Ends the jobs, and fails if one of them has lost its lock.
end_jobs() {
    local pid
    flock -u "$gate"
    for pid in "${running[@]}"; do wait "$pid"; done
}

holds() { ask GET '/v1/locks?prefix=t/n/&limit=1000' | grep -o '"token":"[0-9]*"' | sort; }

# Sets $leader to the number of the member that reports itself as the leader. Fails unless
# there is exactly one.
find_leader() {
    local url i=0
    leader=
    for url in ${etcd_urls//,/ }; do
        [ "$(etcd_metric "$url" etcd_server_is_leader)" = 0 ] || leader+=$i
        i=$((i + 1))
    done
    [ ${#leader} = 1 ]
}

# To run this test at its full size, in ten minutes, set HF_ETCD_STOPS=20 HF_ETCD_JOBS=300.
@test "an etcd leader that is suspended for longer than the TTL costs no job its lock" {
    local count=${HF_ETCD_JOBS:-30} ttl=21 stop before
    # rob SECONDS: for that long, keep trying to take the keys of the jobs. No try may
    # succeed.
    rob() {
        local until=$((SECONDS + $1))
        while ((SECONDS < until)); do
            run lockrun -n --key=t/n/$((1 + RANDOM % count)) -- true
            [[ $status == 75 || $status == 69 ]]
            sleep 0.2
        done
    }
    etcd_cluster three 3
    serve
    start_jobs "$count" --ttl=${ttl}s --grace=1s
    before=$(holds)
    [ "$(wc -l <<<"$before")" = "$count" ]
    for ((stop = 0; stop < ${HF_ETCD_STOPS:-1}; stop++)); do
        within 30 find_leader
        etcd_kill three "$leader" STOP
        rob $((ttl + 2))
        etcd_kill three "$leader" CONT
        rob 3
        within 30 eval '[ "$(holds)" = "$before" ]'
    done
    end_jobs
}

@test "from 80 % of the quota new locks are refused, and renewals go on" {
    etcd_find 3.6
    nearly_full 8
}

@test "when etcd is full, 100 holders renew and release, and grants resume after the alarm is cleared" {
    etcd_cluster one 1 --quota-backend-bytes=$((2 << 20))
    serve
    start_jobs 100 --ttl=10m
    local hold=$(ask POST /v1/locks/t/m/k '{"ttl_ms":600000}' | grep -o '"session":"[^"]*')
    while fill; do :; done
    ctl alarm list | grep NOSPACE
    within 20 is_refused 'alarm NOSPACE'
    answers 503 GET /readyz
    grep 'alarm NOSPACE' "$D/body"
    answers 200 GET /renewz
    answers 200 PUT "/v1/sessions/${hold##*\"}"
    answers 204 DELETE "/v1/sessions/${hold##*\"}"
    end_jobs
    [ -z "$(ctl get --prefix --keys-only /holdfast/kv/ | grep /hold/)" ]
    make_room
    ctl alarm disarm
    within 20 lockrun -n --key=t/n/1 -- true
    logged 'etcd has space again'
}
