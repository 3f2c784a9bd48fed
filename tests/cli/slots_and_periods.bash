# SPDX-License-Identifier: Apache-2.0
# The scenarios of --slots and --once-per that must work on every store.
. "${BASH_SOURCE[0]%/*}/lockrun.bash"
. "${BASH_SOURCE[0]%/*}/cron.bash"

# "${ON[@]}" HOST COMMAND...: run COMMAND with the host name HOST.
ON=(unshare --uts sh -c 'hostname "$0" && exec "$@"')
unshare --uts true 2>/dev/null || ON=(unshare --map-root-user "${ON[@]:1}")
needs_hosts() { "${ON[@]}" one true 2>/dev/null || skip 'no namespaces here'; }

# wants NAME HOST OPTION...: start a job on HOST that waits for a slot, writes its number to
# the file NAME, and runs until NAME.end exists.
wants() {
    needs_hosts
    "${ON[@]}" "$2" lockrun --key t/n/k -w 5m --verbose "${@:3}" -- sh -c \
        'echo $LOCK_SLOT >$0; until [ -e $0.end ]; do sleep 0.05; done' "$1" 2>"$1.err" 3>&- &
    started=$!
    pids+=("$started")
}
gets() { within 60 test -s "$1" && [ "$(cat "$1")" = "$2" ]; }
waits_for_slot() { within 60 grep -q 'waiting for a slot' "$1.err"; }

# exits STATUS TEXT COMMAND...: COMMAND must exit with STATUS and print TEXT.
exits() {
    runs "${@:3}"
    [[ $status == "$1" && $output == *"$2"* ]] || { echo "$status: $output"; return 1; }
}

slots_for_waiters() {
    wants a one --slots 2
    gets a 1
    wants b one --slots 2
    gets b 2
    exits 75 'all slots are taken: t/n/k/slot-1 is held by' "${L[@]}" --slots 2 -n true
    exits 75 'slot' "${L[@]}" --slots 2 -w 300ms true
    wants c one --slots 2
    waits_for_slot c
    exits 0 'slot 2    one, pid' lockctl show t/n/k
    exits 0 '"slots":[{"slot":1,' lockctl show t/n/k --json
    exits 0 't/n/k/slot-2' lockctl ls
    touch b.end
    gets c 2
    wants d one --slots 2
    waits_for_slot d
    touch a.end
    gets d 1
}

# Runs many jobs on three slots and four hosts. Each job creates a directory that is named
# after its slot. So mkdir fails if two jobs have the same slot at the same time.
slots_in_a_crowd() {
    local i jobs=()
    needs_hosts
    a_store
    lockctl watch --json >changes 3>&- &
    pids+=($!)
    within 60 test -s changes
    for ((i = 0; i < ${CROWD:-12}; i++)); do
        "${ON[@]}" "host$((i % 4))" "${L[@]}" --slots 3 -w 5m -- sh -ec \
            'set -- $LOCK_SLOT; [ $1 -le 3 ]; mkdir $@; sleep 0.1; rmdir $@' 3>&- &
        jobs+=($!) pids+=($!)
    done
    for i in "${jobs[@]}"; do wait "$i"; done
    lockrun --key t/n/last true
    within 60 grep -q t/n/last changes
    sed '/t\/n\/last/,$d' changes >whole
    grep -q t/n/k/slot-1 whole
    exits 0 '"violation":null' lockaudit check --json whole
}

one_run_for_each_tick() {
    local host jobs=()
    needs_hosts
    at_noon
    declared '{once_per: day, scope: fleet}' >classes/cron.yaml
    reload_classes
    tick() { "${ON[@]}" "$1" lockrun --skip --class cron -c 'uname -n >>ran' 2>>said; }
    for host in one two three; do
        tick $host 3>&- &
        jobs+=($!)
    done
    for host in "${jobs[@]}"; do wait "$host"; done
    tick late
    [ "$(wc -l <ran)" = 1 ]
    diff /dev/null said
    "${L[@]}" --once-per=2s touch first
    next_tick() { "${L[@]}" --once-per=2s touch next && [ -e next ]; }
    within 60 next_tick
}
