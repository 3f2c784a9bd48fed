# SPDX-License-Identifier: Apache-2.0
"""The environment of one case: the clients under test, their proxy, a rival that competes
for keys, and two operators."""

import http.client
import itertools
import json
import os
import signal
import ssl
import subprocess
import tempfile
import threading
import time
from contextlib import ExitStack, suppress
from pathlib import Path

from proxy import Proxy, ask, ask_over

FOLDER = Path(os.environ["HF_CLIENTS_FOLDER"])  # made by ./run
PROGRAMS = Path(os.environ["HF_BUILD"], "tests/clients")
ARBITERS = [f"{FOLDER}/one", f"{FOLDER}/two"]
TLS_PORT = int(os.environ["HF_CLIENTS_PORT"])  # of the first arbiter
PATIENCE = 40  # seconds to wait for anything that must happen
numbers = itertools.count()


def until(what, condition):
    """Polls the condition, and returns its first true result."""
    end = time.monotonic() + PATIENCE
    while not (result := condition()):
        assert time.monotonic() < end, f"waited in vain until {what}"
        time.sleep(0.05)
    return result


class Client:
    """An adapter process; README.md has its commands."""

    def __init__(self, command, environment):
        self.process = subprocess.Popen(
            command, env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, bufsize=1, start_new_session=True,
        )
        self.transcript = []
        self._unread = []
        self._changed = threading.Condition()
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self):
        for line in self.process.stdout:
            with self._changed:
                self.transcript.append((time.monotonic(), f"says {line.rstrip()}"))
                self._unread.append(line.split())
                self._changed.notify_all()

    def send(self, *words):
        line = " ".join(map(str, words))
        self.transcript.append((time.monotonic(), f"gets {line}"))
        print(line, file=self.process.stdin)

    def has_said(self, events, key):
        """Returns the first unread line about the key with one of the events, which are
        separated by |."""
        lines = (w for w in self._unread if w[1:2] == [key] and w[0] in events.split("|"))
        return next(lines, None)

    def expect(self, events, key):
        """Waits for a line that has_said() accepts, and returns its words without the
        key."""
        with self._changed:
            words = self._changed.wait_for(lambda: self.has_said(events, key), PATIENCE)
            assert words, f"the client has not said {events} {key}"
            self._unread.remove(words)
        return words[:1] + words[2:]

    def begin(self, key, wait=0, mode="exclusive"):
        self.send("acquire", key, mode, wait * 1000)

    def result(self, key):
        """Waits for the result of an acquire. Returns the token, or the kind of the
        error."""
        event, detail, *_ = self.expect("granted|refused", key)
        return int(detail) if event == "granted" else detail

    def token(self, key):
        result = self.result(key)
        assert isinstance(result, int), f"{key} is refused: {result}"
        return result

    def acquire(self, key, wait=0, mode="exclusive"):
        self.begin(key, wait, mode)
        return self.result(key)

    def hold(self, key, wait=0, mode="exclusive"):
        self.begin(key, wait, mode)
        return self.token(key)

    def release(self, key):
        self.send("release", key)
        return self.expect("released", key)[1]

    def state(self, key):
        """Returns whether the client considers itself the holder, and how many seconds it
        thinks are left."""
        self.send("ask", key)
        _, held, left_ms = self.expect("state", key)
        return held == "held", int(left_ms) / 1000

    def holds(self, key):
        return self.state(key)[0] and not self.has_said("fence", key)

    def sql(self, command, key):
        self.send(command, key)
        return self.expect("sql", key)[1]

    def signal(self, number):
        os.killpg(self.process.pid, number)

    def close(self):
        with suppress(ProcessLookupError):
            self.signal(signal.SIGKILL)
        self.process.wait()


