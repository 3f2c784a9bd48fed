# SPDX-License-Identifier: Apache-2.0
# Helpers that run the lines of examples/*.crontab and the recipes of the manuals as cron
# would. $D must be the directory of the test.
. "$HF_SRC/tests/lib/recipe.bash"
. "$HF_SRC/tests/lib/period.bash"

# as_cron CRONTAB WORD [NAME=VALUE...]: run the only line of that crontab that contains
# WORD, with its SHELL, in the root directory, and with empty input. The environment has only
# the variables above the line and the given values.
as_cron() {
    local file=$HF_SRC/examples/$1 word=$2 line given=() command= shell=/bin/sh
    shift 2
    while IFS= read -r line; do
        case $line in
        '#'* | '') ;;
        SHELL=*/lockrun) [ -n "$command" ] || shell=$(type -P lockrun) ;;
        [A-Z]*=*) [ -n "$command" ] || given+=("$line") ;;
        *"$word"*)
            [ -z "$command" ] || { echo "two lines have $word"; return 99; }
            command=$(cut -d ' ' -f 6- <<<"$line")
            ;;
        esac
    done <"$file"
    [ -n "$command" ] || { echo "no line has $word"; return 99; }
    (cd / && env -i HOME="$D" LOGNAME=nobody "${given[@]}" \
        EXAMPLES="$HF_SRC/examples" PATH="$PATH" HOLDFAST_STORE="${PLACE:-$D/store/db}" "$@" \
        SHELL="$shell" "$shell" -c "$command" </dev/null)
}

# in_cron: run the script or all crontab lines on standard input, up to the first that fails.
# As under cron, the shell is /bin/sh, the environment is bare, the input is empty, and all
# output goes into one pipe. $D is the home directory, and has the folders that recipes name.
in_cron() {
    local script
    script=$(script_of_crontab) || return 99
    script=$(sed -E "s,/usr/local/bin,$D/bin,g; s,/(srv|etc)/,$D/\1/,g
        s,/run/holdfast-arbiter/socket,${HOLDFAST_STORE#unix:},g" <<<"$script")
    mkdir -p "$D/bin"
    # Link to the tools in PATH, not to those in HF_BUILD, which other users may be unable
    # to read; see tests/run.
    ln -sf "$(dirname "$(type -P lockctl)")"/lock{run,ctl,fence,audit} "$D/bin"
    (cd "$D" && env -i HOME="$D" LOGNAME=root SHELL=/bin/sh PATH="$D/bin:/usr/bin:/bin" \
        HOLDFAST_STORE="$HOLDFAST_STORE" HOLDFAST_RULES="$D/rules" \
        ${HOLDFAST_CONFIG:+HOLDFAST_CONFIG="$HOLDFAST_CONFIG"} \
        ${CRON_AS-} /bin/sh -ec "$script" </dev/null 2>&1 3>&-) | cat
    return "${PIPESTATUS[0]}"
}

# program PATH [LINE...]: create a script that appends its name to $D/ran, and then runs the
# LINEs.
program() {
    mkdir -p "$(dirname "$D/$1")"
    printf '%s\n' '#!/bin/sh' "echo ${1##*/} >>'$D/ran'" "${@:2}" >"$D/$1"
    chmod +x "$D/$1"
}

# have_run NAME...: check that exactly these jobs have run since the last call, in this
# order.
have_run() {
    local ran
    ran=$(cat "$D/ran" 2>/dev/null | xargs)
    rm -f "$D/ran"
    [ "$ran" = "$*" ] || { echo "these have run: $ran"; return 1; }
}
