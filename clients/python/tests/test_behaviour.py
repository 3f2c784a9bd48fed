# SPDX-License-Identifier: Apache-2.0
"""What a program sees of its locks. Each test runs on the fake and on a real arbiter."""

import asyncio
import functools
import os
import threading
import time
import unittest
from collections.abc import AsyncIterator, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager, contextmanager

from fixtures import KEY, PATIENCE, RealArbiter, until

import holdfast
from holdfast.testing import FakeArbiter


def deferring_functions(body: Callable[[], object]) -> dict[str, Callable[[], object]]:
    """Returns functions that look ordinary, but whose call only prepares a call of `body`."""

    class Job:
        async def __call__(self) -> None:
            body()

        def generator(self) -> Iterator[object]:
            yield body()

        async def async_generator(self) -> AsyncIterator[object]:
            yield body()

    job = Job()
    return {
        "callable object": job,
        "partial": functools.partial(job),
        "wrapped coroutine": lambda: job(),
        "wrapped generator": lambda: job.generator(),
        "wrapped async generator": lambda: job.async_generator(),
        "context manager": contextmanager(job.generator),
        "async context manager": asynccontextmanager(job.async_generator),
    }


class OnFake(unittest.IsolatedAsyncioTestCase):
    def start(self) -> FakeArbiter | RealArbiter:
        return self.enterContext(FakeArbiter())

    async def asyncSetUp(self) -> None:
        asyncio.get_running_loop().slow_callback_duration = PATIENCE
        self.arbiter = self.start()
        self.client = self.enterContext(self.arbiter.client())
        self.locks = await self.enterAsyncContext(self.arbiter.async_client())

    def test_L53_acquire_says_whether_it_got_the_key(self) -> None:
        first, second = self.client.lock(KEY), self.client.lock(KEY)
        self.assertIs(first.acquire(), True)
        self.assertTrue(first.locked())
        for lock in first, second:
            self.assertIs(lock.acquire(blocking=False), False)
            self.assertIs(lock.acquire(timeout=0.6), False)
        self.assertRaises(ValueError, second.acquire, False, 1)
        self.assertRaises(ValueError, second.acquire, timeout=-2)
        token = first.token
        first.release()
        self.assertRaises(holdfast.Invalid, first.release)
        self.assertTrue(second.acquire(timeout=-1))
        self.assertGreater(second.token, token)

    def test_L53_threads_take_turns_on_one_lock_and_on_two(self) -> None:
        counter = [0]

        def add() -> None:
            seen = counter[0]
            time.sleep(0.002)
            counter[0] = seen + 1

        decorated = [self.client.lock(KEY)(add) for _ in range(2)]
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda call: call(), decorated * 20))
        self.assertEqual(counter, [40])

    def test_decorator_refuses_a_function_that_would_run_after_the_release(self) -> None:
        self.assertRaises(TypeError, self.client.lock(KEY), asyncio.sleep)
        self.assertRaises(TypeError, self.client.lock(KEY), lambda: (yield))

    async def test_decorator_refuses_a_call_that_only_prepares_its_work(self) -> None:
        async def forward(function: Callable[[], object]) -> object:
            return function()

        for name, function in deferring_functions(self.fail).items():
            with self.subTest(name):
                self.assertRaises(TypeError, self.client.lock(KEY)(function))
                with self.assertRaises(TypeError):
                    await self.locks.lock(KEY)(forward)(function)
                self.assertEqual(self.client.holders(KEY), [])

    async def test_decorator_cancels_a_task_that_would_run_after_the_release(self) -> None:
        task = asyncio.create_task(asyncio.sleep(0))
        self.assertRaises(TypeError, self.client.lock(KEY)(lambda: task))
        await asyncio.wait([task])
        self.assertTrue(task.cancelled())

    def test_decorator_accepts_a_wrapper_that_does_the_work_itself(self) -> None:
        def holders() -> Iterator[holdfast.Holder]:
            yield from self.client.holders(KEY)

        wrapper = functools.wraps(holders)(lambda: list(holders()))
        self.assertEqual(len(self.client.lock(KEY)(wrapper)()), 1)
        self.client.lock(KEY)(open)(os.devnull).close()

    def test_end_of_a_block_does_not_release_the_next_thread(self) -> None:
        with ThreadPoolExecutor() as pool:
            with self.client.lock(KEY) as lock:
                lock.release()
                waiter = pool.submit(lock.acquire)
                self.assertRaises(TimeoutError, waiter.result, 0.2)
            self.assertTrue(waiter.result() and lock.held)

    def test_holders_and_busy_name_the_holder(self) -> None:
        with self.client.lock(KEY, note="mine"):
            [holder] = self.client.holders(KEY)
            self.assertEqual((holder.note, holder.pid), ("mine", os.getpid()))
            with self.assertRaises(holdfast.Busy) as busy, self.client.lock(KEY, timeout=0):
                pass
            self.assertEqual(busy.exception.holders, [holder])
        self.assertEqual(self.client.holders(KEY), [])

    def test_shared_holders_keep_out_only_exclusive_ones(self) -> None:
        session = self.client.session()
        with session.lock(KEY, shared=True), session.lock(KEY, shared=True):
            self.assertEqual(len(self.client.holders(KEY)), 2)
            self.assertFalse(self.client.lock(KEY).acquire(False))
            self.assertRaises(holdfast.Deadlock, self.client.lock(KEY).acquire)

    def test_session_holds_several_keys(self) -> None:
        session = self.client.session()
        with session.lock(KEY) as first:
            with session.lock("t/n/other") as second:
                self.assertEqual(first.session_id, second.session_id)
            self.assertFalse(session.lock(KEY).acquire(timeout=3600))

    def test_L58_waiting_for_oneself_is_an_error(self) -> None:
        with self.client.lock(KEY) as lock, self.arbiter.client() as other:
            for inner in lock, self.client.lock(KEY), other.lock(KEY):
                self.assertRaises(holdfast.Deadlock, inner.acquire)
            self.assertTrue(lock.held)

    def test_L58_timeout_ends_the_wait_in_an_outage(self) -> None:
        with self.arbiter.outage(), self.assertRaisesRegex(holdfast.Unavailable, "in time"):
            self.client.lock(KEY).acquire(timeout=0.1)

    def test_doubt_begins_and_ends_with_an_outage_and_is_logged(self) -> None:
        doubts: list[bool] = []
        with self.client.lock(KEY, ttl=12, on_doubt=doubts.append) as lock:
            with self.assertLogs("holdfast", "WARNING") as logged, self.arbiter.outage():
                until(lambda: lock.in_doubt and logged.output)
            until(lambda: not lock.in_doubt)
        self.assertEqual(doubts, [True, False])

    def test_with_ends_with_the_loss(self) -> None:
        with self.assertRaises(holdfast.LockLost), self.client.lock(KEY, ttl=6) as lock:
            self.assertFalse(lock.wait_lost(0))
            self.arbiter.lose(KEY)
            self.assertTrue(lock.wait_lost(PATIENCE))
            self.assertRaises(holdfast.LockLost, lock.check)

    def test_L57_loss_just_before_the_release_is_reported(self) -> None:
        with self.assertRaises(holdfast.LockLost), self.client.lock(KEY):
            self.arbiter.lose(KEY)

    def test_L58_leader_logs_a_loss_and_stands_again(self) -> None:
        tokens: list[int] = []

        def leader(lock: holdfast.Lock) -> str:
            tokens.append(lock.token)
            if len(tokens) == 1:
                self.arbiter.lose(KEY)
                lock.wait_lost()
            return "done"

        with self.assertLogs("holdfast") as logged:
            self.assertEqual(self.client.lead(KEY, leader, ttl=6), "done")
        self.assertLess(*tokens)
        self.assertIn("trying again", str(logged.output))

    async def test_L53_tasks_take_turns_on_one_lock(self) -> None:
        lock, counter = self.locks.lock(KEY), [0]

        @lock
        async def add() -> None:
            seen = counter[0]
            self.assertIs(await self.locks.lock(KEY).acquire(blocking=False), False)
            counter[0] = seen + 1

        await asyncio.gather(*(add() for _ in range(10)))
        self.assertEqual(counter, [10])
        self.assertIs(await lock.acquire(), True)

    async def test_L58_waiting_for_the_parent_task_is_an_error(self) -> None:
        async with self.locks.lock(KEY) as lock:
            with self.assertRaises(holdfast.Deadlock):
                await asyncio.create_task(self.locks.lock(KEY).acquire())
            with self.assertRaises(holdfast.Deadlock):
                await lock.to_thread(self.client.lock(KEY).acquire)

    async def test_fence_cancels_the_block(self) -> None:
        with self.assertRaises(holdfast.LockLost):
            async with self.locks.lock(KEY, ttl=6):
                self.arbiter.lose(KEY)
                await asyncio.sleep(PATIENCE)
                self.fail("the block goes on")
        await asyncio.sleep(0)  # no cancellation is left over

    async def test_L51_cancelled_block_keeps_the_key_until_its_thread_ends(self) -> None:
        has_begun, may_end = threading.Event(), threading.Event()

        def work() -> None:
            has_begun.set()
            may_end.wait(PATIENCE)

        async def block() -> None:
            async with self.locks.lock(KEY, ttl=2 * PATIENCE) as lock:
                # gather ends as soon as the sleep is cancelled, without waiting for the thread.
                await asyncio.gather(lock.to_thread(work), asyncio.sleep(PATIENCE))

        task = asyncio.create_task(block())
        await asyncio.to_thread(has_begun.wait)
        for _ in range(2):
            task.cancel()
            await asyncio.wait([task], timeout=0.2)
            self.assertTrue(await self.locks.holders(KEY))
        may_end.set()
        await asyncio.wait([task])
        self.assertTrue(task.cancelled())
        # The second cancellation leaves the release to the background. No expiry can come so soon.
        await asyncio.to_thread(until, lambda: not self.client.holders(KEY))


class OnReal(OnFake):
    def start(self) -> RealArbiter:
        return RealArbiter(self)


class OnlyOnFake(unittest.IsolatedAsyncioTestCase):
    def test_faults_take_effect_at_once(self) -> None:
        with FakeArbiter() as arbiter:
            self.assertRaises(holdfast.Invalid, arbiter.lose, KEY)
            lock = arbiter.client().lock(KEY)
            lock.acquire()
            with arbiter.outage():
                self.assertTrue(lock.in_doubt and lock.held)
            self.assertFalse(lock.in_doubt)
            arbiter.lose(KEY)
            self.assertFalse(lock.held)

    async def test_L51_block_releases_nothing_after_the_fence_signal(self) -> None:
        with FakeArbiter() as arbiter:
            client, began = arbiter.async_client(), time.monotonic()
            with self.assertRaises(holdfast.LockLost):
                async with client.lock(KEY, ttl=2):
                    with arbiter.outage():
                        await asyncio.sleep(PATIENCE)
            await client.lock(KEY).acquire()
            self.assertGreaterEqual(time.monotonic() - began, 2)
