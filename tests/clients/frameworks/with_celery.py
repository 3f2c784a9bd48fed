# SPDX-License-Identifier: Apache-2.0
"""Celery tasks, with Redis on a socket in the current folder."""

import os

import counter
from celery import Celery

REDIS = f"redis+socket://{os.getcwd()}/redis"
app = Celery(broker=REDIS, backend=REDIS)
increment = app.task(counter.increment)
leftovers = app.task(counter.leftovers)
