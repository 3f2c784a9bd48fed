# SPDX-License-Identifier: Apache-2.0
# Shared by the tests of lockctl: a new store for each test, jobs that hold keys until
# the test ends them, and functions that wait for a condition. Sourced.
. "${BASH_SOURCE[0]%/*}/../lib/class.bash"
. "${BASH_SOURCE[0]%/*}/../lib/process.bash"
. "${BASH_SOURCE[0]%/*}/../lib/wait.bash"

lockctl_setup() {
    D=$(mktemp -d) || return 1
    export HOLDFAST_STORE=$D/store/db HOLDFAST_CLASSES=$D/classes
    mkdir "$D/store" "$D/classes"
    unset NO_COLOR COLUMNS LOCK_KEY LOCK_SESSION
    export TZ=UTC
    pids=()
    # Values that the tools print: the store, its first epoch, and the prefix of the keys
    # that lockrun derives if it has no --key.
    PLACE=$D/store/db EPOCH=1 OWN=local/default
    arbiter_pid=
    [ -z "${HF_THROUGH_ARBITER-}" ] || through_arbiter
}

# HF_THROUGH_ARBITER=yes gives each test an arbiter instead of an embedded store; see
# tests/cli/through-arbiter.
through_arbiter() {
    PLACE=unix:$D/arbiter.socket EPOCH=100
    mkdir -p "$D/arbiter"
    : >"$D/arbiter/log"
    # The arbiter must not be a child of the test, because some tests wait for all their
    # children.
    arbiter_pid=$(arbiter --store="sqlite:$D/arbiter/db" --listen="$PLACE" \
        --classes="$HOLDFAST_CLASSES" >>"$D/arbiter/log" 2>&1 3>&- & echo $!)
    within 30 grep -q ready "$D/arbiter/log" || { cat "$D/arbiter/log"; return 1; }
    export HOLDFAST_STORE=$PLACE HOLDFAST_RULES=$D/rules
    OWN=$(lockrun --dry-run /bin/true | sed -n 's,^key  *\(.*\)/bin/true$,\1,p')
}
kill_arbiter() {
    [ -z "$arbiter_pid" ] || { kill -9 "$arbiter_pid" && within 15 gone "$arbiter_pid"; }
    arbiter_pid=
}
is_embedded() { [[ $PLACE != unix:* ]]; }

# No request succeeds after break_store, until mend_store is called.
break_store() { if is_embedded; then mv "$D/store" "$D/store.away"; else kill_arbiter; fi; }
mend_store() { if is_embedded; then mv "$D/store.away" "$D/store"; else through_arbiter; fi; }

# Call this after adding or changing a class file.
reload_classes() { [[ $HOLDFAST_STORE != unix:* ]] || lockctl policy apply >/dev/null; }

# Creates a store that has been used, for commands that only read.
a_store() { lockrun --key t/n/earlier -- true; }

# Ends the processes that the test started. SIGTERM to a lockrun ends its whole job.
lockctl_teardown() {
    end_own "${pids[@]}"
    # Kill the arbiter last, because the jobs need it to release their keys.
    kill_arbiter
    rm -rf "$D"
}

# starts NAME ARGUMENT...: start a lockrun in the background. Its pid is in $started,
# its messages go to $D/NAME.err.
starts() {
    local name=$1
    shift
    lockrun "$@" 2>"$D/$name.err" 3>&- &
    started=$!
    pids+=("$started")
}

# holds NAME KEY [OPTION...]: start a job that holds KEY until `ends NAME`. The pid of
# its lockrun is in $started, its own pid is in $job.
holds() {
    local name=$1 key=$2
    shift 2
    mkfifo "$D/$name.ready" "$D/$name.end"
    starts "$name" --key "$key" "$@" -- \
        sh -c 'echo $$ >"$1"; read -r x <"$2"' job "$D/$name.ready" "$D/$name.end"
    read -r job <"$D/$name.ready"
}

ends() {
    echo >"$D/$1.end"
    within 10 gone "$2"
}

says() { [[ $("${@:2}") == *"$1"* ]]; }

# waits NAME KEY [OPTION...]: start a lockrun that waits in the queue of KEY.
waits() {
    local name=$1 key=$2 before
    shift 2
    before=$(lockctl show "$key" --json)
    before=${before##*'"waiting":'}
    before=${before%%,*}
    starts "$name" -w 60 --key "$key" "$@" -- true
    within 10 says "\"waiting\":$((before + 1))," lockctl show "$key" --json
}

# token_of KEY: print the token with which KEY is held.
token_of() {
    lockctl show "$1" | sed -n 's/^token  *\([0-9]*\) .*/\1/p' | head -n 1
}

# kills_both PID: kill a lockrun and its guardian, before one of them can react to the
# death of the other.
kills_both() {
    local child
    kill -STOP "$1"
    for child in $(cat "/proc/$1/task/$1/children"); do
        [[ $(cat "/proc/$child/comm") != holdfast-guard* ]] ||
            kill -9 "$child"
    done
    kill -9 "$1"
    within 10 gone "$1"
}

# leaves_unproved KEY [OPTION...]: leave KEY held by a job that cannot be proved dead. To do
# so, kill lockrun and its guardian, but leave a process of the job running that has closed
# all inherited descriptors. The pid of that process is in $left.
leaves_unproved() {
    local key=$1
    shift
    mkfifo "$D/left.ready"
    cat >"$D/left" <<'END'
for fd in /proc/$$/fd/*; do
    fd=${fd##*/}
    [ "$fd" -le 2 ] || eval "exec $fd>&-"
done
exec >/dev/null 2>&1 </dev/null
echo $$ >"$1"
exec sleep 300
END
    starts left --key "$key" "$@" -- \
        bash -c 'setsid bash "$@" & wait' job "$D/left" "$D/left.ready"
    read -r left <"$D/left.ready"
    pids+=("$left")
    kills_both "$started"
}
