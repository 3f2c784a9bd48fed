# SPDX-License-Identifier: Apache-2.0
"""The adapters for the Python client; see ../README.md.

usage: adapter.py blocking|asyncio CLASS TTL-MS alone|together
"""

import asyncio
import os
import sys
import threading

import holdfast

KINDS = {
    holdfast.Cancelled: "cancelled",
    holdfast.ConfigError: "config",
    holdfast.Denied: "denied",
    holdfast.Frozen: "frozen",
    holdfast.Invalid: "invalid",
    holdfast.LockLost: "lost",
    holdfast.QuotaExceeded: "quota",
    holdfast.StaleToken: "stale",
    holdfast.Unavailable: "unavailable",
    asyncio.CancelledError: "cancelled",
}
ERRORS = tuple(KINDS)


def say(*words):
    os.write(1, (" ".join(map(str, words)) + "\n").encode())


def kind_of(error):
    return next(word for kind, word in KINDS.items() if isinstance(error, kind))


def insertion(lock):
    return f"INSERT INTO {lock.key.split('/')[1]} VALUES ({lock.token})"


class Adapter:
    def __init__(self, client, lock_class, ttl_ms, sessions):
        self.locks = {}
        self.settings = {"lock_class": lock_class, "ttl": int(ttl_ms) / 1000}
        self.source = client
        if sessions == "together":
            self.source, self.settings = client.session(**self.settings), {}
        say("ready -")

    def new_lock(self, key, mode, wait_ms):
        self.locks[key] = self.source.lock(
            key,
            timeout=int(wait_ms) / 1000,
            shared=mode == "shared",
            on_doubt=lambda in_doubt: say("doubt" if in_doubt else "sure", key),
            on_fence=lambda: say("fence", key),
            **self.settings,
        )
        return self.locks[key]

    def report(self, key, is_granted):
        if is_granted:
            say("granted", key, self.locks[key].token)
        else:
            say("refused", key, "busy")

    def ask(self, key):
        lock = self.locks[key]
        say("state", key, "held" if lock.held else "not-held", int(lock.remaining * 1000))


class Blocking(Adapter):
    def obey(self, command, key, *arguments):
        if command == "ask":
            self.ask(key)
        elif command == "cancel":
            self.locks[key].cancel()
        else:
            threading.Thread(target=self.run, args=(command, key, arguments), daemon=True).start()

    def run(self, command, key, arguments):
        event = {"acquire": "refused", "release": "released"}.get(command, "sql")
        try:
            if command == "acquire":
                self.report(key, self.new_lock(key, *arguments).acquire())
                return
            if command == "release":
                self.locks[key].release()
            else:
                self.run_sql(command, self.locks[key])
            say(event, key, "ok")
        except ERRORS as error:
            say(event, key, kind_of(error), error)

    def run_sql(self, command, lock):
        import psycopg

        with psycopg.connect() as connection:
            if command == "claim":
                lock.claim(connection)
                return
            with lock.transaction(connection):
                connection.execute(insertion(lock))


class Asyncio(Adapter):
    async def serve(self):
        tasks = {}
        while line := await asyncio.to_thread(sys.stdin.readline):
            command, key, *arguments = line.split()
            if command == "ask":
                self.ask(key)
            elif command == "cancel":
                tasks[key].cancel()
            else:
                tasks[key] = asyncio.create_task(self.run(command, key, arguments))

    async def run(self, command, key, arguments):
        event = {"acquire": "refused", "release": "released"}.get(command, "sql")
        try:
            if command == "acquire":
                self.report(key, await self.new_lock(key, *arguments).acquire())
                return
            if command == "release":
                await self.locks[key].release()
            else:
                await self.run_sql(command, self.locks[key])
            say(event, key, "ok")
        except ERRORS as error:
            say(event, key, kind_of(error), error)

    async def run_sql(self, command, lock):
        import psycopg

        async with await psycopg.AsyncConnection.connect() as connection:
            if command == "claim":
                await lock.claim(connection)
                return
            async with lock.transaction(connection):
                await connection.execute(insertion(lock))


if sys.argv[1] == "asyncio":
    asyncio.run(Asyncio(holdfast.AsyncClient(), *sys.argv[2:]).serve())
else:
    adapter = Blocking(holdfast.Client(), *sys.argv[2:])
    for words in map(str.split, sys.stdin):
        adapter.obey(*words)
