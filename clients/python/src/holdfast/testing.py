# SPDX-License-Identifier: Apache-2.0
"""A fake arbiter for the unit tests of programs that take locks."""

import asyncio
import itertools
import secrets
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Self, TypeVar

from ._acquire import complete_key
from ._arbiters import Arbiters
from ._asyncio import AsyncClient
from ._blocking import Client
from ._clock import now
from ._core import Core
from ._endpoint import Answer, Endpoint, Members, Request
from ._errors import Closed, Invalid
from ._runtime import Runtime

__all__ = ["FakeArbiter"]

_AnyClient = TypeVar("_AnyClient", Client, AsyncClient)
_Reply = tuple[int, Members]

_CLASS = {"ttl_default_ms": 60_000, "wait_max_ms": 86_400_000}
_SESSION_ENDED: _Reply = 410, {"code": "lost", "detail": "the session has ended"}
_POLL = 0.01  # seconds after which a waiter asks again


class FakeArbiter:
    """An arbiter in this process's memory. Its clients are real, and exclude each other.

    Every class exists and allows everything. Waiters get a key in no particular order. All methods
    may be called from any thread, but not from a callback of a blocking lock.
    """

    def __init__(self) -> None:
        self._service = _Service()
        self._runtimes: list[Runtime] = []

    def client(self) -> Client:
        return self._connect(Client)

    def async_client(self) -> AsyncClient:
        return self._connect(AsyncClient)

    def lose(self, key: str) -> None:
        """Takes the key from its holders, which have had the fence signal when this returns.

        During an outage they learn of it only afterwards. Raises Invalid if nobody holds the key.
        """
        with self._service.mutex:
            if not self._service.remove_holds(key=complete_key(key)):
                raise Invalid(f"nobody holds {key}, so it cannot be lost")
        self._renew_all()

    @contextmanager
    def outage(self) -> Iterator[None]:
        """Makes all requests fail. Locks are in doubt from the start of the block to its end.

        If the block lasts for most of a lock's TTL, that lock is lost.
        """
        self._service.is_down = True
        try:
            self._renew_all()
            yield
        finally:
            self._service.is_down = False
            self._renew_all()

    def close(self) -> None:
        """Closes all clients of this arbiter."""
        for runtime in self._runtimes:
            runtime.close(threading.current_thread())

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _connect(self, kind: type[_AnyClient]) -> _AnyClient:
        service = self._service
        client = kind.__new__(kind)  # __init__ would read the configuration
        client._runtime = Runtime(lambda: Arbiters([_Endpoint(service)]))
        self._runtimes.append(client._runtime)
        return client

    def _renew_all(self) -> None:
        async def renew(core: Core) -> None:
            for lease in {use.hold.lease for use in core.uses if use.hold}:
                await lease.renew_now()

        for runtime in self._runtimes:
            if core := runtime.started:
                with suppress(Closed):
                    core.submit(partial(renew, core)).wait()


class _Endpoint(Endpoint):
    def __init__(self, service: "_Service") -> None:
        super().__init__("the fake arbiter", Path())
        self._service = service

    async def send(self, request: Request) -> Answer:
        sent_at = now()
        with self._service.mutex:
            status, members = self._service.answer(request.method, request.path, request.members())
        if status == 202:
            await asyncio.sleep(_POLL)
        return Answer(status, members, sent_at, 0)


