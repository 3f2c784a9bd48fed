# SPDX-License-Identifier: Apache-2.0
"""Decides which item starts next, and when.

Most tests wait most of the time, so the number of running items says little. An item starts
when the processors have room for its load. The present load is both predicted from
tests/TIMES and measured, and the higher value counts: the prediction covers items that
pause for a moment, and the measurement covers slow machines and other programs."""

import os
import time
from collections import deque

PROCESSORS = os.sched_getaffinity(0)
# The load that is admitted for each processor. It is above 1, because the next item seldom
# fits exactly.
LOAD_LIMIT = 1.15
QUIET_LOAD_LIMIT = 0.6  # the same while a quiet item runs
WINDOW = 2  # seconds over which the load is measured


class Meter:
    """Measures the load of the processors that this process may use."""

    def __init__(self):
        self._samples = deque()

    @staticmethod
    def _busy_seconds():
        names = {f"cpu{number}" for number in PROCESSORS}
        ticks = 0
        with open("/proc/stat") as lines:
            for name, *columns in map(str.split, lines):
                if name in names:
                    user, _nice, system, _idle, _iowait, irq, softirq = map(int, columns[:7])
                    ticks += user + system + irq + softirq
        return ticks / os.sysconf("SC_CLK_TCK")

    def busy(self):
        """Returns how many processors were busy of late. The user time of processes with a
        positive nice value, such as the idle items, does not count."""
        now, seconds = time.monotonic(), self._busy_seconds()
        self._samples.append((now, seconds))
        while self._samples[0][0] < now - WINDOW:
            self._samples.popleft()
        return (seconds - self._samples[0][1]) / WINDOW


class Queue:
    """The items that have not ended. At most `jobs` of them run at once."""

    def __init__(self, items, jobs, processors):
        def rank(item):
            # At the start, such an item need not wait for others to end.
            if item.is_alone:
                return 3, item.wall
            # The quiet items come first, while there are idle items to use the processor
            # time that they leave. They go by falling load, so that each fits into the room
            # that the one before it has left.
            if item.is_quiet:
                return 2, item.load
            dependents = [other.wall for other in items if item in other.after]
            if dependents and item.is_idle:
                return 1, max(dependents)
            # An item that does not fit beside the quiet ones holds up all behind it, so it must
            # not come before a longer one.
            return 0, item.wall + max(dependents, default=0)

        self.waiting = sorted(items, key=rank, reverse=True)
        self.running = []
        self._jobs = jobs
        self._processors = processors

    def _is_blocked(self, item):
        if any(other in self.waiting or other in self.running for other in item.after):
            return True
        # Two runs of one file could take each other's processes for their own.
        return any(other.file == item.file or (other.is_quiet and item.is_quiet)
                   for other in self.running)

    def _has_room(self, item, busy):
        if item.is_alone or any(other.is_alone for other in self.running):
            return not self.running
        others = [other for other in self.running if other.is_idle == item.is_idle]
        if item.is_idle:
            return len(others) < self._processors
        load = max(busy, sum(other.load for other in others)) + item.load
        # Some items start at any load, or nothing would run on a machine that is always busy.
        if item.is_quiet or any(other.is_quiet for other in others):
            return not others or load <= QUIET_LOAD_LIMIT * self._processors
        return len(others) < self._processors or load <= LOAD_LIMIT * self._processors

    def take(self, busy):
        """Returns an item that must be started now, or None. `busy` is from Meter.busy."""
        if len(self.running) >= self._jobs:
            return None
        for is_idle in False, True:
            # Only the first item is considered, or light items would starve a heavy one.
            item = next((item for item in self.waiting
                         if item.is_idle == is_idle and not self._is_blocked(item)), None)
            if item and self._has_room(item, busy):
                self.waiting.remove(item)
                self.running.append(item)
                return item
        return None

    def finish(self, item):
        self.running.remove(item)
