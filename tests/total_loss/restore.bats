#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Loses all three servers with their disks, and brings the cluster back on new machines by the
# commands of docs/operations.md. The tests are the steps of one story.
load ../hosts/hosts

declare -gA ip=([s1]=192.0.2.1 [s2]=192.0.2.2 [s3]=192.0.2.3 [web1]=192.0.2.11)

token_of_a_job() { on web1 'lockrun -w 60 --key=jobs/report -- printenv LOCK_TOKEN'; }

@test "a cluster is set up and backed up, and a job runs after the backup" {
    for name in s1 s2 s3; do on $name 'dpkg -i packages/*.deb'; done
    on web1 'dpkg -i packages/holdfast_*.deb'
    guide 'Set up'
    guide 'Enroll a host'
    recipe docs/cron.md 'persons:' | on s1 'sh -e'
    # New servers begin with the first epoch, so give the backup a later one.
    on s1 'lockctl epoch advance --yes --now --why=test'
    guide 'Back up the servers'
    on s1 'test "$(stat -c %a holdfast-backup.tar.gz)" = 600
        cat holdfast-backup.tar.gz' >"$D/backup"
    token_of_a_job >"$D/token"
}

@test "new servers are made from the backup, and grant nothing before the restore" {
    for name in s1 s2 s3; do
        power_off $name
        power_on $name
    done
    for name in s1 s2 s3; do
        within 300 is_up $name
        on $name 'dpkg -i packages/*.deb'
    done
    on s1 'cat >holdfast-backup.tar.gz' <"$D/backup"
    guide 'Restore after losing all servers'
    within 60 on s1 'lockctl epoch show'
    exits 69 'cluster restore' web1 'lockrun --key=jobs/report -- true'
}

@test "the restore waits for the lost leases, until an operator ends the wait" {
    local restore
    guide Restore >"$D/restore.log" 2>&1 3>&- &
    restore=$!
    within 120 grep 'sealed; .* left' "$D/restore.log" || { cat "$D/restore.log"; false; }
    exits 69 sealed web1 'lockrun --key=jobs/report -- true'
    guide Restore 2
    within 60 grep 'is restored from' "$D/restore.log"
    wait $restore
}

@test "the host needs no enrolling, its tokens are higher, and the people are still known" {
    [ "$(token_of_a_job)" -gt "$(<"$D/token")" ]
    becomes_healthy
    on s1 'systemd-run -d lockrun --key=jobs/stuck --ttl=30s -- \
        sh -c "touch stuck; exec sleep 1000"'
    within 60 on s1 'test -e stuck'
    force_by_guide s1 jobs/stuck
}
