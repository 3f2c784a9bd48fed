#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests a real arbiter under attacks that come before a request. tests/unit/test_net_tls.c
# tests the order in which it serves handshakes.
load arbiter
load hosts

setup() { arbiter_setup; }
teardown() { arbiter_teardown; }

@test "L32: hostile handshakes that fill an arbiter keep no host from its locks" {
    cd "$D"
    hosts_start web1 thief
    arbiter_stop
    arbiter_run --store="sqlite:$D/state/lock.db" --classes="$D/classes" --connections=50 \
        --listen="https:127.0.0.1:$port" --address="localhost:$port"
    python3 - "$port" "$BATS_TEST_DIRNAME/handshakes" 3>&- <<'END'
import http.client, json, os, ssl, subprocess, sys

port, attack = sys.argv[1:]
context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
context.load_verify_locations("web1.pem")
context.load_cert_chain("web1.pem")
holder = http.client.HTTPSConnection("localhost", int(port), context=context, timeout=60)

def ask(status, method, path, **members):
    holder.request(method, path, json.dumps(members))
    answer = holder.getresponse()
    assert answer.status == status, answer.read()
    return json.load(answer)

session = ask(201, "POST", "/v1/locks/t/n/held", ttl_ms=600000)["session"]
attacker = subprocess.Popen([attack, port, "thief.pem"], stdout=subprocess.PIPE)
try:
    assert attacker.stdout.readline() == b"ready\n"
    os.environ["HOLDFAST_CONFIG"] = "web1.yaml"
    del os.environ["HOLDFAST_STORE"]
    for _ in range(3):
        subprocess.run(["lockrun", "-w", "120", "--key=t/n/new", "--", "true"], check=True)
        # This fails if the arbiter has closed the holder's idle connection to make room.
        ask(200, "PUT", f"/v1/sessions/{session}")
    assert attacker.poll() is None
finally:
    attacker.kill()
END
}

@test "L31: a repeated ACQUIRE is withdrawn on the connection that has answered it" {
    cd "$D"
    hosts_start web1
    on web1 python3 - "$port" 3>&- <<'END'
import http.client, http.server, os, ssl, subprocess, sys, threading

subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "
               "-subj /CN=localhost -keyout proxy.key -out proxy.pem".split(), check=True)
front = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
front.load_cert_chain("proxy.pem", "proxy.key")
back = ssl.create_default_context(cafile="web1.pem")
back.load_cert_chain("web1.pem")
drops, withdrawn_after = ["POST"], []

class Proxy(http.server.BaseHTTPRequestHandler):
    """Serves one connection. The first ACQUIRE gets no answer."""
    protocol_version = "HTTP/1.1"
    previous = None

    def forward(self):
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        if self.command in drops:
            drops.clear()
            self.close_connection = True
            return
        if "/withdrawn/" in self.path:
            withdrawn_after.append(self.previous)
        self.previous = self.command
        arbiter = http.client.HTTPSConnection("localhost", int(sys.argv[1]), context=back)
        arbiter.request(self.command, self.path, body)
        answer = arbiter.getresponse()
        body = answer.read()
        self.send_response(answer.status)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST = do_PUT = do_DELETE = forward

server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy)
server.socket = front.wrap_socket(server.socket, server_side=True)
threading.Thread(target=server.serve_forever, daemon=True).start()
with open("web1.yaml", "w") as file:
    print(f"store: https://localhost:{server.server_port}", file=file)
    for setting, name in ("ca", "proxy"), ("certificate", "web1"), ("key", "web1"):
        print(f"{setting}: {os.getcwd()}/{name}.pem", file=file)
subprocess.run(["lockrun", "--key=t/n/k", "--", "true"], check=True)
assert withdrawn_after == ["POST"], withdrawn_after
END
}
