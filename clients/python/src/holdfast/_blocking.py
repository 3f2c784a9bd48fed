# SPDX-License-Identifier: Apache-2.0
"""The client for programs with threads."""

from __future__ import annotations

import functools
import inspect
import os
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Any, ParamSpec, Self, TypeVar, Unpack

from ._base import (
    ELECTION_PAUSE,
    ERRORS_THAT_LAST,
    BaseLock,
    BaseSession,
    LockOptions,
    ask_for_holders,
    lost_if_closed,
    refuse_deferred,
)
from ._errors import Busy, Closed, Holder, HoldfastError, Unavailable
from ._lease import Signals
from ._log import logger
from ._postgres import CLAIM, GUARD, READ_COMMITTED, blocking_database, reporting_stale_token
from ._runtime import Runtime
from ._statement import WatchedExit, entering_statement
from ._use import Use, outcome_of_block

P = ParamSpec("P")
T = TypeVar("T")


class Lock(BaseLock):
    """A lock on one key. `with` acquires it, and releases it when the block ends.

    `with` raises Busy if the timeout passes, and LockLost at its end if the lock was lost. Threads
    that share a Lock take turns, even in shared mode. It is not reentrant.

    Python cannot interrupt the block when the lock is lost, so call `check` or `wait_lost` between
    the steps of the work. The callbacks `on_doubt` and `on_fence` run in the client's thread.
    Their exceptions are only logged, even SystemExit; to end the program there, use `os._exit`.
    """

    def acquire(self, blocking: bool = True, timeout: float | None = None) -> bool:
        """Waits for the key. Returns False if others still hold it at the end of the wait.

        `blocking=False` tries once. `timeout` replaces the lock's own timeout; -1 means none.
        Raises Deadlock if the caller would wait for itself without a timeout.

        Raises Unavailable if no arbiter answers for 10 s before the wait has begun. During the
        wait it keeps trying.
        """
        try:
            self._acquire(self._new_use(threading.current_thread(), blocking, timeout))
        except Busy:
            return False
        return True

    def _acquire(self, use: Use) -> None:
        use.signals = Signals(
            self._options.get("on_doubt", lambda _: None),
            self._options.get("on_fence", lambda: None),
        )
        try:
            use.core.submit(use.acquire).wait()
        except HoldfastError:
            raise
        except BaseException:  # such as KeyboardInterrupt
            with suppress(Closed):
                use.core.submit(use.abandon).wait()
            raise

    def cancel(self) -> None:
        """Makes each `acquire` that is waiting in another thread raise Cancelled."""
        core, turns = self._runtime.started, self._turns.peek()
        if core is None:
            return

        async def cancel() -> None:
            for use in core.uses:
                if use.turns is turns:
                    use.cancel()

        with suppress(Closed):
            core.submit(cancel).wait()

    def release(self, status: int | None = None) -> None:
        """Releases the key; the work must have stopped.

        If `status` is given, it is recorded as the outcome for lockctl jobs, where 0 means
        success. Raises LockLost if the lock was lost before this call. Raises Unavailable if no
        arbiter has answered within 10 s; the key may then stay taken for a while.
        """
        with lost_if_closed():
            self._begin_release(status).wait()

    def wait_lost(self, timeout: float | None = None) -> bool:
        """Sleeps until the lock is lost or released, but for at most `timeout` seconds.

        Returns True if the key is no longer held, so that the work must stop.
        """
        use = self._use
        if use is None or not self.held:
            return True
        use.over.wait(timeout)
        return use.over.is_set or not self.held

    def __call__(self, function: Callable[P, T]) -> Callable[P, T]:
        """As a decorator, runs each call of the function inside `with` on this lock."""
        if (
            inspect.iscoroutinefunction(function)
            or inspect.isgeneratorfunction(function)
            or inspect.isasyncgenfunction(function)
        ):
            raise TypeError(
                f"the body of {function!r} would run after the release; take the lock inside it"
            )

        @functools.wraps(function)
        def locked(*arguments: P.args, **keywords: P.kwargs) -> T:
            with self:
                return refuse_deferred(function, function(*arguments, **keywords))

        return locked

    def __enter__(self) -> Self:
        statement = entering_statement(self)
        use = self._new_use(threading.current_thread())
        use.is_block, use.statement = True, statement
        self._acquire(use)
        return self

    @WatchedExit
    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        use = self._use
        if use is None:  # in a child of fork
            return
        # Ignore an error of the release if the "with" block has raised its own. Also ignore
        # it if it only says that no arbiter answered: the work was still done under the
        # lock, and the key will become free later.
        with suppress(HoldfastError if error else Unavailable), lost_if_closed():
            use.core.submit(functools.partial(use.end_block, outcome_of_block(error))).wait()

    def claim(self, connection: Any) -> None:
        """Records the lock's token in PostgreSQL, which then refuses writes of earlier holders.

        Call it once, before the work reads anything. `connection` is a connection of psycopg 2 or
        3, Django or SQLAlchemy, or a Session of SQLAlchemy, to a database that lockfence pg init
        has prepared. Raises StaleToken if a newer holder has already claimed the key, and Invalid
        if the connection is in a transaction.
        """
        database, values = blocking_database(connection), self._claim_values()
        with reporting_stale_token(), database.own_transaction():
            database.execute(READ_COMMITTED, ())
            database.execute(CLAIM, values)

    @contextmanager
    def transaction(self, connection: Any) -> Iterator[None]:
        """A transaction that raises StaleToken if a newer holder has claimed the key.

        It is committed when the block ends. Raises Invalid if the connection is already in a
        transaction.
        """
        database, values = blocking_database(connection), self._guard_values()
        with reporting_stale_token(), database.own_transaction():
            database.execute(GUARD, values)
            yield


