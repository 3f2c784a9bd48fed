#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockfence held` and its exit statuses for yes, no and unknown. The command tells a
# job whether its lease is still valid. It reads the job's "state file", whose path is in
# LOCK_STATE.

load lib

setup() {
    D=$(mktemp -d)
    cd "$D"
}
teardown() {
    cd /
    rm -rf "$D"
}

# state WORD TOKEN SECONDS [BOOT]: write a state file as documented in
# docs/state-file.md, using only the shell.
state() {
    local uptime boot text hash i byte
    uptime=$(steady_ns)
    boot=${4-$(tr -d - </proc/sys/kernel/random/boot_id)}
    text="holdfast 1
state $1
token $2
deadline $((uptime + $3 * 1000000000))
boot $boot
"
    hash=$((0xcbf29ce484222325))
    for ((i = 0; i < ${#text}; i++)); do
        printf -v byte %d "'${text:i:1}"
        hash=$(((hash ^ byte) * 0x100000001b3))
    done
    printf -v text '%scheck %016x\n' "$text" $hash
    printf -v byte '%*s' $((512 - ${#text})) ''
    printf %s "$text${byte// /$'\n'}" >"$D/state"
    export LOCK_STATE=$D/state
}
steady_ns() {
    python3 -c 'import time; print(time.clock_gettime_ns(time.CLOCK_MONOTONIC))'
}

@test "held says yes while the lease is held or in doubt, and no when it is lost, released or expired" {
    command -v python3 >/dev/null || skip 'no python3 here'
    state held 77 60
    expect 0 lockfence held
    [ -z "$output" ]
    expect 0 lockfence held --margin 50s
    expect 1 lockfence held --margin 70s
    [ -z "$output" ]
    state doubt 77 60
    expect 0 lockfence held
    state lost 77 60
    expect 1 lockfence held
    state over 77 60
    expect 1 lockfence held
    state held 77 -1
    expect 1 lockfence held
    state held 77 60 00000000000000000000000000000000
    expect 1 lockfence held
}

@test "the lease of another grant does not count" {
    command -v python3 >/dev/null || skip 'no python3 here'
    state held 77 60
    LOCK_TOKEN=77 expect 0 lockfence held
    LOCK_TOKEN=76 expect 1 lockfence held
}

@test "if held cannot tell, it prints one line, or nothing with -q" {
    unset LOCK_STATE
    expect 2 lockfence held
    [ ${#lines[@]} = 1 ]
    contains 'LOCK_STATE is not set'
    contains '--preserve-env'
    LOCK_STATE= expect 2 lockfence held
    expect 2 lockfence held -q
    [ -z "$output" ]
    echo nonsense >bad
    LOCK_STATE=bad expect 2 lockfence held
    [ ${#lines[@]} = 1 ]
    LOCK_STATE=$D expect 2 lockfence held
    mkfifo pipe
    LOCK_STATE=pipe expect 2 timeout 5 lockfence held
    # If the file does not exist any more, the lease has ended.
    LOCK_STATE=$D/gone expect 1 lockfence held
    expect 64 lockfence held --margin soon
    expect 64 lockfence held operand
}

@test "held says yes under lockrun, and no as soon as lockrun has ended" {
    export HOLDFAST_STORE=$D/db
    expect 0 lockrun --key t/n/k -- sh -c \
        'lockfence held && echo yes; lockfence held --margin 1h || echo no; echo $LOCK_STATE'
    [ "${lines[0]}" = yes ]
    [ "${lines[1]}" = no ]
    LOCK_STATE=${lines[2]} expect 1 lockfence held
    # Without the variables, as after sudo.
    expect 2 lockrun --key t/n/k -- env -u LOCK_TOKEN -u LOCK_STATE \
        -u LOCK_SESSION lockfence held
}

@test "if the session files are deleted during a job, held cannot tell until lockrun has restored them" {
    export HOLDFAST_STORE=$D/db
    cat >job <<'S'
# Stop lockrun, or its next renewal would restore the files too soon.
kill -STOP $LOCKRUN
rm -r "${LOCK_STATE%/*}"
lockfence held
echo $?
# Ask again without the job's descriptors, which subprocess closes.
python3 -c 'import subprocess; print(subprocess.call(["lockfence", "held", "-q"]))'
# Another lockrun has created the directory again.
mkdir -m 700 "${LOCK_STATE%/*}"
lockfence held -q
echo $?
kill -CONT $LOCKRUN
until lockfence held -q; do sleep 0.05; done
S
    expect 0 sh -c 'LOCKRUN=$$ exec lockrun --key t/n/k --ttl 20s -- sh job'
    [[ ${lines[0]} == 'lockfence: cannot tell: somebody has deleted '* ]]
    [ "${lines[*]:1}" = '2 2 2' ]
}

@test "held reads the state file once, and neither the store nor the network" {
    command -v strace >/dev/null || skip 'no strace here'
    export HOLDFAST_STORE=$D/db
    expect 0 lockrun --key t/n/k -- sh -c \
        'strace -f -o trace lockfence held; echo $LOCK_STATE'
    [ "$(grep -cF "\"$output\"" trace)" = 1 ]
    [ "$(grep -c ' pread64(.*, 512, 0) = 512' trace)" = 1 ]
    ! grep -E 'socket|connect|flock|fcntl|write\(' trace || false
    ! grep -E 'open.*(db|holdfast|classes|/etc/)' trace |
        grep -vF -e "\"$output\"" -e '"/etc/ld.so.cache"' || false
    # Few system calls keep the command fast. Those of the loader end with its last mprotect.
    [ "$(awk '{ calls++ } / mprotect\(/ { calls = 0 } END { print calls }' trace)" -lt 30 ]
}

# snippet LANGUAGE: print the example code in docs/state-file.md, unchanged.
snippet() { awk -v language="$1" '
    $0 == "```" language { inside = 1; next }
    $0 == "```" { inside = 0 }
    inside' "$HF_SRC/docs/state-file.md"; }

# agree STATUS [OWN-STATUS]: both examples must give STATUS. lockfence must give OWN-STATUS,
# which is STATUS by default.
agree() {
    local wanted=$1 own=${2-$1}
    [ "$(python3 -c "$(snippet python)
print(0 if held() else 1)")" = "$wanted" ]
    expect "$wanted" sh -c "$(snippet sh)
held"
    expect "$own" lockfence held
}

@test "the example code in the documentation of the state file gives the same answers" {
    command -v python3 >/dev/null || skip 'no python3 here'
    state held 77 60
    agree 0
    state doubt 77 60
    agree 0
    state lost 77 60
    agree 1
    state held 77 -1
    agree 1
    state held 77 60 00000000000000000000000000000000
    agree 1
    state held 77 60
    sed -i 's/token 77/token 78/' state
    agree 1 2
    LOCK_STATE=$D/gone agree 1
}
