# SPDX-License-Identifier: Apache-2.0
# Helpers that make one system call of an otherwise normal lockrun fail. lockrun is linked
# statically, so a preloaded library would not work. Instead, strace makes the nth call of a
# given kind fail. The job itself is not affected.
. "${BASH_SOURCE[0]%/*}/../cli/lockrun.bash"

attack_setup() {
    command -v strace >/dev/null || skip 'needs strace'
    # Use the static lockrun. strace counts the calls of each process from 1, so in a dynamic
    # one the first calls of the guardian could not fail: those of the loader would fail first.
    local static=$HF_BUILD/portable-$HOSTTYPE/lockrun
    [ -x "$static" ] || { echo 'run tests/portable/build first'; return 1; }
    lockrun_setup
    install -D "$static" "$D/bin/lockrun"
    PATH=$D/bin:$PATH
    strace -o "$D/trace" true 2>/dev/null || skip 'strace may trace nothing here'
    follow= waits= must_succeed= left_out= is_seen= by=()
    tokens=$D/tokens
    : >"$tokens"
    # The job writes its token each time that it runs, and nothing else.
    work=(sh -c "echo \$LOCK_TOKEN >>$tokens")
    "${L[@]}" -- "${work[@]}"
}

# Succeeds if $1 is an exit status that lockrun documents for a failed system call, or is 0,
# the status of the job.
is_documented() {
    case $1 in
    0 | 69 | 77 | 78 | 79 | 126) return 0 ;;
    *) return 1 ;;
    esac
}

broken() {
    printf '%s: %s\n' "$try" "$*"
    printf '  %s\n' "status $status" "said: $(cat "$D/err")" \
        "tokens: $(tail -n 3 "$tokens" | tr '\n' ' ')"
    return 1
}

# Checks the outcome of a run with an injected failure: lockrun has reported the failure,
# the job ran only if the exit status says so, no process is left, and the next run gets the
# key with a higher token.
judge() { # $1: how often the job had run before
    local ran highest
    ran=$(($(wc -l <"$tokens") - $1))
    [ "$status" != 124 ] || broken 'it hung' || return
    [ ! -s "$D/out" ] || broken "on standard output: $(cat "$D/out")" || return
    [ "$ran" -le 1 ] || broken "the job ran $ran times" || return
    [ -n "$hit_job" ] || judge_end "$ran" || return
    within 30 none_is_left || broken "left: $(running "$D/") $(running holdfast-guard)" || return
    highest=$(sort -n "$tokens" | tail -n 1)
    "${by[@]}" lockrun -w 60 --key t/n/k -- "${work[@]}" 2>"$D/err" ||
        broken 'the next one did not get the key' || return
    [ "$(tail -n 1 "$tokens")" -gt "$highest" ] ||
        broken 'the token did not rise'
}

# Succeeds if no process has this test's directory in its command line or has a file in it
# open. The second check finds the guardian, which changes its command line.
none_is_left() {
    ! pgrep -f -- "$D/" >/dev/null &&
        [ -z "$(find /proc/[0-9]*/fd -lname "$D/*" 2>/dev/null)" ]
}

judge_end() { # $1: how often the job ran
    [ -z "$must_succeed" ] || [ "$status$(cat "$D/err")" = 0 ] ||
        broken 'the failure should have had no effect' || return
    is_documented "$status" || broken 'this exit status is not documented' || return
    ! grep -qv '^lockrun: ' "$D/err" ||
        broken 'a line that lockrun did not print' || return
    [ "$(wc -l <"$D/err")" -le 2 ] || broken 'more than two lines' || return
    case $status in
    0) [ "$1" = 1 ] || broken 'the job did not run' ;;
    79) [ -s "$D/err" ] || broken 'no message' ;;
    *)
        [ "$1" = 0 ] || broken 'the job ran' || return
        [ -s "$D/err" ] || broken 'no message'
        ;;
    esac
}

# Succeeds if strace injected the failure after the job's execve. Such a failure hits the
# job, not lockrun.
was_in_job() {
    awk '$2 ~ /^execve/ { if (++seen > 1) job[$1] = 1 }
         /INJECTED/ && job[$1] { found = 1 }
         END { exit !found }' "$D/trace"
}

# Succeeds if the traced lockrun is in the queue or has ended.
queues_or_ends() {
    gone "$traced" || says '"waiting":1,' lockctl show t/n/k --json
}

# any NAME ERRNO [FIRST] -- COMMAND...: run COMMAND repeatedly, and in run number n make the
# nth call of NAME fail with ERRNO. Starts with n = FIRST, and ends when a run makes fewer
# than n such calls. These variables modify it:
#   follow=-f     the nth call fails in each process: lockrun, its guardian and the job
#   waits         another process holds the key at first, and then releases it
#   must_succeed  the failure must have no effect and cause no message
#   by            an array that is put before every command
any() {
    local name=$1 errno=$2 first=1 n before
    shift 2
    [ "$1" = -- ] || { first=$1; shift; }
    shift
    for ((n = first; ; n++)); do
        try="$name no. $n: $errno"
        before=$(wc -l <"$tokens")
        status=0
        [ -z "$waits" ] || holds holder t/n/k
        "${by[@]}" timeout -k 5 40 strace $follow -o "$D/trace" \
            -e "trace=$name${follow:+,execve}" \
            -e "inject=$name:error=$errno:when=$n" "$@" \
            >"$D/out" 2>"$D/err" </dev/null &
        traced=$!
        if [ -n "$waits" ]; then
            within 20 queues_or_ends || broken 'it does not wait' || return
            ends holder "$started" || broken 'the holder does not end' || return
            rm -f "$D"/holder.*
        fi
        wait "$traced" || status=$?
        hit_job=
        if [ -n "$follow" ] && was_in_job; then hit_job=yes; fi
        judge "$before" || return
        grep -q INJECTED "$D/trace" || break
    done
    # Fail if the command never made this system call, because then nothing was tested. But
    # do not fail if `each` has seen the call when it traced the command earlier. Some calls
    # depend on the timing of the processes, and so occur only in some runs.
    [ "$n" -gt "$first" ] || [ -n "$is_seen" ] ||
        { echo "$name: lockrun makes no such call"; return 1; }
    echo "$name: $((n - first)) tries"
}

# each -- COMMAND...: run `any` for each system call in tests/attack/calls that COMMAND
# makes. The calls in $left_out are skipped to save time.
each() {
    local name words word count=0 is_seen=yes
    "${by[@]}" strace $follow -o "$D/all" "${@:2}" >/dev/null 2>&1
    while read -r name words; do
        case $name in '' | '#'*) continue ;; esac
        [ "${words%% *}" != - ] || continue
        [[ " $left_out " != *" $name "* ]] || continue
        grep -Eq "(^|[ 0-9])$name\\(" "$D/all" || continue
        for word in $words; do
            any "$name" "$word" "$@" || return
            count=$((count + 1))
        done
    done <"$BATS_TEST_DIRNAME/calls"
    [ "$count" -gt 20 ]
}
