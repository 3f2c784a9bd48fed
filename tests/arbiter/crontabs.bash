# SPDX-License-Identifier: Apache-2.0
# Helpers for hosts that have their own crontabs, name and time zone. The test plays cron, and sets
# the wall clock of the arbiter and all hosts together. Load this file after hosts.bash.

# The class of the fleet's lines. The script as-team names a team's own class instead of batch.
CLASS=${HF_TEAM_CLASS:-batch}
FLEET="--class=$CLASS --namespace=shop/prod"

# team_class NAME ALLOWED OPERATORS: write the class of a team that owns the keys below NAME/.
team_class() {
    printf '%s\n' 'scope: fleet' "reserves: [$1/*, local/$1/*]" "allow: [$2]" "operators: [$3]" \
        'enforcement: advisory' 'quorum_loss: closed' >"$D/classes/$1.yaml"
}

# crontabs_setup HOST...
crontabs_setup() {
    arbiter_setup
    make_hosts "$@"
    [ "$CLASS" = batch ] || team_class "$CLASS" 'cert:web*, unix:0' unix:daemon
    hosts_start "$@" >enrolled 2>&1
}

# make_hosts HOST...: create their files in $D, and go there. They still need HOST.yaml.
make_hosts() {
    local host
    [ "$(id -u)" = 0 ] && unshare --mount --uts true || skip 'needs root and namespaces'
    chmod 755 "$D"
    cd "$D"
    ln -s /bin/sh cron
    export TZ=UTC
    for host; do
        mkdir -p "$host"/{etc/cron.d,var/lib,var/spool/cron/crontabs}
        mkdir -m 1777 "$host/var/tmp"
        # libfaketime reads this in a process that has cleared its environment.
        ln -s "$D/offset" "$host/etc/faketimerc"
        cp /etc/{hosts,debian_version,ld.so.cache} "$host/etc/"
        printf '%s\n' "root:x:0:0::$D:/bin/sh" "app:x:4242:4242::$D:/bin/sh" >"$host/etc/passwd"
        printf '%s\n' root:x:0: app:x:4242: >"$host/etc/group"
        md5sum <<<"$host" | cut -c -32 >"$host/etc/machine-id"
    done
    monday=$(date -d 'next monday + 7 days' +%s)
    clock=(env)
}

# it_is DAY HH:MM [OPTION...]: set all clocks to that time of a week to come, in which day 1 is the
# Monday. The arbiter is restarted for that, $SERVED seconds earlier by its clock.
it_is() {
    local offset=$((monday + ($1 - 1) * 86400 + $(date -d "1970-01-01 $2" +%s) + 2 - EPOCHSECONDS))
    # libc takes the place of jemalloc, with which libfaketime cannot start.
    clock=(env "LD_PRELOAD=$("$HF_SRC/tests/lib/with-clock" +0 printenv LD_PRELOAD) libc.so.6"
        "FAKETIME_TIMESTAMP_FILE=$D/offset" FAKETIME_NO_CACHE=1 NO_FAKE_STAT=1 FAKETIME_DONT_FAKE_MONOTONIC=1)
    arbiter() { exec "${clock[@]}" arbiter "$@"; }
    gone "$arbiter_pid" || arbiter_stop
    set_offset $((offset - ${SERVED-180}))
    arbiter_run --store="sqlite:$D/state/lock.db" --classes="$D/classes" \
        --listen="unix:$socket,https:127.0.0.1:$port" --address="localhost:$port" "${@:3}"
    within 20 has_polled
    set_offset $offset
}
set_offset() { echo "+$1" >"$D/offset.new" && mv "$D/offset.new" "$D/offset"; }
has_polled() { curl -s --unix-socket "$socket" http://localhost/metrics | grep '^holdfast_jobs{' >/dev/null; }

# at HOST COMMAND...: run COMMAND as root on HOST. If there is a folder "dev", that is its /dev.
# If HOST has a folder "sbin", that is its /usr/sbin, and it has its own /run.
# /dev/shm must not be on a disk: libfaketime keeps its start time beyond the end of a file there.
# Writing that page to the disk would clear it, and the clock would jump by decades.
at() {
    on "$1" unshare --mount --uts sh -ec 'hostname "$0"; mount --bind "$0/var" /var
        [ ! -d dev ] || { mount --rbind /dev all-devices; mount --bind dev /dev; }
        [ ! -d "$0/sbin" ] || { mount --bind "$0/sbin" /usr/sbin; mount --bind "$0/var/run" /run; }
        mount -t tmpfs tmpfs /dev/shm; mount --bind "$0/etc" /etc; exec "$@"' "$1" "${clock[@]}" "${@:2}"
}

# uses_cronie HOST...: without a crond, lockctl takes a host that is not Debian to have cronie.
uses_cronie() { rm "${@/%//etc/debian_version}"; }

# installs_cron HOST debian|cronie|busybox: the host gets that program, which does not run yet.
installs_cron() {
    local built
    mkdir -p "$1/sbin" "$1/var/run"
    case $2 in
    debian) cp /usr/sbin/cron "$1/sbin/cron" ;;
    cronie) built=$("$HF_SRC/tests/peers/crons/build" --where) && cp "$built/crond" "$1/sbin/crond" ;;
    busybox) busybox --list | grep -x crond && ln -s "$(type -P busybox)" "$1/sbin/crond" ;;
    esac || skip "needs the cron of $2"
}

# operator ARGUMENT...: run lockctl on the arbiter's socket.
operator() { "${clock[@]}" lockctl "$@"; }

# syncs HOST: the kernel dates the schedule files by the real clock, so they are dated again.
syncs() {
    at "$1" lockctl cron sync || return
    touch -c -d "$("${clock[@]}" date)" "$1"/var/lib/holdfast-cron/*
}

# write_crontab HOST LINE...: these lines of /etc/cron.d/app, below lockrun with $OPTIONS or $FLEET.
write_crontab() {
    printf '%s\n' "SHELL=$(type -P lockrun)" "LOCKRUN_OPTIONS=${OPTIONS-$FLEET}" "${@:2}" >"$1/etc/cron.d/app"
}
has_crontab() { write_crontab "$@" && syncs "$1"; }

# fires HOST LINE: a process called cron starts that line below lockrun.
fires() {
    at "$1" env LOGNAME="${AS-root}" SHELL=lockrun LOCKRUN_OPTIONS="${OPTIONS-$FLEET}" \
        ./cron -c 'lockrun -c "$0"; exit' "$2"
}

# state_is JOB STATE
state_is() { operator jobs "$1" | tee -a /dev/stderr | grep "^[^ ]*/$1  *$2\b" >/dev/null; }
runs_are() { [ "$(xargs <ran)" = "$*" ] || { cat ran; false; }; }
