# SPDX-License-Identifier: Apache-2.0
# Helpers for installation.bats. Load this file after hosts.bash.
load "$HF_SRC/tests/hosts/slow/chat"
load "$HF_SRC/tests/audit/clickhouse"

servers='s1 s2 s3 e1 e2 e3'
# ClickHouse and MinIO run in the hub, so that they outlive all machines.
hub_address=192.0.2.99
sink='clickhouse:http://ch:8123/?database=holdfast'
# MinIO refuses a secret as short as the placeholder in the guide.
minio_secret=long-secret

# scaling HEADING [N]: like guide, for docs/scaling.md.
scaling() { guide_file=scaling.md guide "$@"; }

# in_east COMMAND...: make the guides in COMMAND act on the cluster east instead of main.
in_east() {
    guide_host=e1 guide_edit="${guide_edit-}; s/\bs([123])\b/e\1/g; s/\bmain\b/east/" "$@"
}

# in_parallel LINE MACHINE...: run LINE on all those machines at once.
in_parallel() {
    local name pid pids=()
    for name in "${@:2}"; do
        on "$name" "$1" 3>&- &
        pids+=($!)
    done
    for pid in "${pids[@]}"; do wait "$pid"; done
}

# edit_map N SERVER...: put the Nth map of docs/scaling.md into their arbiter.yaml. They are behind
# Envoy, and so keep their setting arbiters.
edit_map() {
    local name map
    map=$(awk -v n="$1" '/^```/ { on = $0 == "```yaml" && ++seen == n; next } on && !/^arbiters:/' \
        "$HF_SRC/docs/scaling.md")
    for name in "${@:2}"; do
        on "$name" "awk '/^[^ ]/ { is_map = /^(store|clusters|tiers):/ } !is_map' \
            /etc/holdfast/arbiter.yaml >rest; cat rest - >/etc/holdfast/arbiter.yaml" <<<"$map"
    done
}

name_the_hub() { in_parallel "echo $hub_address ch minio >>/etc/hosts" "$@"; }

# new_servers NAME...: boot new machines that have only the packages.
new_servers() {
    local name
    for name; do power_on "$name"; done
    for name; do within 300 is_up "$name"; done
    name_the_hub "$@"
    in_parallel 'dpkg -i packages/*.deb' "$@"
}

# start_in_hub NAME COMMAND... and stop_in_hub NAME: start and kill a server.
start_in_hub() { hub sh -c 'echo $$ >"$0"; exec "$@"' "$D/$1.pid" "${@:2}" &>>"$D/$1.log" 3>&- & }
stop_in_hub() { hub kill -9 "$(<"$D/$1.pid")"; }