@dataclass
class _Run:
    """A run with a period whose key was granted."""

    hold: Members
    has_succeeded: bool = False

    def excludes(self, key: str, asked: Members) -> bool:
        """Tells whether this run makes the one that is asked for a duplicate."""
        if key != self.hold["key"] or asked["run_id"] == self.hold["run_id"]:
            return False
        since_ms = asked["period_start_ms"]
        if asked["until_success"] and not self.has_succeeded:
            since_ms = max(since_ms, asked["started_ms"] // 60_000 * 60_000)
        return bool(self.hold["started_ms"] >= since_ms)


class _Service:
    """Answers the requests of docs/protocol.md. Callers must hold `mutex`."""

    def __init__(self) -> None:
        self.mutex = threading.Lock()
        self.is_down = False
        self._tokens = itertools.count(1)
        self._holds: list[Members] = []
        self._runs: dict[str, _Run] = {}  # by token
        self._sessions: dict[str, tuple[int, float]] = {}  # the TTL in ms, and the last renewal

    def answer(self, method: str, path: str, asked: Members) -> _Reply:
        if self.is_down:
            return 503, {"code": "unavailable", "detail": "the test has caused an outage"}
        for session, (ttl_ms, renewed_at) in list(self._sessions.items()):
            if now() > renewed_at + ttl_ms / 1000:
                self._close(session)
        resource, _, name = path.partition("/")
        match method, resource:
            case "GET", "classes":
                return 200, _CLASS
            case "GET", "locks":
                return 200, {"holders": self._find_holds(key=name)}
            case "POST", "locks":
                return self._acquire(name, asked)
            case "DELETE", "locks":
                was_held = self.remove_holds(key=name, token=asked["token"])
                if was_held and asked["token"] in self._runs:
                    self._record_outcome(asked)
                if asked.get("last"):
                    self._close(asked["session"])
                return (204 if was_held else 412), {}
            case "PUT", "withdrawn":
                if not asked["token"]:
                    self.remove_holds(grant=asked["grant"])
                return 204, {}
            case "POST", "sessions":
                return 200, self._open(asked)
            case "PUT", "sessions":
                return self._renew(name, asked["holds"])
            case "DELETE", "sessions":
                self._close(name)
                return 204, {}
        return 400, {"code": "usage", "detail": f"the fake arbiter has no {method} {path}"}

    def remove_holds(self, **members: str) -> bool:
        """Removes the holds that have these members, and returns whether there were any."""
        found = self._find_holds(**members)
        self._holds = [hold for hold in self._holds if hold not in found]
        return bool(found)

    def _record_outcome(self, asked: Members) -> None:
        if asked.get("outcome") == "not-started":
            del self._runs[asked["token"]]
        elif asked.get("outcome") == "exit":
            self._runs[asked["token"]].has_succeeded = asked["status"] == 0

    def _find_holds(self, **members: str) -> list[Members]:
        return [hold for hold in self._holds if members.items() <= hold.items()]

    def _open(self, asked: Members) -> Members:
        session, ttl_ms = secrets.token_hex(16), asked["ttl_ms"] or _CLASS["ttl_default_ms"]
        self._sessions[session] = ttl_ms, now()
        return {"session": session, "ttl_ms": ttl_ms}

    def _close(self, session: str) -> None:
        self._sessions.pop(session, None)
        self.remove_holds(session=session)

    def _renew(self, session: str, holds: list[Members]) -> _Reply:
        if session not in self._sessions:
            return _SESSION_ENDED
        ttl_ms, _ = self._sessions[session]
        self._sessions[session] = ttl_ms, now()
        listed = [{**hold, "stands": bool(self._find_holds(**hold))} for hold in holds]
        return 200, {"ttl_ms": ttl_ms, "holds": listed}

    def _acquire(self, key: str, asked: Members) -> _Reply:
        session, mode = asked["session"], asked["mode"] or "exclusive"
        if session and session not in self._sessions:
            return _SESSION_ENDED
        is_job = "period_ms" in asked
        for run in self._runs.values():
            if is_job and run.excludes(key, asked):
                earlier = {f"earlier_{name}": run.hold[name] for name in ("program", "host")}
                return 409, {"duplicate": True, **earlier}
        holders = self._find_holds(key=key)
        if any("exclusive" in (mode, holder["mode"]) for holder in holders):
            is_own = any(holder["session"] == session for holder in holders)
            return (202 if asked["wait_ms"] and not is_own else 409), {"holders": holders}
        hold = {**asked, "kind": "hold", "key": key, "mode": mode, "identity": "fake"}
        hold["token"] = str(next(self._tokens))
        if not session:
            hold |= self._open(asked)
        self._holds.append(hold)
        if is_job:
            self._runs[hold["token"]] = _Run(hold)
        return 201, hold
