# SPDX-License-Identifier: Apache-2.0
"""What the tests share: a real arbiter from the PATH, and ways to wait."""

import os
import signal
import subprocess
import sys
import tempfile
import textwrap
import time
import unittest
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import holdfast

KEY = "t/n/k"
PATIENCE = 60  # seconds after which a test gives up waiting


def until(condition: Callable[[], object]) -> None:
    limit = time.monotonic() + PATIENCE
    while not condition():
        assert time.monotonic() < limit, "the condition has not come true"
        time.sleep(0.02)


class RealArbiter:
    """Has the methods of FakeArbiter, but its clients notice a fault only when they renew."""

    def __init__(self, test: unittest.TestCase) -> None:
        self.folder = test.enterContext(tempfile.TemporaryDirectory())
        self.store = f"unix:{self.folder}/socket"
        options = [f"--store=sqlite:{self.folder}/lock.db", f"--listen={self.store}"]
        self._process = subprocess.Popen(
            ["arbiter", *options, f"--classes={self.folder}"], stderr=subprocess.DEVNULL
        )
        test.addCleanup(self._process.wait)
        test.addCleanup(self._process.kill)
        until(lambda: os.path.exists(f"{self.folder}/socket"))

    def client(self) -> holdfast.Client:
        return holdfast.Client(self.store)

    def async_client(self) -> holdfast.AsyncClient:
        return holdfast.AsyncClient(self.store)

    def lockctl(self, *arguments: str) -> str:
        return subprocess.check_output(["lockctl", f"--store={self.store}", *arguments], text=True)

    def lose(self, key: str) -> None:
        """Ends all sessions, not only those that hold the key."""
        self.lockctl("epoch", "advance", "--yes", "--now", "--reason", "test")

    @contextmanager
    def outage(self) -> Iterator[None]:
        self._process.send_signal(signal.SIGSTOP)
        os.waitpid(self._process.pid, os.WUNTRACED)
        try:
            yield
        finally:
            self._process.send_signal(signal.SIGCONT)


class WithArbiter(unittest.TestCase):
    def setUp(self) -> None:
        self.arbiter = RealArbiter(self)
        self.client = self.enterContext(self.arbiter.client())

    def run_program(self, text: str, *wrapper: str) -> str:
        """Runs a program that must succeed, and returns its output and its error output."""
        program = f"import holdfast, os, signal, sys, threading\nKEY = {KEY!r}\n"
        ended = subprocess.run(
            [*wrapper, sys.executable, "-u", "-c", program + textwrap.dedent(text)],
            env={**os.environ, "HOLDFAST_STORE": self.arbiter.store},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=PATIENCE,
        )
        self.assertEqual(ended.returncode, 0, ended.stdout)
        return ended.stdout.strip()
