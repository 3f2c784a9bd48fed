# SPDX-License-Identifier: Apache-2.0
"""Starts and stops a client's thread: at first use, after fork, on close and at exit."""

import atexit
import os
import sys
import threading
import weakref
from collections.abc import Callable
from typing import Self

from ._addresses import Addresses
from ._arbiters import Arbiters
from ._config import config_path
from ._core import Core, running_cores
from ._endpoint import Endpoint
from ._errors import Closed, ConfigError
from ._sync import PerProcess


def _refuse_green_threads() -> None:
    gevent = sys.modules.get("gevent.monkey")
    if gevent and gevent.is_module_patched("threading"):
        raise ConfigError(
            "gevent has replaced threads with greenlets, so any blocking call would stop the "
            "renewals and the fence signal; take locks in a worker that uses threads, processes "
            "or asyncio, such as gunicorn -k gthread"
        )


class Runtime:
    """What a client, its sessions and its locks refer to. It has one Core in each process.

    When the program has dropped all of these, the Core stops as soon as it holds no key.
    """

    def __init__(self, make_arbiters: Callable[[], Arbiters]) -> None:
        _refuse_green_threads()
        self._make_arbiters = make_arbiters
        self._cores: PerProcess[Core] = PerProcess()
        self._is_closed = False

    @classmethod
    def configured(cls, store: str | None, config: str | os.PathLike[str] | None) -> Self:
        addresses = Addresses(store, config_path(config))
        runtime = cls(lambda: Arbiters.at(addresses))
        # Load the credentials now, so that bad ones are reported at once. Later they would look
        # like an outage.
        Endpoint(addresses.configured[0], addresses.config).pool()
        return runtime

    @property
    def started(self) -> Core | None:
        """The Core of this process, if it has one."""
        return self._cores.peek()

    def core(self) -> Core:
        """Returns the Core of this process, and starts it if necessary. Raises Closed."""
        if self._is_closed:
            raise Closed("this client is closed")
        return self.started or self._start()

    def _start(self) -> Core:
        _refuse_green_threads()  # gunicorn --preload patches after the client was made
        core = Core(self._make_arbiters())
        weakref.finalize(self, core.stop_when_idle).atexit = False
        core.start()
        # Meanwhile another thread may have started a Core too, or closed the client.
        if self._cores.get(lambda: core) is not core or self._is_closed:
            core.close(None)
        return self.core()

    def close(self, caller: object) -> None:
        """`caller` is the thread or task whose locks may be released."""
        self._is_closed = True
        if core := self.started:
            core.close(caller)


@atexit.register
def _close_at_exit() -> None:
    """Closes all clients, unless a daemon thread is left, which may still work under a lock."""
    caller = threading.current_thread()
    if all(each is caller or each.name.startswith("holdfast-") for each in threading.enumerate()):
        for core in running_cores.copy():
            if not core.is_inherited:
                core.close(caller)
