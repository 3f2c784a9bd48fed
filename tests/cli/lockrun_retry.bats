#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests --retry. Where the pauses must pass, lockrun's clock runs 20 times as fast as the real one.
load lockrun

setup() { lockrun_setup; }
teardown() { lockrun_teardown; }

fast() {
    LD_PRELOAD=$("$HF_SRC/tests/lib/with-clock" +0 printenv LD_PRELOAD) FAKETIME='+0 x20' \
        lockrun --key t/n/k --ttl=10m "$@"
}

# A line that fails with 3 until it has run that many times.
works_at() { echo "echo \$LOCK_TOKEN >>tokens; [ \$(wc -l <tokens) -ge $1 ] || exit 3"; }
attempts_are() { [ "$(wc -l <tokens)" = "$1" ]; }

@test "a job that works at its third attempt has succeeded, under one lock, and nobody is told" {
    runs fast --retry=5 --on-failure='touch told' --output-on-failure -c "echo oops; $(works_at 3)" </dev/null
    [ "$status" = 0 ]
    [ -z "$output" ]
    attempts_are 3
    [ "$(sort -u tokens | wc -l)" = 1 ]
    [ ! -e told ]
    lockctl jobs --check
}

@test "only the last failure is told, after pauses that double" {
    runs fast --retry=2 --verbose --on-failure='echo >>told' --output-on-failure \
        -c "echo >>count; echo attempt-\$(wc -l <count); $(works_at 9)" </dev/null
    [ "$status" = 3 ]
    attempts_are 3
    [ "$(grep -o 'begins in .*' <<<"$output" | xargs)" = 'begins in 10s begins in 20s' ]
    [ "$(grep -o '^attempt-.' <<<"$output")" = attempt-3 ]
    [ "$(wc -l <told)" = 1 ]
    lockctl jobs --json | jq -e '.jobs[0].failures_in_a_row == 1'
}

@test "a failure within a pipeline is retried" {
    fast --retry=1 -c "sh -c '$(works_at 2)' | cat" </dev/null
    attempts_are 2
    lockctl jobs --check
}

@test "the lock is kept during the pause, and a signal ends it with the last failure" {
    begins --retry=3 --json -c "$(works_at 9)" </dev/null
    within 20 grep '"retrying"' err
    run lockrun -n --key t/n/k true
    [ "$status" = 75 ]
    kill "$started"
    ended "$started"
    [ "$status" = 3 ]
    attempts_are 1
    is_free
}

@test "a signal during an attempt ends the attempts" {
    begins --retry=3 -c 'echo >>tokens; touch up; exec sleep 100' </dev/null
    appears up
    kill "$started"
    ended "$started"
    [ "$status" = 143 ]
    attempts_are 1
}

@test "no attempt begins after --max-run, and it covers them all" {
    runs lockrun --key t/n/k --retry=3 --max-run=9s -c "$(works_at 9)" </dev/null
    [ "$status" = 3 ]
    attempts_are 1
    runs fast --retry=3 --max-run=2m -c "$(works_at 3); exec sleep 1000" </dev/null
    [ "$status" = 124 ]
    attempts_are 3
}

@test "each attempt gets the whole input, and a file of results has only the last one's" {
    local line
    line="cat; $(works_at 2)"
    echo data | fast --retry=1 -c "$line" >result
    [ "$(cat result)" = data ]
    rm tokens
    fast --retry=1 -c "$line" <result >>log
    [ "$(xargs <log)" = 'data data' ]
}

@test "a pipe that cannot be read again is refused before the first attempt" {
    runs lockrun --key t/n/k --retry=1 -- touch ran < <(yes)
    [ "$status" = 64 ]
    [[ $output == *'cannot read a pipe again'* ]]
    [ ! -e ran ]
}

@test "a command that cannot be started is not retried, and --restart is refused" {
    runs lockrun --key t/n/k --retry=3 -- ./missing </dev/null
    [ "$status" = 127 ]
    runs lockrun --key t/n/k --retry=3 --restart -- true
    [ "$status" = 64 ]
}
