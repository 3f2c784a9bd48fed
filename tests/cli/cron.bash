# SPDX-License-Identifier: Apache-2.0
# Runs lines of examples/*.crontab like cron. Sourced; $D is the directory of the test.

# as_cron CRONTAB WORD [NAME=VALUE...]: run the only line of that crontab that contains
# WORD, with sh, in the root directory, and with empty input. The environment has only
# the variables of the crontab and the given values.
as_cron() {
    local file=$HF_SRC/examples/$1 word=$2 line given=() command=
    shift 2
    while IFS= read -r line; do
        case $line in
        '#'* | '') ;;
        [A-Z]*=*) given+=("$line") ;;
        *"$word"*)
            [ -z "$command" ] || { echo "two lines have $word"; return 99; }
            command=$(cut -d ' ' -f 6- <<<"$line")
            ;;
        esac
    done <"$file"
    [ -n "$command" ] || { echo "no line has $word"; return 99; }
    (cd / && env -i HOME="$D" LOGNAME=nobody "${given[@]}" \
        EXAMPLES="$HF_SRC/examples" PATH="$PATH" HOLDFAST_STORE="${PLACE:-$D/store/db}" "$@" \
        /bin/sh -c "$command" </dev/null)
}