# Only the user of the guide can connect from the machines.
start_clickhouse() {
    house_port=8123 house_configure |
        sed '/listen_host/s/127.0.0.1/0.0.0.0/
            /<audit>/s,127.0.0.1,::/0,; s/audit>/holdfast>/g; s/secret/PASSWORD/' >"$D/house.xml"
    start_in_hub clickhouse /usr/sbin/clickhouse-server --config-file="$D/house.xml"
    within 120 query 'CREATE DATABASE IF NOT EXISTS holdfast'
}
query() { hub curl -sS --noproxy '*' --fail-with-body --data-binary "$1" http://127.0.0.1:8123/; }

start_minio() {
    mkdir -p "$D/minio/audit"
    start_in_hub minio env MINIO_ROOT_USER=KEY MINIO_ROOT_PASSWORD=$minio_secret MINIO_BROWSER=off \
        MINIO_UPDATE=off "$("$HF_SRC/tests/peers/minio/build" --where)/minio" server --quiet \
        --certs-dir "$D/minio-certs" "$D/minio"
    within 120 on s1 'curl -fs http://minio:9000/minio/health/cluster'
}

# audit ARGUMENTS: run lockaudit on s1, with the credentials for ClickHouse and MinIO.
audit() { on s1 "set -a; . /etc/holdfast/audit.env; lockaudit $1"; }

# The key of the short job of each cluster.
declare -gA short_key=([main]=jobs/short [east]=shop/orders/short)

# start_short_job CLUSTER: run a job on web1 every second, which does not wait for its lock. It
# adds its token and the time to CLUSTER.tokens. Each failure goes to CLUSTER.failed.
start_short_job() {
    on web1 "cat >$1.sh; touch $1.tokens $1.failed; systemd-run -d -u short-$1 sh $1.sh" <<END
while sleep 1; do
    lockrun --key=${short_key[$1]} -- sh -c 'echo \$LOCK_TOKEN \$(date +%s)' >>$1.tokens 2>$1.err ||
        echo "status \$? at \$(date +%T): \$(cat $1.err)" >>$1.failed
done
END
}

# runs_again CLUSTER: wait for two more runs of its short job, and check that all its tokens rise.
runs_again() {
    within 120 on web1 "[ \$(wc -l <$1.tokens) -gt $(($(on web1 "wc -l <$1.tokens") + 1)) ]" ||
        { on web1 "tail $1.failed"; false; }
    on web1 "sort --check --numeric-sort --unique $1.tokens"
}

never_failed() {
    runs_again "$1"
    on web1 "cat $1.failed; test ! -s $1.failed"
}

# resumes CLUSTER: wait for its short job after an outage that a guide announces.
resumes() {
    runs_again "$1"
    on web1 ": >$1.failed"
}

jobs_are_undisturbed() {
    never_failed main
    never_failed east
    job_lives
}

# uncopied CLUSTER: print the lines of $D/CLUSTER.tokens whose grant ClickHouse does not have
# exactly once, each with the number of its rows.
uncopied() {
    query "SELECT token FROM holdfast.holdfast_audit FINAL
        WHERE key = '${short_key[$1]}' AND change = 'granted'" >"$D/copied"
    awk 'FILENAME == ARGV[1] { rows[$1]++; next } rows[$1] != 1 { print $0, rows[$1] + 0 }' \
        "$D/copied" "$D/$1.tokens"
}
has_copied_last_grant() { [[ $(uncopied "$1") != *"$(tail -n 1 "$D/$1.tokens")"* ]]; }

# await_copy CLUSTER: fetch CLUSTER.tokens, and wait until ClickHouse has the last of them.
await_copy() {
    on web1 "cat $1.tokens" >"$D/$1.tokens"
    within 120 has_copied_last_grant "$1"
}
has_each_grant_once() {
    await_copy "$1"
    diff /dev/null <(uncopied "$1")
}
count_gaps() { query "SELECT count() FROM holdfast.holdfast_audit FINAL WHERE change = 'missed'"; }

# doctor_says MACHINE STATUS REGEX: wait until doctor there exits so, and prints such a line.
doctor_says() { within 180 doctor_matches "$@" || { grep -v ^ok "$D/doctor"; false; }; }
doctor_matches() {
    local status=0
    on "$1" 'all-checks lockctl doctor --json' >"$D/doctor" || status=$?
    [ $status = "$2" ] && grep -E "$3" "$D/doctor" || { sleep 2; false; }
}

# A host sees only one arbiter through each Envoy, so this asks every server too.
all_become_healthy() {
    local name
    for name in $servers web1; do doctor_says "$name" 0 '^ok +audit '; done
}

# Rebuilds main on s1 from its backup, or east on e1 with in_east. The wait for the old leases is
# ended by hand.
rebuild() {
    local restore guide_edit="s/cluster restore|epoch advance/& --cluster=main/; ${guide_edit-}"
    on "${guide_host:-s1}" 'cat >holdfast-backup.key' <"$D/key"
    : >"$D/restore.log"
    guide 'Restore after losing all servers' >>"$D/restore.log" 2>&1 3>&- &
    restore=$!
    within 180 grep 'sealed; .* left' "$D/restore.log" || { cat "$D/restore.log"; false; }
    guide Restore 2
    wait $restore || { cat "$D/restore.log"; false; }
}

# Makes an apt repository in /mnt/backup/next, with the same packages under a higher version.
publish_next_version() {
    local package version
    version=$(dpkg-deb -f "$packages"/holdfast_*.deb Version)
    mkdir -p "$D/backups/next"
    for package in "$packages"/holdfast{,-arbiter,-etcd}_*.deb; do
        dpkg-deb -R "$package" "$D/unpacked"
        sed -i "s/$version/&+next/g" "$D/unpacked/DEBIAN/control"
        dpkg-deb -Znone -b "$D/unpacked" "$D/backups/next"
        rm -r "$D/unpacked"
    done
    (cd "$D/backups/next" && dpkg-scanpackages . >Packages)
}
