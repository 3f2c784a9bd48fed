# SPDX-License-Identifier: Apache-2.0
"""Sends a request to one arbiter after the other until an arbiter answers (L1, L2)."""

import asyncio
import logging
import math
import random

import httpx

from ._arbiters import Arbiters
from ._clock import now
from ._endpoint import SEND_ERRORS, Answer, Endpoint, Request
from ._errors import BY_CODE, HoldfastError, Revoked, Unavailable
from ._log import BackgroundLog

RETRY_FOR = 10.0  # seconds for which failures are retried; longer than the restart of an arbiter
_BACKOFF_FIRST = 0.05
_BACKOFF_MAX = 2.0
_RETRY_AFTER_MAX = 4.0
_HEDGE_AFTER_MIN = 0.6  # longer than a first 202 takes
# How many attempts at least must fit into the time limit of a request.
_ATTEMPTS_MIN = 3
_RENEWAL_ATTEMPTS_MIN = 8
# The program may have given the usual generator the same seed on all hosts.
_random = random.SystemRandom()


def is_done(answer: Answer) -> bool:
    return answer.status == 204


def answers_release(answer: Answer) -> bool:
    return answer.status in (204, 412)


def has_ttl(answer: Answer) -> bool:
    ttl_ms = answer.members.get("ttl_ms")
    return isinstance(ttl_ms, int) and ttl_ms > 0


def is_failure(error: BaseException) -> bool:
    """True if no arbiter has granted or refused the request, so that asking again may help.

    It does not help if all arbiters were asked and a clock is wrong.
    """
    return isinstance(error, Unavailable) and not error.status and error.code != "clock"


class Transport:
    def __init__(self, arbiters: Arbiters, log: BackgroundLog) -> None:
        self.arbiters = arbiters
        self.log = log
        self.last_failure = ""  # empty if an arbiter has answered since

    async def call(self, request: Request) -> Answer:
        """Returns an answer that `request.fits` accepts.

        Raises the error with which an arbiter has refused the request, or Unavailable.
        """
        return await _Call(self, request).run()


