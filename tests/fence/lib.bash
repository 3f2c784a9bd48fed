# SPDX-License-Identifier: Apache-2.0
# Helpers that all tests of the fences share. Load them with `load lib`.
bats_require_minimum_version 1.5.0

# The tests themselves may run under lockrun: ignore its variables.
unset LOCK_TOKEN LOCK_KEY LOCK_CLASS LOCK_SESSION LOCK_EPOCH LOCK_REVISION \
    LOCK_STATE LOCK_STORE LOCK_SHARED HOLDFAST_STORE

# expect STATUS COMMAND...: check the exit status; the output is in $output, as after run.
expect() {
    local wanted=$1 flag=()
    shift
    # Tell bats that 127 is expected.
    [ "$wanted" != 127 ] || flag=(-127)
    run "${flag[@]}" "$@"
    [ "$status" = "$wanted" ] || {
        printf 'status %s instead of %s: %s\n%s\n' \
            "$status" "$wanted" "$*" "$output"
        return 1
    }
}

# contains TEXT: the last output contains it.
contains() {
    [[ $output == *"$1"* ]] || {
        printf 'no "%s" in: %s\n' "$1" "$output"
        return 1
    }
}

# wait_for COMMAND...: repeat COMMAND until it succeeds, for at most half a minute.
wait_for() {
    local end=$((SECONDS + 30))
    until "$@"; do
        [ $SECONDS -lt $end ] || {
            printf 'not in half a minute: %s\n' "$*"
            return 1
        }
        sleep 0.05
    done
}

# In CI, skipped tests count as failed (tests/run).
need_root() { [ "$(id -u)" = 0 ] || skip 'only root may do that'; }

# each_row FILE COMMAND...: call `COMMAND FIRST REST FIELD...` for each line of tokens.tsv
# or rules.tsv. FIRST is the first field, REST is the exact text after the first tab, and
# the FIELDs are all fields of the line. So the first FIELD is $3.
each_row() {
    local file=$1 line fields
    shift
    while IFS= read -r line; do
        # This split may drop blanks and empty fields, which is why COMMAND also gets REST.
        IFS=$'\t' read -r -a fields <<<"$line"
        # Name the row first: before `||`, only the last check of COMMAND would count.
        printf 'row: %s\n' "$line"
        "$@" "${fields[0]}" "${line#*$'\t'}" "${fields[@]}"
    done <"$HF_SRC/tests/fence/$file"
}
