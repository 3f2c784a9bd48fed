#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that a host's memory of an epoch (rule S13 of docs/protocol.md) never keeps it from its
# locks without a remedy. Each test begins with a host that has had a lock in epoch 1500.
load ../arbiter/arbiter
load ../arbiter/hosts
load etcd
load fleet

setup() {
    fleet_setup
    fleet_start a
    enroll web1 a
    at a lockctl epoch advance --above=1499 --now --yes --reason=test
    runs_in 1500
    saved=$(<web1.yaml.epochs)
    [[ $saved == *=1500 ]]
    name=$(at a lockctl epoch show --json | grep -oP '"name":"\K[^"]*')
}
teardown() { fleet_teardown; }

# runs_in EPOCH [KEY]: web1 must get a lock in that epoch.
runs_in() {
    local token
    token=$(on web1 lockrun -w 30 --key="${2:-t/n/k}" -- printenv LOCK_TOKEN)
    [ $((token >> 48)) = "$1" ]
}

is_refused() { exits 69 'lockctl epoch advance --above=1600' on web1 lockrun --key=t/n/k -- true; }

@test "a new cluster under the old name serves the host in a lower epoch" {
    stop a
    rm -r a.state
    etcd_cluster two 1 --unsafe-no-fsync
    serve a --store="etcd:$etcd_urls"
    at a first_epoch "$name"
    runs_in 1000
    [[ $(<web1.yaml.epochs) == *=1000,"$saved" ]]
}

@test "a move of keys to a cluster with another epoch strands the host on neither" {
    local first=$etcd_urls
    stop a
    etcd_cluster two 1 --unsafe-no-fsync
    cat >a.yaml <<END
clusters: {$name: "etcd:$first", two: "etcd:$etcd_urls"}
tiers: {coord: [$name], entity: [two], entity_keys: [e/]}
END
    link_url_of[a]=
    mv a.state/etcd.json "a.state/etcd-$name.json"
    serve a --config=a.yaml
    at a first_epoch two
    at a lockctl cluster move --yes
    on web1 lockrun -w 30 --key=e/n/k -- true
    at a lockctl epoch advance --cluster=two --above=1699 --now --yes --reason=test
    runs_in 1700 e/n/k
    runs_in 1500
}

@test "a drill on the host teaches it nothing" {
    mkdir backup
    cat >clusters.yaml <<END
$name:
  snapshots: $D/backup
  longest_ttl: 1s
  members:
    m0:
      client: $etcd_urls
      peer: $(sed -n 's/^--listen-peer-urls=//p' one/m0.options)
      data: $D/one/m0
END
    export HOLDFAST_CLUSTERS=$D/clusters.yaml PATH=${etcd%/*}:$PATH
    at a lockctl cluster snapshot
    exits 0 passed on web1 lockctl cluster drill
    [[ $(<web1.yaml.epochs) == "$saved" && ! -e rules/epochs ]]
    runs_in 1500
}

@test "a damaged file is ignored and replaced" {
    for text in '' '\0\0\0\0' "${saved}000" "${saved:9}" "${saved}x" '%99999d' 'a\r\nHost: b'; do
        printf "$text" >web1.yaml.epochs
        runs_in 1500
        [ "$(<web1.yaml.epochs)" = "$saved" ]
    done
    for create in mkfifo 'ln -s /dev/zero' mkdir; do
        rm web1.yaml.epochs
        $create web1.yaml.epochs
        runs_in 1500
    done
    [ "$(<rules/epochs)" = "$saved" ]
}

@test "damage that looks like a higher epoch is cured on the host, or by an advance" {
    echo "${saved%=*}=1600" >web1.yaml.epochs
    is_refused
    rm web1.yaml.epochs
    runs_in 1500
    echo "${saved%=*}=1600" >web1.yaml.epochs
    at a lockctl epoch advance --above=1600 --now --yes --reason=cure
    runs_in 1601
}

@test "a file or a folder of another user does not count" {
    [ "$UID" = 0 ] || skip 'only root can give a file to another user'
    mkdir -p -m 700 rules
    for file in web1.yaml.epochs rules/epochs; do
        echo "${saved%=*}=1600" >$file
        is_refused
        chown 65534 $file
        runs_in 1500
    done
    chown 0 rules/epochs
    chown 65534 rules
    runs_in 1500
}
