# SPDX-License-Identifier: Apache-2.0
# Machines under systemd-nspawn, in a network of their own. Each is an overlay over the
# bare root, in memory. $D has the files NAME.pid and NAME.log of each.

declare -gA ip=([s1]=192.0.2.1 [s2]=192.0.2.2 [s3]=192.0.2.3 [web1]=192.0.2.11)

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

# The hub holds the bridge and the mounts. All machines end with it.
hub_start() {
    mkdir "$D/memory"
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

# on NAME LINE: run a shell line there, as root.
on() {
    hub nsenter -t "$(cat "$D/$1.pid")" -a env -i HOME=/root LC_ALL=C.UTF-8 \
        PATH=/usr/sbin:/usr/bin:/sbin:/bin bash -e -o pipefail -c "cd; $2"
}

# power_on NAME: a new machine, from $root. Wait for it with is_up.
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
            --resolv-conf=off --network-bridge=br0 -M "$name" -D "$folder/root"' \
        - "$1" "$folder" "$root" $(cgroups) </dev/null >"$D/$1.log" 2>&1 3>&- &
}
is_up() {
    [ -s "$D/$1.nspawn" ] && hub pgrep -x -P "$(cat "$D/$1.nspawn")" systemd >"$D/$1.pid" &&
        on "$1" 'systemctl is-active -q multi-user.target' 2>/dev/null &&
        on "$1" "ip address replace ${ip[$1]}/24 dev host0; ip link set host0 up"
}

# power_off NAME: at once, and its disk is lost.
has_no_link() { ! hub ip link show "vb-$1" >/dev/null 2>&1; }
power_off() {
    hub ip link set "vb-$1" down
    hub kill -9 "$(cat "$D/$1.pid")"
    within 60 has_no_link "$1"
    rm "$D/$1.pid" "$D/$1.nspawn"
}

# guide HEADING [N]: run the Nth block of commands below that heading, on s1.
guide() {
    local block
    block=$(awk -v heading="## $1" -v n="${2:-1}" '/^## / { below = $0 == heading }
        /^```/ { on = below && $0 == "```sh" && ++seen == n; next } on' \
        "$HF_SRC/docs/operations.md")
    [ -n "$block" ]
    on s1 "set -x; $block" </dev/null
}
