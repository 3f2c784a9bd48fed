#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockaudit check`: each of its rules must refuse the histories that break it, and no
# others.

# is VERDICT 'CHANGE TOKEN [MEMBERS]'...: check a history with these changes of one key. The
# output must begin with VERDICT.
is() {
    local verdict=$1 change token more
    shift
    run lockaudit check - < <(printf '%s\n' "$@" | while read -r change token more; do
        echo "{\"change\":\"$change\",\"key\":\"t/n/k\",\"token\":\"${token:-0}\"${more:+,$more}}"
    done)
    echo "$output"
    [[ $output == "$verdict"* ]]
    case $verdict in
    no*) [ "$status" = 0 ] ;;
    line*) [ "$status" = 1 ] ;;
    *) [ "$status" = 64 ] ;;
    esac
}
share() { printf '"mode":"shared","grant":"%032d"' "$1"; }

@test "an exclusive hold overlaps no other" {
    is 'no violation' 'ended 1' 'granted 2' 'handed-over 3' 'outdated' 'released 3' 'granted 4'
    is 'line 2: overlap' 'granted 1' 'granted 2'
    is 'line 2: overlap' 'granted 2' 'released 1'
    is 'line 2: overlap' 'granted 1' "granted 2 $(share 1)"
    is 'line 4: overlap' "granted 1 $(share 1)" "granted 1 $(share 2)" \
        "ended 1 $(share 1)" 'handed-over 2'
}

@test "tokens must rise even across a gap, and revisions only between gaps" {
    is 'line 3: token' 'granted 2' 'ended 2' 'granted 2'
    is 'line 3: token' 'granted 2' missed 'granted 1'
    is 'line 2: token' "granted 1 $(share 1)" "granted 1 $(share 1)"
    is 'line 2: order' 'granted 1 "at_revision":"9"' 'ended 1 "at_revision":"8"'
    is 'no violation: changes 2, holds 2, keys 1, gaps 1' watching \
        'granted 1 "at_revision":"9"' watching 'granted 2 "at_revision":"8"'
}

@test "a hold lasts while its holder relies on it" {
    local held='granted 1 "trusted_until_us":50'
    is 'no violation' "$held" 'ended 1 "seen_us":50'
    is 'no violation' "$held,$(share 1)" "granted 2 \"seen_us\":9,$(share 2)"
    is 'line 2: deadline' "$held" 'ended 1 "seen_us":49'
    is 'line 2: deadline' "$held" 'handed-over 2 "seen_us":49'
    is 'line 3: deadline' "$held,$(share 1)" missed 'granted 2 "seen_us":49'
}

@test "a fence accepts no lower token" {
    is 'line 3: fence' 'written 2' 'written 2' 'written 1'
}

@test "what cannot be understood is not called correct" {
    is 'lockaudit: standard input: line 2: unknown change' 'granted 1' 'stolen 2'
    is 'lockaudit: standard input: line 1: "granted" needs' granted
    for file in /dev/null /dev/zero / /nonexistent; do
        run lockaudit check $file
        [ "$status" = 64 ]
    done
}

@test "check reads what lockctl watch prints" {
    cd "$BATS_TEST_TMPDIR"
    mkdir -m 700 store
    export HOLDFAST_STORE=$PWD/store/lock.db
    lockrun --key=t/n/k -- true
    timeout 60 lockctl watch --json --count=6 >changes 3>&- &
    timeout 60 sh -c 'until [ -s changes ]; do sleep 0.05; done'
    lockrun --key=t/n/k -- sh -c 'lockrun -s --key=t/n/other -- true'
    lockrun -s --key=t/n/k -- true
    wait $!
    run lockaudit check --json changes
    [ "$output" = '{"changes":6,"holds":3,"keys":2,"gaps":0,"violation":null}' ]
}

@test "a forced hold has ended, a revoked one has not; a new epoch has its own revisions" {
    is 'no violation' 'granted 1' 'force-asked 1' 'forced 1' 'granted 2'
    is 'line 3: overlap' 'granted 1' 'revoked 1' 'granted 2'
    is 'no violation' 'released 1 "at_revision":"9"' epoch checkpoint \
        "granted $((1 << 48 | 2)) \"at_revision\":\"2\""
}
