# SPDX-License-Identifier: Apache-2.0
"""Acquires a key: from the first request until the work may start.

All of this module runs in the client's thread.
"""

import asyncio
import logging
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
from ._endpoint import TIME_LIMIT, Answer, Members, Request
from ._errors import Busy, Duplicate, Holder, HoldfastError, Invalid, LockLost, Unavailable
from ._lease import Hold, Lease
from ._period import Run
from ._transport import answers_release, has_ttl, is_done, is_failure

ANSWER_ALLOWANCE = 1.0  # seconds after a timeout in which the arbiter's last answer may arrive
# The outcome that gives a job's period back. 69 is lockrun's status for "unavailable".
NOT_STARTED: Members = {"outcome": "not-started", "status": 69}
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
    note: str
    period: int  # 0 unless the lock is a job
    until_success: bool


class Leases:
    """The sessions at the arbiters that one `Session` of the program needs (L8)."""

    def __init__(self, core: Core, lock_class: str, ttl: float | None) -> None:
        self._core = core
        self._members = {"secret": core.secret, "class": lock_class, "ttl_ms": to_ms(ttl or 0)}
        self._leases: list[Lease] = []
        self._choosing = asyncio.Lock()

    async def join(self, key: str, avoid: set[Lease], limit: float) -> tuple[Lease, bool]:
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
            request.limit = limit
            answer = await self._core.transport.call(request)
            self._leases.append(Lease(self._core, answer.members, answer.sent_at, key))
            return self._leases[-1], True


class Acquisition:
    """The state of one call of `acquire`."""

    def __init__(self, core: Core, leases: Leases | None, wanted: Wanted, asked_at: float) -> None:
        """If `leases` is None, the arbiter opens a session together with the grant."""
        self._core = core
        self._leases = leases
        self._wanted = wanted
        self._asked_at = asked_at
        self._run = Run(wanted.period, wanted.until_success) if wanted.period else None
        self._ttl = wanted.ttl
        self._wait_until = -math.inf
        # A short timeout must leave time to get past an arbiter that is silent.
        self._limit = min((wanted.timeout or math.inf) + ANSWER_ALLOWANCE, TIME_LIMIT)
        self._queued: Answer | None = None  # the last answer that said to go on waiting
        self._other_clusters: set[Lease] = set()
        # The grant id is a random id by which the arbiters recognize copies of one request.
        # Each attempt has a new grant id, and may use another lease.
        self._grant_id = ""
        self._lease: Lease | None = None
        self._is_new_lease = False

    def timeout_error(self) -> HoldfastError:
        """Returns the error for a timeout that has passed without a final answer."""
        key, failure = self._wanted.key, self._core.transport.last_failure
        if self._queued and not failure:
            return _busy(key, self._queued)
        return Unavailable(f"cannot get {key} in time: {failure or 'no arbiter has answered'}")

    @property
    def _is_waiting(self) -> bool:
        return now() < self._wait_until

    async def run(self) -> Hold:
        asked_at, timeout = self._asked_at, self._wanted.timeout
        if timeout != 0:
            rules = await self._core.describe(self._wanted.lock_class, self._limit)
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
                elif not self._retries_after(error):
                    raise
        raise Unavailable(
            f"sessions keep ending before {self._wanted.key} is granted; use a longer TTL"
        )

    def _retries_after(self, error: HoldfastError) -> bool:
        """Tells whether the wait goes on. If so, the program gets no error, so it is logged."""
        goes_on = is_failure(error) and self._is_waiting
        if goes_on:
            self._core.log.write(logging.WARNING, f"still asking for {self._wanted.key}: {error}")
        return goes_on

    async def _attempt(self) -> Hold:
        """Asks for the key with one grant id.

        After an error or a cancellation, it withdraws the request and leaves the lease.
        """
        key = self._wanted.key
        self._grant_id = secrets.token_hex(16)  # S2
        self._lease = None
        if self._leases:
            self._lease, self._is_new_lease = await self._leases.join(
                key, self._other_clusters, self._limit
            )
            self._ttl = self._lease.ttl
        request = Request("POST", f"locks/{key}", self._members, self._fits)
        request.limit = self._limit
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
            await asyncio.shield(self._give_up(answer, request.has_strays or not is_refused))
            raise

    async def _give_up(self, grant: Answer | None, may_have_key: bool) -> None:
        if grant and self._run:
            await self._give_period_back(grant)
        if may_have_key:
            await self._withdraw("")  # L5
        if self._lease:
            await self._lease.leave(self._wanted.key)

    async def _give_period_back(self, grant: Answer) -> None:
        """Releases a grant that the program never got. A withdrawal would only free the key."""
        members = {"secret": self._core.secret, **NOT_STARTED}
        for name in "token", "grant", "session", "unsure":
            members[name] = grant.members.get(name)
        request = Request("DELETE", f"locks/{self._wanted.key}", lambda: members, answers_release)
        with suppress(HoldfastError):
            await self._core.clean_up(request, CLEAN_UP_LIMIT, None)

    def _members(self) -> Members:
        return {
            "secret": self._core.secret,
            "grant": self._grant_id,
            "class": self._wanted.lock_class,
            "session": self._lease and self._lease.id,
            "mode": self._wanted.mode,
            "ttl_ms": to_ms(self._ttl or 0),
            "wait_ms": to_ms(max(self._wait_until - now(), 0)),
            "host": _cut(socket.gethostname(), 64),
            "pid": os.getpid(),
            "uid": os.geteuid() if hasattr(os, "geteuid") else None,
            "program": _cut(os.path.basename(sys.argv[0]), 128),
            "note": _cut(self._wanted.note, 200),
            **(self._run.members() if self._run else {}),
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
                if self._retries_after(error):
                    continue
                raise
            if answer.status == 201:
                return answer
            if answer.members.get("duplicate"):
                raise self._duplicate(answer)
            if answer.status == 409:
                raise _busy(self._wanted.key, answer)
            self._queued = answer
            request.poll = min((self._ttl or math.inf) / 6, _LONGEST_POLL)

    def _duplicate(self, answer: Answer) -> Duplicate:
        """Programs ignore this error, so it is logged if another job has used up the period."""
        program, host = (answer.members.get(f"earlier_{name}", "?") for name in ("program", "host"))
        text = f"{self._wanted.key} has had its run in this period, by {program} on {host}"
        if answer.members.get("other_job"):
            text += ", with another program, user or period; give each job its own key"
            self._core.log.write(logging.WARNING, text)
        error = Duplicate(text)
        error.code, error.status = "busy", answer.status
        return error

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


async def hold_records(core: Core, key: str) -> list[Members]:
    """Asks an arbiter for the holds of a key, without its waiters."""
    request = Request("GET", f"locks/{key}", dict, lambda answer: answer.status == 200)
    records = (await core.transport.call(request)).members.get("holders", [])
    return [record for record in records if record.get("kind") in ("hold", "share")]


def holder_of(record: Members) -> Holder:
    return Holder(
        identity=record.get("identity", ""),
        host=record.get("host", ""),
        program=record.get("program", ""),
        pid=record.get("pid", 0),
        note=record.get("note", ""),
    )


def _busy(key: str, answer: Answer) -> Busy:
    holders = [holder_of(record) for record in answer.members.get("holders", [])]
    by = "".join(f" by {h.program} (pid {h.pid}) on {h.host}" for h in holders[:1])
    error = Busy(f"{key} is taken{by}")
    error.holders, error.code, error.status = holders, "busy", answer.status
    return error
