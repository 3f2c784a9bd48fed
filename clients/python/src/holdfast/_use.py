# SPDX-License-Identifier: Apache-2.0
"""One use of a lock object: from the call that acquires it until the release.

The program's threads only create a Use, read it, and submit its coroutines. All changes are made in
the client's thread, where no signal handler can interrupt them.
"""

import asyncio
import logging
import threading
import weakref
from contextlib import suppress
from contextvars import ContextVar
from typing import Any

from ._acquire import ANSWER_ALLOWANCE, NOT_STARTED, Acquisition, Leases, Wanted, hold_records
from ._clock import now, to_ms
from ._core import Core
from ._endpoint import Members
from ._errors import Busy, Cancelled, Deadlock, HoldfastError, LockLost
from ._lease import Hold, Signals
from ._lockrun import lockrun_sessions
from ._statement import Statement
from ._sync import Latch

_WATCH_INTERVAL = 0.25  # seconds between checks that a `with` statement is still running
_NO_SIGNALS = Signals(lambda _: None, lambda: None)

# The uses that the running code is inside of. New tasks and children of fork inherit them.
_enclosing: ContextVar[tuple["weakref.ref[Use]", ...]] = ContextVar("holdfast", default=())


def exited(status: int) -> Members:
    """Returns the outcome of work that has ended with this status."""
    return {"outcome": "exit", "status": status}


def outcome_of_block(error: BaseException | None) -> Members:
    """Returns the outcome of a block that has raised `error`, or nothing."""
    has_succeeded = error is None or (isinstance(error, SystemExit) and error.code in (None, 0))
    return exited(0 if has_succeeded else 1)


class Turns:
    """Lets the threads or tasks that share a lock object use it one after the other.

    So the object's token and state always belong to one holder, even after a loss.
    """

    def __init__(self) -> None:
        self.mutex = asyncio.Lock()
        self.current: Use | None = None


