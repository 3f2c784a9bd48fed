# SPDX-License-Identifier: Apache-2.0
# Runs etcd and an arbiter as the packages do. Load this file after arbiter.bash and etcd.bash.

# packaged_etcd [OPTION...]: start one member with the settings of holdfast-etcd.service and of the
# etcd.env that `arbiter join` writes. It also serves its metrics without TLS, at $metrics_url.
packaged_etcd() {
    local gogc
    gogc=$(sed -n 's/^Environment=GOGC=//p' "$HF_SRC/examples/holdfast-etcd.service")
    mkdir "$D/tls"
    "$HF_SRC/tests/lib/certificates" "$D/tls"
    export ETCDCTL_CACERT=$D/tls/ca.pem ETCDCTL_CERT=$D/tls/host.pem ETCDCTL_KEY=$D/tls/key.pem
    metrics_url=http://127.0.0.1:$(free_port)
    GOGC=$gogc etcd_scheme=https etcd_cluster one 1 --listen-metrics-urls="$metrics_url" \
        --auto-compaction-retention=0 --corrupt-check-time=1m --client-cert-auth \
        --trusted-ca-file="$ETCDCTL_CACERT" --cert-file="$D/tls/server.pem" --key-file="$ETCDCTL_KEY" "$@"
    within 30 "$etcdctl" --endpoints="$etcd_urls" endpoint health >/dev/null 2>&1
}

# packaged_arbiter [OPTION...]: start an arbiter with a trail on $socket, and the first epoch.
packaged_arbiter() {
    export HOLDFAST_STORE=unix:$socket
    mkdir "$D/state"
    STATE_DIRECTORY=$D/state etcd_serve --etcd-ca="$ETCDCTL_CACERT" \
        --etcd-certificate="$ETCDCTL_CERT" --etcd-key="$ETCDCTL_KEY" "$@"
    first_epoch one >/dev/null
}

etcd_mib() { echo $(($(etcd_metric "$metrics_url" etcd_mvcc_db_total_size_in_bytes) >> 20)); }

# ticks PID: print the CPU time that the process has used, in hundredths of a second.
ticks() { awk '{ print $14 + $15 }' "/proc/$1/stat"; }
