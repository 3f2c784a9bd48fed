# SPDX-License-Identifier: Apache-2.0
# Helpers that start real etcd clusters in folders below $D, and end them by their pids.
. "$HF_SRC/tests/lib/port.bash"
. "$HF_SRC/tests/lib/process.bash"

# etcd_find [VERSION]: sets $etcd, $etcdctl and $etcdutl to the programs that
# tests/peers/etcd/build has got. VERSION is 3.4 to 3.7; by default HF_ETCD_VERSION, or
# 3.6. Fails if they are not there.
etcd_find() {
    local place
    place=$("$HF_SRC/tests/peers/etcd/build" --where "${1:-${HF_ETCD_VERSION:-3.6}}") || return
    etcd=$place/etcd etcdctl=$place/etcdctl etcdutl=$place/etcdutl
}

# The setup for tests that also load arbiter.bash, and have one arbiter on $socket.
etcd_setup() {
    arbiter_setup
    etcd_find || skip 'there is no etcd; ./dev deps --peers gets it'
    export HOLDFAST_STORE=unix:$socket
}
etcd_teardown() {
    arbiter_teardown
    etcd_end
}
# etcd_serve [OPTION...]: start an arbiter on $socket, with the cluster $etcd_urls as its
# store.
etcd_serve() {
    arbiter_run --store="etcd:$etcd_urls" --listen="unix:$socket" \
        --classes="$D/classes" "$@"
}

# etcd_cluster NAME COUNT [OPTION...]: start a cluster of COUNT members and wait until
# it works. Its data is in $D/NAME, its addresses are in $etcd_urls.
etcd_cluster() {
    local name=$1 count=$2 i tries=0 initial='' scheme=${etcd_scheme:-http}
    local -a ports=()
    shift 2
    for ((i = 0; i < 2 * count; i++)); do ports+=("$(free_port)"); done
    mkdir -p "$D/$name"
    etcd_urls=
    for ((i = 0; i < count; i++)); do
        initial+=,m$i=http://127.0.0.1:${ports[2 * i + 1]}
        etcd_urls+=,$scheme://127.0.0.1:${ports[2 * i]}
    done
    etcd_urls=${etcd_urls#,}
    for ((i = 0; i < count; i++)); do
        printf '%s\n' "--name=m$i" "--data-dir=$D/$name/m$i" --log-level=warn \
            "--listen-client-urls=$scheme://127.0.0.1:${ports[2 * i]}" \
            "--advertise-client-urls=$scheme://127.0.0.1:${ports[2 * i]}" \
            "--listen-peer-urls=http://127.0.0.1:${ports[2 * i + 1]}" \
            "--initial-advertise-peer-urls=http://127.0.0.1:${ports[2 * i + 1]}" \
            "--initial-cluster=${initial#,}" "$@" >"$D/$name/m$i.options"
        etcd_member "$name" $i
    done
    until grep -q 'ready to serve client requests' "$D/$name"/m*.log 2>/dev/null ||
        etcd_answers; do
        ((tries++ < 300)) || { tail -n 5 "$D/$name"/*.log; return 1; }
        sleep 0.1
    done
}

# first_epoch [NAME]: make the empty cluster behind $HOLDFAST_STORE ready for use.
first_epoch() { lockctl cluster init "${1:-test}" --yes; }

# Succeeds if the cluster has a leader. With https it does not ask, but only waits a second.
etcd_answers() {
    [[ $etcd_urls == http:* ]] || { sleep 1; return 0; }
    [[ $(curl -sS --max-time 2 "${etcd_urls%%,*}/health" 2>/dev/null) == *'"true"'* ]]
}

# etcd_member NAME NUMBER: start one member, or start it again. Its pid is in
# ${etcd_pid[NAME/NUMBER]}.
declare -gA etcd_pid
etcd_member() {
    local -a options
    mapfile -t options <"$D/$1/m$2.options"
    "$etcd" "${options[@]}" >>"$D/$1/m$2.log" 2>&1 3>&- &
    etcd_pid[$1/$2]=$!
}

# etcd_kill NAME NUMBER [SIGNAL]: signal a member (default: SIGKILL), and wait for its end
# unless the signal is STOP or CONT.
etcd_kill() {
    kill -"${3:-KILL}" "${etcd_pid[$1/$2]}"
    [[ ${3:-KILL} == STOP || ${3-} == CONT ]] || {
        wait "${etcd_pid[$1/$2]}" 2>/dev/null || :
        unset "etcd_pid[$1/$2]"
    }
}

# etcd_metric URL NAME: print a metric of that etcd member, as an integer.
etcd_metric() {
    curl -sS --max-time 10 "$1/metrics" | awk -v name="$2" '$1 == name { printf "%d\n", $2 }'
}

etcd_end() {
    kill_servers "${etcd_pid[@]}"
    etcd_pid=()
}
