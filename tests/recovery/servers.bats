#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Brings a cluster back after the loss of one member's data, by the commands of
# docs/operations.md. The tests are consecutive steps of one scenario. backup.bats has the loss
# of two servers and of all three.
load ../hosts/hosts

declare -gA ip=([s1]=192.0.2.1 [s2]=192.0.2.2 [s3]=192.0.2.3 [web1]=192.0.2.11)

@test "a cluster is set up, with a host" {
    for name in s1 s2 s3; do on $name 'dpkg -i packages/*.deb'; done
    on web1 'dpkg -i packages/holdfast_*.deb'
    guide 'Set up'
    guide 'Back up the servers'
    guide 'Enroll a host'
    on web1 'echo "store_order: listed" >>/etc/holdfast/holdfast.yaml'
}

@test "a member that has lost only its data, and was restarted by systemd, can be replaced" {
    local join='ssh s3 arbiter join /dev/stdin <s3.join'
    on s3 'systemctl stop holdfast-etcd; rm -r /var/lib/holdfast-etcd/member
        systemctl start --no-block holdfast-etcd'
    within 60 on s3 'test -d /var/lib/holdfast-etcd/member'
    exits 78 'arbiter remove s3' s1 "arbiter bootstrap main s1 s2 s3; $join"
    guide 'Replace a dead server'
    becomes_healthy
}

@test "a member that was removed does not join with its old data" {
    on s1 'arbiter remove s3'
    exits 0 'move the data of the former member' s1 'ssh s3 arbiter join /dev/stdin <s3.join'
    on s3 'ls -d /var/lib/holdfast-etcd/removed-*/wal'
    becomes_healthy
}

# The former member's etcd is restarted again and again, so it can create its log at any time.
@test "nor with data that its etcd creates after join has looked for it" {
    on s1 'arbiter remove s3'
    on s3 'systemctl stop holdfast-etcd; mv /var/lib/holdfast-etcd/{member/wal,late}
        cat >/usr/local/sbin/systemctl <<"END"
#!/bin/sh
cd /var/lib/holdfast-etcd
[ "$1" != stop ] || [ ! -d late ] || mv late member/wal
exec /bin/systemctl "$@"
END
        chmod +x /usr/local/sbin/systemctl'
    on s1 'ssh s3 arbiter join /dev/stdin <s3.join'
    on s3 'rm /usr/local/sbin/systemctl; test ! -e /var/lib/holdfast-etcd/late'
    becomes_healthy
}
