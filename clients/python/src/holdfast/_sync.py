# SPDX-License-Identifier: Apache-2.0
"""How the program's threads share state with the client's thread.

A signal handler can run between any two steps of the main thread, and may raise an exception or
call this package. If that happened inside a mutex that the client's thread needs, all renewals
would stop. So the two sides share no mutex. That also rules out `threading.Event` and
`concurrent.futures.Future`, which contain one.
"""

import asyncio
import os
import queue
from collections.abc import Callable
from contextlib import suppress
from typing import Generic, TypeVar

T = TypeVar("T")


class Latch:
    """An event that the client's thread sets once, and for which threads and tasks can wait."""

    def __init__(self) -> None:
        self.is_set = False
        self._waiters: set[Callable[[], None]] = set()

    def set(self) -> None:
        self.is_set = True
        for wake in self._waiters.copy():
            wake()

    def wait(self, timeout: float | None = None) -> None:
        """Returns when the latch is set, or after `timeout` seconds."""
        woken: queue.SimpleQueue[None] = queue.SimpleQueue()

        def wake() -> None:
            woken.put(None)

        try:
            self._waiters.add(wake)
            if not self.is_set:
                with suppress(queue.Empty):
                    woken.get(timeout=None if timeout is None else max(timeout, 0))
        finally:
            self._waiters.discard(wake)

    async def wait_async(self) -> None:
        loop, woken = asyncio.get_running_loop(), asyncio.Event()

        def wake() -> None:
            with suppress(RuntimeError):  # the waiter's event loop is closed
                loop.call_soon_threadsafe(woken.set)

        try:
            self._waiters.add(wake)
            if not self.is_set:
                await woken.wait()
        finally:
            self._waiters.discard(wake)


class Result(Generic[T]):
    """The result of work in the client's thread. The work goes on if the caller stops waiting."""

    def __init__(self) -> None:
        self._done = Latch()
        self._get: Callable[[], T]

    def finish(self, get: Callable[[], T]) -> None:
        """Wakes the caller. `get` returns the value of the work, or raises its exception."""
        self._get = get
        self._done.set()

    def wait(self) -> T:
        self._done.wait()
        return self._get()

    async def wait_async(self) -> T:
        await self._done.wait_async()
        return self._get()


class PerProcess(Generic[T]):
    """A value that is made at its first use in each process, so a child of fork has its own."""

    def __init__(self) -> None:
        self._by_pid: dict[int, T] = {}

    def peek(self) -> T | None:
        return self._by_pid.get(os.getpid())

    def get(self, make: Callable[[], T]) -> T:
        """Threads that race may each call `make`, but they all get the same value."""
        return self.peek() or self._by_pid.setdefault(os.getpid(), make())
