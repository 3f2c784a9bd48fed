#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Follows "A small site" in docs/operations.md: one arbiter, its backup, and the loss of its
# machine. The tests are consecutive steps of one scenario.
load ../hosts/hosts

declare -gA ip=([s1]=192.0.2.1 [web1]=192.0.2.11)

@test "one arbiter serves its own machine and a host" {
    on s1 'dpkg -i packages/holdfast{,-arbiter}_*.deb'
    on web1 'dpkg -i packages/holdfast_*.deb'
    guide 'A small site'
    guide 'Enroll a host'
    start_long_job
    exits 75 web1 s1 'lockrun --key=jobs/long -- true'
    within 60 on s1 'systemctl is-active holdfast-notify'
}

@test "a job outlives the backup, which only root can read" {
    guide 'A small site' 2
    within 60 job_lives
    on s1 'install -m 600 /var/backups/holdfast.tar.gz /mnt/backup
        test "$(stat -c %a /var/backups/holdfast.tar.gz)" = 600
        systemctl is-active holdfast-notify'
}

@test "a backup that fails leaves the arbiter running, and the older backup whole" {
    on s1 'ln -s /dev/full /var/backups/holdfast.new'
    run guide 'A small site' 2
    [[ $status != 0 && $output == *'No space left'* ]]
    on s1 'systemctl is-active holdfast-arbiter; cmp /var/backups/holdfast.tar.gz /mnt/backup/holdfast.tar.gz'
    within 60 job_lives
}

@test "a new machine serves the host from that backup, after a grace period and with higher tokens" {
    local before=$(on web1 'lockrun --key=jobs/hello -- printenv LOCK_TOKEN')
    power_off s1
    power_on s1
    within 300 is_up s1
    # Another user takes the id that the arbiter had.
    on s1 'useradd --system other; useradd --system another
        dpkg -i packages/holdfast{,-arbiter}_*.deb; cp /mnt/backup/holdfast.tar.gz /var/backups'
    guide 'A small site' 3
    exits 69 'new locks are granted in' web1 'lockrun --key=jobs/hello -- true'
    on s1 'touch /var/lib/holdfast-arbiter/lock.db.resume'
    within 60 on web1 'lockrun --key=jobs/hello -- printenv LOCK_TOKEN >after'
    (($(on web1 'cat after') > before))
    on s1 'lockrun --key=jobs/hello -- true; systemctl is-active holdfast-notify'
}
