# SPDX-License-Identifier: Apache-2.0
"""A FastAPI service with the asyncio client."""

import asyncio
import os

import counter
import psycopg
from fastapi import FastAPI

import holdfast

app = FastAPI()
client = holdfast.AsyncClient()


@app.get("/leftovers")
async def leftovers():
    await client.close()
    return counter.leftovers()


@app.get("/{number}")
async def increment(number: int):
    lock = client.lock(counter.KEY, ttl=counter.TTL)
    async with lock, await psycopg.AsyncConnection.connect() as db:
        await lock.claim(db)
        async with lock.transaction(db):
            [n] = await (await db.execute(counter.READ)).fetchone()
            await asyncio.sleep(counter.PAUSE)
            await db.execute(counter.WRITE, [n + 1])
    return os.getpid(), n + 1
