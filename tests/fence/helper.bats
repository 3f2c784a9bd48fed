#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests how lockfence starts lockfence-helper, and what it does if the helper is missing.

load lib

setup() { T=$(mktemp -d); }
teardown() { rm -rf "$T"; }

@test "a missing helper is reported" {
    cp "$(command -v lockfence)" "$T/lockfence"
    # The test would fail if a helper is installed where this build also looks for it.
    [ ! -e /usr/local/libexec/holdfast/lockfence-helper ] || skip 'a lockfence is installed here'
    expect 69 "$T/lockfence" pg status
    contains 'the PostgreSQL fence is not installed'
    expect 69 "$T/lockfence" s3 status s3://b/k
    contains 'the S3 fence is not installed'
    contains 'lockfence-helper is missing'
    # --help, usage errors and the other commands need no helper.
    expect 0 "$T/lockfence" pg write --help
    contains 'Run SQL in one guarded transaction'
    expect 64 "$T/lockfence" pg wirte
    expect 0 bash -c "echo x | $T/lockfence file write $T/f -t 5"
}

@test "a helper gets the arguments unchanged and in order" {
    printf '#!/bin/sh\nprintf "%%s\\n" "$0" "$@"\n' >"$T/lockfence-helper"
    chmod +x "$T/lockfence-helper"
    cp "$(command -v lockfence)" "$T/lockfence"
    run "$T/lockfence" pg run -d x -t 7 -- psql -f 'a b' ''
    [ "$output" = "$(printf '%s\n' "$T/lockfence-helper" pg run -d x -t 7 -- psql -f 'a b' '')" ] ||
        { echo "$output"; false; }
    printf 'no program' >"$T/lockfence-helper"
    expect 69 "$T/lockfence" pg status
    contains 'cannot start'
}
