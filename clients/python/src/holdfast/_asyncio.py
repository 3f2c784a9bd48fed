# SPDX-License-Identifier: Apache-2.0
"""The client for programs with asyncio."""

from __future__ import annotations

import asyncio
import os
from collections.abc import AsyncIterator, Awaitable, Callable
from concurrent.futures import Future
from contextlib import asynccontextmanager, suppress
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
from ._errors import Closed, HoldfastError, LockLost, Unavailable
from ._lease import Signals

T = TypeVar("T")


async def _result(future: Future[T]) -> T:
    """Awaits work in the client's thread. Cancelling the caller does not cancel that work."""
    wrapped = asyncio.wrap_future(future)
    # After a cancellation nobody reads the exception, and asyncio would log that.
    wrapped.add_done_callback(lambda done: done.cancelled() or done.exception())
    return await asyncio.shield(wrapped)


class AsyncLock(BaseLock):
    """A lock on one key. `async with` acquires it, and releases it with the outcome of the block.

    When the lock is lost, the block is cancelled and `async with` raises LockLost, just as
    `asyncio.timeout` raises TimeoutError. Callbacks run in the event loop that acquired the lock.
    """

    _fenced: asyncio.Event
    _block: asyncio.Task[Any] | None = None  # the task that runs the block of `async with`
    _has_cancelled = False

    async def acquire(self) -> None:
        """Like `Lock.acquire`. To end the wait early, cancel the task."""
        loop, fenced = asyncio.get_running_loop(), asyncio.Event()
        on_doubt = self._options.get("on_doubt", lambda _: None)
        acquisition, granted = self._begin_acquire(
            Signals(
                lambda in_doubt: loop.call_soon_threadsafe(on_doubt, in_doubt),
                lambda: loop.call_soon_threadsafe(self._on_fence, fenced),
            )
        )
        self._fenced = fenced
        try:
            self._take(await _result(granted))
        except asyncio.CancelledError:
            with suppress(Closed):
                await _result(self._core.submit(acquisition.abandon))
            raise
        finally:
            self._acquisition = None

    def _on_fence(self, fenced: asyncio.Event) -> None:
        if fenced is not self._fenced or not (self._hold or self._acquisition):
            return  # it was released meanwhile
        fenced.set()
        if self._block:
            self._has_cancelled = self._block.cancel()
        self._options.get("on_fence", lambda: None)()

    async def release(self, status: int | None = None) -> None:
        """Like `Lock.release`."""
        self._block = None
        released = self._begin_release(status)
        self._fenced.set()  # wakes wait_lost in other tasks
        await _result(released)

    async def wait_lost(self) -> None:
        """Returns when the lock is lost or released."""
        if self.held:
            await self._fenced.wait()

    async def __aenter__(self) -> Self:
        await self.acquire()
        if self._fenced.is_set():  # already lost, so the release raises LockLost
            await self.release()
        self._block, self._has_cancelled = asyncio.current_task(), False
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        task = asyncio.current_task()
        assert task
        # This client may have cancelled the task because the lock was lost. Undo that
        # cancellation. If other code has cancelled the task too, CancelledError must
        # propagate instead of LockLost.
        is_only_fence = self._has_cancelled and task.uncancel() == 0
        if self._hold is None or self._core.is_inherited:
            return
        try:
            await self.release(1 if error else 0)
        except LockLost:
            if not error or (is_only_fence and isinstance(error, asyncio.CancelledError)):
                raise
        except HoldfastError as failure:
            # Ignore an error of the release if the "async with" block has raised its own.
            # Also ignore it if it only says that no arbiter answered: the work was still
            # done under the lock, and the key will become free later.
            if not error and not isinstance(failure, Unavailable):
                raise

    async def claim(self, connection: Any) -> None:
        """Like `Lock.claim`, for an AsyncConnection of psycopg 3."""
        self._check_claim(connection.info.transaction_status)
        with self._presenting() as parameters:
            async with connection.transaction():
                await connection.execute(READ_COMMITTED)
                await connection.execute(CLAIM, parameters)

    @asynccontextmanager
    async def transaction(self, connection: Any) -> AsyncIterator[None]:
        """Like `Lock.transaction`, for an AsyncConnection of psycopg 3."""
        with self._presenting() as parameters:
            async with connection.transaction():
                await connection.execute(GUARD, parameters)
                yield


class AsyncSession:
    """Like `Session`."""

    def __init__(self, core: Core, lock_class: str, ttl: float | None) -> None:
        self._core, self._lock_class = core, lock_class
        self._leases = Leases(core, lock_class, ttl)

    def lock(self, key: str, **options: Unpack[LockOptions]) -> AsyncLock:
        return AsyncLock(self._core, self._leases, key, self._lock_class, None, options)


class AsyncClient:
    """Like `Client`. A thread renews the leases, so a blocked event loop loses no lock."""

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
    ) -> AsyncLock:
        """Like `Client.lock`."""
        return AsyncLock(self._core, None, key, lock_class, ttl, options)

    def session(self, *, lock_class: str = "default", ttl: float | None = None) -> AsyncSession:
        return AsyncSession(self._core, lock_class, ttl)

    async def lead(
        self,
        key: str,
        leader: Callable[[AsyncLock], Awaitable[T]],
        *,
        lock_class: str = "default",
        ttl: float | None = None,
    ) -> T:
        """Like `Client.lead`. When the lock is lost, `leader` is cancelled."""
        while True:
            lock = self.lock(key, lock_class=lock_class, ttl=ttl)
            is_leading = False
            try:
                async with lock:
                    try:
                        return await leader(lock)
                    finally:
                        is_leading = lock.held
            except HoldfastError as error:
                if is_leading or isinstance(error, ERRORS_THAT_LAST):
                    raise
            await asyncio.sleep(ELECTION_PAUSE)

    async def close(self) -> None:
        """Like `Client.close`."""
        await asyncio.to_thread(self._core.close)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()
