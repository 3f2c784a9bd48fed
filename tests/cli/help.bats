#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# --help and --help-all of every program and subcommand.

# Prints each program and each of its subcommands, one per line.
invocations() {
    local program
    for program in lockrun lockctl lockfence lockaudit arbiter; do
        echo "$program"
        "$program" --dump=mdoc | sed -n "/^\.It Cm /{s/ Ar .*//; s/^\.It Cm/$program/p}"
    done
    printf 'arbiter %s\n' enroll bootstrap join
}

@test "every --help fits on 24 lines of 80 columns, and ends by naming --help-all and the manual" {
    invocations >"$BATS_TEST_TMPDIR/all"
    grep -qx 'lockctl report risk' "$BATS_TEST_TMPDIR/all"
    while read -r words; do
        echo "$words"
        help=$($words --help)
        [ "$(wc -l <<<"$help")" -le 24 ]
        [ "$(wc -L <<<"$help")" -le 80 ]
        [[ ${help##*$'\n'} == *"--help-all and ${words%% *}("[18]")." ]]
    done <"$BATS_TEST_TMPDIR/all"
}

@test "--help-all has every option that the manual has" {
    for program in lockrun lockctl lockfence lockaudit arbiter; do
        help=$(invocations | grep "^$program" | while read -r words; do $words --help-all; done)
        options=$("$program" --dump=mdoc | grep -o 'Fl -[a-z0-9-]*' | sed 's/Fl /-/' | sort -u)
        [ -n "$options" ]
        for option in $options; do
            grep -qE -- "^  +(-[^ ]*, )*$option([ ,]|\$)" <<<"$help" ||
                { echo "$program lacks $option"; false; }
        done
    done
}
