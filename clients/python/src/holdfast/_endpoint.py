# SPDX-License-Identifier: Apache-2.0
"""HTTP requests to one arbiter's address, and the connections for them."""

import asyncio
import ssl
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from urllib.parse import quote

import httpx

from ._clock import now
from ._config import read_settings, tls_context
from ._errors import ConfigError

Members = dict[str, Any]

SEND_ERRORS = (httpx.HTTPError, OSError, ConfigError)  # what a failed attempt raises
HEDGE_AFTER = 4.0  # seconds
TIME_LIMIT = 25.0  # seconds to wait if no arbiter answers at all
_IDLE_CONNECTIONS_MAX = 256
# How many connections to one address are opened at a time. Hundreds of TLS handshakes at once
# would all time out together, and would delay the renewals.
_OPENING_MAX = 8


@dataclass
class Answer:
    status: int
    members: Members
    """Empty if the body is not a JSON object."""
    sent_at: float
    retry_after: float
    arbiters: str | None = None
    """The header Holdfast-Arbiters, if there is one."""


@dataclass
class Request:
    """A request to the arbiters.

    It may be sent several times, also concurrently. Each copy is called an attempt.
    """

    method: str
    path: str
    """The path after "/v1/", unless it begins with a slash."""
    members: Callable[[], Members]
    """Called for each attempt, because the remaining wait shrinks. Empty members are not sent."""
    fits: Callable[[Answer], bool]
    """Tells whether an answer has a form that the sender of this request handles itself. Any other
    answer without an error code may be from a proxy, and counts as a failure (S1).
    """
    poll: float = 0
    """How many seconds the arbiter may delay its answer to a waiter."""
    hedge_after: float = HEDGE_AFTER
    """If there is no answer this many seconds after `poll`, the next arbiter is asked too."""
    limit: float = TIME_LIMIT
    """If there is no answer this many seconds after `poll`, the request fails."""
    is_renewal: bool = False
    """A renewal never queues for a connection, and fails when each address has failed once."""
    epochs: str = field(default="", init=False)
    """The header Holdfast-Epochs, which is set for each attempt."""
    has_strays: bool = field(default=False, init=False)
    """Set if an attempt without a definite answer may have been, or may yet be, executed."""


def _check_host(address: str) -> None:
    """Raises ConfigError for a host such as "a..b", for which httpx would raise no HTTPError."""
    try:
        httpx.URL(address).host.encode("idna")
    except (httpx.InvalidURL, UnicodeError) as error:
        raise ConfigError(f"{address} has no valid host name: {error}") from error


class _Pool:
    """Connections to one address, with the credentials that were read when the pool was made.

    Each connection is a separate transport of httpx. In a shared transport, the work for each
    request grows with the square of the number of connections. A few hundred waiters would then
    keep the client's thread from renewing leases.
    """

    def __init__(self, address: str, config: Path) -> None:
        self.idle: list[httpx.AsyncHTTPTransport] = []
        self.opening = asyncio.Semaphore(_OPENING_MAX)
        self._socket = address.removeprefix("unix:") if address.startswith("unix:") else None
        self._settings = {} if self._socket else read_settings(config)
        if self._socket:  # unused, but otherwise httpx would build a context for each connection
            self._tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        else:
            _check_host(address)
            self._tls = tls_context(self._settings, config)

    def take(self) -> httpx.AsyncHTTPTransport:
        """Returns the connection that was used last, or a new one if none is idle."""
        if self.idle:
            return self.idle.pop()
        return httpx.AsyncHTTPTransport(
            uds=self._socket,
            verify=self._tls,
            proxy=self._settings.get("proxy"),
            limits=httpx.Limits(keepalive_expiry=60),
        )

    def authorize(self, message: httpx.Request) -> None:
        """Adds the pod's bearer token. It is read each time, because Kubernetes replaces it."""
        if path := self._settings.get("token_file"):
            message.headers["Authorization"] = f"Bearer {Path(path).read_text().strip()}"


class Endpoint:
    """Sends HTTP requests to one arbiter's address. It does not retry; `Transport` does."""

    def __init__(self, address: str, config: Path) -> None:
        self.address = address
        self._config = config
        self._is_socket = address.startswith("unix:")
        self._pool: _Pool | None = None
        self._retired: list[httpx.AsyncHTTPTransport] = []  # connections that are to be closed

    def pool(self) -> _Pool:
        """Returns the pool. Creating a pool reads the credentials from their files again (L9)."""
        if self._pool is None:
            self._pool = _Pool(self.address, self._config)
        return self._pool

    def reconnect(self) -> None:
        """Makes later attempts use new connections. Attempts in progress are not interrupted."""
        if self._pool:
            self._retired += self._pool.idle
        self._pool = None

    async def close(self) -> None:
        """Closes all connections that no attempt is using."""
        self.reconnect()
        await self._close_retired()

    async def _close_retired(self) -> None:
        while self._retired:
            await self._retired.pop().aclose()

    async def send(self, request: Request) -> Answer:
        """Makes one attempt, and returns the answer without judging it."""
        await self._close_retired()
        pool = self.pool()
        with ExitStack() as turn:
            if not pool.idle and not request.is_renewal:
                await pool.opening.acquire()
                turn.callback(pool.opening.release)

            streams = []

            async def watch_connection(event: str, details: dict[str, Any]) -> None:
                if event == "http11.send_request_headers.started":
                    turn.close()
                elif event == "connection.connect_tcp.complete":
                    streams.append(details["return_value"])
                elif event.endswith(".start_tls.failed") and streams:
                    # httpx leaves the socket open if the handshake is cancelled.
                    await streams.pop().aclose()

            message = self._message(request)
            message.extensions["trace"] = watch_connection
            return await self._exchange(pool, message)

    def _message(self, request: Request) -> httpx.Request:
        base = "http://arbiter" if self._is_socket else self.address
        members = {name: value for name, value in request.members().items() if value}
        path = request.path if request.path.startswith("/") else f"/v1/{request.path}"
        has_body = request.method in ("POST", "PUT")
        return httpx.Request(
            request.method,
            base + quote(path),
            headers={"Holdfast-Epochs": request.epochs} if request.epochs else None,
            params=None if has_body else members,
            json=members if has_body else None,
        )

    async def _exchange(self, pool: _Pool, message: httpx.Request) -> Answer:
        pool.authorize(message)
        connection = pool.take()
        sent_at = now()  # S3
        try:
            response = await connection.handle_async_request(message)
            try:
                await response.aread()
            finally:
                await response.aclose()
        except BaseException:
            self._retired.append(connection)
            raise
        is_kept = pool is self._pool and len(pool.idle) < _IDLE_CONNECTIONS_MAX
        (pool.idle if is_kept else self._retired).append(connection)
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
        next(iter(response.headers.get_list("Holdfast-Arbiters")), None),
    )
