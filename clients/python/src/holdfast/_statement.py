# SPDX-License-Identifier: Apache-2.0
"""Tells whether a `with` statement is still running.

An exception from a signal handler can be raised at the very start of `__exit__`, before any `try`
takes effect. The key would then be renewed for ever. But a `with` statement looks up `__exit__`
before it calls `__enter__`, and keeps the result until it ends, in whatever way. So each lookup
returns a new object, and a weak reference to that object dies with the statement.
"""

import threading
import weakref
from collections.abc import Callable
from functools import partial

Statement = Callable[[], object]
"""A weak reference that returns None once the statement has ended."""

_last_lookup = threading.local()


class WatchedExit:
    """A decorator for `__exit__`."""

    def __init__(self, method: Callable[..., None]) -> None:
        self._method = method

    def __get__(self, manager: object, kind: object = None) -> Callable[..., None]:
        if manager is None:
            return self._method
        bound = partial(self._method, manager)
        _last_lookup.found = id(manager), weakref.ref(bound)
        return bound


def entering_statement(manager: object) -> Statement | None:
    """Returns the statement that is calling `manager.__enter__`.

    Returns None if that method was called in another way, for example by an ExitStack.
    """
    statement: Statement
    manager_id, statement = vars(_last_lookup).pop("found", (None, None))
    # No variable may refer to the object itself, because a traceback would keep it alive.
    return statement if manager_id == id(manager) and statement() else None
