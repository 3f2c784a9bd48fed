# SPDX-License-Identifier: Apache-2.0
# A scenario for the sweep. An arbiter dies after it has deleted the record of a lease, and
# the next arbiter must remove the keys of that lease. The file that loads this one defines
# `serve`.

sweeps() {
    # The range of all keys below /holdfast/lease/, in base64.
    local range='"key":"L2hvbGRmYXN0L2xlYXNlLw==","range_end":"L2hvbGRmYXN0L2xlYXNlMA=="'
    etcd_cluster one 1
    serve
    first_epoch
    answers 201 POST /v1/locks/t/n/k '{"ttl_ms":600000}'
    kill -9 "$arbiter_pid"
    curl -fsS "$etcd_urls/v3/kv/deleterange" -d "{$range}" >/dev/null
    "$etcdctl" --endpoints="$etcd_urls" get --prefix --keys-only /holdfast/kv/ | grep hold/t/n/k
    serve
    within 30 lockrun -n --key=t/n/k -- true
}
