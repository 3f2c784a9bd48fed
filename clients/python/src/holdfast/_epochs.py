# SPDX-License-Identifier: Apache-2.0
"""The highest epoch of each store that this client or its host has had a grant from (S13)."""

import os
import re
import stat
import tempfile
from contextlib import suppress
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


def _user_folder() -> Path:
    user = os.geteuid()
    default = f"/var/tmp/holdfast-rules-{user}" if user else "/var/lib/holdfast-rules"
    return Path(os.environ.get("HOLDFAST_RULES") or default)


def _is_private(folder: Path) -> bool:
    try:
        about = folder.lstat()
    except OSError:
        return False
    is_ours = stat.S_ISDIR(about.st_mode) and about.st_uid == os.geteuid()
    return is_ours and not about.st_mode & (stat.S_IWGRP | stat.S_IWOTH)


def _read(path: Path) -> list[str]:
    try:
        about = path.lstat()
        is_trusted = stat.S_ISREG(about.st_mode) and about.st_uid in (0, os.geteuid())
        if not is_trusted or about.st_size > _SAVED_BYTES_MAX:
            return []
        return path.read_text("ascii", "replace").removesuffix("\n").split(",")
    except OSError:
        return []


def _write(path: Path, entries: list[str]) -> None:
    """Replaces the file with one that all users can read. It does not wait for the disk."""
    descriptor, name = tempfile.mkstemp(prefix=".epochs", dir=path.parent)
    try:
        with os.fdopen(descriptor, "w", encoding="ascii") as file:
            os.fchmod(descriptor, 0o644)
            file.write(",".join(entries) + "\n")
        Path(name).replace(path)
    except OSError:
        Path(name).unlink()
        raise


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
            is_new = entry not in self._known
            self._known = _merge([entry, *self._known])
            if is_new and entry in self._known:
                with suppress(OSError):  # a full disk must not cost the lock
                    self._save(entry)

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
        folder = _user_folder()
        return _read(self._path) + (_read(folder / "epochs") if _is_private(folder) else [])

    def _save(self, entry: str) -> None:
        """Adds the entry to the host's file, or else to the user's."""
        saved = self._read_saved()
        if entry in saved:
            return
        entries = _merge([entry, *saved])
        try:
            _write(self._path, entries)
        except OSError:
            folder = _user_folder()
            folder.mkdir(0o700, exist_ok=True)
            if _is_private(folder):
                _write(folder / "epochs", entries)
