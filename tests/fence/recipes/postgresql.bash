# SPDX-License-Identifier: Apache-2.0
# Implements the functions of ../recipe.bash for the recipe "Guard a row without functions
# or triggers".

recipe_start() {
    pg_bin >/dev/null || skip 'no PostgreSQL server here'
    pg_start
    # Debian's psql in /usr/bin is a wrapper, which starts slowly.
    PATH=$PG_BIN:$PATH
    snippet postgresql-columns >columns.sql
    snippet postgresql-row-claim >claim.sql
    snippet postgresql-write >write.sql
    sql -c 'CREATE TABLE job (id int PRIMARY KEY, v text)' -c 'INSERT INTO job VALUES (1)' \
        -f columns.sql
}

recipe_reset() { sql -c "UPDATE job SET v = '0', fence = DEFAULT, fence_session = DEFAULT"; }
recipe_claim() { change_row claim.sql "EXECUTE claim ($(token_and_session), 1)"; }
recipe_write() { change_row write.sql "EXECUTE fenced ($(token_and_session), '$1', 1)"; }
recipe_read() { psql -XqAt -c 'SELECT v FROM job'; }

# A missing token is NULL.
token_and_session() { echo "nullif('$LOCK_TOKEN', '')::bigint, '$LOCK_SESSION'"; }

# change_row FILE STATEMENT: print what the statement returns. A statement that changes no
# row counts as refused by the fence.
change_row() {
    local said
    said=$(refused_if 'out of range for type bigint' \
        psql -XqAt -v ON_ERROR_STOP=1 -f "$1" -c "$2" -c '\echo :ROW_COUNT') || return
    [ "${said##*$'\n'}" = 1 ] || return 80
    printf '%s\n' "${said%$'\n'1}"
}
