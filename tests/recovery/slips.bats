#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# An operator changes the servers, and makes mistakes. No mistake may stop the running job, and
# each remedy must work. The tests are consecutive steps of one scenario.
load ../hosts/hosts

declare -gA ip=([s1]=192.0.2.1 [s2]=192.0.2.2 [s3]=192.0.2.3 [s4]=192.0.2.4 [web1]=192.0.2.11)

# restart_etcd SERVER SETTING: restart its etcd with this setting in place of state.env.
restart_etcd() {
    on "$1" "echo $2 >/etc/holdfast/etcd/state.env; systemctl restart holdfast-etcd"
    within 60 on "$1" 'set -a; . /etc/holdfast/etcd/etcd.env; etcdctl put written 1'
}

# is_forgotten SERVER NAME: the arbiter of SERVER has noticed the removal of NAME.
is_forgotten() { on "$1" "! grep -w $2 /var/lib/holdfast-arbiter/servers"; }

@test "three servers run a job" {
    for name in s1 s2 s3 s4; do on $name 'dpkg -i packages/*.deb'; done
    on web1 'dpkg -i packages/holdfast_*.deb'
    guide 'Set up'
    guide 'Enroll a host'
    on s1 'systemctl stop holdfast-snapshot.timer'
    start_long_job
}

@test "a misspelled name gets no join file" {
    exits 78 'cannot look up s44' s1 'arbiter add s44 >/dev/null'
}

@test "L41: a member that is a cluster of its own is not believed, and can be removed" {
    on s3 'systemctl stop holdfast-etcd; rm -r /var/lib/holdfast-etcd/member'
    restart_etcd s3 ETCD_INITIAL_CLUSTER=s3=https://s3:2380
    exits 69 'first start or remove s3' s1 'arbiter remove s2 --dry-run'
    for name in s3 s4; do exits 69 'arbiter remove s3' s1 "arbiter add $name --dry-run"; done
    guide 'Replace a dead server'
    job_lives
}

@test "a host that reaches only a removed server goes on using it" {
    on s1 'arbiter add s4 | ssh s4 arbiter join /dev/stdin'
    on s3 'systemctl stop holdfast-etcd'
    on s1 'arbiter remove s3'
    within 60 is_forgotten s3 s3
    for name in s1 s2 s4; do on web1 "ip route add prohibit ${ip[$name]}"; done
    run on web1 'for run in 1 2 3; do lockrun --key=jobs/cut -- true; done'
    for name in s1 s2 s4; do on web1 "ip route del prohibit ${ip[$name]}"; done
    echo "$output"
    [ "$status" = 0 ]
    job_lives
}

@test "the arbiter of a removed server ignores what becomes of its etcd" {
    restart_etcd s3 ETCD_FORCE_NEW_CLUSTER=true
    on s3 'systemctl restart holdfast-arbiter'
    within 60 on s3 '(all-checks lockctl doctor --json || :) | grep "^ok.*3 of 3"'
    on web1 'lockrun --key=jobs/after -- true'
    job_lives
}

@test "a restore is for the present servers, and not for those of the snapshot" {
    on s3 'systemctl stop holdfast-etcd holdfast-arbiter'
    for name in s1 s2; do on $name 'systemctl stop holdfast-etcd'; done
    exits 75 'a former member answers' s1 'lockctl cluster restore --dry-run s1'
    exits 75 's4 is running' s1 'lockctl cluster restore --dry-run'
    on s4 'systemctl stop holdfast-etcd'
    on s1 'lockctl cluster restore --yes --now'
    on s4 'systemctl is-active holdfast-etcd'
    on s3 '! systemctl is-active holdfast-etcd'
    on web1 'lockrun -w 60 --key=jobs/restored -- true'
}

@test "L44: a former server is told at once how to join under another name" {
    local join="arbiter add ${ip[s3]} | ssh s3 arbiter join /dev/stdin"
    exits 78 'move /etc/holdfast and /var/lib/holdfast-etcd away' s1 "$join"
    on s3 'systemctl stop holdfast-etcd holdfast-arbiter; mv /etc/holdfast /var/lib/holdfast-etcd .'
    on s1 "$join"
    on web1 "lockrun -w 60 --store=https://${ip[s3]}:7420 --key=jobs/renamed -- true"
}

@test "lost servers that return with their disks serve the restored store, and can be added" {
    local services='holdfast-etcd holdfast-arbiter'
    on s1 'systemctl start holdfast-snapshot'
    for name in s2 s3 s4; do on $name "systemctl stop $services"; done
    on s1 'systemctl stop holdfast-etcd; lockctl cluster restore --yes --now --unwitnessed s1'
    on s1 'systemd-run -d -u kept lockrun -w 60 --key=jobs/kept -- sh -c "touch kept; sleep 1000"'
    within 60 on s1 'test -e kept'
    for name in s2 s3 s4; do on $name "systemctl start --no-block $services"; done
    for name in s2 s4; do
        within 60 exits 75 'held by' web1 "lockrun --store=https://$name:7420 --key=jobs/kept -- true"
    done
    for name in s2 s4; do on s1 "arbiter add $name | ssh $name arbiter join /dev/stdin"; done
    within 60 on s2 '(all-checks lockctl doctor --json || :) | grep "^ok.*3 of 3"'
    on s1 'systemctl is-active kept'
    exits 75 'held by' web1 'lockrun --key=jobs/kept -- true'
}
