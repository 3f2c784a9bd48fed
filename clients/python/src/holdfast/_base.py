# SPDX-License-Identifier: Apache-2.0
"""What the blocking lock and the asyncio lock have in common."""

import asyncio
import inspect
import math
import threading
from collections.abc import AsyncGenerator, Callable, Coroutine, Generator, Iterator
from contextlib import AsyncContextDecorator, ContextDecorator, contextmanager
from dataclasses import replace
from typing import Any, TypedDict, TypeVar

from ._acquire import Leases, Wanted, complete_key, hold_records, holder_of
from ._errors import Closed, ConfigError, Denied, Holder, Invalid, LockLost
from ._lease import Hold
from ._period import parse_period
from ._runtime import Runtime
from ._sync import PerProcess, Result
from ._use import Turns, Use, exited

T = TypeVar("T")

ELECTION_PAUSE = 1.0  # seconds before `lead` asks again; prevents a busy loop
ERRORS_THAT_LAST = (ConfigError, Denied, Invalid)


class LockOptions(TypedDict, total=False):
    """How a key is acquired. Times are in seconds."""

    timeout: float | None
    """How long to wait while others hold the key: 0 tries once, and None, the default, waits
    for as long as the class allows. A timeout above 0 is kept to within a second, even if no
    arbiter answers. A single try waits up to about half a minute for an answer."""
    shared: bool
    """Other shared holders may have the key at the same time."""
    note: str
    """Up to 200 bytes that lockctl shows with the lock."""
    once_per: str | int
    """Makes the lock a job that runs at most once in each "minute", "hour", "day", "week" or
    "month" of local time, or in each period of this many seconds, which must divide a day. A run
    counts once its key is granted. After that, `with` raises Duplicate and `acquire` returns False.
    `with` and `release(status)` record the outcome for lockctl jobs."""
    until_success: bool
    """With `once_per`: only a recorded success uses up the period. Until then, the job may be
    tried once in each minute."""
    on_doubt: Callable[[bool], object]
    """Called with True when a renewal has failed or is overdue: start no new work. Called with
    False if a renewal then succeeds in time. It must not block, acquire or release."""
    on_fence: Callable[[], object]
    """Called once when the work must stop; `remaining` says how soon. It must not block,
    acquire or release."""


def _checked_timeout(timeout: float | None) -> float | None:
    if timeout is None or timeout in (-1, math.inf):  # threading.Lock uses -1
        return None
    if not timeout >= 0:
        raise ValueError(f"a timeout must be at least 0, or -1 for none, not {timeout}")
    return timeout


def _checked_period(options: LockOptions) -> int:
    if "once_per" not in options:
        if options.get("until_success"):
            raise Invalid("until_success needs once_per")
        return 0
    if options.get("shared"):
        raise Invalid("a shared lock cannot have once_per")
    return parse_period(options["once_per"])


def ask_for_holders(runtime: Runtime, name: str) -> Result[list[Holder]]:
    core, key = runtime.core(), complete_key(name)

    async def ask() -> list[Holder]:
        return [holder_of(record) for record in await hold_records(core, key)]

    return core.submit(ask)


@contextmanager
def lost_if_closed() -> Iterator[None]:
    """Reports the release of a lock whose client is closed as a loss."""
    try:
        yield
    except Closed:
        raise LockLost("the client is closed") from None


def refuse_deferred(function: object, result: T) -> T:
    """Returns the result of a decorated function, or raises TypeError if that is work still to do.

    Only the result shows this, because a wrapper around a coroutine or a generator looks the same
    whether it runs them or returns them. contextlib's context managers are ContextDecorators.
    """
    if isinstance(result, Coroutine | Generator):
        result.close()
    elif asyncio.isfuture(result):
        result.cancel()
    elif not (
        inspect.isawaitable(result)
        or isinstance(result, AsyncGenerator | ContextDecorator | AsyncContextDecorator)
    ):
        return result
    raise TypeError(
        f"the body of {function!r} would run after the release; take the lock inside it"
    )