class Scene(ExitStack):
    def __init__(self, adapter, sessions):
        super().__init__()
        self._adapter, self._sessions = adapter, sessions
        self.began_at = time.monotonic()
        self.name = f"case{next(numbers)}"
        self.key, self.other_key = f"t/{self.name}/key", f"t/{self.name}/other"
        self.folder = Path(tempfile.mkdtemp(dir=FOLDER))
        self.clients = []
        self.use_arbiters(ARBITERS)
        self.give_certificate("host")

    def use_arbiters(self, sockets, certificate="server"):
        self.proxy = Proxy(FOLDER, sockets, certificate)
        self.callback(self.proxy.close)

    def other_proxy(self, sockets=ARBITERS, certificate="server"):
        """Returns a proxy whose addresses are not in the settings of the clients."""
        proxy = Proxy(FOLDER, sockets, certificate)
        self.callback(proxy.close)
        return proxy

    def start_arbiter(self):
        """Starts an arbiter that the case may kill. Returns its process and its socket."""
        path = f"{self.folder}/socket"
        process = subprocess.Popen(
            ["arbiter", f"--config={FOLDER}/arbiter.yaml", f"--classes={FOLDER}/classes",
             f"--etcd-state={self.folder}", f"--listen=unix:{path}"],
            stderr=subprocess.DEVNULL,
        )
        self.callback(process.wait)
        self.callback(process.kill)

        def is_ready():
            with suppress(OSError, ValueError):
                return ask(path, "GET", "/v1/locks/t/n/k")[0] == 200

        until("the arbiter is ready", is_ready)
        return process, path

    def give_certificate(self, name):
        parts = (FOLDER / f"{part}.pem" for part in (name, "ca", "key"))
        (self.folder / "new.pem").write_text("".join(part.read_text() for part in parts))
        (self.folder / "new.pem").rename(self.folder / "host.pem")

    def follower(self, ttl=120, saved=None, **options):
        """Starts a client whose settings do not fix the list of arbiters."""
        settings = {"credentials": "host.pem", "store_order": None}
        return self.client(ttl, settings=settings, saved=saved, **options)

    def client(self, ttl=8, lock_class="fenced", store=None, can_suspend=False, settings=None,
               saved=None, variables=None):
        """Starts a client on a host that is enrolled with the proxy, or with `store`. `saved` is
        the text of the host's .arbiters file, and `variables` are added to the environment."""
        config = self.folder / f"holdfast{len(self.clients)}.yaml"
        addresses = {"store": store or self.proxy.urls, "store_order": "listed"}
        settings = addresses | (settings or {"credentials": "host.pem"})
        settings = {name: value for name, value in settings.items() if value is not None}
        config.write_text(json.dumps(settings, default=str))
        if saved:
            Path(f"{config}.arbiters").write_text(saved)
        command = [*self._adapter, lock_class, str(ttl * 1000), self._sessions]
        # https_proxy names a dead address, because clients must ignore that variable.
        environment = os.environ | {"HOLDFAST_CONFIG": config, "https_proxy": "http://127.0.0.1:1"}
        environment |= variables or {}
        if can_suspend:
            command = [PROGRAMS / "shifted_clock", self.folder / "resumed", *command]
            environment["HF_RESUMED"] = self.folder / "resumed"
            environment["LD_PRELOAD"] = PROGRAMS / "no_vdso.so"
        client = Client(command, environment)
        self.clients.append(client)
        self.callback(client.close)
        client.expect("ready", "-")
        return client

    def suspend(self):
        """Moves the client's clock as if its machine had been suspended for an hour."""
        (self.folder / "resumed").touch()

    def take(self, key, wait=0):
        """Asks for the key as a rival. Returns the grant, or None."""
        members = {"class": "fenced", "ttl_ms": 300000, "grant": os.urandom(16).hex()}
        end, status = time.monotonic() + wait, 202
        while status in (202, 503):
            members["wait_ms"] = max(int((end - time.monotonic()) * 1000), 0)
            status, grant = ask(ARBITERS[0], "POST", f"/v1/locks/{key}", members)
        assert status in (201, 409), grant
        return grant if status == 201 else None

    def take_over(self, key):
        grant = self.take(key, PATIENCE)
        assert grant, f"{key} stays taken"
        return grant

    def give_back(self, key, grant):
        target = f"/v1/locks/{key}?token={grant['token']}&grant={grant['grant']}"
        assert ask(ARBITERS[0], "DELETE", target)[0] == 204

    def records(self, key, kind):
        status, shown = ask(ARBITERS[0], "GET", f"/v1/locks/{key}")
        assert status == 200, shown
        return [record for record in shown.get("holders", []) if record["kind"] == kind]

    def holder_token(self, key):
        return next((int(record["token"]) for record in self.records(key, "hold")), None)

    def force(self, key, token):
        """Force-releases a hold: one operator asks on the socket, and the other approves
        over TLS."""
        target = f"/v1/force/{key}"
        status, asked = ask(ARBITERS[0], "POST", target, {"token": str(token), "reason": "test"})
        assert status == 200, asked
        context = ssl.create_default_context(cafile=FOLDER / "ca.pem")
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        context.load_cert_chain(FOLDER / "host.pem", FOLDER / "key.pem")
        connection = http.client.HTTPSConnection("127.0.0.1", TLS_PORT, context=context)
        approval = {"id": asked["requests"][0]["id"], "digits": str(token)[-6:]}
        status, approved = ask_over(connection, "PUT", target, approval)
        assert status == 200, approved

    def await_renewals(self, count):
        wanted = len(self.proxy.answered("renew", 200)) + count
        until("the client renews", lambda: len(self.proxy.answered("renew", 200)) >= wanted)

    def story(self):
        """Returns the last 20 events of the clients and the last 20 of the proxy, for the
        report of a failure."""
        lines = [
            (at, f"client {number} {text}")
            for number, client in enumerate(self.clients)
            for at, text in client.transcript
            if not text.startswith(("gets ask", "says state"))
        ]
        requests = [(each.received_at, each.describe()) for each in self.proxy.seen()]
        last = sorted(lines)[-20:] + requests[-20:]
        return [f"{at - self.began_at:7.2f} {text}" for at, text in sorted(last)]
