# SPDX-License-Identifier: Apache-2.0
# Helpers that run machines under systemd-nspawn, in a network of their own. Each machine is
# an overlay in memory over a bare Debian root. $D has the files NAME.pid and NAME.log of
# each.
#
# The tests of a file that loads this one are consecutive steps of one scenario. The file
# lists its machines and their addresses in the associative array `ip`. Different files run
# in parallel.
load "$HF_SRC/tests/lib/recipe"
load "$HF_SRC/tests/package/packages"

# within SECONDS COMMAND...: repeat COMMAND until it succeeds.
within() {
    local end=$((SECONDS + $1))
    until "${@:2}"; do
        ((SECONDS < end)) || return 1
        sleep 0.3
    done
}

# The cgroups of this test, in each hierarchy that systemd uses.
cgroups() {
    local top
    for top in /sys/fs/cgroup{,/unified,/systemd}; do
        [ ! -e $top/cgroup.procs ] || echo "$top/holdfast-hosts-${D##*.}"
    done
}

# Starts the hub, a set of namespaces that holds the bridge and the mounts. All machines end
# with it.
hub_start() {
    mkdir "$D/memory" "$D/backups"
    unshare --net --mount --pid --fork --kill-child --mount-proc sh -ec '
        ip link add br0 type bridge; ip link set br0 up
        mount -t tmpfs tmpfs /run; mount -t tmpfs tmpfs "$0/memory"
        touch "$0/hub.up"; exec bash -c "while :; do sleep 1000; done"' "$D" \
        >"$D/hub.log" 2>&1 3>&- &
    echo $! >"$D/unshare.pid"
    within 60 test -e "$D/hub.up"
    pgrep -P $! >"$D/hub.pid"
}
hub() { nsenter -t "$(cat "$D/hub.pid")" -n -m -p "$@"; }

no_cgroup() { [ ! -e "$1" ] || find "$1" -depth -type d -delete 2>/dev/null; }
hub_stop() {
    local group
    kill -9 "$(cat "$D/hub.pid")"
    for group in $(cgroups); do within 60 no_cgroup "$group"; done
}

# on NAME LINE: run a shell line on that machine, as root.
on() {
    hub nsenter -t "$(cat "$D/$1.pid")" -a env -i HOME=/root LC_ALL=C.UTF-8 \
        PATH=/usr/sbin:/usr/bin:/sbin:/bin bash -e -o pipefail -c "cd; $2"
}

# power_on NAME: boot a new machine from $root. Wait for it with is_up. All machines share
# /mnt/backup, which outlives them.
power_on() {
    local folder=$D/memory/$1-$RANDOM$RANDOM
    hub sh -ec 'name=$1 folder=$2 root=$3; shift 3
        for group; do mkdir -p "$group/${folder##*/}"; echo 0 >"$group/${folder##*/}/cgroup.procs"; done
        mkdir -p "$folder/upper" "$folder/work" "$folder/root"
        mount -t overlay -o "lowerdir=$root,upperdir=$folder/upper,workdir=$folder/work" \
            overlay "$folder/root"
        echo "$name" >"$folder/root/etc/hostname"
        echo $$ >"$folder/../../$name.nspawn"
        exec systemd-nspawn -qb --register=no --keep-unit --console=pipe --link-journal=no \
            --bind="${folder%/memory/*}/backups:/mnt/backup" \
            --resolv-conf=off --network-bridge=br0 -M "$name" -D "$folder/root"' \
        - "$1" "$folder" "$root" $(cgroups) </dev/null >"$D/$1.log" 2>&1 3>&- &
}
is_up() {
    [ -s "$D/$1.nspawn" ] && hub pgrep -x -P "$(cat "$D/$1.nspawn")" systemd >"$D/$1.pid" &&
        on "$1" 'systemctl is-active -q multi-user.target' 2>/dev/null &&
        on "$1" "ip address replace ${ip[$1]}/24 dev host0; ip link set host0 up"
}

