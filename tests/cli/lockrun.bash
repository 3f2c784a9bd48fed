# SPDX-License-Identifier: Apache-2.0
# Shared by the tests of lockrun, in addition to lockctl.bash: each test has a new
# store, the key is t/n/k, and jobs create files to show that they are running. Sourced.
. "${BASH_SOURCE[0]%/*}/lockctl.bash"

lockrun_setup() {
    lockctl_setup
    L=(lockrun --key t/n/k)
    unset LOCK_TOKEN LOCK_CLASS LOCK_EPOCH LOCK_REVISION LOCK_STATE LOCK_STORE
    cd "$D" || return 1
}

lockrun_teardown() {
    cd / || return 1
    lockctl_teardown
}

# begins ARGUMENT...: start a lockrun on t/n/k in the background that does not ignore
# SIGINT and SIGQUIT, as background commands of a script normally do. Its pid is in
# $started, its messages go to $D/err.
begins() {
    env --default-signal=INT,QUIT lockrun --key t/n/k "$@" 2>"$D/err" 3>&- &
    started=$!
    pids+=("$started")
}

# runs COMMAND...: like run of bats, but without its warning for exit status 127.
runs() {
    status=0
    output=$("$@" 2>&1) || status=$?
    mapfile -t lines <<<"$output"
}

# ended PID: wait until it exits. Its exit status is in $status, as after run.
ended() {
    status=0
    wait "$1" || status=$?
}

exists() { [ -e "$1" ]; }
appears() { within 20 exists "$1"; }
# running TEXT: the pids of processes that have this text in their command line.
running() { pgrep -f -- "$(sed 's/[][\\.*^$+?(){}|]/\\&/g' <<<"$1")" || [ $? = 1 ]; }
none_runs() { [ -z "$(running "$1")" ]; }
children_of() { cat "/proc/$1"/task/*/children 2>/dev/null; }
is_free() { lockrun -n --key t/n/k --skip -- touch "$D/was_free" && [ -e "$D/was_free" ]; }

# A process and all its descendants that can still be found through their parents.
tree_of() {
    local child
    echo "$1"
    for child in $(children_of "$1"); do tree_of "$child"; done
}

# Checks in the file system, not in lockrun's messages, that the job's cgroup was removed.
no_cgroup_is_left() {
    local session=$1 place
    for place in /sys/fs/cgroup /sys/fs/cgroup/unified; do
        [ -z "$(find "$place" -name "holdfast-$session" 2>/dev/null)" ] || return 1
    done
}

# An arbiter admits only root and the group holdfast, unless the class allows more.
admit_nobody() {
    is_embedded || grep -qs ^allow: "$HOLDFAST_CLASSES/default.yaml" || {
        echo 'allow: [unix:*]' >>"$HOLDFAST_CLASSES/default.yaml"
        reload_classes
    }
}

# Run a command as a user who is not root and cannot create a cgroup.
as_nobody() {
    admit_nobody
    setpriv --reuid 65534 --regid 65534 --clear-groups "$@"
}

# with_and_without COMMAND: run COMMAND twice: first as root, where the job can have a
# cgroup, then for a user who cannot create one and who owns the store and the files.
# COMMAND finds root or user in $WAY, and puts $AS in front of what it starts.
with_and_without() {
    WAY=root "$@"
    [ "$(id -u)" = 0 ] || return 0
    rm -rf store/* up* stop* termed job err beat
    is_embedded || { kill_arbiter && rm -r arbiter && through_arbiter; }
    admit_nobody
    chown 65534:65534 . store
    command -v setpriv >/dev/null || skip 'no setpriv here'
    WAY=user AS='setpriv --reuid 65534 --regid 65534 --clear-groups' "$@"
}
