# SPDX-License-Identifier: Apache-2.0
"""The errors of this package."""

from collections.abc import Sequence
from dataclasses import dataclass


class HoldfastError(Exception):
    """The base of all errors."""

    code: str = ""
    """The arbiter's code, such as "sealed"; empty if no arbiter has answered."""

    status: int = 0
    """The HTTP status with which an arbiter has refused the request, or 0."""


@dataclass(frozen=True)
class Holder:
    """A client that holds a key or waits for it. The arbiter verifies only `identity`."""

    identity: str
    host: str
    program: str
    pid: int
    note: str


class Busy(HoldfastError):
    """Others still hold the key at the end of the wait."""

    holders: Sequence[Holder] = ()


class Duplicate(Busy):
    """A job with `once_per` has had its run in this period."""


class LockLost(HoldfastError):
    """The lease could not be renewed in time, or the hold is gone."""


class Revoked(LockLost):
    """Operators have revoked the session. Its keys stay taken until the deadline."""


class Cancelled(HoldfastError):
    """`Lock.cancel` has ended the wait."""


class Unavailable(HoldfastError):
    """No arbiter can serve the request."""


class Denied(HoldfastError):
    """The client is not authenticated, or the class does not allow the request."""


class Invalid(HoldfastError):
    """A wrong argument, or a call at the wrong time, such as a release before the acquisition."""


class Deadlock(Invalid):
    """The caller would wait without a timeout for a key that it holds itself."""


class Closed(Invalid):
    """The client is closed."""


class ConfigError(HoldfastError):
    """The configuration is invalid, or the class is unknown."""


class Frozen(HoldfastError):
    """An operator has frozen the key."""


class QuotaExceeded(HoldfastError):
    """The namespace of the key has reached its quota."""


class StaleToken(HoldfastError):
    """The resource has refused the token, since a newer holder has claimed the key."""


BY_CODE: dict[str, type[HoldfastError]] = {
    "usage": Invalid,
    "denied": Denied,
    "config": ConfigError,
    "lost": LockLost,
    "frozen": Frozen,
    "quota": QuotaExceeded,
}
