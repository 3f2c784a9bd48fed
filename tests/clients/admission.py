# SPDX-License-Identifier: Apache-2.0
"""Delays the start of a case while the machine has no processor time to spare.

The cases use leases of a few seconds. If too many cases run at once on a slow machine, each
request takes seconds, the leases expire, and correct clients fail. No fixed number of cases
suits every machine, so once CASES_LEAST cases are running, another case starts only when a
measurement shows that there is room."""

import threading
import time
from contextlib import contextmanager

PROBE = 0.03  # seconds of processor time that one measurement uses
SLOWDOWN_MOST = 1.5  # the measurement may take this many times PROBE
PAUSE = 0.2  # seconds between two measurements
# While fewer cases than this are running, the next case starts without a measurement.
# Otherwise no case would ever start on a machine that is always busy.
CASES_LEAST = 4


def has_spare_time():
    """Whether this thread gets a processor almost to itself. The load average cannot tell,
    because it also counts the suites that run beside this one at idle priority."""
    began_at, used = time.monotonic(), time.thread_time()
    while time.thread_time() < used + PROBE:
        pass
    return time.monotonic() - began_at < PROBE * SLOWDOWN_MOST


class Admission:
    def __init__(self):
        self._queue = threading.Lock()  # held by the case that is next to start
        self._running = set()

    @contextmanager
    def admitted(self):
        """Waits until a case may start. The case must run inside the `with` block."""
        case = object()
        with self._queue:
            while len(self._running) >= CASES_LEAST and not has_spare_time():
                time.sleep(PAUSE)
            self._running.add(case)
        try:
            yield
        finally:
            self._running.remove(case)
