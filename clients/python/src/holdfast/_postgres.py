# SPDX-License-Identifier: Apache-2.0
"""One interface to the connections of several PostgreSQL drivers and frameworks.

A framework is imported only when the program passes one of its connections.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from importlib import import_module
from typing import Any

from ._errors import Invalid, StaleToken

CLAIM = "SELECT holdfast.claim(%s, %s, %s)"
GUARD = "SELECT holdfast.guard(%s, %s, %s)"
READ_COMMITTED = "SET TRANSACTION ISOLATION LEVEL READ COMMITTED"


@dataclass(frozen=True)
class Database:
    """For an asynchronous connection, use the results with `async with` and `await`."""

    is_in_transaction: bool
    begin: Callable[[], Any]
    execute: Callable[[str, tuple[str, ...]], Any]

    def own_transaction(self) -> Any:
        """Returns a context manager for a transaction that is committed when it ends."""
        if self.is_in_transaction:
            raise Invalid(
                "the connection is already in a transaction, which even a SELECT may begin, so "
                "nothing would be committed here; commit or roll back first"
            )
        return self.begin()


def _is(connection: object, package: str, *names: str) -> bool:
    return any(
        kind.__module__.partition(".")[0] == package and kind.__name__ in names
        for kind in type(connection).__mro__
    )


def _execute_with_cursor(connection: Any, statement: str, values: tuple[str, ...]) -> None:
    with connection.cursor() as cursor:
        cursor.execute(statement, values)


def _psycopg(connection: Any) -> Database:
    is_open = bool(connection.info.transaction_status)
    return Database(is_open, connection.transaction, connection.execute)


def _psycopg2(connection: Any) -> Database:
    is_open = bool(connection.info.transaction_status)
    return Database(is_open, lambda: connection, partial(_execute_with_cursor, connection))


def _django(connection: Any) -> Database:
    # Autocommit is off inside `atomic`, and whenever `atomic` would only make a savepoint.
    return Database(
        not connection.get_autocommit(),
        partial(import_module("django.db.transaction").atomic, using=connection.alias),
        partial(_execute_with_cursor, connection),
    )


def _sqlalchemy(connection: Any) -> Database:
    def execute(statement: str, values: tuple[str, ...]) -> Any:
        named = {f"value{number}": value for number, value in enumerate(values)}
        text = import_module("sqlalchemy").text(statement % tuple(f":{name}" for name in named))
        return connection.execute(text, named)

    # A session that is bound to a connection joins that connection's transaction.
    bind: Any = getattr(connection, "bind", None)
    has_joined = hasattr(bind, "in_transaction") and bind.in_transaction()
    return Database(connection.in_transaction() or has_joined, connection.begin, execute)


def _asyncpg(connection: Any) -> Database:
    def execute(statement: str, values: tuple[str, ...]) -> Any:
        numbered = statement % tuple(f"${number + 1}" for number in range(len(values)))
        return connection.execute(numbered, *values)

    return Database(connection.is_in_transaction(), connection.transaction, execute)


def blocking_database(connection: Any) -> Database:
    if _is(connection, "psycopg", "Connection"):
        return _psycopg(connection)
    if _is(connection, "psycopg2", "connection"):
        return _psycopg2(connection)
    if _is(connection, "django", "ConnectionProxy", "BaseDatabaseWrapper"):
        return _django(connection)
    if _is(connection, "sqlalchemy", "Connection", "Session"):
        return _sqlalchemy(connection)
    if _is(connection, "sqlalchemy", "scoped_session"):
        return _sqlalchemy(connection())
    raise TypeError(
        "a Lock needs a blocking connection of psycopg 2 or 3, Django or SQLAlchemy, or a "
        f"Session of SQLAlchemy, not {type(connection)}"
    )


def async_database(connection: Any) -> Database:
    if _is(connection, "psycopg", "AsyncConnection"):
        return _psycopg(connection)
    if _is(connection, "asyncpg", "Connection", "PoolConnectionProxy"):
        return _asyncpg(connection)
    if _is(connection, "sqlalchemy", "AsyncConnection", "AsyncSession"):
        return _sqlalchemy(connection)
    raise TypeError(
        "an AsyncLock needs a connection of asyncpg, an AsyncConnection of psycopg 3 or "
        f"SQLAlchemy, or an AsyncSession of SQLAlchemy, not {type(connection)}"
    )


@contextmanager
def reporting_stale_token() -> Iterator[None]:
    """Turns the fence's refusal into StaleToken."""
    try:
        yield
    except Exception as error:
        for each in error, error.__cause__:  # a framework wraps the error of its driver
            if "LK001" in (getattr(each, "sqlstate", None), getattr(each, "pgcode", None)):
                raise StaleToken(str(each)) from error
        raise