# power_off NAME: kill that machine at once. Its disk is lost.
has_no_link() { ! hub ip link show "vb-$1" >/dev/null 2>&1; }
power_off() {
    hub ip link set "vb-$1" down
    hub kill -9 "$(cat "$D/$1.pid")"
    within 60 has_no_link "$1"
    rm "$D/$1.pid" "$D/$1.nspawn"
}

# guide HEADING [N]: run the Nth block of commands below that heading of docs/operations.md
# or docs/disasters.md, on s1 or on $guide_host. $guide_file can name another guide, and $guide_edit
# can be a script for sed -E that changes the commands.
guide() {
    local block pages=("$HF_SRC"/docs/{operations,disasters}.md)
    [ -z "${guide_file-}" ] || pages=("$HF_SRC/docs/$guide_file")
    block=$(awk -v heading="## $1" -v n="${2:-1}" '/^## / || FNR == 1 { below = $0 == heading }
        /^```/ { on = below && $0 == "```sh" && ++seen == n; next } on' \
        "${pages[@]}" | sed -E "${guide_edit-}")
    [ -n "$block" ]
    on "${guide_host:-s1}" "set -x; $block" </dev/null
}

# build_root FOLDER: build a root that has the dependencies of our packages, but not the
# packages themselves.
build_root() {
    local needed
    needed=$(for package in "$packages"/holdfast{,-arbiter}_*.deb; do
        dpkg-deb -f "$package" Depends; done | tr , '\n' | awk '$1 ~ /^lib/ { print $1 }' | paste -sd,)
    rm -rf "$1"
    debian "$1" --include="$needed,age,cron,curl,dbus,dma,iproute2,jq,openssh-server,openssl" \
        --include=procps,python3,systemd-sysv
}

setup_file() {
    [ "$(id -u)" = 0 ] || return 0
    D=$(mktemp -d "${TMPDIR:-/tmp}/holdfast-hosts.XXXXXX")
    export D root=$D/root
    need_packages
    # HF_ROOT can name a root that already exists.
    [ -n "${HF_ROOT-}" ] || once root build_root "$run_tmp/root"
    cp -a "${HF_ROOT:-$run_tmp/root}" "$root"
    mkdir -p "$root/root/packages" "$root/root/.ssh"
    cp "$packages"/holdfast{,-arbiter,-etcd}_*.deb "$root/root/packages/"
    cp "$HF_SRC/tests/lib/all-checks" "$root/usr/bin/"
    rm -f "$root/etc/machine-id" "$root/usr/sbin/policy-rc.d"
    touch "$root/etc/machine-id"
    for name in "${!ip[@]}"; do echo "${ip[$name]} $name"; done >"$root/etc/hosts"
    chroot "$root" sh -ec 'cd /root/.ssh
        echo "StrictHostKeyChecking no" >config
        echo "LogLevel error" >>config
        echo "KexAlgorithms curve25519-sha256" >>config
        echo "UsePAM no" >/etc/ssh/sshd_config.d/test.conf
        ssh-keygen -q -t ed25519 -N "" -f id_ed25519; cp id_ed25519.pub authorized_keys
        for user in alice bob carol; do useradd $user; done
        ln -s /dev/null /etc/systemd/system/timers.target'
    hub_start
    for name in "${!ip[@]}"; do power_on "$name"; done
    for name in "${!ip[@]}"; do within 300 is_up "$name" || { cat "$D"/*.log; false; }; done
}

teardown_file() {
    [ ! -s "${D-}/hub.pid" ] || hub_stop
    [ -z "${D-}" ] || rm -rf "$D"
}

setup() {
    [ "$(id -u)" = 0 ] || skip 'not root'
    [ ! -e "$D/failed" ] || { echo 'an earlier step has failed'; false; }
}

teardown() {
    [ -z "${BATS_TEST_COMPLETED-}" ] && [ -n "${D-}" ] && [ ! -e "$D/failed" ] || return 0
    touch "$D/failed"
    for name in "${!ip[@]}"; do
        echo "== $name"
        on "$name" 'journalctl -n 25 -u holdfast-arbiter -u holdfast-snapshot -u long
            journalctl -n 8 -u holdfast-etcd | cut -c -400' || :
    done
}

# exits STATUS TEXT NAME LINE: on the machine NAME, LINE must exit with STATUS and print
# TEXT.
exits() {
    run on "$3" "$4"
    echo "$output"
    [[ $status = "$1" && $output == *"$2"* ]]
}

# Waits until each server has a new snapshot, and lockctl doctor on web1 finds no problem.
becomes_healthy() {
    for name in s1 s2 s3; do
        within 120 on $name 'systemctl start holdfast-snapshot || { sleep 2; false; }'
    done
    has_audience
    within 180 is_healthy || { cat "$D/doctor"; false; }
}

# Names a reader, as the guide's section Monitor does, if doctor asks for one.
has_audience() {
    on s1 '[[ $(lockctl doctor) != *"neither a chat nor a reader"* ]] || {
        echo "readers: [cert:prometheus]" >>/etc/holdfast/arbiter.yaml
        if [ -d policy ]; then tail -n 1 /etc/holdfast/arbiter.yaml >>policy/settings.yaml; fi
        lockctl policy apply $(ls -d policy 2>/dev/null); }'
}
is_healthy() { on web1 'all-checks lockctl doctor --json' >"$D/doctor"; }

# Starts a job on web1 that writes its token to the file "token", and runs until "end" exists.
start_long_job() {
    on web1 'systemd-run -d -u long lockrun --key=jobs/long --ttl=60s -- \
        sh -c "printenv LOCK_TOKEN >token; until [ -e end ]; do sleep 1; done"'
    within 60 on web1 'test -s token'
}

# Checks that the job of start_long_job still runs, with its first token.
job_lives() {
    on web1 'systemctl is-active long; test "$(lockctl show jobs/long --json |
        grep -c "$(cat token)")" = 1'
}

# write_job MACHINE NAME LINE: create the job NAME.sh, which records the minute in which it
# starts and then runs LINE.
write_job() {
    printf '#!/bin/sh\necho $(($(date +%%s) / 60)) >>%s.ran\n%s\n' "$2" "$3" |
        on "$1" "install /dev/stdin $2.sh"
}

# runs_of JOB: the minute of each of its runs on any machine, in order.
runs_of() { for name in "${!ip[@]}"; do on "$name" "cat $1.ran 2>/dev/null || :"; done | sort -n; }

# Succeeds if no cron has a child. Cron keeps a child for each job until the job's mail is
# sent.
is_cron_idle() { for name in "${!ip[@]}"; do on "$name" '[ "$(pgrep -cx cron)" = 1 ]' || return; done; }

# Names alice and bob as operators, like docs/operations.md, but in the own files of s1.
name_operators_in_own_files() {
    recipe docs/operations.md 'persons:' | sed 's,^.*arbiter export.*,mkdir -p /etc/holdfast/classes.d,
        s,policy/settings,/etc/holdfast/arbiter,; s,policy/classes,/etc/holdfast/classes,
        s,apply policy,apply,' | on s1 'sh -e'
}

# force_by_guide MACHINE KEY: alice asks for a force-release of KEY, and bob approves it, as
# docs/operations.md says.
force_by_guide() {
    local as='setpriv --clear-groups --reuid' token approve
    token=$(on "$1" "lockctl show $2" | awk '$1 == "token" { print $2; exit }')
    approve=$(recipe docs/operations.md 'force-release' | sed "s,KEY,$2,; s/TOKEN/$token/" |
        on "$1" "$as alice --regid alice sh -e" | tail -n 1)
    on "$1" "export $(recipe docs/operations.md 'force-release' | grep -o 'HOLDFAST_STORE=[^ ]*')
        $as bob --regid bob $approve --key=$2 --digits=${token: -6}"
}
