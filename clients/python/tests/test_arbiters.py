# SPDX-License-Identifier: Apache-2.0
"""What a change of the servers leaves behind. The conformance suite tests the rest of rule L1."""

import gc
import http.server
import json
import os
import socket
import ssl
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import Any
from unittest import mock

from fixtures import KEY, PATIENCE, WithArbiter, until

import holdfast


class Announcer(http.server.ThreadingHTTPServer):
    """Answers that every key is free, and announces a list of arbiters."""

    def __init__(self, context: ssl.SSLContext, ip: str, port: int) -> None:
        super().__init__((ip, port), Handler)
        self.socket = context.wrap_socket(self.socket, server_side=True)
        self.address = self.announces = f"{ip}:{self.server_port}"
        self.connections: set[Handler] = set()
        self.keys: set[str] = set()  # the last segments of those that were asked for
        self.may_answer_slow = threading.Event()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Announcer

    def handle(self) -> None:
        self.server.connections.add(self)
        with suppress(OSError):
            super().handle()
        self.server.connections.remove(self)

    def do_GET(self) -> None:
        name = self.path.split("?")[0].split("/")[-1]
        self.server.keys.add(name)
        if name == "slow":
            self.server.may_answer_slow.wait(PATIENCE)
        body = json.dumps({"key": KEY, "holders": []}).encode()
        self.send_response_only(200)
        self.send_header("Holdfast-Arbiters", self.server.announces)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


class Following(WithArbiter):
    def setUp(self) -> None:
        super().setUp()
        self.config = Path(self.arbiter.folder, "settings")
        command = (
            "openssl req -x509 -newkey ed25519 -nodes -subj /CN=test -keyout key -out ca "
            "-addext subjectAltName=IP:127.0.0.1,DNS:arbiter.test"
        )
        subprocess.run(command.split(), cwd=self.config.parent, check=True, capture_output=True)
        self.enterContext(mock.patch.dict(os.environ, HOLDFAST_STORE=""))
        gc.disable()  # it would close the sockets that the client has leaked
        self.addCleanup(gc.enable)

    def serve(self, ip: str = "127.0.0.1", port: int = 0) -> Announcer:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.config.with_name("ca"), self.config.with_name("key"))
        server = self.enterContext(Announcer(context, ip, port))
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.shutdown)
        return server

    def configure(self, address: str) -> None:
        self.config.write_text(f"store: https://{address}\nca: {self.config.with_name('ca')}\n")

    def test_connections_to_a_dropped_arbiter_are_closed_after_their_answers(self) -> None:
        old, new = self.serve(), self.serve()
        self.configure(old.address)
        client = self.enterContext(holdfast.Client(config=self.config))
        slow = self.enterContext(ThreadPoolExecutor()).submit(client.holders, "slow")
        until(lambda: old.keys)
        old.announces = new.address
        client.holders(KEY)
        old.may_answer_slow.set()
        self.assertEqual(slow.result(), [])
        until(lambda: not old.connections)

    def test_lookup_that_is_stuck_in_its_handshake_leaves_no_connection(self) -> None:
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        silent.settimeout(PATIENCE)
        address = f"127.0.0.1:{silent.getsockname()[1]}"
        self.configure(address)
        Path(f"{self.config}.arbiters").write_text(f"https://{address}\n127.0.0.1:1\n")
        pool = self.enterContext(ThreadPoolExecutor())
        with holdfast.Client(config=self.config) as client:
            pool.submit(client.lock(KEY).acquire)
            connection = self.enterContext(silent.accept()[0])
            connection.settimeout(PATIENCE)
            connection.recv(1)
        while connection.recv(4096):
            pass

    def test_last_ip_address_is_used_while_dns_fails(self) -> None:
        old = self.serve()
        new = self.serve("127.0.0.2", old.server_port)
        old.announces = new.announces = ""
        self.configure(f"arbiter.test:{old.server_port}")
        at_old = socket.getaddrinfo("127.0.0.1", old.server_port, type=socket.SOCK_STREAM)
        at_new = socket.getaddrinfo("127.0.0.2", new.server_port, type=socket.SOCK_STREAM)
        may_answer = threading.Event()
        self.addCleanup(may_answer.set)

        def answer_late(*_: Any, **__: Any) -> Any:
            may_answer.wait()
            return at_new

        # With HTTP/1.0, each request needs a new connection.
        self.enterContext(mock.patch.object(Handler, "protocol_version", "HTTP/1.0"))
        dns = self.enterContext(mock.patch("socket.getaddrinfo", return_value=at_old))
        client = self.enterContext(holdfast.Client(config=self.config))
        for fault in None, socket.gaierror, answer_late:
            dns.reset_mock()
            dns.side_effect = fault
            self.assertEqual(client.holders(KEY), [])
            dns.assert_called_once()  # so no attempt has failed
        dns.side_effect = socket.gaierror
        may_answer.set()
        until(lambda: client.holders(KEY) == [] and new.keys)

    def test_child_of_fork_begins_with_the_newest_list(self) -> None:
        old, new, saved = self.serve(), self.serve(), self.serve()
        self.configure(old.address)
        old.announces = new.address
        self.run_program(f"""
            def ask_in_child(key):
                if os.fork() == 0:
                    client.holders(key)
                    sys.exit()
                os.wait()

            del os.environ["HOLDFAST_STORE"]
            client = holdfast.Client(config="{self.config}")
            client.holders("parent")
            ask_in_child("first")
            with open("{self.config}.arbiters", "w") as file:
                print("https://{old.address}", file=file)
                print("{saved.address}", file=file)
            ask_in_child("second")
        """)
        self.assertEqual([old.keys, new.keys, saved.keys], [{"parent"}, {"first"}, {"second"}])
