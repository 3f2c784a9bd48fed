# SPDX-License-Identifier: Apache-2.0
"""Finds the lockruns in whose jobs this process runs."""

import contextlib
import os
from collections.abc import Iterator, Mapping
from pathlib import Path


def lockrun_sessions(key: str) -> set[str]:
    """Returns the sessions in which the lockruns above this process have got `key`."""
    sessions = set()
    for environment in _environments():
        if "LOCK_KEY" not in environment:
            break
        if environment["LOCK_KEY"] == key:
            sessions.add(environment.get("LOCK_SESSION", ""))
    return sessions


def _environments() -> Iterator[Mapping[str, str]]:
    """Yields our environment, then those of our ancestors for as long as /proc shows them.

    Each lockrun replaces the variables for its job, but still has the outer ones itself.
    """
    yield os.environ
    pid = os.getppid()
    with contextlib.suppress(OSError):
        while pid:
            variables = os.fsdecode(Path(f"/proc/{pid}/environ").read_bytes()).split("\0")
            yield dict(each.split("=", 1) for each in variables if "=" in each)
            after_name = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2]
            pid = int(after_name.split()[1])
