# SPDX-License-Identifier: Apache-2.0
"""A proxy between one client and the arbiters. A case decides what happens to each
request."""

import http.client
import http.server
import json
import socket
import ssl
import threading
import time
from contextlib import suppress
from urllib.parse import parse_qsl, unquote, urlsplit

KINDS = {
    ("GET", "classes"): "describe",
    ("POST", "sessions"): "open",
    ("PUT", "sessions"): "renew",
    ("DELETE", "sessions"): "close",
    ("POST", "locks"): "acquire",
    ("DELETE", "locks"): "release",
    ("PUT", "withdrawn"): "withdraw",
}
DROP = None  # a rule returns this to close the connection without an answer
UNAVAILABLE = 503, {"title": "unavailable", "status": 503, "code": "unavailable", "detail": "test"}


def ask_over(connection, method, target, body):
    """Returns the status and the members of the answer."""
    try:
        connection.request(method, target, json.dumps(body) if body else None)
        response = connection.getresponse()
        return response.status, json.loads(response.read() or "{}")
    finally:
        connection.close()


def ask(path, method, target, body=None):
    """Sends a request to the arbiter on the Unix socket `path`."""
    connection = http.client.HTTPConnection("arbiter")
    connection.sock = socket.socket(socket.AF_UNIX)
    connection.sock.connect(path)
    return ask_over(connection, method, target, body)


class Exchange:
    """One request and its answer. `index` says which of the proxy's addresses the client
    has used, and so which arbiter is behind it."""

    def __init__(self, handler):
        self.received_at = time.monotonic()
        self.index = handler.server.index
        self.method, self.target = handler.command, handler.path
        body = handler.rfile.read(int(handler.headers.get("Content-Length", 0)))
        self.body = json.loads(body) if body else None
        url = urlsplit(self.target)
        _, _, resource, self.name = (*unquote(url.path).split("/", 3), "", "")[:4]
        self.kind = KINDS.get((self.method, resource), "other")
        if url.path == "/readyz":
            self.kind = "ready"
        self.members = self.body or dict(parse_qsl(url.query))
        certificate = handler.certificate
        self.sender = certificate["subject"][0][0][1] if certificate else None
        self.epochs = handler.headers.get("Holdfast-Epochs", "").split(",")
        self.authorization = handler.headers.get("Authorization")
        self.number = 0  # counts the requests of this kind, from 1
        self.answer = None  # the answer that the client gets
        self.answered_at = None  # when the case's rule has returned that answer
        self.announces = handler.server.proxy.announces  # a rule may change it for this answer
        self.retry_after = 0  # seconds; a rule sets it to add the header Retry-After
        self._arbiter = handler.server.arbiter

    def describe(self):
        request = f"{self.kind} {self.name} at {self.index}"
        if self.answered_at is None:
            return f"{request}: no answer yet"
        took = self.answered_at - self.received_at
        return f"{request}, after {took:.2f} s: {str(self.answer)[:150]}"

    def forward(self):
        try:
            return ask(self._arbiter, self.method, self.target, self.body)
        except (OSError, http.client.HTTPException):
            return DROP


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with suppress(OSError):
            self.connection.do_handshake()
            self.certificate = self.connection.getpeercert()
            super().handle()

    def serve(self):
        exchange = Exchange(self)
        answer = self.server.proxy.decide(exchange)
        if answer is DROP:
            self.close_connection = True
            return
        status, members = answer
        body = b"" if status == 204 else json.dumps(members).encode()
        kind = "application/problem+json" if "title" in members else "application/json"
        head = f"HTTP/1.1 {status} -\r\nContent-Type: {kind}\r\nContent-Length: {len(body)}\r\n"
        if exchange.announces is not None:
            head += f"Holdfast-Arbiters: {exchange.announces}\r\n"
        if exchange.retry_after:
            head += f"Retry-After: {exchange.retry_after}\r\n"
        self.wfile.write(f"{head}\r\n".encode() + body)

    do_GET = do_POST = do_PUT = do_DELETE = serve


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 1024


class Proxy:
    def __init__(self, folder, arbiters, certificate):
        self.rule = Exchange.forward  # takes an Exchange, and returns its answer
        self.announces = None  # the header Holdfast-Arbiters of the answers
        self._log = []
        self._mutex = threading.Lock()
        self._is_closed = threading.Event()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(f"{folder}/{certificate}.pem", f"{folder}/key.pem")
        context.load_verify_locations(f"{folder}/ca.pem")
        context.verify_mode = ssl.CERT_OPTIONAL
        self._servers = []
        for index, arbiter in enumerate(arbiters):
            server = Server(("127.0.0.1", 0), Handler)
            server.socket = context.wrap_socket(
                server.socket, server_side=True, do_handshake_on_connect=False
            )
            server.proxy, server.index, server.arbiter = self, index, arbiter
            threading.Thread(target=server.serve_forever, daemon=True).start()
            self._servers.append(server)
        self.urls = [f"https://127.0.0.1:{server.server_port}" for server in self._servers]
        self.addresses = ",".join(url.removeprefix("https://") for url in self.urls)

    def decide(self, exchange):
        with self._mutex:
            self._log.append(exchange)
            exchange.number = len(self.seen(exchange.kind))
        exchange.answer = self.rule(exchange)
        exchange.answered_at = time.monotonic()
        return exchange.answer

    def on(self, kind, rule):
        """From now on, applies `rule` to all requests of this kind."""
        before = self.rule
        self.rule = lambda exchange: (rule if exchange.kind == kind else before)(exchange)

    def heal(self):
        self.rule = Exchange.forward

    def silence(self, _exchange=None):
        """A rule that never answers, and leaves the connection open."""
        self._is_closed.wait()
        return DROP

    def seen(self, *kinds):
        return [exchange for exchange in self._log if not kinds or exchange.kind in kinds]

    def answered(self, kind, status):
        return [each for each in self.seen(kind) if each.answer and each.answer[0] == status]

    def close(self):
        self._is_closed.set()
        for server in self._servers:
            server.shutdown()
            server.server_close()
