# SPDX-License-Identifier: Apache-2.0
# Starts a MariaDB server with the database t, for the recipes that need one.

mariadb_start() {
    local as=()
    command -v mariadbd >/dev/null && command -v mariadb-install-db >/dev/null ||
        skip 'no MariaDB here'
    # mariadbd refuses to run as root.
    if [ "$(id -u)" = 0 ]; then
        chown nobody "$T"
        as=(setpriv --reuid=nobody --regid=nogroup --clear-groups)
    fi
    "${as[@]}" mariadb-install-db --no-defaults --datadir="$T/data" \
        --auth-root-authentication-method=normal --skip-test-db >"$T/install" 2>&1 3>&-
    start_server "${as[@]}" mariadbd --no-defaults --datadir="$T/data" --socket="$T/socket" \
        --skip-networking --innodb-flush-log-at-trx-commit=0 --innodb-buffer-pool-size=16M
    wait_for mariadb --no-defaults --socket=socket -u root -e 'CREATE DATABASE t' 2>/dev/null
}

# Runs the MariaDB client, which stops at the first error.
my() { mariadb --no-defaults --socket=socket -u root -N -B -D t "$@"; }
