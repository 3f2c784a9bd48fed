# SPDX-License-Identifier: Apache-2.0
# Helpers for the tests of freezes and quotas on SQLite and on etcd. Loaded by
# tests/arbiter/limits.bats and tests/etcd/limits.bats.

limits_setup() {
    arbiter_setup
    export HOLDFAST_STORE=unix:$socket HOLDFAST_RULES=$D/rules
    declared 'quorum_loss: open' >"$D/classes/open.yaml"
    declared '{quota: {holds: 5, waiters: 2}, quorum_loss: open}' >"$D/classes/few.yaml"
}

has_metric() { ask GET /metrics | grep -xF "$1"; }
has_waiters() { [[ $(lockctl show --json "$1") == *"\"waiting\":$2,"* ]]; }

# rush CLASS KEYS SOCKET...: ask each arbiter for many keys in parallel, and print how many
# were granted. KEYS is a range for curl, such as t/n/[1-9]. Every request that is not
# granted must have been refused by the quota (status 429).
rush() {
    local socket
    for socket in "${@:3}"; do
        curl -s -Z --parallel-immediate --unix-socket "$socket" -o /dev/null \
            -w '%{http_code}\n' -d "{\"class\":\"$1\",\"ttl_ms\":600000}" \
            "http://arbiter/v1/locks/$2-${socket##*/}" 2>/dev/null &
    done | cat >"$D/statuses"
    grep -vxE '201|429' "$D/statuses" || grep -cx 201 "$D/statuses"
}

# freeze_scene [LOCKCTL-OPTION]: freeze a namespace while one job holds a key in it and
# another job waits for that key.
freeze_scene() {
    local holder waiter
    lockrun --key=t/n/k -- sh -c ": >$D/began; until [ -e $D/end ]; do sleep 0.1; done
        lockrun --key=t/n/k --nested=join -- true" 3>&- &
    holder=$! pids+=($!)
    within 60 test -e "$D/began"
    lockrun --key=t/n/k -w 10m -- touch "$D/ran" 3>&- &
    waiter=$! pids+=($!)
    within 60 has_waiters t/n/k 1
    lockctl freeze t/n --until=1h --reason='new disks' "$@"
    exits 87 ': new disks;' lockrun --key=t/n/k --skip -- true
    exits 87 'is frozen until 2' lockrun --key=t/n/other -s -w 0.2 -- true
    lockrun --key=t/next -- true
    touch "$D/end"
    wait "$holder"
    exits 0 'frozen until' lockctl show t/n/k
    has_waiters t/n/k 1
    [ ! -e "$D/ran" ]
    lockctl thaw t/n "$@"
    wait "$waiter"
    [ -e "$D/ran" ]
}
