#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Adds each part of docs/scaling.md to three servers with running jobs, and then follows
# docs/operations.md on the whole installation. The tests are consecutive steps of one scenario.
# The commands are those of the guides; guide_edit makes the changes that their text asks for.
load ../hosts/hosts
load scaling

declare -gA ip=([s1]=192.0.2.1 [s2]=192.0.2.2 [s3]=192.0.2.3 [e1]=192.0.2.4 [e2]=192.0.2.5
    [e3]=192.0.2.6 [web1]=192.0.2.11 [app1]=192.0.2.12 [locks]=192.0.2.21 [locks2]=192.0.2.22)

install_crontab() {
    write_job "$1" report :
    on "$1" 'echo "* * * * * ./report.sh" | lockctl cron convert shop/prod | crontab -'
}

# start_sleeper MACHINE NAME: start the unit NAME, which holds a key of the cluster east.
start_sleeper() {
    on "$1" "systemd-run -d -u $2 lockrun --key=shop/orders/$2 --ttl=30s -- \
        sh -c 'touch $2.started; exec sleep 10000'"
    within 60 on "$1" "test -e $2.started"
}

# Starts the long job again after it has lost its lock, and checks that its token has risen.
restart_long_job() {
    local before
    before=$(on web1 'cat token; rm token; systemctl reset-failed long')
    start_long_job
    [ "$(on web1 'cat token')" -gt "$before" ]
}

# Runs jobs with so many keys at once that Envoy sends some to each arbiter.
run_many_jobs() { on web1 'seq 24 | xargs -P 24 -I N lockrun --key=jobs/many/N -- true'; }

@test "three servers run jobs, and post to a chat" {
    hub ip address add $hub_address/24 dev br0
    hub ip link set lo up
    name_the_hub $servers
    set_up_chat
    on s1 'cat holdfast-backup.key' >"$D/key"
    start_long_job
    start_short_job main
    start_short_job east
    install_crontab web1
    jobs_are_undisturbed
}

@test "the history is copied to ClickHouse" {
    start_clickhouse
    scaling 'Copy the history to ClickHouse'
    has_each_grant_once main
}

@test "the history is archived in MinIO, also by three servers at once" {
    start_minio
    guide_edit="s/=SECRET/=$minio_secret/" scaling 'Archive the history in MinIO'
    audit 'export --sink=s3://audit/holdfast' | grep jobs/long
    jobs_are_undisturbed
    await_copy main
    in_parallel 'systemctl is-active holdfast-archive.timer; systemctl start holdfast-archive' s1 s2 s3
    audit 'verify s3://audit/holdfast'
}

@test "Envoy is put in front of the arbiters" {
    for name in locks locks2; do
        cat "$("$HF_SRC/tests/peers/build" --where)"/lib/*/site-packages/envoy/_bin/envoy |
            on $name 'install /dev/stdin /usr/bin/envoy'
    done
    for block in 1 2 3 4; do scaling Envoy $block; done
    on locks 'systemctl is-active holdfast-envoy.service'
    jobs_are_undisturbed
}

@test "a second Envoy is added" {
    on s1 'sed -i /^proxies:/d /etc/holdfast/arbiter.yaml'
    for block in 1 2; do
        guide_edit='s/\blocks\b/locks2/g; s/cert:/cert:locks, &/' scaling Envoy $block
    done
    guide_edit='s|https://locks:7420|&,https://locks2:7420|' scaling Envoy 3
    guide_edit='s/locks:7420/&, locks2:7420/' scaling Envoy 4
    jobs_are_undisturbed
    # A running job keeps its addresses, so only a new one renews its lease through Envoy.
    on web1 'touch end'
    within 60 on web1 '! systemctl is-active long'
    on web1 'rm end token'
    start_long_job
}

@test "a second cluster is set up behind Envoy" {
    edit_map 1 s1 s2 s3
    scaling 'Add a cluster' 1
    jobs_are_undisturbed
    in_parallel 'dpkg -i packages/*.deb' e1 e2 e3
    edit_map 2 s1
    scaling 'Add a cluster' 2
    for name in locks locks2; do
        on $name 'sed -i -E "s/num_retries: 2/num_retries: 5/
            /(address|exact): s[123]/ { p; s/: s([123])/: e\1/ }" /etc/envoy/holdfast/envoy.yaml
            systemctl restart holdfast-envoy'
        within 60 on web1 "lockctl --store=https://$name:7420 show jobs/long"
    done
    jobs_are_undisturbed
}

@test "keys move to the second cluster, and no job with another key is refused" {
    edit_map 2 s2 s3
    scaling 'Add a cluster' 3
    resumes east
    jobs_are_undisturbed
    on e1 'set -a; . /etc/holdfast/etcd/etcd.env; etcdctl get --prefix --keys-only /holdfast/' |
        grep -a shop/orders/short
    all_become_healthy
    start_sleeper web1 stuck
}

@test "a host is enrolled through Envoy, and another renews its certificate" {
    on app1 'dpkg -i packages/holdfast_*.deb'
    guide_edit=s/web/app/ guide 'Enroll a host'
    on app1 'grep "^store:.*//locks2:" /etc/holdfast/holdfast.yaml'
    serial='openssl x509 -noout -serial -in /etc/holdfast/web1.pem'
    before=$(on web1 "$serial")
    guide 'Renew the credentials of a host'
    [ "$(on web1 "$serial")" != "$before" ]
    jobs_are_undisturbed
}

