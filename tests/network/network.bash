# SPDX-License-Identifier: Apache-2.0
# Helpers that give each test its own namespaces, with the installed tools, an arbiter, and
# the faulty network of ./servers. "${IN[@]}" COMMAND runs a command there, as an enrolled
# host.
load ../arbiter/arbiter
load ../arbiter/force

DIRECT=https://locks.test:7420
RELAYED=https://locks.test:7421
SILENT=https://locks.test:7422
REFUSING=https://locks.test:7423

network_install() {
    export STAGE=$BATS_FILE_TMPDIR/stage
    make -s -j1 -C "$HF_BUILD" install DESTDIR="$STAGE" >/dev/null
    PREFIX=$(sed -n 's/^prefix = //p' "$HF_BUILD/Makefile")
    export PREFIX
}

network_setup() {
    arbiter_setup
    [ "$(id -u)" = 0 ] && unshare -nm true || skip 'needs root, for namespaces'
    cd "$D"
    mkdir state
    echo 'nameserver 127.0.0.53' >resolv.conf
    echo 'hosts: dns' >nsswitch.conf
    unshare -nm sh -ec 'ip link set lo up
        mount --bind resolv.conf /etc/resolv.conf
        mount --bind nsswitch.conf /etc/nsswitch.conf
        mount -t overlay -o "lowerdir=$STAGE$PREFIX:$PREFIX" installed "$PREFIX"
        exec "$0"' "$BATS_TEST_DIRNAME/servers" 3>&- &
    pids+=("$!")
    IN=(nsenter -t "$!" -n -m -w env "PATH=$PREFIX/bin:$PREFIX/sbin:$PATH:/usr/sbin"
        "LD_LIBRARY_PATH=$PREFIX/lib")
    export HOLDFAST_CONFIG=$D/web1.yaml HOLDFAST_RULES=$D/rules XDG_STATE_HOME=$D/home
    within 60 test -e ready
    enroll web1
    echo 'store_order: listed' >>web1.yaml
}

# Makes arbiter_run start the arbiter inside the namespaces.
arbiter() { exec "${IN[@]}" arbiter "$@"; }

# enroll HOST [STATE-FOLDER]: enroll HOST with the CA in $D/STATE-FOLDER (default: state).
enroll() { (arbiter enroll "$1" --store="sqlite:$D/${2:-state}/lock.db" --address=locks.test:7421); }

serve() {
    arbiter_run --store="sqlite:$D/state/lock.db" --classes="$D/classes" \
        --listen="unix:$socket,https:127.0.0.1:7420" --address=locks.test:7421 "$@"
}

# starts NAME COMMAND...: start COMMAND in the namespaces, in the background. Its pid is in
# $started, and its output in NAME.out.
starts() {
    "${IN[@]}" "${@:2}" >"$1.out" 2>&1 3>&- &
    started=$!
    pids+=("$started")
}

# holds NAME [OPTION...]: start a job that holds the key t/n/NAME until the file NAME.end
# exists.
holds() {
    starts "$1" lockrun --key="t/n/$1" "${@:2}" -- sh -c 'echo "$LOCK_STATE" >$0.state
        echo "$LOCK_TOKEN" >$0.token; until [ -e $0.end ]; do sleep 0.1; done' "$1"
    within 60 test -s "$1.token" || { cat "$1.out"; false; }
}

# ends PID STATUS: wait for the process, which must exit with STATUS.
ends() {
    local status=0
    within 60 gone "$1" || { tail ./*.out; return 1; }
    wait "$1" || status=$?
    [ "$status" = "$2" ] || { echo "status $status"; tail ./*.out; return 1; }
}

# is_renewed NAME: wait until that job has a new deadline.
is_renewed() {
    local state before
    state=$(cat "$1.state")
    before=$(grep deadline "$state")
    has_moved() { [ "$(grep deadline "$state")" != "$before" ]; }
    within 60 has_moved
}

has_waiter() { [[ $(ask GET "/v1/locks/t/n/$1") == *'"waiting":1'* ]]; }
