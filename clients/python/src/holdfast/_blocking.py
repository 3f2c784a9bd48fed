# SPDX-License-Identifier: Apache-2.0
"""The client for programs with threads."""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Any, Self, TypeVar, Unpack

from ._acquire import Leases
from ._base import (
    CLAIM,
    ELECTION_PAUSE,
    ERRORS_THAT_LAST,
    GUARD,
    READ_COMMITTED,
    BaseLock,
    LockOptions,
)
from ._core import Core
from ._errors import HoldfastError, Unavailable
from ._lease import Signals

T = TypeVar("T")


class Lock(BaseLock):
    """One key. `with` acquires it, and releases it with the outcome of the block.

    Python cannot interrupt the block when the lock is lost. Call `check` or `wait_lost` between
    its steps. Callbacks run in the thread of the client.
    """

    _fenced: threading.Event

    def acquire(self) -> None:
        """Raises Busy if others still hold the key at the end of the wait."""
        fenced = threading.Event()

        def on_fence() -> None:
            fenced.set()
            self._options.get("on_fence", lambda: None)()

        on_doubt = self._options.get("on_doubt", lambda _: None)
        acquisition, granted = self._begin_acquire(Signals(on_doubt, on_fence))
        self._fenced = fenced
        try:
            self._take(granted.result())
        except HoldfastError:
            raise
        except BaseException:  # such as KeyboardInterrupt
            self._core.submit(acquisition.abandon).result()
            raise
        finally:
            self._acquisition = None

    def cancel(self) -> None:
        """Makes an `acquire` that is waiting in another thread raise Cancelled."""
        if acquisition := self._acquisition:
            self._core.submit(acquisition.cancel).result()

    def release(self, status: int | None = None) -> None:
        """Releases the key; the work must have stopped.

        A status is recorded as the outcome for lockctl jobs, where 0 means success. Raises
        LockLost if the lock has not lasted until now, and Unavailable if no arbiter has
        answered within 10 s, so that the key may stay taken for a while.
        """
        self._begin_release(status).result()

    def wait_lost(self, timeout: float | None = None) -> bool:
        """Sleeps until the fence, or for so many seconds. True: the work must stop."""
        return not self.held or self._fenced.wait(timeout) or not self.held

    def __enter__(self) -> Self:
        self.acquire()
        return self

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        if self._hold is None or self._core.is_inherited:
            return
        # The work is done, and the key will be free. An error of the block matters most.
        with suppress(HoldfastError if error else Unavailable):
            self.release(1 if error else 0)

    def claim(self, connection: Any) -> None:
        """Raises the mark of the key in PostgreSQL, so that no older holder can write.

        Call it once, before the work reads anything. The connection is one of psycopg 3, to a
        database that lockfence pg init has prepared. Raises StaleToken if a newer holder has
        claimed the key.
        """
        self._check_claim(connection.info.transaction_status)
        with self._presenting() as parameters, connection.transaction():
            connection.execute(READ_COMMITTED)
            connection.execute(CLAIM, parameters)

    @contextmanager
    def transaction(self, connection: Any) -> Iterator[None]:
        """A transaction that raises StaleToken if a newer holder has claimed the key."""
        with self._presenting() as parameters, connection.transaction():
            connection.execute(GUARD, parameters)
            yield


class Session:
    """Holds many keys, and renews up to 500 of them with one request.

    It stays usable when locks are lost. If operators force a key of a fenced class, only that
    lock is lost. In an advisory class, all locks that are renewed with it are lost too.
    """

    def __init__(self, core: Core, lock_class: str, ttl: float | None) -> None:
        self._core, self._lock_class = core, lock_class
        self._leases = Leases(core, lock_class, ttl)

    def lock(self, key: str, **options: Unpack[LockOptions]) -> Lock:
        return Lock(self._core, self._leases, key, self._lock_class, None, options)


class Client:
    """Talks to the arbiters of one installation. A program needs one, for all its threads.

    On an enrolled host it needs no argument. `store` is "unix:PATH" or "https://HOST:PORT,...";
    the default is $HOLDFAST_STORE, or else what the file `config` says. The default for that is
    $HOLDFAST_CONFIG, or else /etc/holdfast/holdfast.yaml.
    """

    def __init__(
        self, store: str | None = None, *, config: str | os.PathLike[str] | None = None
    ) -> None:
        self._core = Core(store, config)

    def lock(
        self,
        key: str,
        *,
        lock_class: str = "default",
        ttl: float | None = None,
        **options: Unpack[LockOptions],
    ) -> Lock:
        """A lock with a session of its own. The default `ttl` is that of the class."""
        return Lock(self._core, None, key, lock_class, ttl, options)

    def session(self, *, lock_class: str = "default", ttl: float | None = None) -> Session:
        return Session(self._core, lock_class, ttl)

    def lead(
        self,
        key: str,
        leader: Callable[[Lock], T],
        *,
        lock_class: str = "default",
        ttl: float | None = None,
    ) -> T:
        """Takes part in the election of a leader, and runs `leader` whenever it has the key.

        That function must return soon after the fence. If the lock was lost, this stands for
        election again; it also outlasts outages and freezes. It returns, or raises, what
        `leader` does while it still has the key.
        """
        while True:
            lock = self.lock(key, lock_class=lock_class, ttl=ttl)
            is_leading = False
            try:
                with lock:
                    try:
                        return leader(lock)
                    finally:
                        is_leading = lock.held
            except HoldfastError as error:
                if is_leading or isinstance(error, ERRORS_THAT_LAST):
                    raise
            time.sleep(ELECTION_PAUSE)

    def close(self) -> None:
        """Ends all waits. Locks that are still held are fenced, and left to expire."""
        self._core.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
