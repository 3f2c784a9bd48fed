# SPDX-License-Identifier: Apache-2.0
"""What all programs share: a counter that loses increments unless the lock works."""

import gc
import os
import threading
import time
from contextlib import suppress

import psycopg

import holdfast

KEY = "shop/prod/counter"
TTL = 300  # longer than the test waits for anything, so that a leaked key cannot expire unseen
READ, WRITE = "SELECT n FROM counter", "UPDATE counter SET n = %s"
PAUSE = 0.02  # seconds between the read and the write

client = holdfast.Client()
client.holders(KEY)  # so the client has a thread and a connection before any fork
shared_lock = client.lock(KEY, ttl=TTL)


def increment_under(lock, db):
    lock.claim(db)
    with lock.transaction(db), db.cursor() as cursor:
        cursor.execute(READ)
        [n] = cursor.fetchone()
        time.sleep(PAUSE)
        cursor.execute(WRITE, [n + 1])
    return os.getpid(), n + 1


def increment(number):
    """Returns the pid and the new value. The number selects one of three ways to get a lock."""
    if number % 3 == 0:
        lock = shared_lock
    elif number % 3 == 1:
        lock = client.lock(KEY, ttl=TTL)
    else:
        lock = holdfast.Client().lock(KEY, ttl=TTL)  # this client is never closed
    with lock, psycopg.connect() as db:
        return increment_under(lock, db)


def descriptors():
    """Returns the descriptors of the kinds that a client opens: its event loop, its credentials
    and its connections. The frameworks use only Unix sockets, so TCP leads to an arbiter."""
    with open("/proc/net/unix") as table:
        unix = {f"socket:[{line.split()[6]}]" for line in table}
    kinds = "socket:", "/memfd:", "/dev/shm/#", "anon_inode:[eventpoll]"
    found = []
    for name in os.listdir("/proc/self/fd"):
        with suppress(FileNotFoundError):
            target = os.readlink(f"/proc/self/fd/{name}")
            if target not in unix and target.startswith(kinds):
                found.append(target)
    return found


inherited = []
os.register_at_fork(after_in_child=lambda: inherited.extend(descriptors()))


def leftovers():
    """Closes the client. Returns the pid, and the threads and descriptors that clients have left."""
    client.close()
    gc.collect()
    left = descriptors()
    # The framework may have one event loop of its own.
    for target in *inherited, "anon_inode:[eventpoll]":
        with suppress(ValueError):
            left.remove(target)
    left += [each.name for each in threading.enumerate() if each.name.startswith("holdfast")]
    return os.getpid(), left
