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
from ._errors import Closed, HoldfastError, Unavailable
from ._lease import Signals

T = TypeVar("T")


class Lock(BaseLock):
    """A lock on one key. `with` acquires it, and releases it with the outcome of the block.

    Python cannot interrupt the block when the lock is lost, so call `check` or `wait_lost` between
    the steps of the work. The callbacks `on_doubt` and `on_fence` run in the client's thread.
    Their exceptions are only logged, even SystemExit; to end the program there, use `os._exit`.
    """

    _fenced: threading.Event

    def acquire(self) -> None:
        """Waits for the key. Raises Busy if others still hold it at the end of the wait.

        Raises Unavailable if no arbiter answers for 10 s before the wait has begun. During the
        wait it keeps trying.
        """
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
            with suppress(Closed):
                self._core.submit(acquisition.abandon).result()
            raise
        finally:
            self._acquisition = None

    def cancel(self) -> None:
        """Makes an `acquire` that is waiting in another thread raise Cancelled."""
        if acquisition := self._acquisition:
            with suppress(Closed):
                self._core.submit(acquisition.cancel).result()

    def release(self, status: int | None = None) -> None:
        """Releases the key; the work must have stopped.

        If `status` is given, it is recorded as the outcome for lockctl jobs, where 0 means
        success. Raises LockLost if the lock was lost before this call. Raises Unavailable if no
        arbiter has answered within 10 s; the key may then stay taken for a while.
        """
        released = self._begin_release(status)
        self._fenced.set()  # wakes wait_lost in other threads
        released.result()

    def wait_lost(self, timeout: float | None = None) -> bool:
        """Sleeps until the lock is lost or released, but for at most `timeout` seconds.

        Returns True if the key is no longer held, so that the work must stop.
        """
        return not self.held or self._fenced.wait(timeout) or not self.held

    def __enter__(self) -> Self:
        self.acquire()
        return self

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        if self._hold is None or self._core.is_inherited:
            return
        # Ignore an error of the release if the "with" block has raised its own. Also ignore
        # it if it only says that no arbiter answered: the work was still done under the
        # lock, and the key will become free later.
        with suppress(HoldfastError if error else Unavailable):
            self.release(1 if error else 0)

    def claim(self, connection: Any) -> None:
        """Records the lock's token in PostgreSQL, which then refuses writes of earlier holders.

        Call it once, before the work reads anything. `connection` is a psycopg 3 connection to a
        database that lockfence pg init has prepared. Raises StaleToken if a newer holder has
        already claimed the key.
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

    It can acquire keys again after locks were lost. If operators force the release of a key whose
    class has "enforcement: fenced", only that lock is lost. In other classes, all locks that are
    renewed together with that key are lost too.
    """

    def __init__(self, core: Core, lock_class: str, ttl: float | None) -> None:
        self._core, self._lock_class = core, lock_class
        self._leases = Leases(core, lock_class, ttl)

    def lock(self, key: str, **options: Unpack[LockOptions]) -> Lock:
        """Returns a lock in this session, not yet acquired. `Client.lock` lists the options."""
        return Lock(self._core, self._leases, key, self._lock_class, None, options)


class Client:
    """Talks to the arbiters of one installation. All threads of a program can share one Client.

    On an enrolled host it needs no argument. `store` is "unix:PATH" or "https://HOST:PORT,...";
    the default is $HOLDFAST_STORE, or else the setting in the file `config`. The default for
    `config` is $HOLDFAST_CONFIG, or else /etc/holdfast/holdfast.yaml.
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
        """Returns a lock with a session of its own, not yet acquired.

        Times are in seconds. `ttl` is how long the lease lasts without a renewal; the default is
        set by the class. The options, which `LockOptions` describes in full, are:

        - timeout: how long to wait while others hold the key; 0 tries once.
        - shared: other shared holders may have the key at the same time.
        - min_hold: the key stays taken for this long, even if it is released.
        - note: a text that lockctl shows with the lock.
        - on_doubt(in_doubt): called when doubt begins or ends.
        - on_fence(): called when the work must stop.
        """
        return Lock(self._core, None, key, lock_class, ttl, options)

    def session(self, *, lock_class: str = "default", ttl: float | None = None) -> Session:
        """Returns a Session for many keys, which all have this class and this TTL."""
        return Session(self._core, lock_class, ttl)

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
                    finally:
                        is_leading = lock.held
            except HoldfastError as error:
                if is_leading or isinstance(error, ERRORS_THAT_LAST):
                    raise
            time.sleep(ELECTION_PAUSE)

    def close(self) -> None:
        """Ends all waits. Locks that are still held are lost; their keys are left to expire."""
        self._core.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
