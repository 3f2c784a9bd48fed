# SPDX-License-Identifier: Apache-2.0
"""The fence helpers with each kind of connection (L50, L59).

The variables PGHOST, PGUSER and PGDATABASE must name a scratch database and its superuser.
"""

import os
import secrets
import subprocess
import unittest
from collections.abc import Callable
from importlib import import_module
from typing import Any

import holdfast
from holdfast.testing import FakeArbiter


def psql(statement: str) -> str:
    return subprocess.check_output(["psql", "-XAtqc", statement], text=True).strip()


class Drivers(unittest.IsolatedAsyncioTestCase):
    def setUp(self) -> None:
        self.table = f"t{secrets.token_hex(8)}"
        self.key, self.write = f"t/n/{self.table}", f"UPDATE {self.table} SET n = n + 1"
        psql(f"CREATE TABLE {self.table} AS SELECT 0 n")
        self.addCleanup(psql, f"DROP TABLE {self.table}")
        init = ["lockfence", "pg", "init", "--key", self.key, self.table]
        subprocess.run(init, check=True, capture_output=True)
        self.arbiter = self.enterContext(FakeArbiter())

    def overtake(self, token: int) -> None:
        """Checks that exactly one write was committed, and claims the key with a newer token."""
        self.assertEqual(psql(f"TABLE {self.table}"), "1")
        psql(f"SELECT holdfast.claim('{self.key}', '{token + 1}', '')")

    def check(self, db: Any, execute: Callable[[str], Any], begin: Callable[[], Any]) -> None:
        with self.arbiter.client().lock(self.key) as lock:
            lock.claim(db)
            with lock.transaction(db):
                execute(self.write)
            with self.assertRaises(KeyError), lock.transaction(db):
                execute(self.write)
                raise KeyError
            self.overtake(lock.token)
            self.assertRaises(holdfast.StaleToken, lock.claim, db)
            with self.assertRaises(holdfast.StaleToken), lock.transaction(db):
                pass
            with begin():
                execute("SELECT 1")
                self.assertRaises(holdfast.Invalid, lock.claim, db)
                with self.assertRaises(holdfast.Invalid), lock.transaction(db):
                    pass

    async def check_async(
        self, db: Any, execute: Callable[[str], Any], begin: Callable[[], Any]
    ) -> None:
        async with self.arbiter.async_client().lock(self.key) as lock:
            await lock.claim(db)
            async with lock.transaction(db):
                await execute(self.write)
            self.overtake(lock.token)
            with self.assertRaises(holdfast.StaleToken):
                async with lock.transaction(db):
                    pass
            with self.assertRaises(holdfast.Invalid):
                async with begin(), lock.transaction(db):
                    pass

    def engine(self, driver: str) -> Any:
        engine = import_module("sqlalchemy").create_engine(f"postgresql+{driver}://")
        self.addCleanup(engine.dispose)
        return engine

    def test_psycopg(self) -> None:
        db = import_module("psycopg").connect()
        self.addCleanup(db.close)
        self.check(db, db.execute, lambda: db)

    def test_psycopg2(self) -> None:
        db = import_module("psycopg2").connect("")
        self.addCleanup(db.close)
        db.autocommit = True
        self.check(db, db.cursor().execute, lambda: db)

    def test_sqlalchemy_connection(self) -> None:
        with self.engine("psycopg2").connect() as db:
            self.check(db, db.exec_driver_sql, db.begin)

    def test_sqlalchemy_session(self) -> None:
        orm = import_module("sqlalchemy.orm")
        db = orm.scoped_session(orm.sessionmaker(self.engine("psycopg")))
        self.check(db, lambda text: db.connection().exec_driver_sql(text), db.begin)

    def test_sqlalchemy_session_on_a_connection(self) -> None:
        with self.engine("psycopg").connect() as connection:
            db = import_module("sqlalchemy.orm").Session(connection)
            self.check(db, connection.exec_driver_sql, connection.begin)

    def test_django(self) -> None:
        default = {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}
        import_module("django.conf").settings.configure(DATABASES={"default": default})
        import_module("django").setup()
        db = import_module("django.db").connection
        self.addCleanup(db.close)
        self.check(db, db.cursor().execute, import_module("django.db.transaction").atomic)

    async def test_async_psycopg(self) -> None:
        async with await import_module("psycopg").AsyncConnection.connect() as db:
            await self.check_async(db, db.execute, db.transaction)

    async def test_asyncpg(self) -> None:
        async with import_module("asyncpg").create_pool(min_size=1) as pool, pool.acquire() as db:
            await self.check_async(db, db.execute, db.transaction)

    async def test_async_sqlalchemy(self) -> None:
        extension, text = import_module("sqlalchemy.ext.asyncio"), import_module("sqlalchemy").text
        engine = extension.create_async_engine("postgresql+asyncpg://")
        self.addAsyncCleanup(engine.dispose)
        async with extension.AsyncSession(engine) as db:
            await self.check_async(db, lambda statement: db.execute(text(statement)), db.begin)

    def test_anything_else_is_told_what_is_needed(self) -> None:
        with self.arbiter.client().lock(self.key) as lock:
            self.assertRaisesRegex(TypeError, "needs", lock.claim, self.engine("psycopg"))
