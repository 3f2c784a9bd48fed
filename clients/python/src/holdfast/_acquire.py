# SPDX-License-Identifier: Apache-2.0
"""Acquires a key: from the first request until the work may start.

All of this module runs in the client's thread.
"""

import asyncio
import math
import os
import re
import secrets
import socket
import sys
from contextlib import suppress
from dataclasses import dataclass

from ._clock import now, to_ms
from ._core import CLEAN_UP_LIMIT, Core
from ._endpoint import Answer, Members, Request
from ._errors import Busy, Cancelled, Holder, HoldfastError, Invalid, LockLost, Unavailable
from ._lease import Hold, Lease, Signals
from ._transport import has_ttl, is_done, is_failure

_LOST_SESSIONS_MAX = 5  # sessions that may be lost after the wait has ended
_LONGEST_POLL = 30.0
_SEGMENT = re.compile(r"(?!\.\.?$)[A-Za-z0-9._@:+=%-]{1,128}")


def complete_key(name: str) -> str:
    """Returns the full key for a name, or raises Invalid.

    The arbiter checks keys too, but it would never see a "..", because httpx resolves that in the
    path.
    """
    key = name if "/" in name else f"local/default/{name}"
    if not all(_SEGMENT.fullmatch(segment) for segment in key.split("/")):
        raise Invalid(f"{name!r} is not a key: use segments of A-Za-z0-9._@:+=%- between slashes")
    return key


def _cut(text: str, size: int) -> str:
    return text.encode(errors="replace")[:size].decode(errors="ignore")


@dataclass(frozen=True)
class Wanted:
    """The key that the program asks for, with its options. Times are in seconds."""

    key: str
    lock_class: str
    ttl: float | None
    timeout: float | None
    mode: str
    min_hold: float
    note: str


class Leases:
    """The sessions at the arbiters that one `Session` of the program needs (L8)."""

    def __init__(self, core: Core, lock_class: str, ttl: float | None) -> None:
        self._core = core
        self._members = {"secret": core.secret, "class": lock_class, "ttl_ms": to_ms(ttl or 0)}
        self._leases: list[Lease] = []
        self._choosing = asyncio.Lock()

    async def join(self, key: str, avoid: set[Lease]) -> tuple[Lease, bool]:
        """Makes the caller a user of a lease that has room for the key and is not in `avoid`.

        Returns the lease, and whether it was opened for this key.
        """

        def fits(answer: Answer) -> bool:
            return answer.status == 200 and "session" in answer.members and has_ttl(answer)

        async with self._choosing:
            self._leases = [lease for lease in self._leases if not lease.ended.is_set()]
            for lease in self._leases:
                if lease not in avoid and lease.join(key):
                    return lease, False
            request = Request("POST", "sessions", lambda: {**self._members, "for_key": key}, fits)
            answer = await self._core.transport.call(request)
            self._leases.append(Lease(self._core, answer.members, answer.sent_at, key))
            return self._leases[-1], True


