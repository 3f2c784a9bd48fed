# SPDX-License-Identifier: Apache-2.0
"""Locks through the events of a process: fork, signals and exit."""

import gc
import os
import random
import signal
import socket
import subprocess
import sys
import threading
from contextlib import ExitStack
from types import FrameType
from typing import Any

from fixtures import KEY, PATIENCE, WithArbiter, until

import holdfast


class Interruption(BaseException):
    pass


class Process(WithArbiter):
    def test_L54_client_session_and_lock_work_after_fork(self) -> None:
        output = self.run_program("""
            import warnings
            warnings.filterwarnings("ignore", ".*fork")
            session = holdfast.Client().session()
            lock = session.lock(KEY)
            with session.lock("t/n/parent") as parents:
                with lock:
                    pass
                if os.fork() == 0:
                    with lock:
                        print(lock.held, parents.held)
                    sys.exit()
                os.wait()
        """)
        self.assertEqual(output, "True False")

    def test_L54_dropped_clients_leave_no_thread_or_descriptor(self) -> None:
        def is_clean() -> bool:
            gc.collect()
            return set(threading.enumerate()) <= threads and len(os.listdir("/dev/fd")) <= files

        threads, files = set(threading.enumerate()), len(os.listdir("/dev/fd"))
        for _ in range(20):
            with self.arbiter.client().lock(KEY):
                pass
        until(is_clean)

    def test_L52_gevent_is_refused_before_and_after_the_client_is_made(self) -> None:
        output = self.run_program("""
            client = holdfast.Client()
            import gevent.monkey
            gevent.monkey.patch_all(ssl=False)
            for call in holdfast.Client, client.lock(KEY).acquire:
                try:
                    call()
                except holdfast.ConfigError as error:
                    print(error)
        """)
        self.assertEqual(output.count("gevent has replaced threads"), 2)

    def test_L56_dropped_lock_is_held_until_exit_and_then_released(self) -> None:
        output = self.run_program("""
            import gc
            holdfast.Client().lock(KEY).acquire()
            gc.collect()
            print(holdfast.Client().lock(KEY).acquire(timeout=1))
        """)
        self.assertEqual((output, self.client.holders(KEY)), ("False", []))

    def test_exit_releases_nothing_while_a_daemon_thread_may_work(self) -> None:
        self.run_program("""
            holdfast.Client().lock(KEY).acquire()
            threading.Thread(target=signal.pause, daemon=True).start()
        """)
        self.assertTrue(self.client.holders(KEY))

    def test_L56_close_releases_what_the_caller_has_acquired(self) -> None:
        with self.arbiter.client() as client:
            client.lock(KEY).acquire()
        self.assertFalse(self.client.holders(KEY))

    def test_L56_recipe_for_sigterm_hands_over(self) -> None:
        self.run_program("""
            def leader(lock):
                assert signal.signal(signal.SIGTERM, lambda *_: sys.exit()) == signal.SIG_DFL
                signal.raise_signal(signal.SIGTERM)
                lock.wait_lost()

            holdfast.Client().lead(KEY, leader)
        """)
        self.assertFalse(self.client.holders(KEY))

    def test_L56_signal_handler_may_release(self) -> None:
        self.run_program("""
            lock = holdfast.Client().lock(KEY)
            signal.signal(signal.SIGALRM, lambda *_: lock.release())
            for _ in range(40):
                with lock:
                    signal.setitimer(signal.ITIMER_REAL, 0.002)
                    while not lock.wait_lost(0):
                        pass
        """)

    def test_L56_3000_interruptions_leave_no_key(self) -> None:
        def interrupt(_: int, frame: FrameType | None) -> None:
            if is_armed:
                raise Interruption

        self.addCleanup(signal.signal, signal.SIGALRM, signal.signal(signal.SIGALRM, interrupt))
        session = self.client.session(ttl=600)
        kept: list[BaseException] = []  # with their tracebacks, so that no lock is collected
        span = 0.001  # adapts, so that nine in ten blocks are interrupted on any machine
        with session.lock("t/other/k"), self.assertNoLogs("asyncio", "ERROR"):
            while len(kept) < 3000:
                key = f"t/n/{len(kept)}"
                lock = random.choice([self.client.lock(key, ttl=600), session.lock(key)])
                try:
                    is_armed = True
                    signal.setitimer(signal.ITIMER_REAL, random.uniform(1e-6, span))
                    with lock:
                        pass
                    is_armed = False
                    signal.setitimer(signal.ITIMER_REAL, 0)
                    span *= 0.91
                except Interruption as error:
                    kept.append(error)
                    span *= 1.01
            until(lambda: "t/n/" not in self.arbiter.lockctl("ls"))

    def test_L56_interruption_at_each_call_and_return_leaves_no_key(self) -> None:
        """A timer seldom hits the short steps, such as the start of `__exit__`."""
        step = steps_left = 0

        def trace(frame: FrameType, event: str, _: object) -> Any:
            nonlocal steps_left
            frame.f_trace_lines = False
            steps_left -= 1
            if steps_left == 0:
                raise Interruption
            return trace

        lock = self.client.lock(KEY, ttl=600)
        kept: list[BaseException] = []
        while steps_left <= 0:
            self.assertTrue(lock.acquire(timeout=PATIENCE), f"after step {step}")
            lock.release()
            step = steps_left = step + 1
            try:
                sys.settrace(trace)
                with lock:
                    pass
            except Interruption as error:
                kept.append(error)
            finally:
                sys.settrace(None)
        self.assertGreater(len(kept), 50)

    def test_lock_that_is_entered_without_a_statement_stays_held(self) -> None:
        lock = self.client.lock(KEY)
        self.assertTrue(hasattr(lock, "__exit__"))
        with ExitStack() as stack:
            self.assertFalse(stack.enter_context(lock).wait_lost(0.6))
        self.assertFalse(self.client.holders(KEY))

    def test_L58_waiting_for_the_lockrun_above_is_an_error(self) -> None:
        program = """
            try:
                holdfast.Client().lock(KEY).acquire()
            except holdfast.Deadlock:
                print("refused")
        """
        holder, other = ["lockrun", f"--key={KEY}", "--"], ["lockrun", "--key=other", "--"]
        self.assertEqual(self.run_program(program, *holder), "refused")
        self.assertEqual(self.run_program(program, *holder, *other), "refused")

    def test_L58_short_timeout_gets_past_a_silent_arbiter(self) -> None:
        servers = [self.enterContext(socket.create_server(("127.0.0.1", 0))) for _ in range(2)]
        store = ",".join(f"https://127.0.0.1:{each.getsockname()[1]}" for each in servers)
        with holdfast.Client(store, config="none") as client:
            self.assertRaises(holdfast.Unavailable, client.lock(KEY).acquire, timeout=2.5)
        for server in servers:
            server.setblocking(False)
            server.accept()[0].close()

    def test_L59_client_needs_nothing_that_only_linux_has(self) -> None:
        pem = f"{self.arbiter.folder}/own.pem"
        request = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=a -keyout -"
        with open(pem, "w") as file:
            subprocess.run(request.split(), stdout=file, stderr=subprocess.DEVNULL, check=True)
        with open(f"{pem}.conf", "w") as file:
            file.write(f"certificate: {pem}\nkey: {pem}\n")
        self.run_program(f"""
            import time
            vars(os).pop("memfd_create", None)  # as in conda's Python
            holdfast.Client("https://a", config="{pem}.conf")
            sys.platform = "other"
            del os.geteuid, time.CLOCK_BOOTTIME, time.clock_gettime
            holdfast.Client("https://a", config="{pem}.conf")
            with holdfast.Client().lock(KEY):
                pass
        """)
