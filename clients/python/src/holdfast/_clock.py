# SPDX-License-Identifier: Apache-2.0
"""The clock for deadlines."""

import sys
import time


def now() -> float:
    """Returns seconds on CLOCK_BOOTTIME, which keeps running while the machine is suspended (S6).

    `time.monotonic` stands still then, so a lease would seem to last longer than it does. Other
    systems than Linux have to use it all the same, so they are only for development.
    """
    if sys.platform != "linux":
        return time.monotonic()
    return time.clock_gettime(time.CLOCK_BOOTTIME)


def to_ms(seconds: float) -> int:
    return max(round(seconds * 1000), 0)