class _Call:
    """One request with all its attempts."""

    def __init__(self, transport: Transport, request: Request) -> None:
        self._transport = transport
        self._arbiters = transport.arbiters
        self._request = request
        self._next_at = now()
        self._retry_until = math.inf  # set by the first failure
        self._quiet_until = 0.0  # an arbiter has asked us not to begin a round before this time
        self._previous: Endpoint | None = None  # where the last attempt was sent
        # The attempts in progress, each with its endpoint.
        self._open: dict[asyncio.Task[Answer], Endpoint] = {}
        self._asked = 0  # the number of attempts in this round
        self._backoff = _BACKOFF_FIRST
        self._has_401 = False
        # The endpoints that have sent a refusal that needs a majority (L11).
        self._refusers: set[Endpoint] = set()
        self._causes: dict[str, str] = {}  # for each address, its last failure
        self._code = ""

    async def run(self) -> Answer:
        limit = now() + self._request.poll + self._request.limit
        try:
            while now() < limit and (self._open or self._next_at < math.inf):
                if now() >= self._next_at:
                    self._start()
                for attempt in await self._wait(min(self._next_at, limit) - now()):
                    if answer := self._judge(attempt):
                        return answer
        except asyncio.CancelledError:
            self._arbiters.note_unanswered()
            raise
        finally:
            for attempt in self._open:
                self._request.has_strays = True
                attempt.cancel()
                attempt.add_done_callback(lambda task: task.cancelled() or task.exception())
        error = Unavailable("; ".join(f"{at}: {cause}" for at, cause in self._causes.items()))
        error.code = self._code
        raise error

    def _start(self) -> None:
        if self._open:
            self._arbiters.note_unanswered()
        # An arbiter to which a waiter is new answers at once.
        poll = 0 if self._previous else self._request.poll
        self._asked = self._asked % len(self._arbiters.endpoints) + 1
        endpoint = self._previous = self._arbiters.after(self._previous)
        self._causes.setdefault(endpoint.address, "no answer")
        self._open[asyncio.create_task(self._arbiters.send(endpoint, self._request))] = endpoint
        self._next_at = now() + poll + self._hedge_delay()

    def _hedge_delay(self) -> float:
        """Returns how long the open attempts may stay unanswered before the next one begins.

        The more arbiters are silent, the likelier it is that they are busy, so the delay grows.
        """
        silent = len(set(self._open.values()))
        delay = silent * self._request.hedge_after * _random.uniform(0.75, 1)
        delay = min(delay, self._longest_delay())
        if len(self._causes) >= len(self._arbiters.endpoints):
            return max(delay, self._request.limit / 8)
        return delay

    def _longest_delay(self) -> float:
        """Returns the longest delay that lets the request reach every address within its limit."""
        count = len(self._arbiters.endpoints)
        if self._request.is_renewal:
            return self._request.limit / max(count, _RENEWAL_ATTEMPTS_MIN)
        return max(self._request.limit / max(count, _ATTEMPTS_MIN), _HEDGE_AFTER_MIN)

    async def _wait(self, seconds: float) -> set[asyncio.Task[Answer]]:
        if not self._open:
            await asyncio.sleep(seconds)
            return set()
        done, _ = await asyncio.wait(
            self._open, timeout=seconds, return_when=asyncio.FIRST_COMPLETED
        )
        return done

    def _judge(self, attempt: asyncio.Task[Answer]) -> Answer | None:
        """Handles a finished attempt.

        Returns an arbiter's answer, or raises its refusal. Any other result is counted as a
        failure, and None is returned.
        """
        endpoint = self._open.pop(attempt)
        try:
            answer = attempt.result()
        except SEND_ERRORS as error:
            self._arbiters.note_unanswered()
            self._request.has_strays |= not isinstance(error, httpx.ConnectError)
            endpoint.reconnect()
            self._fail(endpoint, str(error) or type(error).__name__)
            return None
        self._arbiters.learn(answer)
        code, detail = str(answer.members.get("code", "")), str(answer.members.get("detail"))
        if code and self._lacks_majority(endpoint, answer):
            endpoint.reconnect()
            self._fail(endpoint, detail)
            return None
        if self._request.fits(answer):
            self._arbiters.prefer(endpoint)
            self._transport.last_failure = ""
            return answer
        self._request.has_strays |= answer.status >= 500 or bool(answer.members.get("unsettled"))
        if not code or answer.status < 400:
            self._request.has_strays = True
            detail = f"an answer with status {answer.status} is not from an arbiter"
        elif answer.status == 401 and not self._has_401:
            self._has_401 = True
            self._asked -= 1  # not counted, so that new credentials always get an attempt (L9)
            for each in self._arbiters.endpoints:
                each.reconnect()
            self._next_at = now()
            return None
        elif answer.status != 503 or code == "sealed":
            self._arbiters.prefer(endpoint)
            self._transport.last_failure = ""
            raise _refusal(answer, code, detail)
        self._code = code or self._code
        # Behind a load balancer, a new connection may reach another arbiter. But keep the
        # connections to an overloaded arbiter, because handshakes would add to its load.
        if code != "overloaded":
            endpoint.reconnect()
        self._fail(endpoint, detail, answer.retry_after)
        return None

    def _lacks_majority(self, endpoint: Endpoint, answer: Answer) -> bool:
        """Counts a refusal that may come from a wrong setting of that one arbiter (L11).

        Returns whether too few arbiters have sent one, and False for any other answer.
        """
        is_repeated_401 = answer.status == 401 and self._has_401
        if not answer.members.get("foreign") and not is_repeated_401:
            return False
        self._refusers.add(endpoint)
        return not self._arbiters.is_majority(self._refusers)

    def _fail(self, endpoint: Endpoint, cause: str, retry_after: float = 0) -> None:
        self._causes[endpoint.address] = cause
        self._transport.last_failure = f"{endpoint.address}: {cause}"
        self._transport.log.write(logging.DEBUG, self._transport.last_failure)
        self._retry_until = min(self._retry_until, now() + RETRY_FOR)
        self._quiet_until = max(self._quiet_until, now() + min(retry_after, _RETRY_AFTER_MAX))
        if self._asked < len(self._arbiters.endpoints):
            self._next_at = now()
        elif self._open:  # the failed address is no longer silent
            self._next_at = min(self._next_at, now() + self._hedge_delay())
        elif not self._request.is_renewal and now() < self._retry_until:
            pause = self._backoff * _random.uniform(0.5, 1)
            self._next_at = min(self._quiet_until + pause, self._retry_until)
            self._backoff = min(2 * self._backoff, _BACKOFF_MAX)
        else:
            self._next_at = math.inf


def _refusal(answer: Answer, code: str, detail: str) -> HoldfastError:
    kind = Revoked if answer.members.get("revoked") else BY_CODE.get(code, Unavailable)
    error = kind(detail)
    error.code, error.status = code, answer.status
    return error
