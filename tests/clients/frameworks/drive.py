# SPDX-License-Identifier: Apache-2.0
"""Starts one program, makes it increment the counter, and kills its arbiter meanwhile.

usage: drive.py PROGRAM ARBITER-PID
"""

import multiprocessing
import os
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial

import counter
import httpx
import psycopg

INCREMENTS = 45
PATIENCE = 120  # seconds to wait for anything that must happen


@contextmanager
def running(*command):
    with subprocess.Popen(command) as process:
        try:
            yield
        finally:
            process.terminate()


# Each program yields two functions, which start `counter.increment` and `counter.leftovers` in
# any one worker. Both return a function that waits for the result.


@contextmanager
def web_server(*command):
    transport = httpx.HTTPTransport(uds="web", retries=8)
    web = httpx.Client(transport=transport, timeout=PATIENCE, headers={"Connection": "close"})

    def get(name):
        return web.get(f"http://localhost/{name}").raise_for_status().json()

    with running(sys.executable, "-m", *command), ThreadPoolExecutor(6) as pool:
        yield lambda n: pool.submit(get, n).result, lambda: pool.submit(get, "leftovers").result


def gunicorn(*options):
    return web_server("gunicorn", "--bind=unix:web", "--workers=2", "--timeout=0", *options)


@contextmanager
def celery():
    from with_celery import increment, leftovers

    worker = "worker", "--concurrency=3", "--without-mingle", "--without-gossip"
    with running("redis-server", "--port", "0", "--unixsocket", "redis", "--save", ""):
        until(lambda: os.path.exists("redis"), "Redis has not started")
        with running(sys.executable, "-m", "celery", "--app=with_celery", *worker):
            yield lambda number: increment.delay(number).get, lambda: leftovers.delay().get


@contextmanager
def process_pool(method):
    with multiprocessing.get_context(method).Pool(3) as pool:
        yield (
            lambda number: pool.apply_async(counter.increment, [number]).get,
            lambda: pool.apply_async(counter.leftovers).get,
        )


PROGRAMS = {
    "preload": partial(gunicorn, "--preload", "with_wsgi:app"),
    "threads": partial(gunicorn, "--threads=3", "with_wsgi:app"),
    "gevent": partial(gunicorn, "--preload", "--worker-class=gevent", "with_wsgi:app"),
    "django": partial(gunicorn, "--preload", "--threads=3", "with_django:app"),
    "fastapi": partial(web_server, "uvicorn", "--uds=web", "--no-access-log", "with_fastapi:app"),
    "celery": celery,
    "fork": partial(process_pool, "fork"),
    "spawn": partial(process_pool, "spawn"),
}


def until(condition, complaint):
    end = time.monotonic() + PATIENCE
    while not condition():
        assert time.monotonic() < end, complaint
        time.sleep(0.05)


def increment_while_arbiter_dies(increment, arbiter):
    """Returns the results of all increments."""
    first = [increment(number) for number in range(INCREMENTS // 3)]
    results = [wait(PATIENCE) for wait in first]
    # Block the next holder in its work, so that the arbiter dies while a key is held.
    with psycopg.connect() as db:
        db.execute("LOCK TABLE counter")
        rest = [increment(number) for number in range(len(first), INCREMENTS)]
        until(lambda: counter.client.holders(counter.KEY), "nobody takes the key")
        os.kill(arbiter, signal.SIGKILL)
    return results + [wait(PATIENCE) for wait in rest]


def check_workers(pids, leftovers):
    left_by_pid = dict.fromkeys(pids, "not asked")

    def are_clean():
        # One question at a time might always reach the same worker.
        questions = [leftovers() for _ in pids]
        left_by_pid.update(wait(PATIENCE) for wait in questions)
        return not any(left_by_pid.values())

    until(are_clean, left_by_pid)


def main(program, arbiter):
    with PROGRAMS[program]() as (increment, leftovers):
        pids, values = zip(*increment_while_arbiter_dies(increment, int(arbiter)))
        assert sorted(values) == list(range(1, INCREMENTS + 1)), values
        with counter.client.lock(counter.KEY, timeout=PATIENCE), psycopg.connect() as db:
            assert db.execute(counter.READ).fetchone() == (INCREMENTS,)
        check_workers(set(pids), leftovers)


if __name__ == "__main__":
    main(*sys.argv[1:])
