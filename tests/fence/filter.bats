#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockfence filter`, which is for resources that have no fence of their own.

load lib

setup() {
    T=$(mktemp -d)
    cd "$T"
}
teardown() {
    cd /
    rm -rf "$T"
}

# lines LINE...: send them through the filter; its output is in `out`.
lines() { printf '%b\n' "$@" | lockfence filter --mark m >out; }

@test "lines with a current token pass, without the token; outdated ones are dropped" {
    expect 80 lines '5\ta' '5\tb' '7\tc' '6\td' '7\te\tf'
    [ "$(cat out)" = $'a\nb\nc\ne\tf' ]
    [ "$output" = 'lockfence: line 4 dropped: token 6 is stale: a newer holder has written with token 7' ]
    expect 80 lines '6\ta'
    [ ! -s out ]
    expect 0 lines '7\ta' '9\tb'
    [ "$(cat out)" = $'a\nb' ]
    expect 0 lockfence file status m
    contains 'token   9 '
}

@test "on an unknown file system, only a command that has --force advises it" {
    expect 84 lockfence filter --mark /proc/m </dev/null
    contains 'put --mark on a local disk'
    [[ $output != *--force* ]]
    expect 84 lockfence file write /proc/m --token 5 </dev/null
    contains '--force writes anyway'
}

@test "lines with another session or key than the mark are dropped, and the message says why" {
    expect 0 lockfence file write m --token 5 --session a --key t/n/k </dev/null
    expect 81 lines '5\ta'
    [ ! -s out ]
    [ "$output" = 'lockfence: line 1 dropped: token 5 has already been used by session a' ]
    LOCK_KEY=t/n/other expect 85 lines '6\ta'
    [ ! -s out ]
    [ "$output" = "lockfence: line 1 dropped: $T/m is guarded under key t/n/k, not t/n/other" ]
}

token_row() {
    rm -f .m.fence
    if [ "$1" = accept ]; then
        expect 0 lines "$2\\trest"
        [ "$(cat out)" = rest ]
    else
        expect 64 lines "$2\\trest"
        [ ! -s out ]
    fi
}

@test "tokens at the limits are accepted or refused as in every fence" {
    each_row tokens.tsv token_row
}

@test "invalid lines are dropped, and the others pass" {
    expect 64 lines 'no token' '5' '\t5' '5\tok' ''
    [ "$(cat out)" = ok ]
    contains 'line 1 dropped: it does not begin with a token and a tab'
    contains 'line 5 dropped: '
    # The last line may lack a newline, and the input may be empty.
    expect 0 bash -c 'printf "5\tlast" | lockfence filter --mark m'
    [ "$output" = last ]
    expect 0 lockfence filter --mark m </dev/null
    [ "$output" = '' ]
    expect 64 lockfence filter </dev/null
    contains '--mark FILE is missing'
    expect 65 lockfence filter --mark m <.
}

@test "large input, long lines and arbitrary bytes pass unchanged" {
    seq 1 50000 | sed 's/^/9\tx/' >in
    expect 0 bash -c 'lockfence filter --mark m <in >out'
    cut -f 2 in | cmp - out
    head -c 500000 /dev/zero | tr '\0' y >long
    { printf '9\t'; cat long; echo; printf '9\t\0\377\n'; } >in
    expect 0 bash -c 'lockfence filter --mark m <in >out'
    { cat long; printf '\n\0\377\n'; } | cmp - out
    expect 64 bash -c 'head -c 3000000 /dev/zero | tr "\0" z | lockfence filter --mark m'
    contains 'longer than'
}

@test "a line passes as soon as it arrives, but only after the mark is updated" {
    mkfifo in
    lockfence filter --mark m <in >out 3>&- &
    filter=$!
    exec 9>in
    printf '5\tfirst\n' >&9
    wait_for grep -q first out
    expect 0 lockfence file status m
    contains 'token   5 '
    printf '6\tsecond\n' >&9
    wait_for grep -q second out
    exec 9>&-
    wait $filter
}

@test "with two filters for one mark, the accepted tokens never decrease" {
    one() {
        local i
        for i in $(seq 200); do printf '%d\t%d\n' $((i + RANDOM % 20)) $((i + RANDOM % 20)); done |
            sed -E 's/^([0-9]+)\t.*/\1\t\1/' | lockfence filter --mark m 2>/dev/null
    }
    { one & one & wait; } 3>&- >>out || :
    [ "$(wc -l <out)" -gt 20 ]
    sort -nc out
}
