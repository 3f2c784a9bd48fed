# SPDX-License-Identifier: Apache-2.0
"""Locks with leases and fencing tokens, from Holdfast's arbiters.

A library cannot stop its program. A lock signals its fence before its lease can end, but a
program that is paused may wake up and write after somebody else has got the key. Only the
resource can refuse that write. So send `Lock.token` with each write, or use `Lock.claim` and
`Lock.transaction` for PostgreSQL.

Each lock belongs to a session at the arbiters, which is a lease that a thread of this package
renews. A lock gives its program two signals. Doubt (`Lock.in_doubt`) means that renewals are
failing: start no new work. The fence signal (`Lock.held` becomes false) means that the lock is
lost, or about to be: stop.

Labels such as S3 or L5 in the comments name the rules in docs/protocol.md.
"""

from ._asyncio import AsyncClient, AsyncLock, AsyncSession
from ._base import LockOptions
from ._blocking import Client, Lock, Session
from ._errors import (
    Busy,
    Cancelled,
    ConfigError,
    Deadlock,
    Denied,
    Duplicate,
    Frozen,
    Holder,
    HoldfastError,
    Invalid,
    LockLost,
    QuotaExceeded,
    StaleToken,
    Unavailable,
)

__all__ = [
    "AsyncClient",
    "AsyncLock",
    "AsyncSession",
    "Busy",
    "Cancelled",
    "Client",
    "ConfigError",
    "Deadlock",
    "Denied",
    "Duplicate",
    "Frozen",
    "Holder",
    "HoldfastError",
    "Invalid",
    "Lock",
    "LockLost",
    "LockOptions",
    "QuotaExceeded",
    "Session",
    "StaleToken",
    "Unavailable",
]
