# SPDX-License-Identifier: Apache-2.0
# Implements the functions of ../recipe.bash for the recipe "SQLite".

recipe_start() {
    command -v python3 >/dev/null || skip 'no Python here'
    snippet sqlite-columns >columns.sql
    snippet sqlite-claim >claim.sql
    snippet sqlite-write >write.sql
    query 'CREATE TABLE job (id INTEGER PRIMARY KEY, v TEXT)'
    query "$(<columns.sql)"
}

recipe_reset() { query "REPLACE INTO job (id, v) VALUES (1, '0')"; }
recipe_claim() { query "$(<claim.sql)" "=$LOCK_TOKEN" "=$LOCK_SESSION" =1; }
recipe_write() { query "$(<write.sql)" "=$LOCK_TOKEN" "=$LOCK_SESSION" "=$1" =1; }
recipe_read() { query 'SELECT v FROM job'; }

query() { "$python" -IS "$HF_SRC/tests/fence/recipes/sqlite.py" "$@"; }
