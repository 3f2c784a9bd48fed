# SPDX-License-Identifier: Apache-2.0
# Implements the functions of ../recipe.bash for the recipe "Guard a row without a
# procedure", in MariaDB.
. "$HF_SRC/tests/fence/recipes/mariadb_server.bash"

recipe_start() {
    mariadb_start
    snippet row-claim >claim.sql
    snippet row-write >write.sql
    my -e "CREATE TABLE job (id int PRIMARY KEY, v text, fence bigint NOT NULL DEFAULT 0,
        fence_session varchar(128) NOT NULL DEFAULT '', fence_writes bigint NOT NULL DEFAULT 0)"
}

recipe_reset() { my -e "REPLACE INTO job (id, v) VALUES (1, '0')"; }
recipe_claim() { change_row claim.sql && recipe_read; }
recipe_write() { change_row write.sql "$1"; }
recipe_read() { my -e 'SELECT v FROM job'; }

# change_row FILE [VALUE]: bind the parameters as a driver would. A missing token is NULL.
change_row() {
    local statement count
    statement=$(<"$1")
    statement=${statement//:token/${LOCK_TOKEN:-NULL}}
    statement=${statement//:session/\'$LOCK_SESSION\'}
    statement=${statement//:value/\'${2-}\'}
    statement=${statement//:id/1}
    count=$(my -e "$statement SELECT ROW_COUNT()") || return
    [ "$count" = 1 ] || return 80
}
