#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# L44: three servers become five, and then three others with new names, under a running service
# and a cron line of each minute. Nothing is changed on the hosts. The tests are consecutive
# steps of one scenario.
load ../hosts/hosts
load ../hosts/ansible

declare -gA ip=([s1]=192.0.2.1 [s2]=192.0.2.2 [s3]=192.0.2.3 [s4]=192.0.2.4 [s5]=192.0.2.5
    [n1]=192.0.2.6 [web1]=192.0.2.11 [web2]=192.0.2.12 [web3]=192.0.2.13)

# servers_are SERVER NAME...: in the view of SERVER, exactly these servers vote.
servers_are() {
    [ "$(on "$1" 'arbiter remove nobody' | sed 's/.* //' | tr , '\n' | sort | xargs)" = "${*:2}" ]
}

# killed_until_done SERVER LINE: kill LINE before its first program, then before its second,
# and so on, until it gets through. Every step of the set-up commands runs one of these programs.
killed_until_done() {
    local step
    on "$1" 'mkdir -p killer; install /dev/stdin killer/etcdctl; ln -f killer/{etcdctl,systemctl}' <<'END'
#!/bin/sh
echo >>~/steps
[ "$(wc -l <~/steps)" != "$KILL_AT" ] || exec kill -9 $PPID
PATH=${PATH#*:} exec "${0##*/}" "$@"
END
    for ((step = 1; ; step++)); do
        run on "$1" ": >steps; KILL_AT=$step PATH=~/killer:\$PATH $2 || exit"
        echo "killed at $step: $status $output"
        [ "$status" = 137 ] || break
    done
    [[ $status = 0 && $step -gt 4 ]]
}

minutes_of_job() { for name in web1 web2; do on $name 'cat ~bob/job.ran || :'; done | sort -n; }
has_run_after() { [ "$(minutes_of_job | tail -n 1)" -gt "$1" ]; } 2>/dev/null

@test "three servers have a policy, a service, a cron line, and a host that is off" {
    for name in s1 s2 s3 s4 s5 n1; do on $name 'dpkg -i packages/*.deb'; done
    guide 'Set up'
    name_operators_in_own_files
    on s1 'cat >>/etc/holdfast/arbiter.yaml' <<'END'
readers: [cert:prometheus]
proxies: [cert:envoy, "spiffe://example.org/envoy"]
oidc: {issuer: "https://127.0.0.1:1", client: holdfast, claim: email, ca: /etc/holdfast/etcd/ca.pem}
kubernetes: {prod: {issuer: "https://127.0.0.1:2", audience: locks, namespaces: [shop, mail]}}
END
    on s1 'mkdir -p /etc/holdfast/classes.d; cd /etc/holdfast/classes.d
        echo "{enforcement: advisory, quorum_loss: closed}" >plain.yaml
        cat >pay.yaml; lockctl policy apply' <<'END'
ttl: {min: 5500ms, default: 90s, max: 11m61s}
key: "pay/{command path}"
once_per: day
allow: ["cert:web*", group:deploy]
reserves: ["pay/*"]
purpose: correctness
waiver: {owner: none, expires: 2099-01-01, why: 'a "quoted" reason: # é'}
quota: {holds: 7}
enforcement: advisory
quorum_loss: closed
END
    token=$(on s1 "lockctl join-token create --names='web*' --uses=3")
    for name in web1 web2 web3; do
        on $name "dpkg -i packages/holdfast_*.deb; lockctl host enroll $token"
    done
    hub ip link set vb-web3 down
    # On web2, root runs nothing, so bob must follow the servers by himself.
    for name in web1 web2; do
        write_job $name job :
        on $name 'usermod -aG holdfast bob; install -d -o bob ~bob; mv job.sh ~bob
            echo "* * * * * lockrun --class=batch -- ./job.sh >>errors 2>&1" | crontab -u bob -'
    done
    on web1 'cat /etc/holdfast/holdfast.yaml' >"$D/settings"
    start_long_job
    within 120 has_run_after 0
}

@test "dry runs change nothing, and a wrong name joins nothing" {
    exits 0 'would print a join file' s2 'arbiter add s4 --dry-run'
    exits 0 'would add s4' s2 'arbiter add s4 | ssh s4 arbiter join --dry-run /dev/stdin'
    exits 0 'would remove s1' s2 'arbiter remove s1 --dry-run'
    exits 64 'not a host name' s2 'arbiter add "s4;"'
    exits 78 'this machine is s3' s2 'arbiter add s4 | ssh s3 arbiter join /dev/stdin'
    on s4 'test ! -e /etc/holdfast/etcd'
    servers_are s1 s1 s2 s3
}

@test "with one server down, none is added, and no other is removed" {
    on s3 'systemctl stop holdfast-etcd'
    exits 69 'arbiter remove s3' s1 'arbiter add s4'
    exits 69 'no majority' s1 'arbiter remove s2'
    on s3 'systemctl start holdfast-etcd'
    servers_are s1 s1 s2 s3
}

@test "a server whose etcd does not start has not joined, and gets no vote" {
    on s4 'mkdir /etc/systemd/system/holdfast-etcd.service.d; cd $_
        printf "[Service]\nExecStart=\nExecStart=/bin/sleep 1000\n" >broken.conf; systemctl daemon-reload'
    exits 69 'journalctl -u holdfast-etcd' s1 'arbiter add s4 | ssh s4 arbiter join /dev/stdin'
    [[ $output != *'has joined'* ]]
    servers_are s1 s1 s2 s3
    exits 78 's4 has not finished joining' s1 'arbiter add s5'
    on s1 'arbiter remove s4'
    on s4 'systemctl stop holdfast-etcd; rm -r /etc/systemd/system/holdfast-etcd.service.d
        systemctl daemon-reload'
}

@test "three servers become five, although join is killed at each step" {
    guide 'Add and remove servers'
    on s1 "$(recipe arbiter.8 'arbiter add s4')"
    on s2 'arbiter add s5 | ssh s5 "cat >s5.join"'
    killed_until_done s5 'arbiter join s5.join'
    servers_are s5 s1 s2 s3 s4 s5
    job_lives
}

@test "a new server has the files of the policy, and an old one cannot apply less" {
    exits 0 "is the same as the arbiter's files" s5 'lockctl policy apply'
    exits 78 'nothing was changed' s2 'lockctl policy apply'
}

@test "the old servers go: one by Ansible, one by itself, and one although remove is killed" {
    within 120 has_run_after "$(minutes_of_job | tail -n 1)"
    printf '%s\n' '[holdfast_servers]' s2 s3 s4 s5 n1 >"$D/inventory"
    inventory=$D/inventory playbook -e '{"holdfast_removed_servers": ["s1"]}'
    guide_host=s2 guide 'Add and remove servers' 2
    killed_until_done n1 'arbiter remove s3'
    servers_are n1 n1 s4 s5
    for name in s1 s2 s3; do power_off $name; done
    job_lives
}

@test "two removals at once leave two servers, and a removed server can come back" {
    on n1 'arbiter remove s4 & arbiter remove s5 & wait' >"$D/removals" 2>&1
    cat "$D/removals"
    grep 'fewer than two' "$D/removals"
    on n1 'for server in s4 s5; do arbiter add $server | ssh $server arbiter join /dev/stdin; done'
    servers_are n1 n1 s4 s5
}

@test "the new servers can restart, and know only each other" {
    for name in s4 s5 n1; do
        on $name 'systemctl restart holdfast-etcd holdfast-arbiter'
        within 60 on $name 'lockrun --key=jobs/server -- true'
    done
    on s4 'arbiter enroll web9; grep n1:7420 web9.yaml && ! grep "s[123]:" web9.yaml'
    has_no_failure() { on web1 'all-checks lockctl doctor --json || [ $? = 1 ]' >"$D/doctor"; }
    within 60 has_no_failure || { cat "$D/doctor"; false; }
    cat "$D/doctor"
    [ "$(grep -c '^ok  *arbiter ' "$D/doctor")" = 3 ]
    [ "$(grep -c 's[123]:' "$D/doctor")" = 0 ]
}

@test "the service has kept its token, and no minute was missed or doubled" {
    within 120 has_run_after "$(minutes_of_job | tail -n 1)"
    job_lives
    minutes_of_job >"$D/minutes"
    seq "$(head -n 1 "$D/minutes")" "$(tail -n 1 "$D/minutes")" | diff - "$D/minutes"
    for name in web1 web2; do on $name '! grep . ~bob/errors'; done
    on web1 'cat /etc/holdfast/holdfast.yaml' | cmp - "$D/settings"
}

@test "the host that was off is told what to do, and that works" {
    hub ip link set vb-web3 up
    exits 69 'lockctl host enroll with a new join token' web3 'lockrun --key=jobs/late -- true'
    on web3 "lockctl host enroll $(on n1 'lockctl join-token create --names=web3')"
    on web3 'lockrun --key=jobs/late -- true'
}

@test "in check mode the role changes nothing, and reports whom it would enroll or remove" {
    on web3 'mv /etc/holdfast /etc/before'
    printf '%s\n' '[holdfast_servers]' n1 '[holdfast_hosts]' web3 >"$D/inventory"
    inventory=$D/inventory playbook --check -e '{holdfast_removed_servers: [n2]}'
    grep 'n2 would be removed' "$D/played"
    grep '^n1 .*changed=0 .*failed=0' "$D/played"
    grep '^web3 .*changed=1 .*failed=0' "$D/played"
    on web3 'test ! -e /etc/holdfast'
}

@test "a reinstalled host comes back through Ansible, by any server that works" {
    printf '%s\n' '[holdfast_hosts]' web3 '[holdfast_servers]' gone >"$D/inventory"
    inventory=$D/inventory run playbook --limit=web3 -e holdfast_replace=true
    [[ $status != 0 && $output == *'Say why no server works'*unreachable* ]]
    printf '%s\n' web2 n1 >>"$D/inventory"
    inventory=$D/inventory playbook --limit=web3 -e holdfast_replace=true
    on web3 'lockrun --key=jobs/late -- true'
    within 30 exits 77 revoked web3 'HOLDFAST_CONFIG=/etc/before/holdfast.yaml lockctl ls'
}
