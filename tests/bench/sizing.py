# SPDX-License-Identifier: Apache-2.0
"""Measures the CPU time that the servers spend on lockrun, and derives what fleets need.
Prints Markdown. tests/bench/sizing starts the servers and calls this."""
import argparse
import math
import subprocess
import time
from collections import namedtuple
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ATTEMPTS = 300
HOLDERS, HOLDER_TTL, HOLD_SECONDS = 150, 15, 15
FLEETS = [(100, 10), (500, 5), (1000, 5), (1000, 10), (2000, 10), (10000, 10)]  # hosts, lines
BURST_SECONDS = 10  # until the last host has its answer; lockrun gives up after 25

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--socket", required=True, help="of one arbiter")
for name in "--arbiters", "--members":
    parser.add_argument(name, type=int, nargs="+", required=True, metavar="PID")
args = parser.parse_args()

# Seconds of CPU time: of all arbiters together, and of the average member of etcd.
Cost = namedtuple("Cost", "arbiters member")


def cpu_seconds(pids):
    threads = (path for pid in pids for path in Path(f"/proc/{pid}/task").glob("*/schedstat"))
    return sum(int(thread.read_text().split()[0]) for thread in threads) / 1e9


def used():
    return Cost(cpu_seconds(args.arbiters), cpu_seconds(args.members) / len(args.members))


def measure(what, count, work, idle=Cost(0, 0)):
    """Calls `work`, which does something `count` times. Prints and returns the cost of one
    time, without the cost `idle` for each second."""
    began, before = time.monotonic(), used()
    work()
    seconds = time.monotonic() - began
    cost = Cost(*((new - old - rate * seconds) / count
                  for new, old, rate in zip(used(), before, idle)))
    print(f"| {what} | {1000 * cost.arbiters:.2f} | {1000 * cost.member:.2f} |", flush=True)
    return cost


def attempt(keys, *options):
    def lockrun(key):
        subprocess.run(["lockrun", *options, "--once-per=day", "--skip",
                        f"--key=bench/jobs/{key}", "--", "true"], check=True)

    with ThreadPoolExecutor(16) as pool:
        list(pool.map(lockrun, keys))


def measure_renewals(idle):
    holders = []
    for n in range(HOLDERS):
        holders.append(subprocess.Popen(
            ["lockrun", f"--ttl={HOLDER_TTL}s", f"--key=bench/held/{n}",
             "--", "sh", "-c", "echo; exec cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        holders[-1].stdout.readline()
    renewals = HOLDERS * HOLD_SECONDS * 3 / HOLDER_TTL
    measure("a renewal", renewals, lambda: time.sleep(HOLD_SECONDS), idle)
    for holder in holders:
        holder.communicate()
        if holder.returncode:
            raise SystemExit("sizing: a job has lost its lock; try again on a quieter machine")


def head(*columns):
    print("\n|", " | ".join(columns), "|\n" + "| --- " * len(columns) + "|")


def print_fleets(duplicate, without_tls):
    def cores(attempts, seconds_each):
        return math.ceil(attempts * seconds_each / BURST_SECONDS)

    head("hosts", "lines", "arbiters", "or arbiters + cores of Envoy", "cores of each etcd member")
    for hosts, lines in FLEETS:
        attempts = hosts * lines
        direct = max(3, cores(attempts, duplicate.arbiters) + 1)
        proxied = max(3, cores(attempts, without_tls.arbiters) + 1)
        proxy = cores(attempts, duplicate.arbiters - without_tls.arbiters)
        alternative = f"{proxied} + {proxy}" if proxied < direct else "not needed"
        print(f"| {hosts:,} | {lines} | {direct} | {alternative} "
              f"| {cores(attempts, without_tls.member)} |")


def main():
    same = ["same"] * ATTEMPTS
    attempt(same[:20])
    head("ms of CPU time for", "all arbiters together", "each etcd member")
    idle = measure("an idle second", 5, lambda: time.sleep(5))
    measure("an attempt that runs its job", ATTEMPTS, lambda: attempt(range(ATTEMPTS)), idle)
    duplicate = measure("an attempt that is a duplicate", ATTEMPTS, lambda: attempt(same), idle)
    without_tls = measure("the same without TLS", ATTEMPTS,
                          lambda: attempt(same, f"--store=unix:{args.socket}"), idle)
    measure_renewals(idle)
    print_fleets(duplicate, without_tls)


main()