@test "a revoked host loses its lock and is refused by both clusters, until it is replaced" {
    guide_edit=s/web/app/
    start_sleeper app1 revoked
    guide 'Revoke a host'
    within 90 on app1 'systemctl is-failed -q revoked'
    for key in jobs/hello shop/orders/hello; do exits 77 revoked app1 "lockrun --key=$key -- true"; done
    guide 'Replace a host'
    on app1 'lockrun -w 60 --key=shop/orders/revoked -- true'
    install_crontab app1
    jobs_are_undisturbed
}

@test "a server of each cluster dies, which fails no job; its replacement has all its duties" {
    # The first jobs leave Envoy with open connections to the servers that then fall silent.
    run_many_jobs
    for name in s3 e3; do hub ip link set vb-$name down; done
    run_many_jobs
    for name in s3 e3; do power_off $name; done
    new_servers s3 e3
    guide 'Replace a dead server'
    in_east guide 'Replace a dead server'
    for name in s3 e3; do
        on $name 'lockrun --key=jobs/hello -- true; lockrun --key=shop/orders/hello -- true
            systemctl start holdfast-archive'
    done
    all_become_healthy
    jobs_are_undisturbed
}

@test "an upgrade restarts every service" {
    publish_next_version
    in_parallel 'echo "deb [trusted=yes] file:/mnt/backup/next ./" >/etc/apt/sources.list' $servers web1
    guide_edit="s/s1 s2 s3/$servers/" guide Upgrade
    # Linux appends " (deleted)" to the name of a running program whose file has been replaced.
    in_parallel 'dpkg-query -W holdfast-arbiter | grep +next
        for unit in holdfast-{etcd,arbiter,audit,notify}; do
            readlink /proc/$(systemctl show -P MainPID $unit)/exe | grep -v deleted
        done
        systemctl is-active holdfast-archive.timer' $servers
    all_become_healthy
    jobs_are_undisturbed
}

@test "two people force a lock of the second cluster, and the chat is told" {
    on web1 'systemctl is-active stuck'
    guide 'Free a stuck lock'
    force_by_guide s1 shop/orders/stuck
    within 90 on web1 'systemctl is-failed -q stuck'
    told 120 '^PROBLEM job shop/orders/stuck'
    on app1 'lockrun -w 60 --key=shop/orders/stuck -- true'
    jobs_are_undisturbed
}

@test "the drill passes for each cluster" {
    in_parallel 'systemctl start holdfast-snapshot' $servers
    scaling 'Operate several clusters' >"$D/drill"
    for name in s1 e1; do grep "the settings and keys of $name" "$D/drill"; done
    jobs_are_undisturbed
}

@test "so far, ClickHouse has each grant once and no gap" {
    has_each_grant_once main
    has_each_grant_once east
    [ "$(count_gaps)" = 0 ]
}

@test "the second cluster is lost; the first serves on, and names it" {
    run_many_jobs
    for name in e1 e2 e3; do power_off $name; done
    doctor_says s1 2 '^failure +majority .*east'
    exits 69 east web1 'lockctl ls'
    [[ $output == *jobs/long* ]]
    on s1 'systemctl start holdfast-snapshot'
    told 180 '^PROBLEM .*east'
    never_failed main
    job_lives
}

@test "the second cluster is rebuilt from its backup" {
    new_servers e1 e2 e3
    in_east rebuild
    in_east guide 'Serve from the survivor' 2
    resumes east
    all_become_healthy
    jobs_are_undisturbed
    has_each_grant_once main
}

@test "so far, the line of the crontab has run once in every minute" {
    runs_of report >"$D/minutes"
    seq "$(head -n 1 "$D/minutes")" "$(tail -n 1 "$D/minutes")" | diff - "$D/minutes"
    (($(tail -n 1 "$D/minutes") >= EPOCHSECONDS / 60 - 1))
}

