# SPDX-License-Identifier: Apache-2.0
"""Runs a script with asyncpg. README.md describes the lines of a script."""
import asyncio
import os
import subprocess
import sys

import asyncpg

GRANT = [os.environ[name] for name in ("LOCK_KEY", "LOCK_TOKEN", "LOCK_SESSION")]


async def run(lines):
    connection = await asyncpg.connect()
    n = None
    for line in lines:
        line = line.strip().replace(":n", str(n))
        if line.startswith("\\!"):
            subprocess.run(line[2:], shell=True, check=True)
        elif line.endswith("\\gset"):
            n = await connection.fetchval(line.removesuffix("\\gset"))
        else:
            await connection.execute(line, *(GRANT if "$1" in line else []))
    await connection.close()


with open(sys.argv[1]) as script:
    try:
        asyncio.run(run(script))
    except asyncpg.PostgresError as error:
        sys.exit(f"{error.sqlstate} {error}")
