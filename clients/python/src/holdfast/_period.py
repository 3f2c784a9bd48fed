# SPDX-License-Identifier: Apache-2.0
"""The periods in which a job runs once. They must begin exactly where lockrun's do.

Times are in seconds unless their names say otherwise. A "local" time is a time since 1970 plus its
offset from UTC.
"""

import secrets
import time

from ._endpoint import Members
from ._errors import Invalid

_MINUTE, _HOUR, _DAY = 60, 3600, 86400
_WEEK, _MONTH = 7 * _DAY, 31 * _DAY
_NAMES = {"minute": _MINUTE, "hour": _HOUR, "day": _DAY, "week": _WEEK, "month": _MONTH}


def parse_period(period: str | int) -> int:
    """Returns the nominal length of a period, or raises Invalid."""
    if isinstance(period, str) and period in _NAMES:
        return _NAMES[period]
    if type(period) is int and period > 0 and _DAY % period == 0:
        return period
    raise Invalid(
        f"{period!r} is not a period; use {', '.join(_NAMES)}, or whole seconds that divide a day"
    )


def period_start(period: int, at: int) -> int:
    """Returns the beginning of the period that contains `at`, by this host's time zone."""
    date = time.localtime(at)
    local = at + date.tm_gmtoff
    if period <= _HOUR:
        # Such a period never reaches back over a change of the clocks.
        start = at - local % period
        while _offset_at(start) != date.tm_gmtoff:
            start += 1
        return start
    midnight = local - local % _DAY
    if period == _MONTH:
        return _first_moment(midnight - (date.tm_mday - 1) * _DAY)
    if period == _WEEK:
        return _first_moment(midnight - date.tm_wday * _DAY)
    # After the clocks were put back, the following period may have begun already.
    following = _first_moment(local - local % period + period)
    return following if following <= at else _first_moment(local - local % period)


def _offset_at(at: int) -> int:
    return time.localtime(at).tm_gmtoff


def _first_moment(local: int) -> int:
    """Returns the first moment at which the local time is `local` or later."""
    at = local - max(_offset_at(local - _DAY), _offset_at(local + _DAY))
    while at + _offset_at(at) < local:
        at += _MINUTE
    return at


def _wall_ms() -> int:
    return time.time_ns() // 1_000_000


class Run:
    """A run of a job that starts now. All attempts to get its key must use the same Run."""

    def __init__(self, period: int, until_success: bool) -> None:
        started_ms = _wall_ms()
        self._members = {
            "run_id": secrets.token_hex(16),
            "started_ms": started_ms,
            "period_ms": period * 1000,
            "period_start_ms": period_start(period, started_ms // 1000) * 1000,
            "until_success": until_success,
        }

    def members(self) -> Members:
        """Returns the members that describe the run in a request that is sent now."""
        return {**self._members, "clock_ms": _wall_ms()}
