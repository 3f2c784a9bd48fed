# SPDX-License-Identifier: Apache-2.0
"""The client for programs with asyncio."""

from __future__ import annotations

import asyncio
import contextvars
import functools
import os
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine
from contextlib import asynccontextmanager, suppress
from typing import Any, ParamSpec, Self, TypeVar, Unpack

from ._acquire import NOT_STARTED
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
from ._endpoint import Members
from ._errors import Busy, Closed, Holder, HoldfastError, LockLost, Unavailable
from ._lease import Signals
from ._log import logger
from ._postgres import CLAIM, GUARD, READ_COMMITTED, async_database, reporting_stale_token
from ._runtime import Runtime
from ._use import Use, outcome_of_block

P = ParamSpec("P")
T = TypeVar("T")


def _current_task() -> asyncio.Task[Any]:
    task = asyncio.current_task()
    assert task
    return task


async def _wait_despite_cancellation(futures: set[asyncio.Future[Any]]) -> None:
    """Waits until all futures are done, and only then raises a cancellation that came meanwhile."""
    cancellation = None
    while not all(future.done() for future in futures):
        try:
            await asyncio.wait(futures)
        except asyncio.CancelledError as error:
            cancellation = error
    if cancellation:
        raise cancellation


class AsyncLock(BaseLock):
    """A lock on one key. `async with` acquires it, and releases it when the block ends.

    When the lock is lost, the block is cancelled and `async with` raises LockLost, just as
    `asyncio.timeout` raises TimeoutError. Callbacks run in the event loop that acquired the lock.
    Tasks that share an AsyncLock take turns. Run threads with `to_thread`.
    """

    _block: asyncio.Task[Any] | None = None  # the task that runs the block of `async with`
    _has_cancelled = False

    @functools.cached_property
    def _threads(self) -> set[asyncio.Future[Any]]:
        """The calls of `to_thread` that are running."""
        return set()

    async def acquire(self, blocking: bool = True, timeout: float | None = None) -> bool:
        """Like `Lock.acquire`. To end the wait early, cancel the task."""
        try:
            await self._acquire(self._new_use(_current_task(), blocking, timeout))
        except Busy:
            return False
        return True

    async def _acquire(self, use: Use) -> None:
        loop = asyncio.get_running_loop()
        on_doubt = self._options.get("on_doubt", lambda _: None)
        use.signals = Signals(
            lambda in_doubt: loop.call_soon_threadsafe(on_doubt, in_doubt),
            lambda: loop.call_soon_threadsafe(self._on_fence, use),
        )
        try:
            await use.core.submit(use.acquire).wait_async()
        except asyncio.CancelledError:
            with suppress(Closed):
                await use.core.submit(use.abandon).wait_async()
            raise

    def _on_fence(self, use: Use) -> None:
        if use.hold is None:
            return  # it was released meanwhile
        if self._block:
            self._has_cancelled = self._block.cancel()
        self._options.get("on_fence", lambda: None)()

    async def release(self, status: int | None = None) -> None:
        """Like `Lock.release`."""
        released = self._begin_release(status)
        self._block = None
        with lost_if_closed():
            await released.wait_async()

    async def wait_lost(self) -> None:
        """Returns when the lock is lost or released."""
        if (use := self._use) and self.held:
            await use.over.wait_async()

    async def to_thread(
        self, function: Callable[P, T], /, *arguments: P.args, **keywords: P.kwargs
    ) -> T:
        """Like `asyncio.to_thread`, but `async with` keeps the key while the function runs.

        A thread cannot be cancelled. So a cancellation of this call, and the end of `async with`,
        wait until the function has returned. The function should call `check` between its steps.
        """
        self.check()
        call = functools.partial(function, *arguments, **keywords)
        context = contextvars.copy_context()
        thread = asyncio.get_running_loop().run_in_executor(None, context.run, call)
        self._threads.add(thread)
        thread.add_done_callback(self._threads.discard)
        # After a cancellation nobody reads the exception, and asyncio would log that.
        thread.add_done_callback(lambda done: done.cancelled() or done.exception())
        await _wait_despite_cancellation({thread})
        return thread.result()

    def __call__(self, function: Callable[P, Awaitable[T]]) -> Callable[P, Coroutine[Any, Any, T]]:
        """As a decorator, runs each call of the function inside `async with` on this lock."""

        @functools.wraps(function)
        async def locked(*arguments: P.args, **keywords: P.kwargs) -> T:
            async with self:
                return refuse_deferred(function, await function(*arguments, **keywords))

        return locked

    async def __aenter__(self) -> Self:
        use = self._new_use(_current_task())
        use.is_block = True
        await self._acquire(use)
        if use.over.is_set:  # already lost, so this raises LockLost
            await self._end_block(use, NOT_STARTED)
        self._block, self._has_cancelled = _current_task(), False
        return self

    async def _end_block(self, use: Use, outcome: Members) -> None:
        try:
            await _wait_despite_cancellation(self._threads)
        finally:
            # The fence signal cancels the block, but not a thread that it has started in another
            # way than with `to_thread`.
            ended = use.core.submit(lambda: use.end_block(outcome, has_work_ended=False))
        with lost_if_closed():
            await ended.wait_async()

    async def __aexit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        use, self._block = self._use, None
        # This client may have cancelled the task because the lock was lost. Undo that
        # cancellation. If other code has cancelled the task too, CancelledError must
        # propagate instead of LockLost.
        is_only_fence = self._has_cancelled and _current_task().uncancel() == 0
        if use is None:  # in a child of fork
            return
        try:
            await self._end_block(use, outcome_of_block(error))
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
        """Like `Lock.claim`, for asyncpg and the asyncio classes of psycopg 3 and SQLAlchemy."""
        database, values = async_database(connection), self._claim_values()
        with reporting_stale_token():
            async with database.own_transaction():
                await database.execute(READ_COMMITTED, ())
                await database.execute(CLAIM, values)

    @asynccontextmanager
    async def transaction(self, connection: Any) -> AsyncIterator[None]:
        """Like `Lock.transaction`, for the connections that `claim` takes."""
        database, values = async_database(connection), self._guard_values()
        with reporting_stale_token():
            async with database.own_transaction():
                await database.execute(GUARD, values)
                yield


class AsyncSession(BaseSession):
    """Like `Session`."""

    def lock(self, key: str, **options: Unpack[LockOptions]) -> AsyncLock:
        return AsyncLock(self._runtime, self, key, self._lock_class, None, options)


class AsyncClient:
    """Like `Client`. A thread renews the leases, so a blocked event loop loses no lock."""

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
    ) -> AsyncLock:
        """Like `Client.lock`."""
        return AsyncLock(self._runtime, None, key, lock_class, ttl, options)

    def session(self, *, lock_class: str = "default", ttl: float | None = None) -> AsyncSession:
        return AsyncSession(self._runtime, lock_class, ttl)

    async def holders(self, key: str) -> list[Holder]:
        """Like `Client.holders`."""
        return await ask_for_holders(self._runtime, key).wait_async()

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
                    except HoldfastError:
                        is_leading = lock.held
                        raise
            except HoldfastError as error:
                if is_leading or isinstance(error, ERRORS_THAT_LAST):
                    raise
                logger.warning("not the leader of %s, trying again: %s", lock.key, error)
            await asyncio.sleep(ELECTION_PAUSE)

    async def close(self) -> None:
        """Like `Client.close`, with tasks in the place of threads."""
        await asyncio.to_thread(self._runtime.close, _current_task())

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()
