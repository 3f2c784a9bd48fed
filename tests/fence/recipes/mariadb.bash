# SPDX-License-Identifier: Apache-2.0
# Implements the functions of ../recipe.bash for the recipe "MySQL and MariaDB".
. "$HF_SRC/tests/fence/recipes/mariadb_server.bash"

recipe_start() {
    mariadb_start
    snippet mariadb-guard >guard.sql
    snippet mariadb-claim >claim.sql
    snippet mariadb-write >write.sql
    my <guard.sql
    # The printed UPDATE changes n. A trigger stores the test's value in the same statement.
    my -e 'CREATE TABLE stock (id int PRIMARY KEY, n int, v text);
        INSERT INTO stock VALUES (7, 0, NULL);
        CREATE TRIGGER store_value BEFORE UPDATE ON stock FOR EACH ROW SET NEW.v = @value'
}

recipe_reset() { my -e "DELETE FROM fence; SET @value = '0'; UPDATE stock SET n = 0"; }
recipe_claim() { as_job "$(<claim.sql) SELECT v FROM stock"; }
recipe_write() { as_job "SET @value = '$1'; $(<write.sql)"; }
recipe_read() { my -e 'SELECT v FROM stock'; }

as_job() {
    refused_if 'fence: ' my -e "SET @token = '$LOCK_TOKEN', @session_id = '$LOCK_SESSION'; $1"
}
