# SPDX-License-Identifier: Apache-2.0
"""What all locks of a client share, and the thread in which their requests are made.

The thread has an event loop of its own, also for the asyncio client. So leases are renewed
and fences are signalled while the program blocks.
"""

from __future__ import annotations

import asyncio
import os
import secrets
import socket
import threading
from collections.abc import Callable, Coroutine
from concurrent.futures import Future
from contextlib import suppress
from typing import TYPE_CHECKING, Any, NoReturn, TypeVar

from ._arbiters import Arbiters
from ._clock import now
from ._endpoint import TIME_LIMIT, Answer, Members, Request
from ._errors import Closed, HoldfastError, Invalid, Unavailable
from ._log import BackgroundLog
from ._sync import Result
from ._transport import Transport

if TYPE_CHECKING:
    from ._use import Use

T = TypeVar("T")

CLEAN_UP_LIMIT = 2.0  # seconds to wait for a withdrawal, or for the closing of a session
_CLASS_LIFETIME = 10.0  # seconds for which the settings of a class are cached
_LOOKUP_LIMIT = 0.5  # seconds to wait for DNS if the name has been resolved before

# A child of fork keeps its parent's cores in this set. If they were collected, they might remove
# their sockets from the epoll instance that the child shares with its parent.
running_cores: set[Core] = set()


def _raise_closed() -> NoReturn:
    raise Closed("this client is closed")


class _Loop(asyncio.SelectorEventLoop):
    def __init__(self) -> None:
        super().__init__()
        self._last_addresses: dict[tuple[Any, Any], Any] = {}  # by host and port

    def default_exception_handler(self, context: dict[str, Any]) -> None:
        """Keeps a harmless error of anyio, which httpx uses, out of the program's log.

        If an answer arrives on a Unix socket just as its request is cancelled, anyio sets the
        result of a cancelled future.
        """
        is_late = isinstance(context.get("exception"), asyncio.InvalidStateError)
        if not (is_late and "Future.set_result" in context["message"]):
            super().default_exception_handler(context)

    async def getaddrinfo(self, host: Any, port: Any, **options: Any) -> Any:
        """Looks up a host name in a new thread.

        The usual thread pool refuses work once the main thread has ended, although other
        threads of the program may still hold locks.

        If DNS fails or is slow, returns the last result instead, so that a lock survives an
        outage of the name servers. A late answer is kept for the next call.
        """
        found: Future[None] = Future()
        found.set_running_or_notify_cancel()

        def look_up() -> None:
            try:
                self._last_addresses[host, port] = socket.getaddrinfo(host, port, **options)
                found.set_result(None)
            except Exception as error:
                found.set_exception(error)

        threading.Thread(target=look_up, name="holdfast-lookup", daemon=True).start()
        if (host, port) in self._last_addresses:
            with suppress(OSError):  # which includes TimeoutError
                await asyncio.wait_for(asyncio.wrap_future(found), _LOOKUP_LIMIT)
        else:
            await asyncio.wrap_future(found)
        return self._last_addresses[host, port]


class Core:
    def __init__(self, arbiters: Arbiters) -> None:
        self.log = BackgroundLog()
        self.transport = Transport(arbiters, self.log)
        self.uses: set[Use] = set()  # the locks that are held or awaited
        self.secret = secrets.token_hex(16)  # keeps other processes from using our sessions
        self._classes: dict[str, Answer] = {}
        self._tasks: set[asyncio.Task[Any]] = set()
        self._pid = os.getpid()
        self._unfinished: set[Result[Any]] = set()
        self._stops_when_idle = False
        self._must_stop = asyncio.Event()
        self._closer: object = None
        self._loop = _Loop()
        self._thread = threading.Thread(target=self._run, name="holdfast-client", daemon=True)

    # ---- These methods are for the program's threads.

    def start(self) -> None:
        self._thread.start()

    @property
    def is_inherited(self) -> bool:
        """True in a child of fork, which lacks the client's thread and must not release keys."""
        return os.getpid() != self._pid

    def submit(self, work: Callable[[], Coroutine[Any, Any, T]]) -> Result[T]:
        """Runs the work in the client's thread. The result raises Closed if that has stopped."""
        self._refuse_callback()
        result: Result[T] = Result()
        self._unfinished.add(result)
        if not self._call_soon(lambda: self._begin(work, result)):
            self._unfinished.discard(result)
            result.finish(_raise_closed)
        return result

    def close(self, caller: object) -> None:
        """Releases or fences all locks, ends all waits, and stops the client's thread.

        `caller` is the thread or task whose locks may be released.
        """
        self._refuse_callback()
        self._closer = caller
        self._call_soon(self._must_stop.set)
        self._thread.join()

    def stop_when_idle(self) -> None:
        """Makes the client's thread stop once no lock is in use. Does not wait."""
        self._stops_when_idle = True
        if not self.is_inherited:
            self._call_soon(self._stop_if_idle)

    def _refuse_callback(self) -> None:
        if threading.current_thread() is self._thread:
            raise Invalid("a callback must not acquire or release")

    def _call_soon(self, callback: Callable[[], None]) -> bool:
        """Returns False if the client's thread has stopped."""
        try:
            self._loop.call_soon_threadsafe(callback)
        except RuntimeError:
            if not self._loop.is_closed():
                raise
            return False
        return True

    # ---- These methods run in the client's thread.

    def _run(self) -> None:
        running_cores.add(self)
        try:
            self._loop.run_until_complete(self._serve())
        finally:
            self._loop.close()
            for result in self._unfinished.copy():
                result.finish(_raise_closed)
            self.log.close()
            running_cores.discard(self)

    def _begin(self, work: Callable[[], Coroutine[Any, Any, T]], result: Result[T]) -> None:
        def finish(task: asyncio.Task[T]) -> None:
            task.exception()  # if the caller has gone, asyncio would log an unread exception
            self._unfinished.discard(result)
            result.finish(task.result)

        if not self._must_stop.is_set():
            asyncio.create_task(work()).add_done_callback(finish)

    def forget(self, use: Use) -> None:
        self.uses.discard(use)
        self._stop_if_idle()

    def _stop_if_idle(self) -> None:
        if self._stops_when_idle and not self.uses:
            self._must_stop.set()

    async def _serve(self) -> None:
        await self._must_stop.wait()
        for use in self.uses:
            use.cancel()
        await asyncio.gather(*(use.release_on_close(self._closer) for use in self.uses if use.hold))
        self.transport.arbiters.stop_lookups()
        for task in self._tasks:
            task.cancel()
        # Cancelled acquisitions withdraw their requests. That has a time limit, so wait for it.
        while others := asyncio.all_tasks() - {asyncio.current_task()}:
            await asyncio.wait(others)
        await self.transport.arbiters.close()

    def spawn(self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Starts a task that is cancelled when the client is closed."""
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    async def describe(self, name: str, limit: float) -> Members:
        """Returns the settings of a class, from the cache or from an arbiter."""
        known = self._classes.get(name)
        if known is None or now() - known.sent_at > _CLASS_LIFETIME:
            known = self._classes[name] = await self.transport.call(
                Request(
                    "GET",
                    f"classes/{name}",
                    dict,
                    lambda answer: answer.status == 200 and "ttl_default_ms" in answer.members,
                    limit=limit,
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
        request.limit = limit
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
        request.limit = TIME_LIMIT
        while not session_ended.is_set():
            await asyncio.sleep(1)
            with suppress(HoldfastError):
                await self.transport.call(request)
                return