class Session(BaseSession):
    """Holds many keys, and renews up to 500 of them with one request.

    It can acquire keys again after locks were lost. If operators force the release of a key whose
    class has "enforcement: fenced", only that lock is lost. In other classes, all locks that are
    renewed together with that key are lost too.
    """

    def lock(self, key: str, **options: Unpack[LockOptions]) -> Lock:
        """Returns a lock in this session, not yet acquired. `Client.lock` lists the options."""
        return Lock(self._runtime, self, key, self._lock_class, None, options)


class Client:
    """Talks to the arbiters of one installation. All threads of a program can share one Client.

    A child of fork can go on using it, but holds none of its parent's locks.

    On an enrolled host it needs no argument. `store` is "unix:PATH" or "https://HOST:PORT,...";
    the default is $HOLDFAST_STORE, or else the setting in the file `config`. The default for
    `config` is $HOLDFAST_CONFIG, or else /etc/holdfast/holdfast.yaml.
    """

    def __init__(
        self, store: str | None = None, *, config: str | os.PathLike[str] | None = None
    ) -> None:
        self._runtime = Runtime.configured(store, config)

    def lock(
        self,
        key: str,
        *,
        lock_class: str = "default",
        ttl: float | None = None,
        **options: Unpack[LockOptions],
    ) -> Lock:
        """Returns a lock with a session of its own, not yet acquired.

        Times are in seconds. `ttl` is how long the lease lasts without a renewal; the default is
        set by the class. The options, which `LockOptions` describes in full, are:

        - timeout: how long to wait while others hold the key; 0 tries once.
        - shared: other shared holders may have the key at the same time.
        - note: a text that lockctl shows with the lock.
        - once_per: run at most once in each period, such as "day", on whichever host asks first.
        - until_success: only a success uses up that period.
        - on_doubt(in_doubt): called when doubt begins or ends.
        - on_fence(): called when the work must stop.
        """
        return Lock(self._runtime, None, key, lock_class, ttl, options)

    def session(self, *, lock_class: str = "default", ttl: float | None = None) -> Session:
        """Returns a Session for many keys, which all have this class and this TTL."""
        return Session(self._runtime, lock_class, ttl)

    def holders(self, key: str) -> list[Holder]:
        """Returns who holds the key. That may change at any time, so it is only for display."""
        return ask_for_holders(self._runtime, key).wait()

    def lead(
        self,
        key: str,
        leader: Callable[[Lock], T],
        *,
        lock_class: str = "default",
        ttl: float | None = None,
    ) -> T:
        """Takes part in the election of a leader, and calls `leader` whenever it gets the key.

        `leader` must return soon after the lock is lost; `lead` then waits for the key again. It
        also keeps trying while no arbiter answers or the key is frozen. If `leader` returns or
        raises while the key is still held, `lead` releases the key and passes that result on. An
        exception that is not a HoldfastError is always passed on.
        """
        while True:
            lock = self.lock(key, lock_class=lock_class, ttl=ttl)
            is_leading = False
            try:
                with lock:
                    try:
                        return leader(lock)
                    except HoldfastError:
                        is_leading = lock.held
                        raise
            except HoldfastError as error:
                if is_leading or isinstance(error, ERRORS_THAT_LAST):
                    raise
                logger.warning("not the leader of %s, trying again: %s", lock.key, error)
            time.sleep(ELECTION_PAUSE)

    def close(self) -> None:
        """Ends all waits, and releases the locks that this thread has got from `acquire`.

        It also releases those of threads that have ended. Other locks may still have work running,
        so they are lost, and their keys are left to expire.
        """
        self._runtime.close(threading.current_thread())

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
