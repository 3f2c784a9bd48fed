# SPDX-License-Identifier: Apache-2.0
"""One session at the arbiters, with its holds.

Other threads may call `Hold.state`. Everything else runs in the client's thread.
"""

import asyncio
import logging
import math
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from ._clock import now
from ._core import CLEAN_UP_LIMIT, Core
from ._endpoint import TIME_LIMIT, Answer, Members, Request
from ._errors import HoldfastError, LockLost, Revoked, Unavailable
from ._log import logger
from ._transport import RETRY_FOR, answers_release, has_ttl, is_done

_HOLDS_MAX = 500  # L8
_HOLD_BYTES = 100
_RENEWAL_BYTES_MAX = 64 * 1024 - 100
_SLOW_ANSWERS_MAX = 5  # S5
# Timers stand still while the machine is suspended, so the clock is read at least this often (S6).
_LONGEST_SLEEP = 0.5
_TOO_LATE = "the lease could not be renewed in time"


@dataclass(frozen=True)
class State:
    error: HoldfastError | None
    """Why the work must stop; None while the key is held."""
    in_doubt: bool
    remaining: float


@dataclass(frozen=True)
class Signals:
    """The callbacks that tell the program about doubt and about the fence."""

    on_doubt: Callable[[bool], object]
    on_fence: Callable[[], object]


def _signal(callback: Callable[[], object]) -> None:
    try:
        callback()
    except BaseException:  # SystemExit would end the thread that renews all leases
        logger.exception("a callback has failed")


class Hold:
    """A key that was granted to a lease."""

    def __init__(self, lease: "Lease", key: str, mode: str, granted: Members) -> None:
        self.lease = lease
        self.key = key
        self.token = int(granted["token"])
        self.ref = {"key": key, "token": granted["token"], "grant": granted["grant"]}
        if mode:
            self.ref["mode"] = mode
        self.settled = asyncio.Event()  # set when the hold is confirmed or fenced (S5)
        self.signals: Signals | None = None  # set when the program gets the hold
        self._error: HoldfastError | None = None
        self._stop_by = math.inf
        self._slow_answers = 0

    @property
    def is_fenced(self) -> bool:
        return self._error is not None

    def state(self) -> State:
        """Returns the state of the hold as of now.

        This reads the clock, because after a pause the program may run before the client's thread
        has signalled the fence (S7).
        """
        error = self._error
        if error is None and self.lease.is_overdue():
            error = LockLost(_TOO_LATE)
        remaining = max(min(self._stop_by, self.lease.deadline) - now(), 0)
        return State(error, self.lease.in_doubt or error is not None, remaining)

    def fence(self, error: HoldfastError, stop_by: float) -> None:
        """Signals that the work must stop by `stop_by`.

        A later call keeps the first error, and can only shorten the time to stop.
        """
        is_first = self._error is None
        # The time comes first, so that a thread that sees the error also sees the time.
        self._stop_by = min(self._stop_by, self.lease.deadline, stop_by)
        self._error = self._error or error
        self.settled.set()
        if is_first and self.signals:
            _signal(self.signals.on_fence)

    def drop(self) -> None:
        """Marks the hold as released without calling `on_fence`, and stops renewing it."""
        self.signals = None
        self.fence(LockLost(f"the lock on {self.key} is released"), now())
        self.lease.holds.discard(self)

    def checked(self, listed: Members) -> None:
        """Handles what a renewal has said about this hold.

        A hold that no longer exists is fenced (S8). A new hold is confirmed if the answer came
        quickly enough (S5).
        """
        if not listed.get("stands") or listed.get("token") != self.ref["token"]:
            why = "it was forced, or released by somebody else"
            self.fence(LockLost(f"the lock on {self.key} is gone: {why}"), now())
        elif self.settled.is_set():
            pass
        elif not self.lease.is_old:
            self.lease.verify_by = 0
            self.settled.set()
        else:
            self._slow_answers += 1
            if self._slow_answers == _SLOW_ANSWERS_MAX:
                why = "answers of the arbiter take more than a third of the TTL; use a longer TTL"
                self.fence(Unavailable(why), now())

    async def release(self, outcome: Members) -> None:
        """Must be called only once. Raises LockLost if the hold turns out to be gone."""
        lease = self.lease
        self.drop()
        is_last = lease.users == 1
        if is_last:  # the release closes the session, so nobody may join it now (S12)
            lease.end(LockLost("the session is closed"), now())
        members = {**self.ref, **outcome, "key": "", "secret": lease.core.secret}
        members |= {"session": lease.id, "last": is_last, "unsure": lease.unsure}
        request = Request("DELETE", f"locks/{self.key}", lambda: members, answers_release)
        try:
            answer = await lease.core.clean_up(request, RETRY_FOR, lease.ended)
            lease.is_closed |= is_last and is_done(answer)
        finally:
            await lease.leave(self.key)
        # After an unanswered attempt, a 412 may only mean that this attempt has succeeded.
        if answer.status == 412 and not request.has_strays:
            raise LockLost(f"the lock on {self.key} was gone before its release")


