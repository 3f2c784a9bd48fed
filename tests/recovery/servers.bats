#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Brings a cluster back by the commands of docs/operations.md: after the loss of one
# member's data, of all three servers, and of two servers. The tests are consecutive steps
# of one scenario, so each recovery meets what the earlier ones have left behind.
load ../hosts/hosts

declare -gA ip=([s1]=192.0.2.1 [s2]=192.0.2.2 [s3]=192.0.2.3 [web1]=192.0.2.11)

token_of_a_job() { on web1 'lockrun -w 60 --key=jobs/report -- printenv LOCK_TOKEN'; }

# renew_servers NAME...: replace those servers with new machines that have only the packages.
renew_servers() {
    local name
    for name; do
        power_off "$name"
        power_on "$name"
    done
    for name; do
        within 300 is_up "$name"
        on "$name" 'dpkg -i packages/*.deb'
    done
}

# Runs the commands of the section "Restore" of docs/operations.md. The restore waits for
# old leases to expire; the function ends that wait with a second command, as that section
# describes.
restore_by_guide() {
    local restore
    : >"$D/restore.log"
    guide Restore >>"$D/restore.log" 2>&1 3>&- &
    restore=$!
    within 120 grep 'sealed; .* left' "$D/restore.log" || { cat "$D/restore.log"; false; }
    exits 69 sealed web1 'lockrun --key=jobs/report -- true'
    guide Restore 2
    within 60 grep 'is restored from' "$D/restore.log" || { cat "$D/restore.log"; false; }
    wait $restore
}

@test "a cluster is set up, with a host and two people" {
    for name in s1 s2 s3; do on $name 'dpkg -i packages/*.deb'; done
    on web1 'dpkg -i packages/holdfast_*.deb'
    guide 'Set up'
    guide 'Enroll a host'
    on web1 'echo "store_order: listed" >>/etc/holdfast/holdfast.yaml'
    recipe docs/cron.md 'persons:' | on s1 'sh -e'
}

@test "a member that has lost only its data, and was restarted by systemd, can be replaced" {
    local join='ssh s3 arbiter join /dev/stdin <s3.join'
    on s3 'systemctl stop holdfast-etcd; rm -r /var/lib/holdfast-etcd/member
        systemctl start --no-block holdfast-etcd'
    within 60 on s3 'test -d /var/lib/holdfast-etcd/member'
    exits 78 'etcdctl member remove' s1 "arbiter bootstrap main s1 s2 s3; $join"
    guide 'Replace a dead server' 2
    guide 'Replace a dead server'
    becomes_healthy
}

@test "the cluster is backed up, and a job runs after the backup" {
    # New servers begin with the first epoch (the upper part of all fencing tokens). Advance
    # it before the backup, so that the two can be told apart.
    on s1 'lockctl epoch advance --yes --now --why=test'
    guide 'Back up the servers'
    on s1 'test "$(stat -c %a holdfast-backup.tar.gz)" = 600
        cat holdfast-backup.tar.gz' >"$D/backup"
    token_of_a_job >"$D/token"
}

@test "new servers are made from the backup, and grant nothing before the restore" {
    renew_servers s1 s2 s3
    on s1 'cat >holdfast-backup.tar.gz' <"$D/backup"
    guide 'Restore after losing all servers'
    within 60 on s1 'lockctl epoch show'
    exits 69 'cluster restore' web1 'lockrun --key=jobs/report -- true'
}

@test "the restore waits for the lost leases, until an operator ends the wait" {
    restore_by_guide
}

@test "the host needs no enrolling, its tokens are higher, and the people are still known" {
    [ "$(token_of_a_job)" -gt "$(<"$D/token")" ]
    becomes_healthy
    on s1 'systemd-run -d lockrun --key=jobs/stuck --ttl=30s -- \
        sh -c "touch stuck; exec sleep 1000"'
    within 60 on s1 'test -e stuck'
    force_by_guide s1 jobs/stuck
}

@test "a member that was removed does not claim to have joined with its old data" {
    on s1 'set -a; . /etc/holdfast/etcd/etcd.env
        etcdctl member remove "$(etcdctl member list | grep ", s3, " | cut -d, -f1)"'
    exits 78 'no longer a member' s1 'arbiter bootstrap main s1 s2 s3
        ssh s3 arbiter join /dev/stdin <s3.join'
    guide 'Replace a dead server' 2
    on s1 'sleep 10; ssh s3 arbiter join /dev/stdin <s3.join; rm s?.join'
    becomes_healthy
}

@test "if s1 and s2 are lost, the cluster is restored from s3" {
    token_of_a_job >"$D/token"
    renew_servers s1 s2
    on s3 'arbiter bootstrap main s1 s2 s3
        for server in s1 s2; do ssh root@$server arbiter join /dev/stdin <$server.join; done
        rm s?.join'
    guide_host=s3 restore_by_guide
    [ "$(token_of_a_job)" -gt "$(<"$D/token")" ]
    becomes_healthy
}
