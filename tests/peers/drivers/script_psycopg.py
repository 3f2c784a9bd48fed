# SPDX-License-Identifier: Apache-2.0
"""Runs a script with a pool of psycopg 3. README.md describes the lines of a script."""
import os
import subprocess
import sys

import psycopg
from psycopg_pool import ConnectionPool

GRANT = [os.environ[name] for name in ("LOCK_KEY", "LOCK_TOKEN", "LOCK_SESSION")]


def run(pool, lines):
    connection = n = None
    for line in lines:
        line = line.strip().replace(":n", str(n))
        if line.startswith("\\!"):
            subprocess.run(line[2:], shell=True, check=True)
            continue
        # The pool hands out its connections in turn.
        connection = connection or pool.getconn()
        cursor = connection.execute(line.removesuffix("\\gset"), GRANT if "$1" in line else None)
        if line.endswith("\\gset"):
            (n,) = cursor.fetchone()
        if connection.info.transaction_status == psycopg.pq.TransactionStatus.IDLE:
            pool.putconn(connection)
            connection = None


settings = {"autocommit": True, "cursor_factory": psycopg.RawCursor}
with ConnectionPool(min_size=3, kwargs=settings) as pool, open(sys.argv[1]) as script:
    pool.wait()
    try:
        run(pool, script)
    except psycopg.Error as error:
        sys.exit(f"{error.sqlstate} {error}")
