# SPDX-License-Identifier: Apache-2.0
"""Measures how many new clients a server answers when more arrive than it can take. Prints
Markdown and draws SVG. tests/bench/minute starts the servers and calls this."""
import argparse
import contextlib
import itertools
import math
import multiprocessing
import os
import signal
import subprocess
import tempfile
import time
from collections import namedtuple
from pathlib import Path

PATIENCE = 25  # seconds after which lockrun gives up; etcdctl gets as long
HOLDERS = 3
TTL = 60

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--share", type=float, default=4,
                    help="the percentage of one processor that the server may use")
parser.add_argument("--seconds", type=float, default=70,
                    help="for each load; the first half fills the queues and is not counted")
parser.add_argument("--loads", default="0.5,1,2,3,4",
                    help="multiples of what the server answers to eight clients at a time")
parser.add_argument("--only", choices=["lockrun", "etcdctl"])
parser.add_argument("--plot", help="the SVG file to write")
for name in "folder", "etcdctl", "etcd_url":
    parser.add_argument(name)
for name in "arbiter_pid", "etcd_pid":
    parser.add_argument(name, type=int)
args = parser.parse_args()
keys = (f"bench/jobs/{n}" for n in itertools.count())

Point = namedtuple("Point", "offered answered")  # attempts a second


def lockrun(key):
    return ["lockrun", f"--ttl={TTL}s", f"--key={key}", "--"]


def etcdctl(key):
    return [args.etcdctl, f"--endpoints={args.etcd_url}", f"--dial-timeout={PATIENCE}s",
            f"--cacert={args.folder}/ca.pem", f"--cert={args.folder}/host.pem",
            f"--key={args.folder}/key.pem", "lock", f"--ttl={TTL}", key, "--"]


def cpu_seconds(pid):
    threads = Path(f"/proc/{pid}/task").glob("*/schedstat")
    return sum(int(thread.read_text().split()[0]) for thread in threads) / 1e9


def throttle(pid):
    """Stops the process again and again, for long enough to keep it within its share."""
    used = cpu_seconds(pid)
    while True:
        began = time.monotonic()
        os.kill(pid, signal.SIGCONT)
        time.sleep(0.002)
        os.kill(pid, signal.SIGSTOP)
        before, used = used, cpu_seconds(pid)
        time.sleep(max(began + (used - before) * 100 / args.share - time.monotonic(), 0))


@contextlib.contextmanager
def slowed(pid):
    throttler = multiprocessing.get_context("fork").Process(target=throttle, args=[pid])
    throttler.start()
    try:
        yield
    finally:
        throttler.kill()
        throttler.join()
        os.kill(pid, signal.SIGCONT)


class Clients(contextlib.AbstractContextManager):
    """Processes of one tool, each with its own key. Each job prints one byte when it starts."""

    def __init__(self, tool):
        self._tool = tool
        self._output = tempfile.TemporaryFile("ab")
        self._started_at = {}

    def start(self, job=("echo",)):
        process = subprocess.Popen(["nice", *self._tool(next(keys)), *job], stdout=self._output,
                                   stderr=subprocess.DEVNULL, start_new_session=True)
        self._started_at[process] = time.monotonic()

    def answered(self):
        return os.fstat(self._output.fileno()).st_size

    def reap(self, patience=PATIENCE):
        """Kills the clients that are older than `patience`, and returns how many still run."""
        for process, started_at in list(self._started_at.items()):
            if time.monotonic() - started_at >= patience:
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()
            if process.poll() is not None:
                del self._started_at[process]
        return len(self._started_at)

    def __exit__(self, *_):
        self.reap(patience=0)
        self._output.close()


def capacity(tool):
    seconds = args.seconds / 4
    with Clients(tool) as clients:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            if clients.reap() < 8:
                clients.start()
            time.sleep(0.01)
        return clients.answered() / seconds


