# SPDX-License-Identifier: Apache-2.0
"""The addresses of the arbiters: configured, saved by the tools, or announced (L1)."""

import os
import re
import secrets
from pathlib import Path

from ._config import configured_store, has_random_order, parse_store
from ._epochs import Epochs

_ADDRESSES_MAX = 16
_SAVED_BYTES_MAX = 16384
_HOST_AND_PORT = re.compile(r"(?:[\w.-]{1,255}|\[[0-9A-Fa-f:.]{1,253}\]):(\d{1,5})", re.ASCII)


def parse_arbiters(text: str) -> list[str]:
    """Returns the URLs for a list "HOST:PORT,...", or none if it has another form.

    Repeated addresses are left out, so that no arbiter counts twice for a majority (L11).
    """
    addresses = text.split(",")
    if len(addresses) > _ADDRESSES_MAX:
        return []
    for address in addresses:
        match = _HOST_AND_PORT.fullmatch(address)
        if not match or not 1 <= int(match[1]) <= 65535:
            return []
    return [f"https://{address}" for address in dict.fromkeys(addresses)]


class Addresses:
    """What a client knows about the addresses. It has no connection and no mutex, so a child of
    fork can go on with it.
    """

    def __init__(self, given: str | None, config: Path) -> None:
        """`given` is the store that the program has named. Raises ConfigError."""
        self._store = given or os.environ.get("HOLDFAST_STORE") or configured_store(config)
        self.config = config
        self.epochs = None if self._store.startswith("unix:") else Epochs(config)
        self.configured = parse_store(self._store, config)
        self.newest = self.configured  # replaced as a whole, because other threads read it
        self._is_random = not self._store.startswith("unix:") and has_random_order(config)
        self.may_change = self._is_random and self._store == configured_store(config)
        self._saved: list[str] = []  # as it was read last

    def for_new_process(self) -> list[str]:
        """Returns the addresses with which this process begins, in the order to ask them.

        A child of fork takes its parent's list, unless the saved list has changed since the parent
        has read it.
        """
        if self.may_change and (saved := self._read_saved()) != self._saved:
            self.newest = saved or self.configured
            self._saved = saved
        urls = self.newest
        first = secrets.randbelow(len(urls)) if self._is_random else 0
        return urls[first:] + urls[:first]

    def _read_saved(self) -> list[str]:
        """Returns the URLs that the tools have saved, or none if the file is unusable."""
        path = Path(f"{self.config}.arbiters")
        try:
            if not path.is_file() or path.stat().st_size > _SAVED_BYTES_MAX:
                return []
            store, text, _ = path.read_bytes().decode().split("\n", 2)
        except (OSError, ValueError):
            return []
        return parse_arbiters(text) if store == self._store else []
