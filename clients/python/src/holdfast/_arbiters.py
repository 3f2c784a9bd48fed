# SPDX-License-Identifier: Apache-2.0
"""The endpoints that a client uses. They are replaced when an arbiter announces others (L1)."""

import asyncio
import math
import secrets
from collections.abc import Coroutine
from typing import Any, Self

from ._addresses import Addresses, parse_arbiters
from ._clock import now
from ._endpoint import SEND_ERRORS, Answer, Endpoint, Request

# The configured addresses are asked for the list after this many attempts in a row without an
# answer, but not more often than every _LOOK_EVERY seconds.
_UNANSWERED_MAX = 2
_LOOK_EVERY = 5.0


def _spawn(tasks: set[asyncio.Task[None]], work: Coroutine[Any, Any, None]) -> None:
    task = asyncio.create_task(work)
    tasks.add(task)
    task.add_done_callback(tasks.discard)


class Arbiters:
    """Belongs to one process. Its methods run in the client's thread."""

    def __init__(self, endpoints: list[Endpoint], addresses: Addresses | None = None) -> None:
        """Without `addresses`, the list is fixed."""
        self.endpoints = endpoints  # never empty
        self._addresses = addresses if addresses and addresses.may_change else None
        self._epochs = addresses.epochs if addresses else None
        self._current = endpoints[0]  # the endpoint that has answered last
        self._unanswered = 0  # the attempts since the last answer with the status 2xx or 409
        self._look_at = -math.inf  # the earliest time for the next lookups
        self._lookups: set[asyncio.Task[None]] = set()
        self._closings: set[asyncio.Task[None]] = set()

    @classmethod
    def at(cls, addresses: Addresses) -> Self:
        endpoints = [Endpoint(url, addresses.config) for url in addresses.for_new_process()]
        return cls(endpoints, addresses)

    def after(self, previous: Endpoint | None) -> Endpoint:
        """Returns the endpoint to ask after `previous`.

        If `previous` is None or has been dropped, that is the endpoint that has answered last.
        """
        if previous is None or previous not in self.endpoints:
            return self._current
        return self.endpoints[(self.endpoints.index(previous) + 1) % len(self.endpoints)]

    def prefer(self, endpoint: Endpoint) -> None:
        """Makes new requests begin at this endpoint, unless it has been dropped."""
        if endpoint in self.endpoints:
            self._current = endpoint

    def is_majority(self, some: set[Endpoint]) -> bool:
        """Tells whether the set has more than half of the endpoints that are in use now."""
        return 2 * len(some.intersection(self.endpoints)) > len(self.endpoints)

    async def send(self, endpoint: Endpoint, request: Request) -> Answer:
        """Makes one attempt.

        The attempt goes on if the endpoint is dropped meanwhile, but its connection is not kept.
        """
        if self._epochs and request.method == "POST":
            request.epochs = self._epochs.header()  # S13
        elif self._epochs and request.method == "PUT":
            request.epochs = self._epochs.own_header()
        try:
            answer = await endpoint.send(request)
            if self._epochs and answer.status == 201:
                self._epochs.learn(answer.members)
            return answer
        finally:
            if endpoint not in self.endpoints:
                _spawn(self._closings, endpoint.close())

    def learn(self, answer: Answer) -> None:
        """Follows the list in an answer, if it has one that counts."""
        if answer.status // 100 != 2 and answer.status != 409:
            self.note_unanswered()
            return
        self._unanswered = 0
        if self._addresses and answer.arbiters and (urls := parse_arbiters(answer.arbiters)):
            self._replace(self._addresses, urls)

    def _replace(self, addresses: Addresses, urls: list[str]) -> None:
        """Uses these URLs from now on. The endpoints that stay keep their connections."""
        wanted = {each.address: each for each in self.endpoints if each.address in urls}
        wanted |= {url: Endpoint(url, addresses.config) for url in urls if url not in wanted}
        for dropped in set(self.endpoints).difference(wanted.values()):
            _spawn(self._closings, dropped.close())
        self.endpoints = list(wanted.values())
        addresses.newest = list(wanted)
        if self._current not in self.endpoints:
            self._current = secrets.choice(self.endpoints)  # all hosts get the same list

    def note_unanswered(self) -> None:
        """Counts an attempt that has failed or is overdue, and begins the lookups if they are due.

        No request waits for them, because those addresses are probably dead.
        """
        self._unanswered += 1
        if not self._addresses or self._unanswered < _UNANSWERED_MAX or now() < self._look_at:
            return
        self._look_at = now() + _LOOK_EVERY
        for url in set(self._addresses.configured) - {each.address for each in self.endpoints}:
            _spawn(self._lookups, self._look_up(self._addresses, url))

    async def _look_up(self, addresses: Addresses, url: str) -> None:
        """Asks a configured address for the list.

        If it is ready but has no list, it is the service again, such as a proxy that has taken
        over the name.
        """
        request = Request("GET", "/readyz", dict, lambda answer: answer.status == 200)
        try:
            async with asyncio.timeout(_LOOK_EVERY):
                answer = await self.send(Endpoint(url, addresses.config), request)
        except SEND_ERRORS:
            return
        if request.fits(answer):
            if answer.arbiters is None and self._unanswered:
                self._replace(addresses, addresses.configured)
            self.learn(answer)

    def stop_lookups(self) -> None:
        """Cancels the lookups that are in progress, and allows no new ones."""
        self._look_at = math.inf
        for task in self._lookups:
            task.cancel()

    async def close(self) -> None:
        for endpoint in self.endpoints:
            await endpoint.close()
