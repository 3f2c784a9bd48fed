# SPDX-License-Identifier: Apache-2.0
# Helpers that run an arbiter on an etcd cluster of one member. Load this file after
# arbiter.bash and etcd.bash.

ctl() { "$etcdctl" --command-timeout=60s --endpoints="$etcd_urls" "$@"; }
revision() { ctl get none -w fields | sed -n 's/^"Revision" : //p'; }
is_compacted() { [[ $(ctl get none --rev="$1" 2>&1) == *compacted* ]]; }
cluster() { etcd_cluster "$1" 1 --unsafe-no-fsync --heartbeat-interval=20 --election-timeout=200 "${@:2}"; }
serve() {
    STATE_DIRECTORY=$D/state arbiter_run --store="etcd:$etcd_urls" --listen="unix:$socket" --classes="$D/classes" "$@"
}
begin() { cluster c; serve "$@"; first_epoch; }
advance() { lockctl epoch advance --reason test --yes --now; }

take() { token=$(answers 201 POST "/v1/locks/$1" "{\"ttl_ms\":600000${2:+,$2}}" | member token); [ -n "$token" ]; }
release() { answers 204 DELETE "/v1/locks/$1?token=$token"; }
cycle() { take "$@"; release "$1"; }
cycles() { "$HF_BUILD/tests/bench/cycles" "$socket" "$@"; }
prints() { [[ $("${@:2}" 2>&1) == *"$1"* ]]; }

# while_away COMMAND...: make our arbiter miss the changes of COMMAND in its audit history.
# It is stopped, and an arbiter with another state folder serves COMMAND. Then etcd is
# compacted, so that our arbiter cannot catch up when it starts again.
while_away() {
    arbiter_stop
    mkdir -p "$D/other"
    serve --etcd-state="$D/other"
    "$@"
    lockctl jobs --since=1d >/dev/null
    arbiter_stop
    ctl put other x
    ctl compact --physical "$(revision)"
    serve
}
