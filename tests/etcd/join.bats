#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests what `arbiter join` concludes from the state of etcd on the other servers. The tests
# change nothing on 127.0.0.1. They use namespaces, in which etcd's ports are free and the
# users that join needs exist. The suite "hosts" tests complete setups.
load ../arbiter/arbiter
load ../arbiter/policy
load etcd

setup() {
    etcd_setup
    [ "$(id -u)" = 0 ] || skip 'needs namespaces'
    cd "$D"
    mkdir bin state etc var
    ln -s "$etcd" "$etcdctl" "$etcdutl" bin/
    printf '#!/bin/sh\n[ "$1" = cat ]\n' >bin/systemctl # units are installed, but not active
    chmod +x bin/systemctl
    printf '%s:x:%d:%d::/:\n' root 0 0 holdfast-arbiter 901 901 holdfast-etcd 902 902 >etc/passwd
    arbiter bootstrap main 127.0.0.{1,2,3} --store="sqlite:$D/state/lock.db"
    unshare --mount --net sh -ec 'ip link set lo up; mount --bind etc /etc
        mount --bind var /var/lib; touch made; exec sleep 600' 3>&- &
    namespaces=$!
    pids+=($!)
    within 20 test -e made
}
teardown() { etcd_teardown; }

inside() { PATH=$D/bin:$PATH nsenter --target "$namespaces" --mount --net --wd="$D" "$@"; }
joins() { inside arbiter join --dry-run 127.0.0.1.join; }

# member NUMBER CA: start etcd on 127.0.0.NUMBER, with a certificate that this CA signs.
member() {
    local host=127.0.0.$1
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$host" \
        -addext basicConstraints=CA:FALSE -addext "subjectAltName=IP:$host" \
        -CA "$2" -CAkey "$2" -keyout "$1.key" -out "$1.pem" 2>/dev/null
    nsenter --target "$namespaces" --net "$etcd" --name="$host" --data-dir="m$1" \
        --unsafe-no-fsync --{listen,advertise}-client-urls="https://$host:2379" \
        --{listen,initial-advertise}-peer-urls="http://$host:2380" \
        --initial-cluster=127.0.0.2=http://127.0.0.2:2380,127.0.0.3=http://127.0.0.3:2380 \
        --cert-file="$1.pem" --key-file="$1.key" >"m$1.log" 2>&1 3>&- &
    etcd_pid[c/$1]=$!
}
serves() { grep -q 'ready to serve client requests' "m$1.log"; }

# `arbiter join` must also set up this server if the etcd cluster has no majority, because
# the operator then needs the server to restore the cluster.
@test "join goes on while no majority answers, and adds its server to one that does" {
    sed -n '/^etcd/,$s/^  //p' 127.0.0.1.join >ca.pem
    member 2 ca.pem
    exits 0 'would start holdfast-etcd' joins
    [[ $output != *state.env* ]]
    member 3 ca.pem
    within 60 serves 2
    exits 0 'would add 127.0.0.1 to the running etcd' joins
    etcd_kill c 3
    exits 0 'would start holdfast-etcd' joins
}

@test "join founds no cluster beside one that has another CA" {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=other \
        -keyout - 2>/dev/null >other.pem
    member 2 other.pem
    member 3 other.pem
    within 60 serves 2
    within 60 serves 3
    exits 78 'etcd is running on 127.0.0.2, but TLS with it fails' joins
}

@test "join founds no cluster if etcdctl does not work" {
    rm bin/etcdctl
    printf '#!/bin/sh\necho Error: out of order >&2; exit 1\n' >bin/etcdctl
    chmod +x bin/etcdctl
    exits 69 'out of order' joins
}

# Otherwise the slower join would act on what it saw before the other started etcd.
@test "a second join waits for the first before it looks at the machine" {
    inside mount -t tmpfs none /run
    # Each join stops in the last of its checks, and is then told that an arbiter is running.
    printf '#!/bin/sh\n[ "$1" = cat ] || { echo >>checked; flock -w 40 pause true; }\n' >bin/systemctl
    exec {pause}>pause
    flock "$pause"
    inside arbiter join 127.0.0.1.join >first 2>&1 3>&- {pause}>&- &
    within 20 test -e checked
    inside arbiter join 127.0.0.1.join >second 2>&1 3>&- {pause}>&- &
    within 20 grep -q 'Waiting for another' second
    [ "$(wc -l <checked)" = 1 ]
    exec {pause}>&-
    within 20 grep -q 'an arbiter is running here' second
}
