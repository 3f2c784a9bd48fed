# SPDX-License-Identifier: Apache-2.0
"""Jobs that run once in each period."""

import json
import os
import subprocess
import sys
import time
import unittest
from contextlib import suppress
from datetime import datetime
from pathlib import Path
from unittest import mock

from fixtures import KEY, RealArbiter, WithArbiter

import holdfast
from holdfast._acquire import Acquisition
from holdfast._period import period_start
from holdfast.testing import FakeArbiter

WALL_CLOCK = "holdfast._period._wall_ms"


class Calendar(unittest.TestCase):
    def test_periods_begin_by_local_time(self) -> None:
        self.addCleanup(time.tzset)
        table = Path(__file__).parents[2] / "go/testdata/periods.json"
        for row in json.loads(table.read_text()):
            with self.subTest(row), mock.patch.dict(os.environ, TZ=row["zone"]):
                time.tzset()
                at, start = (datetime.fromisoformat(row[n]).timestamp() for n in ("at", "start"))
                self.assertEqual(period_start(row["seconds"], int(at)), start)


class OnFake(unittest.IsolatedAsyncioTestCase):
    def start(self) -> FakeArbiter | RealArbiter:
        return self.enterContext(FakeArbiter())

    def setUp(self) -> None:
        self.arbiter = self.start()
        self.client = self.enterContext(self.arbiter.client())
        # The clock stands at the beginning of a period of three minutes.
        self.clock = self.enterContext(mock.patch(WALL_CLOCK))
        self.clock.return_value = int(time.time()) // 180 * 180_000

    def pass_minutes(self, minutes: int) -> None:
        self.clock.return_value += minutes * 60_000

    def test_L55_job_runs_once_in_each_period_even_if_it_fails(self) -> None:
        job = self.client.lock(KEY, once_per=180)
        with suppress(KeyError), job:
            raise KeyError
        self.pass_minutes(2)
        with self.assertRaises(holdfast.Duplicate), self.assertNoLogs("holdfast"), job:
            pass
        with self.client.lock(KEY):  # a duplicate does not wait for this holder
            self.assertFalse(self.client.session().lock(KEY, once_per=180, timeout=600).acquire())
        self.pass_minutes(1)
        self.assertTrue(job.acquire())

    def test_job_is_tried_once_a_minute_until_it_succeeds(self) -> None:
        job = self.client.lock(KEY, once_per=180, until_success=True)
        with suppress(KeyError), job:
            raise KeyError
        self.assertFalse(job.acquire())
        self.pass_minutes(1)
        with suppress(SystemExit), job:
            sys.exit(0)
        self.pass_minutes(1)
        self.assertFalse(job.acquire())

    async def test_async_block_records_its_outcome(self) -> None:
        async with self.arbiter.async_client() as client:
            job = client.lock(KEY, once_per=180, until_success=True)
            with suppress(KeyError):
                async with job:
                    raise KeyError
            self.pass_minutes(1)
            async with job:
                self.pass_minutes(1)
            self.assertFalse(await job.acquire())

    def test_grant_that_the_program_never_got_gives_the_period_back(self) -> None:
        job = self.client.lock(KEY, once_per=180)
        with mock.patch.object(Acquisition, "_verify", side_effect=holdfast.Unavailable):
            self.assertRaises(holdfast.Unavailable, job.acquire, blocking=False)
        self.assertTrue(job.acquire())

    def test_mistakes_are_reported_at_once(self) -> None:
        for period in 0, -60, 7, 31 * 86400, "year":
            self.assertRaises(holdfast.Invalid, self.client.lock, KEY, once_per=period)
        self.assertRaises(holdfast.Invalid, self.client.lock, KEY, once_per="day", shared=True)
        self.assertRaises(holdfast.Invalid, self.client.lock, KEY, until_success=True)


class OnReal(OnFake):
    def start(self) -> RealArbiter:
        return RealArbiter(self)


class OnlyOnReal(WithArbiter):
    def lockrun(self, *arguments: str) -> None:
        subprocess.run(["lockrun", f"--store={self.arbiter.store}", f"--key={KEY}", *arguments])

    def test_L55_only_the_failure_of_a_job_raises_an_alarm(self) -> None:
        self.lockrun("true")
        with suppress(KeyError), self.client.lock("t/n/entity"):
            raise KeyError
        self.arbiter.lockctl("jobs", "--check")
        with suppress(KeyError), self.client.lock(KEY, once_per="day"):
            raise KeyError
        with self.assertRaises(subprocess.CalledProcessError) as check:
            self.arbiter.lockctl("jobs", "--check")
        self.assertIn(KEY, check.exception.output)

    def test_skip_that_another_program_has_caused_is_logged(self) -> None:
        self.enterContext(mock.patch(WALL_CLOCK, return_value=int(time.time()) * 1000))
        self.lockrun("--once-per=day", "true")
        with self.assertLogs("holdfast") as logs, self.client:
            self.assertFalse(self.client.lock(KEY, once_per="day").acquire())
        self.assertIn("another program", logs.output[0])

    def test_wrong_clock_ends_a_wait_after_all_arbiters_were_asked(self) -> None:
        self.enterContext(mock.patch(WALL_CLOCK, return_value=int(time.time() + 3600) * 1000))
        with self.assertRaisesRegex(holdfast.Unavailable, "clock is .* ahead") as refusal:
            self.client.lock(KEY, once_per="day").acquire()
        self.assertEqual(refusal.exception.code, "clock")

    def test_clock_error_leads_to_the_next_arbiter(self) -> None:
        self.enterContext(mock.patch(WALL_CLOCK, return_value=int(time.time() + 3600) * 1000))
        fake = self.enterContext(FakeArbiter())  # it accepts any clock
        endpoints = self.client._runtime.core().transport.arbiters.endpoints
        endpoints += fake.client()._runtime.core().transport.arbiters.endpoints
        self.assertTrue(self.client.lock(KEY, once_per="day").acquire())
        self.assertTrue(fake.client().holders(KEY))
