#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Shows in ten seconds what lockrun does that flock does not. `./dev demo` runs this script.
# It checks each of its claims, and keeps its locks in a temporary directory.
set -eu -o pipefail
work=$(mktemp -d)
cd "$work"
pids=()
trap 'kill -9 "${pids[@]}" 2>/dev/null || :; rm -rf "$work"' EXIT
# Keep the locks in a group-writable directory. With such a store, the next holder of a lock
# does not kill a job whose lease has expired. So the paused job below survives, as it would
# on another machine.
mkdir -m 2770 locks
echo "store: $work/locks/lock.db" >holdfast.yaml
export HOLDFAST_CONFIG=$work/holdfast.yaml SHELL=/bin/sh
unset HOLDFAST_STORE

die() { echo "tour: $*" >&2; exit 1; }
title() { printf '\n%s\n' "$*"; }
indent() { fold -s -w 74 | sed 's/^/     /'; }
say() { echo "$*" | indent; }
is_gone() { ! grep -qs '^State:.[^Z]' "/proc/$1/status"; }
eventually() {
    local end=$((SECONDS + 60))
    until "$@"; do
        ((SECONDS < end)) || die "gave up waiting for: $*"
        sleep 0.05
    done
}
# run STATUS LINE: show the line and run it. It must exit with STATUS.
run() {
    local status=0
    echo "   \$ $2"
    eval "$2" >output 2>&1 || status=$?
    indent <output
    [ $status = "$1" ] || die "exit status $status instead of $1"
}
# start LINE: run LINE in the background. Sets three PIDs: locker (flock or lockrun), job,
# and parent (the job's parent).
start() {
    rm -f started
    echo "   \$ $1 &"
    $1 >/dev/null 2>&1 &
    locker=$!
    disown
    pids=("$locker")
    eventually test -s started
    read -r job parent <started
    pids+=("$job" "$parent")
}

cat >backup <<'END'
echo $$ $PPID >started
exec sleep 120
END
cat >slow-report <<'END'
echo $$ $PPID >started
until [ -e awake ]; do sleep 0.1; done
echo old | lockfence file write report 2>refusal
echo $? $LOCK_TOKEN >result
END
cat >new-report <<'END'
echo $LOCK_TOKEN >token
echo new | lockfence file write report
END

title '1. Kill flock: its job keeps running, and the lock is stuck.'
start 'flock backup.lock sh backup'
run 0 "kill -9 $locker"
eventually is_gone "$locker"
run 1 'flock -n backup.lock echo next run'
! is_gone "$job" || die 'the job of flock has ended'
say "(Exit status 1, no message. The job, pid $job, is still there.)"
kill "$job"

title '2. lockrun says who is in the way. Kill it, and its job ends too.'
start 'lockrun --key=backup -- sh backup'
run 75 'lockrun --key=backup -n -- echo next run'
run 0 "kill -9 $locker"
run 0 'lockrun --key=backup -w 30 -- echo next run'
is_gone "$job" || die 'the job of lockrun is still running'
say "(The job, pid $job, is gone.)"

title '3. A paused job wakes up too late, and its write is refused.'
start 'lockrun --key=report --ttl=5s -- sh slow-report'
# Wait until the lock is recorded, so that lockrun is not stopped while it writes to the store.
eventually lockctl is-holder report >/dev/null
run 0 "kill -STOP $locker $parent $job    # as if its machine froze"
run 0 'lockrun --key=report -w 1m -- sh new-report 2>log'
say '(The old lease has expired. The new job has written "new" with lockfence.)'
touch awake
run 0 "kill -CONT $job    # the old job tries to write \"old\""
eventually test -s result
read -r status old <result
read -r new <token
[ "$status" != 0 ] && grep -q "$new" refusal || die "not refused: $(<refusal)"
# Leave out the digits that both tokens start with.
same=${old%???}
while [[ $new != "$same"* ]]; do same=${same%?}; done
sed "s/$same/.../g" refusal | indent
run 0 'cat report'
[ "$(<report)" = new ] || die 'the old job has overwritten the report'
kill -CONT "$parent" "$locker"
eventually is_gone "$locker"
pids=()

title '4. The next morning: what has failed?'
run 3 "lockrun --key=export -c 'exit 3'"
run 0 'lockctl jobs | cut -c1-38 | grep -v :'
