# SPDX-License-Identifier: Apache-2.0
# Helpers that run lockaudit on made-up histories of locks.
. "$HF_SRC/tests/cli/lockctl.bash"

story_setup() {
    lockctl_setup
    cd "$D"
    unset HOLDFAST_AUDIT
}

# story [LINE...]: write a history in the archive format of lockaudit, with one change for
# each LINE or each line of standard input, and make lockaudit read it. story.py describes
# the format of the lines.
story() {
    rm -rf story
    if (($#)); then printf '%s\n' "$@"; else cat; fi | python3 "$HF_SRC/tests/audit/story.py" story
    export HOLDFAST_AUDIT=archive:$D/story
}

# gives STATUS PATTERN ARGUMENT...: `lockaudit ARGUMENT...` must exit with STATUS and print
# something that matches PATTERN.
gives() {
    run lockaudit "${@:3}"
    echo "$status: $output"
    [[ $status == "$1" && $output == *$2* ]]
}
