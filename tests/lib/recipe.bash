# SPDX-License-Identifier: Apache-2.0
# Helpers that extract recipes from the documentation, so that tests run them as they are
# printed. A PAGE is a manual, such as lockrun.1, or the path of a Markdown file.

# recipes PAGE: print its literal blocks and lines, each with a form feed at its end.
recipes() {
    local file=$HF_SRC/man/$1
    [[ $1 != *.md ]] || file=$HF_SRC/$1
    awk '/^(\.Ed|```)/ && inside { inside = 0; printf "\f"; next }
        /^(\.Bd -literal|```)/ { inside = 1; next }
        /^\.Dl / { printf "%s\n\f", substr($0, 5) }
        inside' "$file" | sed 's/\\e/\\/g'
}

# recipe PAGE 'TEXT': print the first recipe that contains TEXT. Write both arguments out,
# as here: tests/cli/recipes.bats searches for these calls, to find recipes without a test.
recipe() {
    recipes "$1" | text=$2 awk 'BEGIN { RS = "\f" }
        !found && index($0, ENVIRON["text"]) { printf "%s", $0; found = 1 }
        END { exit !found }' || {
        echo "$1 has no recipe with: $2" >&2
        return 1
    }
}

# script_of_crontab: copy standard input, without the time fields and the user of crontab lines.
# Fails if the input is empty, or if such a line has an unescaped percent sign, at which
# cron would cut it. Below SHELL=/usr/bin/lockrun, each line is passed to lockrun as cron does.
script_of_crontab() {
    awk -v q="'" '/^SHELL=.*lockrun$/ { is_whole = 1; next }
        /^LOCKRUN_[A-Z]*=/ { sub(/=/, "=" q); print "export " $0 q; next }
        /^@/ { sub(/^[^ ]+/, "* * * * *") }
        /^[*0-9]/ { if (/[^\\]%/) exit 1; for (i = 0; i < 5; i++) sub(/^[^ ]+ +/, ""); sub(/^(root|shop) /, "") }
        is_whole && /^[^#]/ { gsub(q, q "\"" q "\"" q); $0 = "SHELL=lockrun lockrun -c " q $0 q }
        { print } END { if (!NR) exit 1 }'
}
