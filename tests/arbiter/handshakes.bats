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
