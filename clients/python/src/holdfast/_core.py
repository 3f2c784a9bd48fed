# SPDX-License-Identifier: Apache-2.0
"""What all locks of a client share, and the thread in which their requests are made.

The thread has an event loop of its own, also for the asyncio client. So leases are renewed
and fences are signalled while the program blocks.
"""

import asyncio
import os
import secrets
import threading
from collections.abc import Callable, Coroutine
from concurrent.futures import Future
from contextlib import suppress
from typing import Any, TypeVar

from ._clock import now
from ._config import addresses, config_path
from ._endpoint import Answer, Members, Request
from ._errors import HoldfastError, Invalid, Unavailable
from ._transport import Transport

T = TypeVar("T")

CLEAN_UP_LIMIT = 2.0  # for how long a caller waits for a request that only cleans up
_CLASS_LIFETIME = 10.0  # bounds how long a change of the policy goes unnoticed


class Core:
    def __init__(self, store: str | None, config: str | os.PathLike[str] | None) -> None:
        path = config_path(config)
        self.transport = Transport(addresses(store, path), path)
        self.secret = secrets.token_hex(16)  # of all its sessions
        self.owner_id = secrets.token_hex(16)  # lets it pass its own duplicate windows
        self._classes: dict[str, Answer] = {}
        self._tasks: set[asyncio.Task[Any]] = set()
        self._pid = os.getpid()
        self._is_closed = False
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, name="holdfast", daemon=True)
        self._thread.start()

    @property
    def is_inherited(self) -> bool:
        """A child of fork has no thread, and must not release the keys of its parent."""
        return os.getpid() != self._pid

    def submit(self, work: Callable[[], Coroutine[Any, Any, T]]) -> Future[T]:
        """For the threads of the program."""
        if self.is_inherited:
            raise Invalid("this client belongs to the parent process; after a fork, make a new one")
        if self._is_closed:
            raise Invalid("this client is closed")
        if threading.current_thread() is self._thread:
            raise Invalid("a callback must not acquire or release")
        return asyncio.run_coroutine_threadsafe(work(), self._loop)

    def close(self) -> None:
        """For the threads of the program. Fences all locks, and ends all waits."""
        if self._is_closed or self.is_inherited:
            return
        stopped = self.submit(self._stop)
        self._is_closed = True
        stopped.result()
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    async def _stop(self) -> None:
        for task in self._tasks:
            task.cancel()
        # What they do to clean up ends by itself.
        while others := asyncio.all_tasks() - {asyncio.current_task()}:
            await asyncio.wait(others)
        await self.transport.close()

    def spawn(self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Runs the work until it is done, or the client is closed."""
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    async def describe(self, name: str) -> Members:
        """The rules of a class."""
        known = self._classes.get(name)
        if known is None or now() - known.sent_at > _CLASS_LIFETIME:
            known = self._classes[name] = await self.transport.call(
                Request(
                    "GET",
                    f"classes/{name}",
                    dict,
                    lambda answer: answer.status == 200 and "ttl_default_ms" in answer.members,
                )
            )
        return known.members

    async def clean_up(
        self, request: Request, limit: float, session_ended: asyncio.Event | None
    ) -> Answer:
        """Sends a request that gives something up, and waits for up to `limit` seconds.

        After an error it goes on in the background until the session, if any, has ended (L7).
        """
        request.hedge_after = min(request.hedge_after, limit / 4)
        try:
            async with asyncio.timeout(limit):
                return await self.transport.call(request)
        except (TimeoutError, HoldfastError) as error:
            if session_ended and not session_ended.is_set():
                self.spawn(self._insist(request, session_ended))
            if isinstance(error, TimeoutError):
                raise Unavailable(f"no arbiter has answered within {limit:g} s") from None
            raise

    async def _insist(self, request: Request, session_ended: asyncio.Event) -> None:
        while not session_ended.is_set():
            await asyncio.sleep(1)
            with suppress(HoldfastError):
                await self.transport.call(request)
                return
