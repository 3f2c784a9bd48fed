#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Works in steps of a second while it holds a key, with libholdfast.

    ./worker.py jobs/import 30
"""
import contextlib
import ctypes
import os
import sys
import threading
from ctypes import byref, c_char_p, c_int64, c_void_p

EXCLUSIVE, LOST = 0, 79
Fence = ctypes.CFUNCTYPE(None, c_void_p, c_int64)
lib = ctypes.CDLL("libholdfast.so.0")
lib.holdfast_token.restype = c_int64
lib.holdfast_error.restype = c_char_p


class Options(ctypes.Structure):
    _fields_ = [("store", c_char_p), ("class_name", c_char_p), ("note", c_char_p),
                ("ttl_ms", c_int64), ("fence", Fence), ("context", c_void_p)]


class LockError(Exception):
    """Its arguments are a status of holdfast.h and a sentence."""


@contextlib.contextmanager
def lock(key, wait_seconds=0):
    """Yields the fencing token, and an event that is set when the work must stop."""
    session, must_stop = c_void_p(), threading.Event()

    # This needs the GIL, so an extension that keeps the GIL delays it.
    @Fence
    def fence(_context, left_ms):
        must_stop.set()
        if left_ms == 0:  # too late: somebody else may hold the key
            os._exit(LOST)

    def check(status):
        if status:
            raise LockError(status, lib.holdfast_error(session).decode())

    try:
        check(lib.holdfast_open(byref(Options(fence=fence)), byref(session)))
        wait_ms = c_int64(int(wait_seconds * 1000))
        check(lib.holdfast_wait(session, key.encode(), EXCLUSIVE, wait_ms))
        yield lib.holdfast_token(session), must_stop
        check(lib.holdfast_release(session))
    finally:
        lib.holdfast_close(session)


def main():
    if len(sys.argv) != 3:
        print("usage: worker.py KEY STEPS", file=sys.stderr)
        return 64
    try:
        with lock(sys.argv[1], wait_seconds=60) as (token, must_stop):
            for step in range(1, int(sys.argv[2]) + 1):
                # Send the token with each write, so that a late one is refused.
                print(f"step {step} with token {token}", flush=True)
                if must_stop.wait(1):
                    break
    except LockError as error:
        status, sentence = error.args
        print(sentence, file=sys.stderr)
        return status
    return 0


if __name__ == "__main__":
    sys.exit(main())
