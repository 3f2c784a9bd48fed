# SPDX-License-Identifier: Apache-2.0
"""Measures arbiters beside raw etcd transactions, etcdctl lock and flock, in interleaved
rounds, and prints Markdown. tests/bench/cluster starts the servers and calls this."""
import argparse
import contextlib
import math
import os
import resource
import selectors
import signal
import statistics
import subprocess
import time

from client import Client, commits, metric
from figures import ms, process_cpu, spread

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--rounds", type=int, default=5)
parser.add_argument("--size", type=int, default=1000,
                    help="wrappers at once; the other scenes scale with it")
parser.add_argument("--go-client", action="store_true", help="measure only the Go client")
parser.add_argument("--one-job", action="store_true", help="measure only single jobs of lockrun")
parser.add_argument("--cycles", action="store_true",
                    help="stop after the comparisons with raw transactions")
for name in "folder", "etcdctl", "urls":
    parser.add_argument(name)
parser.add_argument("pids", type=int, nargs=4, help="of the members and the arbiter")
args = parser.parse_args()
urls, arbiter = args.urls.split(","), f"{args.folder}/etcd"
failed = set()
programs = os.environ["HF_BUILD"] + "/tests/bench"
rounds, few = range(args.rounds), max(args.size // 10, 1)


def head(title, *columns):
    print(f"\n{title}\n\n|", " | ".join(columns), "|\n" + "| --- " * len(columns) + "|")


def row(what, ours, theirs=None, most=None, least=None):
    """Prints a row of the table. With `theirs`, the target applies to the ratio
    ours/theirs."""
    if any(map(math.isnan, ours + (theirs or []))):
        print(f"| {what} | {spread(ours)} | {spread(theirs)} | | | no comparison |", flush=True)
        return
    judged = [a / b for a, b in zip(ours, theirs)] if theirs else ours
    met = [value <= most if least is None else value >= least for value in judged]
    print("|", " | ".join([
        what, spread(ours), *((spread(theirs), spread(judged)) if theirs else ("", "")),
        f"<= {most}" if least is None else f">= {least}",
        "met" if all(met) else "within the spread" if any(met) else "**missed**"]),
        "|", flush=True)


def interleaved(measure, subjects):
    """Measures the subjects in alternating order, and returns the results of each without
    the first round, which warms up. A failed measurement is NaN."""
    results = {subject: [] for subject in subjects}
    for n in range(args.rounds + 1):
        for subject in subjects if n % 2 else reversed(subjects):
            try:
                results[subject].append(measure(subject))
            except subprocess.SubprocessError:
                results[subject].append(math.nan)
    return {subject: values[1:] for subject, values in results.items()}


def p99(measure):
    return [sorted(measure() for _ in range(few))[few * 99 // 100] for _ in rounds]


def etcd_cpu():
    return sum(metric(url, "process_cpu_seconds_total") for url in urls)


def arbiter_cpu():
    return process_cpu(args.pids[3])


def cycles(clients, grants, *options):
    """Runs tests/bench/cycles. For each figure, returns the results through the arbiter and
    those with raw etcd."""
    def measure(place):
        cpu, count, own = etcd_cpu(), commits(urls[0]), arbiter_cpu()
        figures = subprocess.check_output([f"{programs}/cycles",
                                           place, str(clients), str(grants), *options]).split()
        return (*map(float, figures), 1e6 * (etcd_cpu() - cpu) / grants,
                (commits(urls[0]) - count) / grants, 1e6 * (arbiter_cpu() - own) / grants)

    results = interleaved(measure, [arbiter, urls[0]]).values()
    return {name: [[figures[n] for figures in result] for result in results]
            for n, name in enumerate(["rate", "p50", "p99", "cpu", "commits", "arbiter"])}


def spawn(tool, n):
    environment = {name: os.environ[name] for name in ("PATH", "OPENSSL_CONF") if name in os.environ}
    words = ["lockrun", f"--key=bench/jobs/{n}", "--"]
    if "portable" in tool:
        words[0] = f"{os.environ['HF_BUILD']}/portable-{os.uname().machine}/lockrun"
    if tool == "flock":
        words = ["flock", f"{args.folder}/flock.{n}"]
    elif tool == "etcdctl lock":
        words = [args.etcdctl, f"--endpoints={urls[0]}", "--dial-timeout=5m", "lock", f"k{n}"]
    elif tool == "etcdctl lock, mTLS":
        words = [args.etcdctl, "--endpoints=" + os.environ["HF_ETCD_HTTPS"],
                 f"--cacert={args.folder}/ca.pem", f"--cert={args.folder}/host.pem",
                 f"--key={args.folder}/key.pem", "lock", f"k{n}"]
    elif tool.endswith("mTLS"):
        environment["HOLDFAST_CONFIG"] = f"{args.folder}/{tool.split(',')[0]}.yaml"
    else:
        environment["HOLDFAST_STORE"] = f"unix:{args.folder}/{tool.split(',')[0]}"
    return os.posix_spawnp(words[0], words + ["/bin/true"], environment,
                           file_actions=[(os.POSIX_SPAWN_OPEN, 2, os.devnull, os.O_WRONLY, 0)])


def run_jobs(tool, count):
    """Runs `count` jobs at once. If the tool fails or needs more than a minute, it is not
    tried again with this count."""
    def give_up(*_):
        failed.add((tool, count))
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)

    pids = []
    signal.signal(signal.SIGALRM, give_up)
    signal.setitimer(signal.ITIMER_REAL, 60, 1)
    while len(pids) < count and (tool, count) not in failed:
        pids.append(spawn(tool, len(pids)))
    while pids:
        if os.waitpid(pids[-1], 0)[1]:
            failed.add((tool, count))
        pids.pop()
    signal.setitimer(signal.ITIMER_REAL, 0)
    if (tool, count) in failed:
        raise subprocess.SubprocessError(tool)


def notice():
    hold = client.acquire("bench/watch/k")
    watcher.send("GET", f"events?prefix=bench/watch/&after={int(hold['token']) % 2**48}")
    client.ask(200, "GET", "epoch")  # a round trip, after which the watch has begun
    client.send_release("bench/watch/k", hold)
    took = ms(watcher.receive, 200)
    client.receive(204)
    return took


def bytes_of_waiter(count):
    """Returns by how many bytes the arbiter grows for each waiter. The earlier scenes have
    already filled its caches."""
    def memory():
        with open(f"/proc/{args.pids[3]}/status") as file:
            return 1024 * int(file.read().split("RssAnon:")[1].split()[0])

    def ask(waiter, grant):
        waiter.send_acquire("bench/queue/k", wait_ms=600000, grant=grant, pid=1234,
                            host="web1", program="/usr/local/bin/backup")

    def ask_again(waiter):
        waiter.receive(202)
        ask(waiter, waiters.get_key(waiter).data)

    waiters = selectors.DefaultSelector()
    client.acquire("bench/queue/k")
    for step in range(25):
        if step == 5:  # by now the arbiter has its buffers for arriving requests
            before = memory()
        new = [Client(arbiter) for _ in range(count // 20)]
        for waiter in new:
            ask(waiter, waiters.register(waiter, selectors.EVENT_READ, os.urandom(16).hex()).data)
        for waiter in new:
            ask_again(waiter)
        for key, _ in waiters.select(0):  # a long poll has ended
            ask_again(key.fileobj)
    return (memory() - before) / count


def insist(key):
    while True:
        client.send_acquire(key)
        if "token" in client.receive(201, 409, 410, 503):
            return
        time.sleep(0.01)


def beyond_ttl(key):
    client.ask(201, "POST", f"locks/{key}", ttl_ms=5000)
    return ms(insist, key) / 1000 - 5


def beside_mutex(what, program):
    row(f"{what}, beside a lease and a mutex of etcd's Go client", *interleaved(
        lambda words: float(subprocess.check_output([*words, "64", str(4 * args.size)]).split()[0]),
        [(f"{programs}/{program}", arbiter), (f"{programs}/load-generator", "mutex", urls[0])]
    ).values(), least=3)


def single_jobs():
    """Prints the rows for one job at a time, and returns the ms of each tool."""
    wall = interleaved(lambda tool: statistics.median(ms(run_jobs, tool, 1) for _ in range(few)),
                       ["flock", "sqlite, Unix socket", "sqlite, mTLS",
                        "etcd, Unix socket", "etcd, mTLS", "etcd, portable, mTLS",
                        "etcdctl lock", "etcdctl lock, mTLS"])
    row("ms for lockrun, Unix socket, beside etcdctl lock without TLS",
        wall["etcd, Unix socket"], wall["etcdctl lock"], most=0.2)
    row("ms for lockrun beside etcdctl lock, both with mTLS",
        wall["etcd, mTLS"], wall["etcdctl lock, mTLS"], most=0.7)
    row("ms for the portable lockrun beside etcdctl lock, both with mTLS",
        wall["etcd, portable, mTLS"], wall["etcdctl lock, mTLS"], most=0.7)
    return wall


head(f"Median [lowest, highest] of {args.rounds} rounds. A job is a grant and its release.",
     "what", "Holdfast", "the other", "ratio", "target", "verdict")
if args.one_job:
    single_jobs()
    raise SystemExit
beside_mutex("jobs/s of 64 goroutines with the Go client", "go-client")
if args.go_client:
    raise SystemExit
one, many = cycles(1, args.size), cycles(64, 4 * args.size)
row("commits for a job, one client", [round(n, 1) for n in one["commits"][0]], most=2)
row("commits for a job, 64 clients", many["commits"][0], most=0.1)
row("ms for a grant, p50, beside a raw transaction", *one["p50"], most=1.4)
row("jobs/s of 64 clients, beside pairs of raw transactions", *many["rate"], least=1.1)
row("the same for locks without an outcome, as libraries take them",
    *cycles(64, 4 * args.size, "--no-outcome")["rate"], least=1.1)
row("µs of etcd's CPU for a job, beside a pair of raw transactions", *many["cpu"], most=0.8)
if args.cycles:
    raise SystemExit
beside_mutex("jobs/s of 64 clients", "cycles")

wall = single_jobs()
row(f"jobs/s of {args.size:,} wrappers at once, beside etcdctl lock",
    *interleaved(lambda tool: 1000 * args.size / ms(run_jobs, tool, args.size),
                 ["etcd, Unix socket", "etcdctl lock"]).values(), least=5)

client = Client(arbiter)
session, holds = client.hold_many(f"bench/held/{n}" for n in range(500))
row("ms to renew and check 500 holds, p99",
    p99(lambda: ms(client.ask, 200, "PUT", f"sessions/{session}", holds=holds)), most=25)
watcher = Client(arbiter)
row("ms from a release to its notice, p99", p99(notice), most=50)
row("s beyond the TTL until the key of a dead holder is free",
    [beyond_ttl(f"bench/dead/{n}") for n in rounds], most=3)
os.kill(next(pid for pid, url in zip(args.pids, urls) if metric(url, "etcd_server_is_leader")),
        signal.SIGKILL)
row("leader killed (once): s until the first grant", [ms(insist, "bench/new/k") / 1000], most=3)
holds = client.ask(200, "PUT", f"sessions/{session}", holds=holds)["holds"]
row("leader killed (once): holds lost", [sum(not hold.get("stands") for hold in holds)], most=0)
resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
crowd = min(25 * args.size, 10000)  # with fewer, the steps in which tables grow distort it
row(f"bytes in the arbiter for each of {crowd:,} idle waiters, Unix socket",
    [bytes_of_waiter(crowd)], most=2048)

head("One job under lockrun, by the store of the arbiter and the way to it.",
     "tool", "ms", "ratio to flock")
for tool, times in wall.items():
    print(f"| {tool} | {spread(times)} | {spread([a / b for a, b in zip(times, wall['flock'])])} |")

# Both etcd and the arbiter apply changes in a single thread, so the table of sizes below
# plans with at most half a core for each.
member, own = statistics.median(many["cpu"][0]) / 6, statistics.median(many["arbiter"][0]) / 2
head(f"Sizing, from {member:.0f} µs on each member and {own:.0f} µs in an arbiter for a write "
     "(a grant or a release).", "writes/s", "cores on each member, with one shard",
     "cores of arbiters", "shards at half a core", "arbiters at half a core, and a spare")
for rate in 12000, 30000:
    cores = [rate * us / 1e6 for us in (member, own)]
    print(f"| {rate:,} | {cores[0]:.2f} | {cores[1]:.2f} | {math.ceil(2 * cores[0])} "
          f"| {math.ceil(2 * cores[1]) + 1} |")
