# SPDX-License-Identifier: Apache-2.0
"""What is particular to this package, against a real arbiter from the PATH.

The rules of the protocol are in the conformance suite, tests/clients.
"""

import asyncio
import gc
import os
import signal
import subprocess
import sys
import threading
import time
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import Any
from unittest import mock

from fixtures import KEY, WithArbiter

import holdfast
from holdfast._core import Core


class Blocking(WithArbiter):
    def test_outcome_is_recorded_only_on_request(self) -> None:
        with self.assertRaises(KeyError), self.client.lock(KEY):
            raise KeyError
        self.assertNotIn("exit", self.arbiter.lockctl("history", KEY))
        with self.client.lock(KEY) as lock:
            lock.release(3)
        self.assertIn("exit 3", self.arbiter.lockctl("history", KEY))

    def test_leader_gives_up_if_its_class_is_unknown(self) -> None:
        self.assertRaises(holdfast.ConfigError, self.client.lead, KEY, print, lock_class="none")

    def test_interrupt_leaves_the_queue(self) -> None:
        def interrupt() -> None:
            while '"waiting":1' not in self.arbiter.lockctl("ls", "--json"):
                time.sleep(0.05)
            signal.pthread_kill(threading.main_thread().ident or 0, signal.SIGINT)

        signal.signal(signal.SIGINT, signal.default_int_handler)
        with self.client.lock(KEY):
            threading.Thread(target=interrupt).start()
            self.assertRaises(KeyboardInterrupt, self.client.lock(KEY, timeout=600).acquire)
        self.assertTrue(self.client.lock(KEY, timeout=0).acquire())

    def test_child_of_fork_holds_nothing_and_releases_nothing(self) -> None:
        with self.client.lock(KEY) as lock:
            if (child := os.fork()) == 0:
                lock.__exit__(None, None, None)
                os._exit(lock.held)
            self.assertEqual(os.waitpid(child, 0)[1], 0)
            self.assertIn(KEY, self.arbiter.lockctl("ls"))

    def test_close_fences_a_block_and_leaves_its_key_taken(self) -> None:
        fenced, client = threading.Event(), self.arbiter.client()
        with self.assertRaises(holdfast.LockLost), client.lock(KEY, on_fence=fenced.set) as lock:
            client.close()
            self.assertTrue(fenced.is_set() and not lock.held)
        self.assertTrue(self.client.holders(KEY))

    def test_close_may_race_with_close_and_with_acquire(self) -> None:
        self.client.holders(KEY)  # starts the client's thread
        submit = Core._call_soon

        def submit_late(*arguments: Any) -> Any:
            time.sleep(0.1)  # so that the other threads check whether the client is closed
            return submit(*arguments)

        def acquire() -> None:
            with suppress(holdfast.HoldfastError):
                self.client.lock(KEY).acquire()

        def run(work: Callable[[], None]) -> None:
            work()
            ended.release()

        ended = threading.Semaphore(0)
        with mock.patch.object(Core, "_call_soon", submit_late):
            for work in acquire, self.client.close, self.client.close:
                threading.Thread(target=run, args=[work], daemon=True).start()
            self.assertTrue(all(ended.acquire(timeout=30) for _ in range(3)))

    def test_exit_in_a_callback_does_not_end_the_renewals(self) -> None:
        lock = self.client.lock(KEY, ttl=6, on_fence=sys.exit)
        lock.acquire()
        with self.assertLogs("holdfast", "ERROR"):
            self.arbiter.lose(KEY)
            lock.wait_lost()
            self.assertRaises(holdfast.LockLost, lock.release)

    def test_release_wakes_wait_lost(self) -> None:
        lock = self.client.lock(KEY)
        with ThreadPoolExecutor() as pool:
            with lock:
                woken = pool.submit(lock.wait_lost, 30)
                self.assertRaises(TimeoutError, woken.result, 0.1)
            self.assertTrue(woken.result(20))

    def test_two_releases_at_once_keep_the_other_keys_of_the_session(self) -> None:
        session = self.client.session()
        with session.lock("t/n/other") as other:
            with session.lock(KEY) as lock:
                use = lock._use
                assert use
                # Act like a thread that has just passed the same checks.
                use.core.submit(lambda: use.release({}))
            self.assertTrue(other.held)

    def test_host_names_are_looked_up_after_the_main_thread_has_ended(self) -> None:
        program = """if True:
            import holdfast, os, socket, threading
            server = socket.create_server(("127.0.0.1", 0))
            server.settimeout(20)
            client = holdfast.Client(f"https://localhost:{server.getsockname()[1]}", config="none")

            def work():
                threading.main_thread().join()
                threading.Thread(target=client.lock("k").acquire, daemon=True).start()
                server.accept()
                os.write(1, b"connected")

            threading.Thread(target=work).start()
        """
        self.assertEqual(subprocess.check_output([sys.executable, "-c", program]), b"connected")

    def test_mistakes_are_reported_at_once(self) -> None:
        self.assertRaises(holdfast.Invalid, self.client.lock, "t/n/../k")
        self.assertRaises(TypeError, self.client.lock, KEY, timeuot=1)
        config = Path(self.arbiter.folder, "holdfast.yml")
        os.environ.pop("HOLDFAST_STORE", None)
        for text in (
            "",
            "store: sqlite:x",
            "store: [",
            "store: https://a\ncredentials: none.pem",
            "store: unix:/a,unix:/b",
        ):
            config.write_text(text)
            self.assertRaises(holdfast.ConfigError, holdfast.Client, config=config)


