#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockfence file read`. A holder claims a file before it reads: it raises the file's
# mark to its own token, so that older holders are refused and no update is lost.

load lib
load increments

setup() {
    D=$(mktemp -d)
    cd "$D"
}

teardown() {
    cd /
    rm -rf "$D"
}

# put TEXT ARGUMENT...: lockfence file write with TEXT as input.
put() {
    local text=$1
    shift
    printf '%s\n' "$text" | lockfence file write "$@"
}
get() { lockfence file read "$@"; }

@test "after a holder has read a file, older holders can neither write nor read it" {
    put one f -t 7
    expect 0 get f -t 8 --session b
    [ "$output" = one ]
    expect 80 put late f -t 7
    expect 80 put late f -t 7 --append
    expect 80 get f -t 7
    expect 81 get f -t 8 --session c
    expect 0 lockfence file status f
    contains claimed
    [[ $output != *warning* ]]
    expect 0 put two f -t 8 --session b
}

@test "a claim is not the one write of --strict, and does not allow a second one" {
    put one f -t 7
    get f -t 8
    expect 0 put two f -t 8 --strict
    get f -t 8
    expect 82 put three f -t 8 --strict
    get f -t 9
    expect 0 put three f -t 9 --strict --append
    expect 82 put four f -t 9 --strict --append
}

@test "a file that does not exist, or has no mark yet, is claimed too" {
    expect 65 get f -t 8
    contains 'no such file'
    echo old >g
    expect 0 get g -t 8
    for name in f g; do
        expect 0 lockfence file status $name
        [[ $output != *warning* ]]
        expect 80 put late $name -t 7
        expect 0 put new $name -t 8
    done
}

@test "shared holders, other keys and readers without a token do not claim a file" {
    put one f -t 7 --key t/n/k
    cp .f.fence before
    expect 0 get f
    LOCK_TOKEN=8 LOCK_SHARED=1 expect 0 get f
    LOCK_TOKEN=6 LOCK_SHARED=1 expect 80 get f
    expect 0 get f -t 8 --key t/n/other
    [ "$output" = one ]
    cmp before .f.fence
}

@test "a claim needs the right to write the file" {
    need_root
    put one f -t 7
    cp "$(command -v lockfence)" .
    chmod 755 .
    chmod 644 f
    chmod 666 .f.fence
    as_nobody() { setpriv --reuid=65534 --regid=65534 --clear-groups ./lockfence "$@"; }
    expect 77 as_nobody file read f -t 8
    contains 'unset LOCK_TOKEN to read only'
    expect 0 as_nobody file read f
    expect 0 put two f -t 7
}

@test "a large file is printed unchanged" {
    head -c 1000000 /dev/urandom >f
    get f -t 1 | cmp f -
}

@test "of 1,000 increments of a file by holders that are suspended at random, none is lost" {
    put 0 f -t 1 --session session-1
    no_increment_is_lost 'lockfence file read f' 'echo VALUE | lockfence file write f'
}

@test "without the claim, the same test finds lost increments of the file" {
    put 0 f -t 1 --session session-1
    an_increment_is_lost 'LOCK_TOKEN= lockfence file read f' 'echo VALUE | lockfence file write f'
}