def offer(clients, rate, seconds):
    """Starts clients at this rate, however many are still waiting, and returns what was reached."""
    began, before, count = time.monotonic(), clients.answered(), 0
    while (passed := time.monotonic() - began) < seconds:
        if count < rate * passed:
            clients.start()
            count += 1
        else:
            clients.reap()
            time.sleep(0.05)
    return Point(count / passed, (clients.answered() - before) / passed)


def curve(tool, server):
    """Yields a Point for each load."""
    with slowed(server):
        most = capacity(tool)
    if not most:
        raise SystemExit(f"minute: {tool.__name__} got no lock; try a greater --share")
    for load in map(float, args.loads.split(",")):
        with slowed(server), Clients(tool) as clients:
            offer(clients, load * most, args.seconds / 2)
            yield offer(clients, load * most, args.seconds / 2)
        # Let the server finish with the clients that were killed.
        subprocess.run([*tool(next(keys)), "true"], check=True)


def measure(tool, server):
    print(f"\n| {tool.__name__}: offered/s | answered/s |\n| --- | --- |")
    points = []
    for point in curve(tool, server):
        print(f"| {point.offered:.1f} | {point.answered:.1f} |", flush=True)
        points.append(point)
    peak = max(point.answered for point in points)
    if peak:
        print(f"\nAt {points[-1].offered / peak:.1f} times the peak, "
              f"{points[-1].answered / peak:.0%} of the peak are answered (target: 80%).")
    return points


def measure_beside_holders():
    """This is only for lockrun, because etcdctl does not end a job that has lost its lock."""
    with Clients(lockrun) as holders:
        for _ in range(HOLDERS):
            holders.start(["sh", "-c", "echo; exec sleep infinity"])
        while holders.answered() < holders.reap():
            time.sleep(0.05)
        points = measure(lockrun, args.arbiter_pid)
        lost = HOLDERS - holders.reap(patience=math.inf)
    print(f"{lost} of {HOLDERS} running jobs have lost their locks (target: 0).")
    return points


def plot(curves):
    """Yields the lines of an SVG file."""
    everything = list(itertools.chain(*curves.values()))
    right = 4 * (int(max(point.offered for point in everything)) // 4 + 1)
    top = 4 * (int(max(point.answered for point in everything)) // 4 + 1)

    def x(offered):
        return round(60 + 440 * offered / right)

    def y(answered):
        return round(260 - 220 * answered / top)

    yield "<!-- SPDX-License-Identifier: Apache-2.0 -->"
    yield ('<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 640 310" '
           'font-family="sans-serif" font-size="12">')
    yield '<rect width="640" height="310" fill="white"/>'
    yield f'<text x="60" y="22">answered a second, with {args.share:g} % of a processor</text>'
    yield '<text x="280" y="300" text-anchor="middle">attempts offered a second</text>'
    for rate in range(0, top + 1, top // 4):
        yield f'<path d="M60 {y(rate)}H500" stroke="#ddd"/>'
        yield f'<text x="54" y="{y(rate) + 4}" text-anchor="end">{rate}</text>'
    for rate in range(0, right + 1, right // 4):
        yield f'<text x="{x(rate)}" y="278" text-anchor="middle">{rate}</text>'
    for n, (label, points) in enumerate(curves.items()):
        line = " ".join(f"{x(point.offered)},{y(point.answered)}" for point in points)
        yield (f'<path d="M{line}M515 {50 + 20 * n}h25" fill="none" stroke-width="2" '
               f'stroke="{["#0072b2", "#d55e00"][n]}"/>')
        yield f'<text x="546" y="{54 + 20 * n}">{label}</text>'
    yield "</svg>"


results = {}
if args.only != "etcdctl":
    results["lockrun"] = measure_beside_holders()
if args.only != "lockrun":
    results["etcdctl lock"] = measure(etcdctl, args.etcd_pid)
Path(args.plot).write_text("\n".join(plot(results)) + "\n")
print(f"\nThe plot is in {args.plot}.")
