# SPDX-License-Identifier: Apache-2.0
# Helpers for testing the recipes of docs/fencing.md. Load this file after
# lib.bash.
#
# Each file in recipes/ defines these functions for one recipe. They use files in the
# current directory, and take token and session from LOCK_TOKEN and LOCK_SESSION. A recipe
# protects one stored value.
#
#   recipe_start        starts the server and installs the recipe, or skips the test
#   recipe_reset        removes the mark, and sets the value to 0
#   recipe_claim        runs the documentation's code for a claim, and prints the value
#   recipe_write VALUE  runs the documentation's code for a write, to store VALUE
#   recipe_read         prints the value, without a claim
#
# A claim or write that the fence refuses returns 80. Any other failure returns another status.
. "$HF_SRC/tests/fence/snippet.bash"
. "$HF_SRC/tests/fence/increments.bash"
. "$HF_SRC/tests/fence/pg.bash"
. "$HF_SRC/tests/lib/port.bash"
. "$HF_SRC/tests/lib/process.bash"

recipe_setup() {
    T=$(mktemp -d)
    chmod 755 "$T"
    cd "$T"
    servers=()
    # The python3 in PATH may be a wrapper, which starts too slowly for thousands of calls.
    python=$(python3 -c 'import sys; print(sys.executable)') || :
    export python
}

recipe_teardown() {
    kill_servers "${servers[@]}"
    pg_stop
    cd /
    rm -rf "$T"
}

# use_recipe NAME [ARGUMENT...]: the arguments are for its recipe_start.
use_recipe() {
    # Export the functions for the holders of increments.py.
    set -a
    . "$HF_SRC/tests/fence/recipes/$1.bash"
    set +a
    recipe_start "${@:2}"
    recipe_reset
}

# start_server COMMAND...: run it until the end of the test; its pid is in $!.
start_server() {
    "$@" >>"$T/server.log" 2>&1 3>&- &
    servers+=($!)
}

# refused_if PATTERN COMMAND...: run COMMAND, and print its output. If it fails, that output goes
# to standard error instead, and the status is 80 if it matches the regular expression.
refused_if() {
    local pattern=$1 said
    shift
    if said=$("$@" 2>&1); then
        printf '%s\n' "$said"
        return 0
    fi
    printf '%s\n' "$said" >&2
    [[ $said =~ $pattern ]] || return 1
    return 80
}
export -f refused_if

# holder TOKEN SESSION COMMAND...: run COMMAND with this token and session in its environment.
holder() { LOCK_TOKEN=$1 LOCK_SESSION=$2 "${@:3}"; }

value_is() { expect 0 recipe_read && [ "$output" = "$1" ]; }

# Checks that claims and writes give the results in rules.tsv.
follows_the_rules() {
    each_row rules.tsv follows_rule
}
follows_rule() {
    local mark=$3 mark_session=${4#-} token=$6 session=${7#-} mode=$9 result=${10} wanted
    # The recipes have one key and no strict mode.
    [[ $mode != strict && $result != other-key ]] || return 0
    case $result in
    first | raised | same) wanted=0 ;;
    stale | other-session) wanted=80 ;;
    esac
    # A write must obey a mark that a claim has set, and a claim one that a write has set.
    recipe_reset &&
        { [ "$mark" = - ] || expect 0 holder "$mark" "$mark_session" recipe_claim; } &&
        expect $wanted holder "$token" "$session" recipe_write 1 &&
        recipe_reset &&
        { [ "$mark" = - ] || expect 0 holder "$mark" "$mark_session" recipe_write 1; } &&
        expect $wanted holder "$token" "$session" recipe_claim
}

# takes_only_tokens [PATTERN]: claims and writes give the results of tokens.tsv, for the texts
# that match the regular expression.
takes_only_tokens() {
    recipe_reset
    each_row tokens.tsv takes_only_token "${1-.*}"
}
takes_only_token() {
    local pattern=$1 result=$2 token=$3 wanted=80
    [[ $token =~ $pattern ]] || return 0
    [ "$result" = refuse ] || wanted=0
    expect $wanted holder "$token" a recipe_claim &&
        expect $wanted holder "$token" a recipe_write 1 &&
        { [ "$result" = refuse ] || recipe_reset; }
}

# Checks that after a newer holder's claim the older holder can neither write nor claim.
keeps_out_the_older_holder() {
    recipe_reset
    expect 0 holder 9 old recipe_write 1
    expect 0 holder 10 new recipe_claim
    [ "$output" = 1 ]
    expect 80 holder 9 old recipe_write 2
    expect 80 holder 9 old recipe_claim
    expect 80 holder '' '' recipe_write 2
    value_is 1
    expect 0 holder 10 new recipe_write 3
    value_is 3
}

# needs_its_claim RECIPE: no increment may be lost with the recipe's claim, and some must be
# lost if the holders use a plain read instead.
needs_its_claim() {
    use_recipe "$1"
    no_increment_is_lost recipe_claim 'recipe_write VALUE'
    recipe_reset
    an_increment_is_lost recipe_read 'recipe_write VALUE'
}