class Use:
    def __init__(
        self,
        core: Core,
        turns: Turns,
        leases: Leases | None,
        wanted: Wanted,
        caller: "threading.Thread | asyncio.Task[Any]",
    ) -> None:
        self.core = core
        self.turns = turns
        self.hold: Hold | None = None  # set from the grant until the release
        self.over = Latch()  # set by the fence signal or the release
        # The program's thread may set these three before it submits `acquire`.
        self.signals = _NO_SIGNALS
        self.is_block = False  # it belongs to a `with` or `async with`
        self.statement: Statement | None = None

        self._leases = leases
        self._wanted = wanted
        self._caller = caller
        self._asked_at = self._granted_at = now()
        self._task: asyncio.Task[None] | None = None
        self._is_finished = False
        outer = [use for ref in _enclosing.get() if (use := ref()) and use._is_active]
        _enclosing.set(tuple(weakref.ref(use) for use in (*outer, self)))
        self._outer = [use for use in outer if use._wanted.key == wanted.key]

    @property
    def _is_active(self) -> bool:
        if self._task is None or self._is_finished:
            return False
        return self.statement is None or self.statement() is not None

    async def acquire(self) -> None:
        """Sets `hold`, or raises the reason why the key was not granted."""
        key, timeout = self._wanted.key, self._wanted.timeout
        self.core.uses.add(self)
        acquisition = Acquisition(self.core, self._leases, self._wanted, self._asked_at)
        self._task = self.core.spawn(self._get(acquisition))
        if self.statement:
            self._watch()
        await asyncio.wait([self._task], timeout=timeout + ANSWER_ALLOWANCE if timeout else None)
        try:
            if self._task.cancel():  # the request is withdrawn in the background
                raise acquisition.timeout_error()
            if self._task.cancelled():
                raise Cancelled(f"the wait for {key} was cancelled")
            self._task.result()
        except BaseException:
            self._finish()
            raise

    async def _get(self, acquisition: Acquisition) -> None:
        key = self._wanted.key
        if self._wanted.timeout is None and await self._waits_for_itself():
            raise Deadlock(
                f"{key} is held by this code, or by the task, process or lockrun that started it, "
                "and locks are not reentrant; use the outer lock, or give a timeout to wait for it"
            )
        try:
            async with asyncio.timeout(self._wanted.timeout):
                await self.turns.mutex.acquire()
        except TimeoutError:
            raise Busy(f"another thread or task is using this lock on {key}") from None
        self.turns.current = self
        self.hold = await acquisition.run()
        self.hold.signals = Signals(self.signals.on_doubt, self._on_fence)
        self._granted_at = now()
        self.core.log.write(logging.DEBUG, f"acquired {key} with token {self.hold.token}")

    async def _waits_for_itself(self) -> bool:
        if self.turns.current in self._outer:
            return True
        sessions = {use.hold.lease.id for use in self._outer if use.hold}
        sessions |= lockrun_sessions(self._wanted.key)
        # Ask an arbiter, because a holder in another process may have released the key.
        return bool(sessions) and any(
            record.get("session") in sessions
            and not (record.get("mode") == self._wanted.mode == "shared")
            for record in await hold_records(self.core, self._wanted.key)
        )

    def _on_fence(self) -> None:
        if self.hold:
            message = f"lost {self._wanted.key}: {self.hold.state().error}"
            self.core.log.write(logging.WARNING, message)
        self.over.set()
        self.signals.on_fence()

    def _watch(self) -> None:
        if self._is_active:
            asyncio.get_running_loop().call_later(_WATCH_INTERVAL, self._watch)
        elif not self._is_finished:
            self.core.spawn(self.abandon(exited(1)))

    def cancel(self) -> None:
        """Ends the wait, if it is still going on."""
        if self._task and not self._task.cancelling():
            self._task.cancel()

    async def abandon(self, outcome: Members = NOT_STARTED) -> None:
        """Cancels the wait because its caller has gone, and releases the key if it was granted."""
        self.cancel()
        if self._task:
            await asyncio.wait([self._task])
        with suppress(HoldfastError):
            await self.end_block(outcome)

    async def release(self, outcome: Members) -> None:
        """Raises LockLost if the lock was lost before. A second call does nothing."""
        hold, self.hold = self.hold, None
        if hold is None:
            return
        self.over.set()
        lost = hold.state().error
        if outcome.get("outcome") == "exit":
            outcome = outcome | {
                "outcome": "lost" if lost else "exit",
                "ran_ms": to_ms(now() - self._granted_at),
                "waited_ms": to_ms(self._granted_at - self._asked_at),
            }
        try:
            await hold.release(outcome)
            self.core.log.write(logging.DEBUG, f"released {hold.key}")
        except HoldfastError as error:
            if not lost:
                self.core.log.write(logging.WARNING, f"cannot release {hold.key}: {error}")
                raise
        finally:
            # A block keeps its turn, or its end would release the key of the next user.
            if not self.is_block:
                self._finish()
        if lost:
            raise type(lost)(*lost.args)

    async def end_block(self, outcome: Members, *, has_work_ended: bool = True) -> None:
        """Releases the key at the end of a block. Only a job records the outcome.

        If the lease is lost and the work may still be stopping, the key is left to expire instead,
        so that the work has all the time that the fence signal has promised (S11).
        """
        try:
            if self.hold and not has_work_ended and not self.hold.lease.is_alive():
                hold, self.hold = self.hold, None
                raise LockLost(str(hold.state().error))
            await self.release(outcome if self._wanted.period else {})
        finally:
            self._finish()

    async def release_on_close(self, closer: object) -> None:
        """Releases the key, unless a block or another thread or task may be working under it."""
        caller = self._caller
        has_ended = caller.done() if isinstance(caller, asyncio.Task) else not caller.is_alive()
        if (caller is closer or has_ended) and not (self.is_block and self._is_active):
            with suppress(HoldfastError):
                await self.end_block({}, has_work_ended=False)

    def _finish(self) -> None:
        self._is_finished = True
        self._outer = []
        self.signals = _NO_SIGNALS  # the callbacks may refer to the client, and keep it alive
        if self.turns.current is self:
            self.turns.current = None
            self.turns.mutex.release()
        self.core.forget(self)
