# SPDX-License-Identifier: Apache-2.0
"""A client of an arbiter's Unix socket that sends and receives in separate steps, so
that one process can have many requests in progress."""
import json
import re
import socket
import urllib.request

# This TTL is long enough that nothing needs a renewal while commits are counted.
TTL_MS = 600000


class Client:
    def __init__(self, path):
        self.path = path
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.connect(path)
        self.socket.settimeout(120)
        self.file = self.socket.makefile("rb")
        self.ask(200, "GET", "classes/batch")  # returns once the connection is accepted

    def fileno(self):
        return self.socket.fileno()

    def send(self, method, path, **members):
        body = json.dumps(members, separators=",:") if members else ""
        self.socket.sendall(f"{method} /v1/{path} HTTP/1.1\r\nHost: arbiter\r\n"
                            f"Content-Length: {len(body)}\r\n\r\n{body}".encode())

    def receive(self, *statuses):
        """Returns the members of the next answer, whose status must be one of
        `statuses`."""
        status, size = int(self.file.readline().split()[1]), 0
        while line := self.file.readline().strip().lower():
            if line.startswith(b"content-length:"):
                size = int(line.split()[1])
        body = self.file.read(size)
        assert status in statuses, (status, body)
        return json.loads(body or "{}")

    def ask(self, status, method, path, **members):
        self.send(method, path, **members)
        return self.receive(status)

    def send_acquire(self, key, **members):
        self.send("POST", f"locks/{key}", ttl_ms=TTL_MS, **members)

    def acquire(self, key, **members):
        self.send_acquire(key, **members)
        return self.receive(201)

    def send_release(self, key, hold, query=""):
        self.send("DELETE", f"locks/{key}?token={hold['token']}"
                            f"&session={hold['session']}&last=true{query}")

    def release(self, key, hold):
        self.send_release(key, hold)
        self.receive(204)

    def hold_many(self, keys):
        """Take the keys in one session. Returns it, and the holds for a renewal."""
        session = self.ask(200, "POST", "sessions", ttl_ms=TTL_MS)["session"]
        first, *keys = keys
        holds = {first: self.acquire(first, session=session)}
        helpers = [Client(self.path) for _ in range(32)]
        for at in range(0, len(keys), len(helpers)):
            for helper, key in zip(helpers, keys[at:]):
                helper.send_acquire(key, session=session)
            for helper, key in zip(helpers, keys[at:]):
                holds[key] = helper.receive(201)
        return session, [{"key": key, "token": hold["token"], "grant": hold["grant"]}
                         for key, hold in holds.items()]


def metrics(url, names):
    """Returns these metrics of the etcd member at this URL, all from one request."""
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(f"{url}/metrics") as page:
        text = page.read().decode()
    return [float(re.search(rf"^{name} (.*)", text, re.M)[1]) for name in names]


def metric(url, name):
    return metrics(url, [name])[0]


def commits(url):
    return int(metric(url, "etcd_server_proposals_committed_total"))
