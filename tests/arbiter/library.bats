#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests libholdfast, installed and used as holdfast(3) describes.
load arbiter
load ../cli/cron
load force

setup_file() {
    local root=$BATS_FILE_TMPDIR flags
    make -s -j1 -C "$HF_BUILD" libdir="$root/lib" includedir="$root/include" \
        install-sharedexecPROGRAMS install-includeHEADERS install-exec-hook
    flags="$(PKG_CONFIG_PATH=$root/lib/pkgconfig pkg-config --cflags --libs holdfast)"
    flags+=" -Wall -Wextra -Werror -Wl,-rpath,$root/lib"
    cc -o "$root/worker" "$HF_SRC/examples/worker.c" $flags
    cc -o "$root/library" "$HF_SRC/tests/arbiter/library.c" -fsanitize=address $flags
    export PATH=$root:$PATH
}
setup() {
    arbiter_setup
    arbiter_start
    export HOLDFAST_STORE=unix:$socket
}
teardown() { arbiter_teardown; }

@test "the library exports what its header declares, and nothing else" {
    diff <(nm -D --defined-only "$HF_BUILD/libholdfast.so.0" | cut -d' ' -f3 | sort) \
        <(grep -v typedef "$HF_SRC/src/lib/holdfast.h" | grep -o 'holdfast_[a-z_]*(' | tr -d '(' | sort)
}

@test "holdfast(3): the printed command builds a program, and the printed callback has the right type" {
    {
        cat "$HF_SRC/examples/worker.c"
        recipe holdfast.3 'void fence' | sed 's/fence/printed/'
        echo 'holdfast_fence printed;'
    } >"$D/program.c"
    recipe holdfast.3 'pkg-config' |
        CRON_AS="env PKG_CONFIG_PATH=$BATS_FILE_TMPDIR/lib/pkgconfig" in_cron
    LD_LIBRARY_PATH=$BATS_FILE_TMPDIR/lib exits 0 'step 1 with token' "$D/a.out" jobs/import 1
}

@test "the example shares its key with lockrun, and needs an arbiter" {
    worker jobs/import 600 >"$D/out" 3>&- &
    pids+=($!)
    within 20 grep -q '^step 1 with token [1-9]' "$D/out"
    run lockrun -n --key=jobs/import -- true
    [ "$status" = 75 ]
    worker jobs/other 0
    lockrun -n --key=jobs/other -- true
    HOLDFAST_STORE=$D/file.db run worker jobs/import 1
    [ "$status" = 78 ]
    [[ $output == *'needs an arbiter'* ]]
}

@test "blocking calls, a poll loop and eight threads take turns" {
    library turns
}

@test "a program that blocks keeps its key, and its fence callback runs if the arbiter is silent" {
    library silence "$arbiter_pid"
}

@test "a forked child cannot release its parent's key, and does not consider itself the holder" {
    library forked
}

@test "a program that was stopped knows at once that its key is gone" {
    library stopped 3>&- &
    pids+=($!)
    within 20 grep -q '^State:.T' "/proc/$!/status"
    lockrun -w 60 --key=t/n/k -- kill -CONT $!
    wait $!
}

@test "a program learns who has forced its lock, and why" {
    arbiter_stop
    force_setup
    arbiter_start --config="$D/arbiter.yaml"
    library forced >"$D/out" 3>&- &
    pids+=($!)
    within 20 test -s "$D/out"
    key=t/n/k token=$(head -n 1 "$D/out")
    alice_asks
    approves games
    wait "${pids[-1]}"
    cat "$D/out"
    [ "$(grep -c 'revoked by alice and bob: hangs on NFS' "$D/out")" = 2 ]
}
