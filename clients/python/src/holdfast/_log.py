# SPDX-License-Identifier: Apache-2.0
"""The package's logger, "holdfast"."""

import logging
import queue
import threading
from contextlib import suppress

logger = logging.getLogger("holdfast")


class BackgroundLog:
    """Logs for the client's thread, which must not wait for a slow handler (S7)."""

    def __init__(self) -> None:
        self._messages: queue.SimpleQueue[tuple[int, str] | None] = queue.SimpleQueue()
        self._thread: threading.Thread | None = None

    def write(self, level: int, message: str) -> None:
        if not logger.isEnabledFor(level):
            return
        self._messages.put((level, message))
        if self._thread is None:
            thread = threading.Thread(target=self._run, name="holdfast-log", daemon=True)
            with suppress(RuntimeError):  # no thread can start now; the next message tries again
                thread.start()
                self._thread = thread

    def close(self) -> None:
        """Waits up to a second for the remaining messages to be logged."""
        self._messages.put(None)
        if self._thread:
            self._thread.join(1)

    def _run(self) -> None:
        while message := self._messages.get():
            logger.log(*message)
