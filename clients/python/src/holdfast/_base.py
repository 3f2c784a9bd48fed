# SPDX-License-Identifier: Apache-2.0
"""What the blocking lock and the asyncio lock have in common."""

from collections.abc import Callable, Iterator
from concurrent.futures import Future
from contextlib import contextmanager
from typing import TypedDict

from ._acquire import Acquisition, Leases, Wanted, complete_key
from ._clock import now, to_ms
from ._core import Core
from ._errors import Closed, ConfigError, Denied, HoldfastError, Invalid, LockLost, StaleToken
from ._lease import Hold, Signals

CLAIM = "SELECT holdfast.claim(%s, %s, %s)"
GUARD = "SELECT holdfast.guard(%s, %s, %s)"
READ_COMMITTED = "SET TRANSACTION ISOLATION LEVEL READ COMMITTED"

ELECTION_PAUSE = 1.0  # seconds before `lead` asks again; prevents a busy loop
ERRORS_THAT_LAST = (ConfigError, Denied, Invalid)


class LockOptions(TypedDict, total=False):
    """How a key is acquired. Times are in seconds."""

    timeout: float | None
    """How long to wait while others hold the key: 0 tries once, and None, the default, waits
    for as long as the class allows."""
    shared: bool
    """Other shared holders may have the key at the same time."""
    min_hold: float
    """The key stays taken for this long after the grant, even if it is released."""
    note: str
    """Up to 200 bytes that lockctl shows with the lock."""
    on_doubt: Callable[[bool], object]
    """Called with True when a renewal has failed or is overdue: start no new work. Called with
    False if a renewal then succeeds in time. It must not block, acquire or release."""
    on_fence: Callable[[], object]
    """Called once when the work must stop; `remaining` says how soon. It must not block,
    acquire or release."""


class BaseLock:
    def __init__(
        self,
        core: Core,
        leases: Leases | None,
        key: str,
        lock_class: str,
        ttl: float | None,
        options: LockOptions,
    ) -> None:
        if unknown := options.keys() - LockOptions.__annotations__.keys():
            raise TypeError(f"a lock has no option {min(unknown)!r}")
        self._core = core
        self._leases = leases
        self._options = options
        self._wanted = Wanted(
            key=complete_key(key),
            lock_class=lock_class,
            ttl=ttl,
            timeout=options.get("timeout"),
            mode="shared" if options.get("shared") else "",
            min_hold=options.get("min_hold", 0),
            note=options.get("note", ""),
        )
        self._acquisition: Acquisition | None = None
        self._hold: Hold | None = None
        self._asked_at = self._granted_at = 0.0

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

    def _granted(self) -> Hold:
        if self._hold is None:
            raise Invalid(f"the lock on {self.key} is not acquired")
        return self._hold

    def _begin_acquire(self, signals: Signals) -> tuple[Acquisition, Future[Hold]]:
        if self._acquisition or self._hold:
            raise Invalid(f"this lock on {self.key} is in use; release it first")
        acquisition = Acquisition(self._core, self._leases, self._wanted, signals)
        self._asked_at = now()
        granted = self._core.submit(acquisition.run)
        self._acquisition = acquisition
        return acquisition, granted

    def _take(self, hold: Hold) -> None:
        self._hold, self._granted_at = hold, now()

    def _begin_release(self, status: int | None) -> Future[None]:
        """Starts the release. The future raises LockLost if the lock was lost before."""
        hold, outcome = self._granted(), {}
        lost = hold.state().error
        if status is not None:
            if not 0 <= status <= 255:
                raise Invalid("the status must be from 0 to 255")
            outcome = {
                "outcome": "lost" if lost else "exit",
                "status": status,
                "ran_ms": to_ms(now() - self._granted_at),
                "waited_ms": to_ms(self._granted_at - self._asked_at),
            }

        async def release() -> None:
            try:
                await hold.release(outcome)
            except HoldfastError:
                if not lost:
                    raise
            if lost:
                raise type(lost)(*lost.args)

        try:
            released = self._core.submit(release)
        except Closed:
            released = Future()
            released.set_exception(LockLost("the client is closed"))
        self._hold = None
        return released

    @contextmanager
    def _presenting(self) -> Iterator[tuple[str, str, str]]:
        """Yields the parameters for CLAIM and GUARD, and turns a refusal into StaleToken."""
        try:
            yield self.key, str(self.token), self.session_id
        except Exception as error:
            if getattr(error, "sqlstate", None) == "LK001":
                raise StaleToken(str(error)) from error
            raise

    def _check_claim(self, transaction_status: int) -> None:
        if self._wanted.mode:
            raise Invalid(f"a shared holder of {self.key} cannot claim it")
        if transaction_status:
            raise Invalid("a claim needs a transaction of its own; commit or roll back first")
