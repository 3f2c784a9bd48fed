# SPDX-License-Identifier: Apache-2.0
# Implements the functions of ../recipe.bash for the recipe "Guard a row without a
# procedure", in SQLite.
. "$HF_SRC/tests/fence/recipes/sqlite.bash"

recipe_start() {
    command -v python3 >/dev/null || skip 'no Python here'
    snippet row-claim >claim.sql
    snippet row-write >write.sql
    query "CREATE TABLE job (id INTEGER PRIMARY KEY, v TEXT, fence INTEGER NOT NULL DEFAULT 0,
        fence_session TEXT NOT NULL DEFAULT '', fence_writes INTEGER NOT NULL DEFAULT 0)"
}

recipe_claim() { change_row claim.sql && recipe_read; }
recipe_write() { change_row write.sql "value=$1"; }

# change_row FILE [PARAMETER]: the recipe asks for an integer, so a missing token is 0.
change_row() { query "$(<"$1")" "token=${LOCK_TOKEN:-0}" "session=$LOCK_SESSION" id=1 "${@:2}"; }
