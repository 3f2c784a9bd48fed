# SPDX-License-Identifier: Apache-2.0
# For tests on made-up histories. Sourced.
. "$HF_SRC/tests/cli/lockctl.bash"

story_setup() {
    lockctl_setup
    cd "$D"
    unset HOLDFAST_AUDIT
    [ -x "$HF_BUILD/lockrun-https" ] || skip 'configured --without-curl'
}

# story [LINE...]: make these lines of story.py, or those of standard input, the trail.
story() {
    rm -rf story
    if (($#)); then printf '%s\n' "$@"; else cat; fi | python3 "$HF_SRC/tests/audit/story.py" story
    export HOLDFAST_AUDIT=archive:$D/story
}

# gives STATUS PATTERN ARGUMENT...: what lockaudit does.
gives() {
    run lockaudit "${@:3}"
    echo "$status: $output"
    [[ $status == "$1" && $output == *$2* ]]
}
