# SPDX-License-Identifier: Apache-2.0
"""Writes an archive as docs/internals/archive.md describes it, without lockaudit.

usage: story.py FOLDER <LINES
A line is "HH:MM[:SECONDS] CHANGE [TOKEN] [MEMBER=VALUE]...", on 2020-06-01 in UTC. Its key is
t/n/k. An empty line ends a segment.
"""
import hashlib
import json
import os
import struct
import subprocess
import sys

CAUSES = {"released": "released", "ended": "expired", "handed-over": "handed-on",
          "forced": "forced", "missed": "compacted"}


def ms(time):
    seconds = int(time[:2]) * 3600 + int(time[3:5]) * 60 + float(time[6:] or 0)
    return round((1590969600 + seconds) * 1000)


def row_of(time, change, token=None, *more):
    if token and "=" in token:
        token, more = None, (token, *more)
    row = dict(change=change, cause=CAUSES.get(change, ""), at_epoch=1, lineage="a" * 32,
               at_revision=str(next(revisions)), at_index=0, time_ms=ms(time), uid=0,
               seen_ms=ms(time) + 1, mode="exclusive", outcome="unknown",
               grant=(token or "").zfill(32))
    if token:
        row.update(key="t/n/k", token=token, host="db" + token, program="job", pid=7,
                   since_ms=starts.setdefault(token, ms(time)))
    if change == "clock":
        row.update(step_ms=0)
    for name, value in (member.split("=") for member in more):
        is_time = name.endswith("_ms") and name != "step_ms"
        row[name] = ms(value) if is_time else type(row.get(name, ""))(value)
    return row


revisions, starts, previous = iter(range(1, 10**9)), {}, ""
os.mkdir(sys.argv[1])
for number, part in enumerate(sys.stdin.read().split("\n\n"), 1):
    rows = [row_of(*line.split()) for line in part.splitlines()]
    lines = "".join(json.dumps(r, separators=",:") + "\n" for r in rows).encode()
    data = subprocess.check_output(["zstd", f"--stream-size={len(lines)}"], input=lines)
    times = [r["time_ms"] for r in rows]
    header = json.dumps(dict(
        version=1, number=number, previous=previous, data=hashlib.sha256(data).hexdigest(),
        rows=len(rows), epoch=rows[-1]["at_epoch"], lineage=rows[-1]["lineage"], index=0,
        revision=rows[-1]["at_revision"], from_ms=min(times), until_ms=max(times)))
    header = struct.pack("<II", 0x184D2A50, 760) + header.encode().ljust(696)
    previous = hashlib.sha256(header).hexdigest()
    with open(f"{sys.argv[1]}/{number:010}.jsonl.zst", "wb") as file:
        file.write(header + previous.encode() + data)
