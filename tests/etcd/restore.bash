# SPDX-License-Identifier: Apache-2.0
# Helpers for tests of snapshots and restores, on real clusters. The settings are those of
# lockctl-cluster(8). Only ssh and systemctl are imitated.
load ../arbiter/arbiter
load ../arbiter/force
load ../cli/cron
load ../fence/s3
load ../etcd/etcd

setup() {
    arbiter_setup
    etcd_find || skip 'there is no etcd; ./dev deps --peers gets it'
    umask 022
    mkdir "$D"/{state,backup,bin,tmp}
    export D HOLDFAST_STORE=unix:$socket HOLDFAST_CLUSTERS=$D/clusters.yaml TMPDIR=$D/tmp
    PATH=$D/bin:${etcd%/*}:$PATH
    highest=0
    cat >"$D/bin/ssh" <<'END'
#!/bin/bash
while [[ $1 == -* ]]; do shift; done
echo >>"$D/logins"
case ${KILL_AT-} in
"before:$(wc -l <"$D/logins")") exec kill -9 $PPID ;;
"during:$(wc -l <"$D/logins")") set -- "$1" "kill -9 $PPID; ${*:2}" ;;
esac
M=$D/c/m${1: -1} sh -c "${*:2}"
END
    cat >"$D/bin/systemctl" <<'END'
#!/bin/bash
runs() { grep -qsF -- "--data-dir=$M" "/proc/$(<"$M.pid")/cmdline"; }
if [ "$1" = stop ]; then
    ! runs || kill -9 "$(<"$M.pid")"
    while [ "$(ls "/proc/$(<"$M.pid")/task" 2>/dev/null | wc -l)" -gt 1 ]; do sleep 0.05; done
elif ! runs; then
    setsid etcd $(<"$M.options") &>>"$M.log" 3>&- &
    echo $! >"$M.pid"
    until runs || ! kill -0 $!; do sleep 0.01; done
fi
END
    chmod +x "$D"/bin/*
}
teardown() {
    cat "$D/log"
    tail -n 5 "$D"/c/*.log || :
    all stop
    stub_stop
    arbiter_teardown
    etcd_end
}

all() { for m in "$D"/c/*.pid; do [ ! -e "$m" ] || M=${m%.pid} systemctl "$1"; done; }
option() { sed -n "s/^--$2=//p" "$D/c/m$1.options"; }
ctl() { etcdctl --command-timeout=30s --endpoints="$etcd_urls" "$@"; }

# Copies an example of lockctl-cluster(8) from standard input to standard output, and
# replaces its paths with those of the test.
with_our_paths() {
    sed "s|/mnt/backup/holdfast|$D/backup|; s|/var/lib/etcd|$D/c|; s|/var/log|$D|
        s|/run/holdfast-arbiter|$D|; s|/usr/local/sbin|$HF_BUILD/sbin:${etcd%/*}|"
}
setting() { sed -i "/^  $1:/d; 1a\\  $1: $2" "$HOLDFAST_CLUSTERS"; }

serve() {
    arbiter_run --store="etcd:$etcd_urls" --listen="unix:$socket" --classes="$D/classes" \
        --etcd-state="$D/state" "$@"
}
forget() { arbiter_stop; rm "$D"/state/*; }

# begin [MEMBERS]: start a cluster (default: one member) and an arbiter, write the settings,
# and run a first job.
begin() {
    local m count=${1:-1}
    etcd_cluster c "$count" --heartbeat-interval=50 --election-timeout=500 --unsafe-no-fsync
    recipe lockctl-cluster.8 'members:' | with_our_paths |
        sed "/ m$count:/,\$d" >"$HOLDFAST_CLUSTERS"
    for ((m = 0; m < count; m++)); do
        echo "${etcd_pid[c/$m]}" >"$D/c/m$m.pid"
        disown "${etcd_pid[c/$m]}"
        sed -i "s|http:.*$m:2379\$|$(option $m listen-client-urls)|
            s|http:.*$m:2380\$|$(option $m listen-peer-urls)|" "$HOLDFAST_CLUSTERS"
    done
    etcd_pid=()
    serve
    within 30 lockctl epoch show
    first_epoch main
    job
}

# Runs a job, and checks that its token is higher than all before.
job() {
    local token
    token=$(lockrun --key=t/n/k -w 60 --ttl=5s -- printenv LOCK_TOKEN)
    [ "$token" -gt "$highest" ]
    highest=$token
}
advance() { lockctl epoch advance --reason=test --yes --now "$@"; }
restore() { lockctl cluster restore --yes --now "$@"; }
is_clean() { [ -z "$(ls "$D/tmp")" ] && ! pgrep -f "$D/tmp/"; }

# killed POINT COMMAND...: run COMMAND, and kill it at POINT. Fails if it ends earlier.
#   CALL:N              at its Nth system call CALL
#   before:N, during:N  at its Nth login to a member
#   writer:CALL         kill only its processes that write to a folder, at their first CALL
killed() {
    local strace=(strace -o /dev/null -E ASAN_OPTIONS=detect_leaks=0) kill=error=EIO:signal=KILL
    : >"$D/logins"
    case $1 in
    before:* | during:*) run env KILL_AT="$1" "${@:2}" ;;
    writer:*) run "${strace[@]}" -f -b execve -e "inject=${1#*:}:$kill" "${@:2}" ;;
    *) run "${strace[@]}" -e "inject=${1%:*}:$kill:when=${1#*:}" "${@:2}" ;;
    esac
    echo "at $1: $status: $output"
    [[ $status = 137 || ($1 = writer:* && $status = 69 && $output = *'has died'*) ]]
}