class Lease:
    """One session at the arbiters.

    Its users are its holds, and the acquisitions that are in progress in it. The lease is renewed
    while it has users, and closed when the last user leaves.
    """

    def __init__(self, core: Core, opened: Members, sent_at: float, key: str) -> None:
        self.core = core
        self.id = str(opened["session"])
        self.ttl: float = opened["ttl_ms"] / 1000
        self.ended = asyncio.Event()
        self.holds: set[Hold] = set()
        self.users = 1
        self.in_doubt = False
        self.unsure = False  # a grant had the member "unsure", so releases must send it
        self.is_closed = False
        self._sent_at = sent_at  # when the last successful request was sent (S3)
        # If the grant took so long that the lease is already due for renewal, a renewal
        # must confirm the grant before work starts (S5). No work is running yet, so the
        # lock is not declared lost before this time, which lets that renewal finish.
        self.verify_by = now() + TIME_LIMIT if self.is_old else 0
        self._grace = min(self.ttl / 4, 10)
        self._bytes = _HOLD_BYTES + len(key)
        self._was_overdue = False
        self._retry_at = 0.0
        self._doubt_at = 0.0
        self._renewal: asyncio.Task[None] | None = None
        self._wake = asyncio.Event()
        core.spawn(self._keep()).add_done_callback(
            lambda _: self.end(LockLost("the client is closed"), math.inf)
        )

    @property
    def deadline(self) -> float:
        return self._sent_at + self.ttl - self.ttl / 128

    @property
    def fence_at(self) -> float:
        return max(self.deadline - self._grace, self.verify_by)

    @property
    def is_old(self) -> bool:
        """True if a renewal is due: a third of the TTL has passed."""
        return now() >= self._sent_at + self.ttl / 3

    def add(self, hold: Hold) -> None:
        self.holds.add(hold)
        if not self.is_alive():
            hold.fence(LockLost(_TOO_LATE), now())
        elif self.is_old:  # S5
            self._wake.set()
        else:
            self.verify_by = 0
            hold.settled.set()

    def end(self, error: HoldfastError, stop_by: float) -> None:
        """Stops the renewals for good (S10), and fences all holds. No key is released (S11)."""
        self.ended.set()
        self._wake.set()
        if self._renewal:
            self._renewal.cancel()
        for hold in list(self.holds):
            hold.fence(error, stop_by)

    def join(self, key: str) -> bool:
        """Adds a user for this key. Returns False if the lease is full or has ended."""
        size = self._bytes + _HOLD_BYTES + len(key)
        if not self.is_alive() or self.users == _HOLDS_MAX or size > _RENEWAL_BYTES_MAX:
            return False
        self.users += 1
        self._bytes = size
        return True

    async def leave(self, key: str) -> None:
        """Removes a user, and closes the session after the last user.

        If no arbiter answers soon, the session is left to expire.
        """
        self.users -= 1
        self._bytes -= _HOLD_BYTES + len(key)
        if self.users:
            return
        self.end(LockLost("the session is closed"), now())
        if not self.is_closed:
            members = {"secret": self.core.secret}
            request = Request("DELETE", f"sessions/{self.id}", lambda: members, is_done)
            with suppress(HoldfastError):
                await self.core.clean_up(request, CLEAN_UP_LIMIT, None)

    async def renew_now(self) -> None:
        """Renews ahead of time, and returns when the holds have got the resulting signals."""
        while self._renewal and self.is_alive():
            await asyncio.wait([self._renewal])
        if self.is_alive():
            await asyncio.wait([self._start_renewal()])

    def is_overdue(self) -> bool:
        """True if the fence signal is due. Any thread may call this.

        Once true it stays true, even if a renewal is being recorded at that moment (S10).
        """
        if now() >= self.fence_at:
            self._was_overdue = True
        return self._was_overdue

    def is_alive(self) -> bool:
        if not self.ended.is_set() and self.is_overdue():
            self.end(LockLost(_TOO_LATE), math.inf)
        return not self.ended.is_set()

    def _set_doubt(self, in_doubt: bool) -> None:
        if in_doubt == self.in_doubt:
            return
        self.in_doubt = in_doubt
        if in_doubt:
            cause = self.core.transport.last_failure or "no answer"
            self.core.log.write(logging.WARNING, f"cannot renew session {self.id}: {cause}")
        else:
            self.core.log.write(logging.INFO, f"session {self.id} is renewed again")
        for hold in list(self.holds):
            if hold.signals and hold.state().error is None:
                _signal(partial(hold.signals.on_doubt, in_doubt))

    async def _keep(self) -> None:
        """Starts the renewals and signals the fence. Never waits for the network (S7)."""
        while self.is_alive():
            self._wake.clear()
            pause = min(self._tick(), self.fence_at) - now()
            with suppress(TimeoutError):
                async with asyncio.timeout(min(pause, _LONGEST_SLEEP)):
                    await self._wake.wait()

    def _tick(self) -> float:
        """Starts a renewal or signals doubt if that is due. Returns when to call this again."""
        if self._renewal is None:
            is_awaited = any(not hold.settled.is_set() for hold in self.holds)
            due = max(0 if is_awaited else self._sent_at + self.ttl / 3, self._retry_at)
            if now() < due:
                return due
            self._start_renewal()
        if now() < self._doubt_at:
            return self._doubt_at
        self._set_doubt(True)
        return math.inf

    def _start_renewal(self) -> asyncio.Task[None]:
        left = self.fence_at - now()
        self._doubt_at = now() + left / 2
        self._renewal = self.core.spawn(self._renew(left))
        return self._renewal

    async def _renew(self, left: float) -> None:
        """Sends one renewal and handles its answer. `left` is the time until the fence."""
        # Lost holds are left out unless there are no others. With a lost hold in the list, the
        # arbiter reads every hold from etcd in each renewal (L8).
        holds = [hold for hold in self.holds if not hold.is_fenced] or list(self.holds)
        members = {"secret": self.core.secret, "holds": [hold.ref for hold in holds]}

        def fits(answer: Answer) -> bool:
            listed = answer.members.get("holds", [])
            return answer.status == 200 and has_ttl(answer) and len(listed) == len(holds)

        request = Request("PUT", f"sessions/{self.id}", lambda: members, fits, is_renewal=True)
        request.hedge_after = min(self.ttl / 6, request.hedge_after)
        request.limit = max(left, 1)
        try:
            self._renewed(holds, await self.core.transport.call(request))
        except Revoked as error:  # S9
            self.end(error, now() + self._grace)
        except LockLost:
            self.end(LockLost("the session has ended"), now())
        except HoldfastError:
            self._retry_at = now() + min(self.ttl / 12, 1)
            self._set_doubt(True)
        finally:
            self._renewal = None
            self._wake.set()

    def _renewed(self, holds: list[Hold], answer: Answer) -> None:
        if self.is_overdue():  # the program may already have seen the fence (S10)
            return
        self._sent_at = answer.sent_at
        for hold, listed in zip(holds, answer.members.get("holds", []), strict=False):
            hold.checked(listed)
        self._set_doubt(False)
