# SPDX-License-Identifier: Apache-2.0
# The workloads of tests/bench/scale, some of which tests/etcd/scale.bats runs at a small
# size. Load this file after arbiter.bash and etcd.bash, with set -e.

generator=$HF_BUILD/tests/bench/load-generator
build_generator() {
    mkdir -p "${generator%/*}"
    go -C "$HF_SRC/tests/bench/load" build -modfile=../../peers/etcd/3.6.mod -buildvcs=false \
        -trimpath -o "$generator" .
}

# serve NAME [URL]: start an arbiter on the socket $D/NAME, and make the tools use it.
serve() {
    socket=$D/$1
    mkdir -p "$D/$1.state"
    arbiter_run --store="etcd:${2:-$etcd_urls}" --listen="unix:$socket" \
        --classes="$D/classes" --etcd-state="$D/$1.state"
    export HOLDFAST_STORE=unix:$socket
    [ -e "$D/has_epoch" ] || first_epoch >"$D/has_epoch"
}

# generate NAME ARGUMENT...: start the generator. Its pid is in ${load_pid[NAME]}.
declare -gA load_pid
generate() {
    : >"$D/$1.out"
    "$generator" "${@:2}" >>"$D/$1.out" 3>&- &
    load_pid[$1]=$!
    pids+=($!)
}
is_ready() {
    until grep -qx ready "$D/$1.out"; do
        kill -0 "${load_pid[$1]}"
        sleep 0.2
    done
}
none_lost() { kill "${load_pid[$1]}" && wait "${load_pid[$1]}"; }

# figures NAME: ask the load generator NAME for its figures. Sets $held, $refused and $lost.
# Also sets $renew50, $renew99, $grant50 and $grant99 to the median and the 99th percentile
# of the latencies since the last call.
figures() {
    local before=$(grep -c figures "$D/$1.out")
    kill -USR1 "${load_pid[$1]}"
    within 60 eval "((\$(grep -c figures '$D/$1.out') > before))"
    read -r _ held refused lost renew50 renew99 grant50 grant99 < <(grep figures "$D/$1.out" | tail -n 1)
}

now_ms() { echo $((${EPOCHREALTIME/./} / 1000)); }
timekeepers() {
    "$etcdctl" --endpoints="$etcd_urls" --command-timeout=60s get --prefix /holdfast/lease/ |
        grep -o '"keeper":"[0-9]*"' | sort -u
}

# timed LABEL TEXT COMMAND...: run COMMAND 21 times, and print the median and the longest
# time. Each run must print TEXT.
timed() {
    local began
    for _ in {1..21}; do
        began=$(now_ms)
        "${@:3}" >"$D/answer" 2>&1 || :
        echo $(($(now_ms) - began))
        grep -q "$2" "$D/answer" || { cat "$D/answer" >&2; return 1; }
    done >"$D/times"
    echo "| $1, ms: median, highest | $(sort -n "$D/times" | sed -n '11p; 21p' | paste -sd ' ') |"
}
renewals() {
    figures all
    echo "| renewals $1, ms: p50, p99; sessions lost | $renew50 $renew99; $lost |"
}

# failover SESSIONS TTL: kill one of two arbiters under SESSIONS sessions, which must all
# survive. The clients of another SESSIONS/10 sessions die with the arbiter, and their keys
# must become free.
failover() {
    local keeper killed adopted
    serve second
    serve first
    generate living hold -sessions "$1" -holds 1 -ttl "$2s" "$D/first" "$D/second"
    generate dead hold -sessions $(($1 / 10)) -holds 1 -ttl "$2s" -prefix dead "$D/first"
    is_ready living
    is_ready dead
    within 60 eval 'keeper=$(timekeepers) && [[ $keeper != *[[:space:]]* ]]'
    kill -9 "$arbiter_pid" "${load_pid[dead]}"
    killed=$(now_ms) socket=$D/second
    within 60 eval '[[ $(timekeepers) != *$keeper* ]]'
    adopted=$(now_ms)
    within $((60 + $2)) eval '[ "$(ask GET "/v1/locks?prefix=dead/&limit=1")" = "{}" ]'
    echo "One of two arbiters killed with $1 sessions: its leases were adopted after" \
        "$((adopted - killed)) ms, and the keys of dead clients were free" \
        "$(($(now_ms) - adopted)) ms later (TTL $2 s)."
    ask GET '/v1/locks?prefix=load/&limit=1' | grep -q "\"held\":$1,"
    none_lost living
}

# overload SESSIONS SECONDS: make etcd slow for SECONDS while more and more clients arrive.
# The arbiter must refuse new clients and lose no session.
overload() {
    generate relay relay "$etcd_urls" 600ms
    within 30 test -s "$D/relay.out"
    serve only "$(<"$D/relay.out")"
    # Use one connection per session, like real clients. Otherwise slow renewals would queue
    # up inside the generator.
    generate old hold -sessions "$1" -connections "$1" -holds 1 "$socket"
    is_ready old
    kill -USR1 "${load_pid[relay]}"
    # The arbiter begins to refuse clients only if it gets at least 100 requests in two
    # seconds. Each client sends its next request only after its grant, which can take two
    # seconds here. So there must be well over 100 clients.
    generate new hold -clients 256 -sessions 1000000 -holds 1 -prefix new "$socket"
    within 60 eval '[[ $(ask GET /readyz) == *"overloaded (renewals are slow)"* ]]'
    answers 200 GET /renewz >/dev/null
    within 60 logged 'refusing requests'
    within 60 eval 'figures new; ((refused > 0))'
    sleep "$2"
    figures new
    none_lost new
    kill -USR1 "${load_pid[relay]}"
    lockrun --wait=1m --key=t/n/k -- true
    none_lost old
    echo "etcd 600 ms late with $1 sessions: $held newcomers were taken," \
        "$refused requests got 503, and no session was lost."
}
