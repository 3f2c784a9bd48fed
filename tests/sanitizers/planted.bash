# SPDX-License-Identifier: Apache-2.0
# Shows that tests/sanitizers/run can fail. An arbiter in the background executes one of the
# deliberate bugs in planted.c, during a test that passes and checks neither the arbiter's
# exit status nor its log.

setup_file() {
    export careless=$BATS_FILE_TMPDIR/careless.bats
    printf '%s\n' 'load "$HF_SRC/tests/arbiter/arbiter"' \
        'setup() { arbiter_setup; }' 'teardown() { arbiter_teardown; }' \
        '@test "it starts" { arbiter_start; }' >"$careless"
}

# run_with KIND FAULT: run that test with the sanitizer KIND and the bug FAULT. The inner
# bats must not see the variables of this one.
run_with() {
    run env -i PATH="${PATH#"$BATS_LIBEXEC:"}" HF_SRC="$HF_SRC" HF_BUILD="$HF_BUILD" \
        HF_PLANTED_FAULT="$2" "$BATS_TEST_DIRNAME/run" \
        "$HF_BUILD/arbiter-$1/tests/sanitizers/planted/arbiter" "$careless" 3>&-
    echo "$output"
}

# is_reported KIND FAULT TEXT: the run must fail with a report that contains TEXT.
is_reported() {
    run_with "$1" "$2"
    [ "$status" = 1 ]
    [[ $output == *"$3"* ]]
    [ "${lines[1]}" = 'ok 1 it starts' ]
    [ "${lines[2]}" = 'not ok a sanitizer has reported a fault' ]
}