class BaseSession:
    def __init__(self, runtime: Runtime, lock_class: str, ttl: float | None) -> None:
        self._runtime, self._lock_class, self._ttl = runtime, lock_class, ttl
        self._leases: PerProcess[Leases] = PerProcess()

    def _own_leases(self) -> Leases:
        return self._leases.get(lambda: Leases(self._runtime.core(), self._lock_class, self._ttl))


class BaseLock:
    def __init__(
        self,
        runtime: Runtime,
        session: BaseSession | None,
        key: str,
        lock_class: str,
        ttl: float | None,
        options: LockOptions,
    ) -> None:
        if unknown := options.keys() - LockOptions.__annotations__.keys():
            raise TypeError(f"a lock has no option {min(unknown)!r}")
        self._runtime = runtime
        self._session = session
        self._options = options
        self._wanted = Wanted(
            key=complete_key(key),
            lock_class=lock_class,
            ttl=ttl,
            timeout=_checked_timeout(options.get("timeout")),
            mode="shared" if options.get("shared") else "",
            note=options.get("note", ""),
            period=_checked_period(options),
            until_success=options.get("until_success", False),
        )
        self._turns: PerProcess[Turns] = PerProcess()

    @property
    def key(self) -> str:
        return self._wanted.key

    @property
    def token(self) -> int:
        """The fencing token, which rises with each grant of the key. Send it with each write."""
        return self._granted().token

    @property
    def session_id(self) -> str:
        """The id of the lock's session, which a fenced resource needs together with the token.

        lockrun passes the same value in LOCK_SESSION.
        """
        return self._granted().lease.id

    @property
    def held(self) -> bool:
        """True from the grant until the fence signal or the release.

        This reads the clock, so it is right even immediately after the process was paused.
        """
        hold = self._hold
        return hold is not None and hold.state().error is None

    @property
    def in_doubt(self) -> bool:
        """True while renewals are failing, and whenever the key is not held: start no new work."""
        hold = self._hold
        return hold is None or hold.state().in_doubt

    @property
    def remaining(self) -> float:
        """For how many seconds nobody else can get the key, unless operators force its release.

        After the fence signal, this is the time that the work has left to stop.
        """
        hold = self._hold
        return hold.state().remaining if hold else 0

    def check(self) -> None:
        """Raises LockLost if the lock is lost, so that the work must stop."""
        if error := self._granted().state().error:
            raise type(error)(*error.args)

    def locked(self) -> bool:
        """The same as `held`, under the name that `threading.Lock` uses.

        To learn whether others hold the key, use the client's method `holders`.
        """
        return self.held

    @property
    def _use(self) -> Use | None:
        turns = self._turns.peek()
        return turns.current if turns else None

    @property
    def _hold(self) -> Hold | None:
        use = self._use
        return use.hold if use else None

    def _granted(self) -> Hold:
        if hold := self._hold:
            return hold
        raise Invalid(f"the lock on {self.key} is not acquired")

    def _new_use(
        self,
        caller: threading.Thread | asyncio.Task[Any],
        blocking: bool = True,
        timeout: float | None = None,
    ) -> Use:
        wanted = self._wanted
        if not blocking:
            if _checked_timeout(timeout) is not None:
                raise ValueError("a call with blocking=False cannot have a timeout")
            wanted = replace(wanted, timeout=0)
        elif timeout is not None:
            wanted = replace(wanted, timeout=_checked_timeout(timeout))
        leases = self._session._own_leases() if self._session else None
        return Use(self._runtime.core(), self._turns.get(Turns), leases, wanted, caller)

    def _begin_release(self, status: int | None) -> Result[None]:
        if status is not None and not 0 <= status <= 255:
            raise Invalid("the status must be from 0 to 255")
        use = self._use
        if use is None or use.hold is None:
            raise Invalid(f"the lock on {self.key} is not acquired")
        return use.core.submit(lambda: use.release({} if status is None else exited(status)))

    def _guard_values(self) -> tuple[str, str, str]:
        hold = self._granted()
        return self.key, str(hold.token), hold.lease.id

    def _claim_values(self) -> tuple[str, str, str]:
        if self._wanted.mode:
            raise Invalid(f"a shared holder of {self.key} cannot claim it")
        return self._guard_values()
