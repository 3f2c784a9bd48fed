# SPDX-License-Identifier: Apache-2.0
"""The highest epoch of each store that this client or its host has had a grant from (S13)."""

import os
import re
import stat
from pathlib import Path
from typing import Any

_STORES_MAX = 32
_EPOCH_MAX = 32767
_EPOCH_SHIFT = 48  # the bits of a token below its epoch
_SAVED_BYTES_MAX = 16384
_STORE_AND_EPOCH = re.compile(r"([0-9a-f]{32})=([1-9][0-9]{0,4})")


def _merge(entries: list[str]) -> list[str]:
    """Keeps the highest valid entry "STORE=EPOCH" of each store. The first stores are preferred."""
    highest: dict[str, int] = {}
    for entry in entries:
        if (match := _STORE_AND_EPOCH.fullmatch(entry)) and int(match[2]) <= _EPOCH_MAX:
            highest[match[1]] = max(highest.get(match[1], 0), int(match[2]))
    return [f"{store}={epoch}" for store, epoch in highest.items()][:_STORES_MAX]


class Epochs:
    """It has no mutex, so a child of fork can go on with it."""

    def __init__(self, config: Path) -> None:
        self._path = Path(f"{config}.epochs")
        self._known: list[str] = []

    def learn(self, grant: dict[str, Any]) -> None:
        """Remembers the epoch of a grant, if that names its store."""
        token = str(grant.get("token"))
        if token.isdecimal():
            entry = f"{grant.get('store_id')}={int(token) >> _EPOCH_SHIFT}"
            self._known = _merge([entry, *self._known])

    def header(self) -> str:
        """Returns the value of Holdfast-Epochs.

        The file is read each time, so that a program that runs for months learns from the jobs of
        its host, and forgets a wrong file once that is removed.
        """
        return ",".join(_merge(self._known + self._read_saved()))

    def own_header(self) -> str:
        """Like `header`, but without the file, because a renewal must not wait for a disk."""
        return ",".join(self._known)

    def _read_saved(self) -> list[str]:
        try:
            about = self._path.lstat()
            is_trusted = stat.S_ISREG(about.st_mode) and about.st_uid in (0, os.geteuid())
            if not is_trusted or about.st_size > _SAVED_BYTES_MAX:
                return []
            return self._path.read_text("ascii", "replace").removesuffix("\n").split(",")
        except OSError:
            return []
