# SPDX-License-Identifier: Apache-2.0
"""What all locks of a client share, and the thread in which their requests are made.

The thread has an event loop of its own, also for the asyncio client. So leases are renewed
and fences are signalled while the program blocks.
"""

import asyncio
import os
import secrets
import socket
import threading
from collections.abc import Callable, Coroutine
from concurrent.futures import Future
from contextlib import suppress
from typing import Any, TypeVar

from ._clock import now
from ._config import addresses, config_path
from ._endpoint import Answer, Members, Request
from ._errors import Closed, HoldfastError, Invalid, Unavailable
from ._transport import Transport

T = TypeVar("T")

CLEAN_UP_LIMIT = 2.0  # seconds to wait for a withdrawal, or for the closing of a session
_CLASS_LIFETIME = 10.0  # seconds for which the settings of a class are cached


class _Loop(asyncio.SelectorEventLoop):
    async def getaddrinfo(self, host: Any, port: Any, **options: Any) -> Any:
        """Looks up a host name in a new thread.

        The usual thread pool refuses work once the main thread has ended, although other
        threads of the program may still hold locks.
        """
        found: Future[Any] = Future()
        found.set_running_or_notify_cancel()

        def look_up() -> None:
            try:
                found.set_result(socket.getaddrinfo(host, port, **options))
            except Exception as error:
                found.set_exception(error)

        threading.Thread(target=look_up, name="holdfast-lookup", daemon=True).start()
        return await asyncio.wrap_future(found)


class Core:
    def __init__(self, store: str | None, config: str | os.PathLike[str] | None) -> None:
        path = config_path(config)
        self.transport = Transport(addresses(store, path), path)
        self.secret = secrets.token_hex(16)  # keeps other processes from using our sessions
        # A class (a named set of rules for locks) can have a duplicate window: a time after
        # each grant in which the same job is refused on other hosts, so that it runs on
        # only one. This id lets the arbiter recognize our own further requests, which the
        # window does not block.
        self.owner_id = secrets.token_hex(16)
        self._classes: dict[str, Answer] = {}
        self._tasks: set[asyncio.Task[Any]] = set()
        self._pid = os.getpid()
        self._is_closed = False
        # Protects _is_closed. It is reentrant because a signal handler may call close.
        self._mutex = threading.RLock()
        self._loop = _Loop()
        self._thread = threading.Thread(target=self._loop.run_forever, name="holdfast", daemon=True)
        self._thread.start()

    @property
    def is_inherited(self) -> bool:
        """True in a child of fork, which lacks the client's thread and must not release keys."""
        return os.getpid() != self._pid

    def submit(self, work: Callable[[], Coroutine[Any, Any, T]]) -> Future[T]:
        """Runs the work in the client's thread. Only other threads may call this."""
        if self.is_inherited:
            raise Invalid("this client belongs to the parent process; after a fork, make a new one")
        if threading.current_thread() is self._thread:
            raise Invalid("a callback must not acquire or release")
        with self._mutex:
            if self._is_closed:
                raise Closed("this client is closed")
            return asyncio.run_coroutine_threadsafe(work(), self._loop)

    def close(self) -> None:
        """Fences all locks, ends all waits, and stops the client's thread."""
        if self.is_inherited:
            return
        with self._mutex:  # no work may be submitted after _stop
            if self._is_closed:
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
        # Cancelled acquisitions withdraw their requests. That has a time limit, so wait for it.
        while others := asyncio.all_tasks() - {asyncio.current_task()}:
            await asyncio.wait(others)
        await self.transport.close()

    def spawn(self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Starts a task that is cancelled when the client is closed."""
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    async def describe(self, name: str) -> Members:
        """Returns the settings of a class, from the cache or from an arbiter."""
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
        """Sends a release, a withdrawal or the closing of a session, and waits `limit` seconds.

        If that fails and `session_ended` is given, the request is repeated in the background until
        the session has ended, because its renewals would keep the key taken (L7).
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
