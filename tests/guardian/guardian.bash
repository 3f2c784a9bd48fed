# SPDX-License-Identifier: Apache-2.0
# Helpers for the tests of the guardian. In addition to lockrun.bash, they provide jobs
# whose processes detach themselves, a "witness" file whose lock shows if two jobs overlap,
# and ways to run without a cgroup.
. "${BASH_SOURCE[0]%/*}/../cli/lockrun.bash"

guardian_setup() {
    lockrun_setup
    chmod 755 "$D"
    furnish
}

# Ends the lockruns that the test started; their guardians end the jobs.
guardian_teardown() {
    signal_own CONT "${pids[@]}"
    signal_own KILL "${pids[@]}"
    within 20 none_runs "$D/" || pgrep -fa -- "$D/" >&2 || :
    rm -rf "$D"
}

# Creates the files that the jobs need, in $D.
furnish() {
    mkdir -p "$D/store"
    mkfifo "$D/never"
    hiding_job
    # Another user needs a store and files of their own.
    [ -z "${AS-}" ] || chown 65534:65534 "$D" "$D"/*
}

# each_way COMMAND: run COMMAND twice in parallel, each time in its own directory. One run
# is as root, so the job gets a cgroup. The other is as a user who cannot create a cgroup,
# so lockrun must find the job's processes through their parents. If the tests do not run as
# root, only the second run takes place.
each_way() {
    local way both=() failed=
    for way in root user; do
        [ "$way:$(id -u)" != user:0 ] || AS='setpriv --reuid 65534 --regid 65534 --clear-groups'
        [ "$way" = user ] || [ "$(id -u)" = 0 ] || continue
        in_own_folder "$way" "$@" &
        both+=($!)
    done
    for way in "${both[@]}"; do wait "$way" || failed=yes; done
    [ -z "$failed" ]
}
in_own_folder() {
    local way=$1
    shift
    D=$D/$way pids=()
    trap 'echo "as $way: line $LINENO: $BASH_COMMAND" >&2' ERR
    trap guardian_teardown EXIT
    mkdir "$D"
    furnish
    "$@"
}

# launch NAME OPTION... -- COMMAND...: start a lockrun on the key t/n/k in the background,
# with its own store NAME and without a terminal. Its pid is in $started.
launch() {
    local store=$1
    shift
    # shellcheck disable=SC2086
    ${AS-} setsid env --default-signal=INT,QUIT lockrun --store="$D/store/$store" \
        --key t/n/k "$@" 2>"$D/err.$store" 3>&- &
    started=$!
    pids+=("$started")
}

# next NAME ARGUMENT...: run another lockrun on the key t/n/k in the store NAME, and wait
# for it. Sets $status and $output.
next() {
    local store=$1
    shift
    runs ${AS-} lockrun --store="$D/store/$store" --key t/n/k "$@"
}

# guardian_of PID: the pid of the guardian of that lockrun.
guardian_of() { pgrep -P "$1" -x holdfast-guard; }
has_guardian() { guardian_of "$1" >/dev/null; }
# command_of PID: the pid of the command of that lockrun, which is also the id of the job's
# process group.
command_of() { pgrep -o -P "$(guardian_of "$1")"; }
is_stopped() { [[ $(cat "/proc/$1/stat" 2>/dev/null) == *') T '* ]]; }

# Creates the script $D/hiding, a job whose processes ignore SIGTERM and try to escape: by
# setsid, by a double fork, by nohup, and by stopping themselves. All of them share a file
# lock on WITNESS, through descriptor 9. So a job that finds WITNESS locked overlaps with an
# earlier job, and reports that in the file WITNESS.two. MARK is a text in the command lines
# of the job's shells, by which a test can find them.
# usage: sh hiding WITNESS MARK
hiding_job() {
    cat >"$D/hiding" <<'END'
exec 9>>"$1"
flock -n 9 || echo "token $LOCK_TOKEN" >>"$1.two"
trap '' TERM HUP INT
(setsid sh -c 'sleep 300; :' "$2" >/dev/null 2>&1 &)
(setsid sh -c '(sleep 300; :) & sleep 300' "$2" >/dev/null 2>&1 &) &
nohup sh -c 'kill -STOP $$; sleep 300; :' "$2" >/dev/null 2>&1 &
touch "$1.up"
while :; do echo "$EPOCHREALTIME" >>"$1.beat"; sleep 0.1; done
END
    chmod 755 "$D/hiding"
}
# all_gone WITNESS: succeed if the witness file is not locked, which means that all
# processes of the job are gone.
all_gone() { [ ! -e "$1" ] || flock -n "$1" true; }
# no_shell_runs TEXT: succeed if no shell has TEXT in its command line. Only shells count,
# because the command line of the lockrun that starts such a shell contains TEXT too.
no_shell_runs() { ! pgrep -f -- "^(ba)?sh .*$1( |\$)" >/dev/null; }

# pause MICROSECONDS: sleep without starting a process.
pause() {
    local seconds
    printf -v seconds '%d.%06d' $(($1 / 1000000)) $(($1 % 1000000))
    read -rt "$seconds" <>"$D/never" || :
}
