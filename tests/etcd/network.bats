# SPDX-License-Identifier: Apache-2.0
# Tests the arbiter as a client of etcd: slow answers, host names, and credentials that
# change.
load ../arbiter/arbiter
load etcd

setup() { etcd_setup; }
teardown() {
    cat "$D/log"
    etcd_teardown
}

cluster() { etcd_cluster one 1 --heartbeat-interval=20 --election-timeout=200 "$@"; }
restart_etcd() { etcd_kill one 0; etcd_member one 0; }
ctl() { "$etcdctl" --endpoints="$etcd_urls" --command-timeout=60s "$@"; }

# begin URLS [OPTION...]: start an arbiter, take a key, and set $session.
begin() {
    arbiter_run --store="etcd:$1" --listen="unix:$socket" --classes="$D/classes" "${@:2}"
    first_epoch
    answers 201 POST /v1/locks/t/n/k '{"ttl_ms":600000}'
    session=$(sed 's/.*"session":"\([^"]*\)".*/\1/' "$D/body")
}
renews() { answers 200 PUT "/v1/sessions/$session"; }
fails_with() { ask GET /v1/locks/t/n/k | tee /dev/stderr | grep -qE "$1"; }

# soon COMMAND...: like `within`, for commands that take seconds to fail.
soon() {
    local end=$((SECONDS + 60))
    until "$@"; do
        ((SECONDS < end)) || return 1
        sleep 0.1
    done
}

# From now on, arbiters resolve host names only in $D/etc/hosts.
own_names() {
    unshare -Urm true || skip 'no user namespaces here'
    mkdir "$D/etc"
    echo 'hosts: files' >"$D/etc/nsswitch.conf"
    echo '127.0.0.1 etcd.test' >"$D/etc/hosts"
    arbiter() { exec unshare -Urm sh -c 'mount --bind "$0" /etc && exec arbiter "$@"' "$D/etc" "$@"; }
}

@test "renewals work while every answer of etcd takes 16 s" {
    cluster
    "$HF_SRC/tests/etcd/grpc-fault-proxy" "$etcd_urls" slow >"$D/faults" 3>&- &
    pids+=($!)
    within 30 test -s "$D/faults"
    begin "$(head -n 1 "$D/faults")"
    renews # the first renewal reads twice, so do it before etcd is slow
    ask GET /v1/locks/t/n/slow '' --max-time 1 || :
    within 30 grep -q slow "$D/faults"
    renews
}

@test "renewals and grants work while etcd's fsync takes 2.5 s" {
    command -v strace || skip 'there is no strace'
    etcd_cluster one 1 --election-timeout=3000
    # List the member twice, so that the arbiter has another address to which it could
    # switch.
    begin "$etcd_urls,$etcd_urls"
    strace -qqf -o "$D/syncs" -p "${etcd_pid[one/0]}" -P "$D"/one/m0/member/wal/*.wal \
        -e trace=fdatasync -e inject=fdatasync:delay_exit=2500000 3>&- &
    pids+=($!)
    soon eval 'ctl put a b && grep -q DELAYED "$D/syncs"'
    renews
    answers 201 POST /v1/locks/t/n/new '{"ttl_ms":600000}'
}

@test "an unknown name is skipped, and a member is found at its new address" {
    own_names
    cluster
    begin "$etcd_urls"
    arbiter_stop
    echo '127.0.0.2 etcd.test' >"$D/etc/hosts"
    arbiter_run --store="etcd:http://unknown.test:1,http://etcd.test:${etcd_urls##*:}" \
        --listen="unix:$socket" --classes="$D/classes"
    logged 'starting anyway'
    echo '127.0.0.1 etcd.test' >"$D/etc/hosts"
    soon renews
}

@test "a look-up that fails or hangs leaves the old address in use" {
    own_names
    cluster
    begin "http://etcd.test:${etcd_urls##*:}"
    : >"$D/etc/hosts"
    etcd_kill one 0
    soon fails_with 'etcd at etcd.test:[0-9]+ \(127.0.0.1\): Connection refused'
    mkfifo "$D/fifo"
    mv "$D/fifo" "$D/etc/hosts"
    within 30 grep -q 'Threads:.4' "/proc/$arbiter_pid/status"
    etcd_member one 0
    soon renews
    arbiter_stop
}

@test "an arbiter starts although no name is known, and says so" {
    own_names
    arbiter_run --store=etcd:http://unknown.test:1 --listen="unix:$socket" --classes="$D/classes"
    logged 'etcd at unknown.test:1: cannot look up the name: '
}

@test "the certificate for etcd is read again, on reload and after a failure" {
    "$HF_SRC/tests/lib/certificates" "$D"
    etcd_scheme=https cluster --client-cert-auth --trusted-ca-file="$D/ca.pem" \
        --cert-file="$D/server.pem" --key-file="$D/key.pem"
    cp "$D/host.pem" "$D/own.pem"
    begin "$etcd_urls" --etcd-ca="$D/ca.pem" --etcd-certificate="$D/own.pem" --etcd-key="$D/key.pem"
    logged 'the certificate of this arbiter for etcd expires at'

    echo rubbish >"$D/own.pem"
    kill -HUP "$arbiter_pid"
    within 30 logged "kept the old credentials for etcd: $D/own.pem"
    restart_etcd
    soon renews

    cp "$D/expired.pem" "$D/own.pem"
    kill -HUP "$arbiter_pid"
    within 30 logged 'the certificate of this arbiter for etcd expired at'
    restart_etcd
    soon fails_with 'etcd at 127.0.0.1:[0-9]+: TLS failed: .*alert.*for etcd has expired'
    cp "$D/host.pem" "$D/own.pem"
    soon renews
}

@test "a new password for etcd is read when the old one stops working" {
    cluster --bcrypt-cost=4
    ctl user add root:old
    ctl auth enable
    echo old >"$D/password"
    begin "$etcd_urls" --etcd-user=root --etcd-password-file="$D/password"
    echo new >"$D/password"
    ctl --user=root:old user passwd root --interactive=false <"$D/password"
    restart_etcd
    soon renews
}