class Acquisition:
    """The state of one call of `acquire`."""

    def __init__(self, core: Core, leases: Leases | None, wanted: Wanted, signals: Signals) -> None:
        """If `leases` is None, the arbiter opens a session together with the grant."""
        self._core = core
        self._leases = leases
        self._wanted = wanted
        self._signals = signals
        self._ttl = wanted.ttl
        self._wait_until = -math.inf
        self._task: asyncio.Task[Hold] | None = None
        self._is_cancelled = False
        self._other_clusters: set[Lease] = set()
        # The grant id is a random id by which the arbiters recognize copies of one request.
        # Each attempt has a new grant id, and may use another lease.
        self._grant_id = ""
        self._lease: Lease | None = None
        self._is_new_lease = False

    async def run(self) -> Hold:
        if self._is_cancelled:
            raise Cancelled(f"the wait for {self._wanted.key} was cancelled")
        self._task = self._core.spawn(self._get_key())
        await asyncio.wait([self._task])
        if self._task.cancelled():
            raise Cancelled(f"the wait for {self._wanted.key} was cancelled")
        return self._task.result()

    async def cancel(self) -> None:
        if self._task and not self._is_cancelled:
            self._task.cancel()
        self._is_cancelled = True

    async def abandon(self) -> None:
        """Cancels the wait because its caller has gone, and releases the key if it was granted."""
        await self.cancel()
        if self._task:
            await asyncio.wait([self._task])
            if not self._task.cancelled() and not self._task.exception():
                with suppress(HoldfastError):
                    await self._task.result().release({})

    @property
    def _is_waiting(self) -> bool:
        return now() < self._wait_until

    async def _get_key(self) -> Hold:
        asked_at, timeout = now(), self._wanted.timeout
        if timeout != 0:
            rules = await self._core.describe(self._wanted.lock_class)
            self._ttl = self._ttl or rules["ttl_default_ms"] / 1000
            longest = rules.get("wait_max_ms", 0) / 1000
            self._wait_until = asked_at + (longest if timeout is None else min(timeout, longest))
        lost_sessions = 0
        while lost_sessions < _LOST_SESSIONS_MAX:
            try:
                return await self._attempt()
            except LockLost:  # L4
                lost_sessions += not self._is_waiting
            except HoldfastError as error:
                if error.status == 421 and self._lease and not self._is_new_lease:  # L8
                    self._other_clusters.add(self._lease)
                elif not (is_failure(error) and self._is_waiting):
                    raise
        raise Unavailable(
            f"sessions keep ending before {self._wanted.key} is granted; use a longer TTL"
        )

    async def _attempt(self) -> Hold:
        """Asks for the key with one grant id.

        After an error or a cancellation, it withdraws the request and leaves the lease.
        """
        key = self._wanted.key
        self._grant_id = secrets.token_hex(16)  # S2
        self._lease = None
        if self._leases:
            self._lease, self._is_new_lease = await self._leases.join(key, self._other_clusters)
            self._ttl = self._lease.ttl
        request = Request("POST", f"locks/{key}", self._members, self._fits)
        first_sent_at = now()  # S4
        answer = None
        try:
            answer = await self._ask_while_lease_lasts(request)
            if request.has_strays:
                await self._withdraw(answer.members["token"])  # L6
            return await self._verify(answer, first_sent_at)
        except BaseException as error:
            is_refused = isinstance(error, HoldfastError) and error.status and answer is None
            # A further cancellation must not keep us from withdrawing the request, or the
            # key may stay taken.
            await asyncio.shield(self._give_up(request.has_strays or not is_refused))
            raise

    async def _give_up(self, may_have_key: bool) -> None:
        if may_have_key:
            await self._withdraw("")  # L5
        if self._lease:
            await self._lease.leave(self._wanted.key)

    def _members(self) -> Members:
        return {
            "secret": self._core.secret,
            "grant": self._grant_id,
            "class": self._wanted.lock_class,
            "session": self._lease and self._lease.id,
            "mode": self._wanted.mode,
            "ttl_ms": to_ms(self._ttl or 0),
            "wait_ms": to_ms(max(self._wait_until - now(), 0)),
            "hold_min_ms": to_ms(self._wanted.min_hold),
            "owner_id": self._core.owner_id,
            "host": _cut(socket.gethostname(), 64),
            "pid": os.getpid(),
            "uid": os.geteuid(),
            "program": _cut(os.path.basename(sys.argv[0]), 128),
            "note": _cut(self._wanted.note, 200),
        }

    def _fits(self, answer: Answer) -> bool:
        if answer.status != 201:
            return answer.status in (202, 409)
        has_members = all(answer.members.get(name) for name in ("token", "grant", "session"))
        return has_members and (self._lease is not None or has_ttl(answer))

    async def _ask_while_lease_lasts(self, request: Request) -> Answer:
        if self._lease is None:
            return await self._ask(request)
        asking = asyncio.create_task(self._ask(request))
        ending = asyncio.create_task(self._lease.ended.wait())
        try:
            await asyncio.wait([asking, ending], return_when=asyncio.FIRST_COMPLETED)
            if not asking.done():
                raise LockLost("the session has ended")
            return asking.result()
        except LockLost:
            self._lease.end(LockLost("the session has ended"), now() if asking.done() else math.inf)
            raise
        finally:
            asking.cancel()
            ending.cancel()

    async def _ask(self, request: Request) -> Answer:
        """Repeats the request until the key is granted or refused."""
        while True:
            try:
                answer = await self._core.transport.call(request)
            except Unavailable as error:
                if is_failure(error) and self._is_waiting:
                    continue
                raise
            if answer.status == 201:
                return answer
            if answer.status == 409:
                raise _busy(self._wanted.key, answer)
            request.poll = min((self._ttl or math.inf) / 6, _LONGEST_POLL)

    async def _verify(self, answer: Answer, first_sent_at: float) -> Hold:
        """Creates the Hold for a grant.

        If the lease is already due for renewal, this waits until a renewal has confirmed the hold,
        because the grant may have expired on its way (S5).
        """
        key = self._wanted.key
        self._lease = self._lease or Lease(self._core, answer.members, first_sent_at, key)
        self._lease.unsure |= bool(answer.members.get("unsure"))
        hold = Hold(self._lease, key, self._wanted.mode, answer.members)
        self._lease.add(hold)
        try:
            await hold.settled.wait()
            if error := hold.state().error:
                raise error
        except BaseException:
            hold.drop()
            raise
        hold.signals = self._signals
        return hold

    async def _withdraw(self, token: str) -> None:
        """Tells the arbiters to refuse all copies of the request from now on.

        If the request has got the key, that hold is released, unless `token` is its token.
        """
        members = {"secret": self._core.secret, "grant": self._grant_id, "token": token}
        members["mode"] = self._wanted.mode
        request = Request("PUT", f"withdrawn/{self._wanted.key}", lambda: members, is_done)
        session_ended = self._lease.ended if self._lease else None
        with suppress(HoldfastError):
            await self._core.clean_up(request, CLEAN_UP_LIMIT, session_ended)


def _busy(key: str, answer: Answer) -> Busy:
    holders = [
        Holder(
            identity=holder.get("identity", ""),
            host=holder.get("host", ""),
            program=holder.get("program", ""),
            pid=holder.get("pid", 0),
            note=holder.get("note", ""),
        )
        for holder in answer.members.get("holders", [])
    ]
    by = "".join(f" by {h.program} (pid {h.pid}) on {h.host}" for h in holders[:1])
    error = Busy(f"{key} is taken{by}")
    error.holders, error.status = holders, answer.status
    return error