class Asyncio(WithArbiter, unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self) -> None:
        self.locks = await self.enterAsyncContext(holdfast.AsyncClient(self.arbiter.store))

    async def test_cancellation_by_others_stays_one_and_releases(self) -> None:
        with self.assertRaises(TimeoutError):
            async with asyncio.timeout(None) as limit, self.locks.lock(KEY):
                limit.reschedule(0)
                await asyncio.sleep(60)
        self.assertTrue(await self.locks.lock(KEY, timeout=0).acquire())

    async def test_cancelled_wait_logs_nothing(self) -> None:
        with self.assertNoLogs("asyncio", "ERROR"):
            async with self.locks.lock(KEY):
                with suppress(TimeoutError):
                    await asyncio.wait_for(self.locks.lock(KEY).acquire(timeout=600), 0.1)
            gc.collect()

    async def test_release_wakes_wait_lost(self) -> None:
        async with self.locks.lock(KEY) as lock:
            woken = asyncio.create_task(lock.wait_lost())
            await asyncio.sleep(0)
        await asyncio.wait_for(woken, 20)

    async def test_many_acquisitions_open_only_a_few_connections_at_a_time(self) -> None:
        connections: asyncio.Queue[asyncio.StreamWriter] = asyncio.Queue()
        silent = await asyncio.start_server(lambda _, it: connections.put_nowait(it), "127.0.0.1")
        store = f"https://127.0.0.1:{silent.sockets[0].getsockname()[1]}"
        async with holdfast.AsyncClient(store, config="none") as client:
            tasks = [asyncio.create_task(client.lock(KEY).acquire()) for _ in range(100)]
            opened = [await connections.get() for _ in range(8)]
            await asyncio.sleep(0.3)
            self.assertTrue(connections.empty())
        await asyncio.gather(*tasks, return_exceptions=True)
        silent.close()
        for connection in opened:
            connection.close()

    async def test_blocked_event_loop_loses_no_lock(self) -> None:
        async with self.locks.lock(KEY, ttl=6) as lock:
            time.sleep(6)  # noqa: ASYNC251
            self.assertTrue(lock.held)

    async def test_leader_stands_again_after_a_loss(self) -> None:
        tokens: list[int] = []

        async def leader(lock: holdfast.AsyncLock) -> None:
            tokens.append(lock.token)
            if len(tokens) == 1:
                self.arbiter.lose(KEY)
                await asyncio.sleep(60)

        await self.locks.lead(KEY, leader, ttl=6)
        self.assertLess(*tokens)
