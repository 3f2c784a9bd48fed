# SPDX-License-Identifier: Apache-2.0
# Helpers that give each test a network namespace with a name server and an arbiter, which hosts
# reach as locks.test. The names db.test and s3.test lead to 127.0.0.1 there.
load ../fence/lib
load ../lib/port
load ../lib/process
load ../lib/recipe

NAME_SERVER=192.0.2.1
ARBITER=192.0.2.3

# part NAME: print the directory of that part of another platform.
part() { "$HF_SRC/tests/peers/platforms/build" "$1"; }

# pack ARCH: make the tarball and the RPM in $BATS_FILE_TMPDIR.
pack() { "$HF_SRC/debian/portable/build-packages" "$1" "$HF_BUILD" "$BATS_FILE_TMPDIR"; }

in_network() { nsenter --target "${pids[0]}" --net "$@"; }

# start_server NAME COMMAND...: run COMMAND in the namespace until the test ends. Its output is in
# NAME.log.
start_server() {
    nsenter --target "${pids[0]}" --net "${@:2}" >"$1.log" 2>&1 </dev/null 3>&- &
    pids+=($!)
}

platforms_setup() {
    need_root
    D=$(mktemp -d)
    chmod 755 "$D"
    cd "$D"
    unshare --net sh -c 'ip link set lo up && touch up && exec sleep infinity' 3>&- &
    pids=($!)
    wait_for test -e up
    in_network ip address add $NAME_SERVER dev lo
    in_network ip address add $ARBITER dev lo
    start_server dns dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts \
        --local=/test/ --host-record=locks.test,$ARBITER --host-record=db.test,s3.test,127.0.0.1
    mkdir classes state
    start_server arbiter arbiter --store="sqlite:$D/state/lock.db" --classes="$D/classes" \
        --listen="unix:$D/socket,https:$ARBITER:7420" --address=locks.test:7420
    wait_for grep -q started dns.log
    wait_for grep -q 'ready on' arbiter.log
    export HOLDFAST_STORE=unix:$D/socket
}

platforms_teardown() {
    [ -n "${D-}" ] || return 0
    kill_servers "${pids[@]}"
    tail -n 8 "$D"/*.log
    rm -rf --one-file-system "$D"
}
