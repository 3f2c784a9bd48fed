# SPDX-License-Identifier: Apache-2.0
# A helper for arbiters on one etcd that share a CA of their own. It needs root, because
# with etcd the folder of that CA is always in /var/lib. Load this file after arbiter.bash
# and etcd.bash.

# own_ca_start COUNT: start COUNT arbiters. Arbiter N has the socket $D/N and the port
# ${ports[N]}.
own_ca_start() {
    local n all=
    mkdir -p "$D/var/holdfast-arbiter"
    for ((n = 1; n <= $1; n++)); do
        ports[n]=$(free_port)
        all+=,localhost:${ports[n]}
    done
    echo "arbiters: ${all#,}" >"$D/arbiter.yaml"
    for ((n = 1; n <= $1; n++)); do
        mkdir "$D/$n.state"
        unshare --mount sh -ec 'mount --bind "$0" /var/lib; exec arbiter "$@"' "$D/var" \
            --config="$D/arbiter.yaml" --store="etcd:$etcd_urls" --classes="$D/classes" \
            --etcd-state="$D/$n.state" --address="localhost:${ports[n]}" \
            --listen="unix:$D/$n,https:127.0.0.1:${ports[n]}" 2>"$D/$n.log" 3>&- &
        pids+=($!)
        within 30 grep -q 'ready on' "$D/$n.log"
    done
    export HOLDFAST_STORE=unix:$D/1
    first_epoch
    for ((n = 1; n <= $1; n++)); do
        socket=$D/$n within 30 answers 200 GET /readyz >/dev/null
    done
}
