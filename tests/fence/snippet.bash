# SPDX-License-Identifier: Apache-2.0
# Takes examples out of the documentation, so that tests run them as they are printed.
. "$HF_SRC/tests/lib/recipe.bash"

# snippet NAME: print the code block after <!-- snippet: NAME --> in docs/fencing.md.
snippet() {
    awk -v name="$1" '
        $0 == "<!-- snippet: " name " -->" { found = 1; next }
        found && /^```/ { if (inside) exit; inside = 1; next }
        inside' "$HF_SRC/docs/fencing.md" | grep '' || {
        echo "docs/fencing.md has no snippet $1" >&2
        return 1
    }
}

# own_command NAME SCRIPT: provide a command that an example leaves to its reader.
own_command() {
    mkdir -p bin
    printf '#!/bin/sh\n%s\n' "$2" >"bin/$1"
    chmod +x "bin/$1"
    PATH=$PWD/bin:$PATH
}

# with_own_srv FILE: run that example with the directory srv as its /srv. Needs root.
with_own_srv() { unshare --mount sh -ec 'mount --bind srv /srv; . "./$1"' sh "$1"; }
