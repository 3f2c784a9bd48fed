# SPDX-License-Identifier: Apache-2.0
"""The clock for deadlines."""

import time


def now() -> float:
    """Seconds on a clock that runs during a suspension (S6). `time.monotonic` does not."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


def to_ms(seconds: float) -> int:
    return max(round(seconds * 1000), 0)