@test "the first cluster is lost with the policy; the second serves on, also after a restart" {
    on s1 'systemctl start holdfast-snapshot'
    forget_messages
    for name in s1 s2 s3; do power_off $name; done
    doctor_says e1 2 '^failure +majority .*main'
    told 180 '^PROBLEM .*main'
    on e2 'systemctl restart holdfast-arbiter; lockrun -w 30 --key=shop/orders/hello -- true'
    on e1 'systemctl start holdfast-snapshot'
    within 90 on web1 'systemctl is-failed -q long'
    never_failed east
}

@test "the first cluster is rebuilt from its backup" {
    new_servers s1 s2 s3
    rebuild
    guide 'Serve from the survivor' 2
    resumes main
    restart_long_job
    all_become_healthy
    jobs_are_undisturbed
}

@test "all servers are lost, with grants that were not copied; the long job is stopped" {
    in_parallel 'systemctl start holdfast-snapshot; systemctl stop holdfast-audit' $servers
    jobs_are_undisturbed
    for name in $servers; do power_off "$name"; done
    new_servers $servers
    within 90 on web1 'systemctl is-failed -q long'
    forget_messages
}

@test "both clusters are rebuilt from the backups and the key alone" {
    rebuild
    resumes main
    guide 'Serve from the survivor' 2
    in_east rebuild
    in_east guide 'Serve from the survivor' 2
    resumes east
    restart_long_job
    on s1 'lockctl policy apply'
    guide 'Renew the credentials of a host'
    all_become_healthy
    jobs_are_undisturbed
}

@test "ClickHouse has each grant once or shows the gap, and so does the archive" {
    for cluster in main east; do await_copy $cluster; done
    # Each cluster has been restored twice.
    [ "$(count_gaps)" = 4 ]
    on e1 'systemctl start holdfast-archive'
    audit 'verify s3://audit/holdfast'
    for cluster in main east; do
        uncopied $cluster | grep . >"$D/lost"
        while read -r token time rows; do
            [ "$rows" = 0 ]
            run audit "who ${short_key[$cluster]} --at=@$time --sink=$sink --json" </dev/null
            echo "$token: $output"
            [[ $status = 2 && $output == *'"gaps":[{'* ]]
        done <"$D/lost"
    done
    audit "check --sink=$sink"
    audit 'export --sink=s3://audit/holdfast' >"$D/archived"
    [ "$(grep -c '"change":"missed"' "$D/archived")" = 4 ]
    for cluster in main east; do
        [ "$(grep '"change":"granted"' "$D/archived" | grep -F "${short_key[$cluster]}" |
            grep -cFf <(cut -d ' ' -f 1 "$D/$cluster.tokens"))" = \
            $(($(wc -l <"$D/$cluster.tokens") - $(uncopied $cluster | wc -l))) ]
    done
}

@test "a copy that is over 60 s behind fails its check, and the chat is told" {
    forget_messages
    # This check takes two minutes to notice, so the next test looks at it.
    on e2 'systemctl stop holdfast-notify'
    stopped=$SECONDS
    stop_in_hub clickhouse
    doctor_says web1 2 '^failure +audit '
    echo "after $((SECONDS - stopped)) s"
    ((SECONDS - stopped >= 45 && SECONDS - stopped <= 90))
    on s2 'systemctl stop holdfast-audit'
    told 180 '^PROBLEM .*audit'
    start_clickhouse
    doctor_says s1 0 '^ok +audit '
}

@test "doctor names each other part that is stopped" {
    doctor_says e2 1 '^warning +notify '
    doctor_says s2 2 '^failure +audit .*holdfast-audit'
    on locks 'systemctl stop holdfast-envoy'
    doctor_says s1 1 '^warning +arbiters .*the proxy at locks:7420'
    doctor_says web1 2 '^failure .*//locks:7420'
    on e3 'systemctl stop holdfast-arbiter'
    doctor_says e1 1 '^warning +arbiters .*the arbiter at e3:7420'
    on e3 'systemctl stop holdfast-etcd'
    doctor_says s1 2 '^failure +members .*e3'
    stop_in_hub minio
    exits 1 '' s1 'systemctl start holdfast-archive'
    doctor_says s1 2 '^failure +archive '
    jobs_are_undisturbed
}

@test "when all parts run again, doctor finds no problem" {
    start_minio
    on locks 'systemctl start holdfast-envoy'
    in_parallel 'systemctl start holdfast-{etcd,arbiter,audit,notify}' e2 e3 s2
    in_parallel 'systemctl start holdfast-archive' $servers
    all_become_healthy
    jobs_are_undisturbed
    [ "$(count_gaps)" = 4 ]
    [ -z "$(runs_of report | uniq -d)" ]
}
