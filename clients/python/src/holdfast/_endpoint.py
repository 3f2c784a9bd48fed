# SPDX-License-Identifier: Apache-2.0
"""Single attempts at one address."""

from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from urllib.parse import quote

import httpx

from ._clock import now
from ._config import read_settings, tls_context

Members = dict[str, Any]


@dataclass
class Answer:
    status: int
    members: Members
    """Empty if the body is not a JSON object."""
    sent_at: float
    retry_after: float


@dataclass
class Request:
    """It may be sent several times, also at once."""

    method: str
    path: str
    """Below /v1/."""
    members: Callable[[], Members]
    """Called for each attempt, since a wait gets shorter. Empty members are left out."""
    fits: Callable[[Answer], bool]
    """Can an arbiter have given this answer, which is no error (S1)?"""
    poll: float = 0
    """For how long the arbiter may keep its answer."""
    hedge_after: float = 4
    """After this much more silence, the next arbiter is asked too."""
    is_one_round: bool = False
    has_strays: bool = field(default=False, init=False)
    """An attempt may arrive later, or has arrived without an answer."""


class Endpoint:
    def __init__(self, address: str, config: Path) -> None:
        self.address = address
        self._config = config
        self._is_socket = address.startswith("unix:")
        self._token_file: str | None = None
        self._attempts: Counter[httpx.AsyncHTTPTransport] = Counter()
        self._pool: httpx.AsyncHTTPTransport | None = None

    def pool(self) -> httpx.AsyncHTTPTransport:
        """A new pool gets the credentials that the files have now (L9)."""
        if self._pool is None:
            self._pool = self._new_pool()
            self._attempts[self._pool] = 0
        return self._pool

    def _new_pool(self) -> httpx.AsyncHTTPTransport:
        # With a limit, waiters could use up the connections that a renewal needs.
        limits = httpx.Limits(max_connections=None, keepalive_expiry=60)
        if self._is_socket:
            path = self.address.removeprefix("unix:")
            return httpx.AsyncHTTPTransport(uds=path, verify=False, limits=limits)
        settings = read_settings(self._config)
        self._token_file = settings.get("token_file")
        return httpx.AsyncHTTPTransport(
            verify=tls_context(settings, self._config), proxy=settings.get("proxy"), limits=limits
        )

    def _authorize(self, message: httpx.Request) -> None:
        """Reads the token for each attempt, since Kubernetes keeps replacing it."""
        if self._token_file:
            token = Path(self._token_file).read_text().strip()
            message.headers["Authorization"] = f"Bearer {token}"

    def reconnect(self) -> None:
        """Later attempts use new connections. Open attempts go on."""
        self._pool = None

    async def close_unused(self) -> None:
        unused = [p for p, count in self._attempts.items() if p is not self._pool and not count]
        for pool in unused:
            del self._attempts[pool]
        for pool in unused:
            await pool.aclose()

    async def send(self, request: Request) -> Answer:
        await self.close_unused()
        base = "http://arbiter" if self._is_socket else self.address
        members = {name: value for name, value in request.members().items() if value}
        has_body = request.method in ("POST", "PUT")
        message = httpx.Request(
            request.method,
            f"{base}/v1/{quote(request.path)}",
            params=None if has_body else members,
            json=members if has_body else None,
        )
        pool = self.pool()
        self._authorize(message)
        self._attempts[pool] += 1
        sent_at = now()  # S3
        try:
            response = await pool.handle_async_request(message)
            try:
                await response.aread()
            finally:
                await response.aclose()
        finally:
            self._attempts[pool] -= 1
        return _answer_of(response, sent_at)


def _answer_of(response: httpx.Response, sent_at: float) -> Answer:
    try:
        members = response.json()
    except ValueError:
        members = {}
    retry_after = response.headers.get("Retry-After", "")
    return Answer(
        response.status_code,
        members if isinstance(members, dict) else {},
        sent_at,
        int(retry_after) if retry_after.isdecimal() else 0,
    )
