#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that a signal or the limit of -w ends lockrun's wait, whatever the arbiter does.
load ../cli/slots_and_periods

setup() { HF_THROUGH_ARBITER=yes lockrun_setup; }
teardown() {
    kill -CONT "$arbiter_pid" 2>/dev/null || :
    lockrun_teardown
}

# withholds TEXT: serve unix:relay, which passes all requests to the arbiter. The answer to a
# request that begins with TEXT goes to the file `withheld` instead of the client.
withholds() {
    python3 - "$1" 3>&- <<'PYTHON' &
import pathlib, select, socket, socketserver, sys

class Relay(socketserver.BaseRequestHandler):
    def handle(self):
        with socket.socket(socket.AF_UNIX) as arbiter:
            arbiter.connect("arbiter.socket")
            withholds = False
            while True:
                source = select.select([self.request, arbiter], [], [])[0][0]
                data = source.recv(65536)
                if not data:
                    return
                if source is self.request:
                    withholds |= data.startswith(sys.argv[1].encode())
                    arbiter.sendall(data)
                elif withholds:
                    pathlib.Path("withheld").write_bytes(data)
                else:
                    self.request.sendall(data)

socketserver.ThreadingUnixStreamServer("relay", Relay).serve_forever()
PYTHON
    pids+=($!)
    within 60 test -S relay
}

# is_interrupted OPTION...: lockrun must obey SIGTERM long before its request times out.
is_interrupted() {
    begins --store=unix:relay "$@" -- touch ran
    within 60 test -s withheld
    local began=$SECONDS
    kill "$started"
    ended "$started"
    [ "$status" = 143 ]
    ((SECONDS - began < 15))
    [ ! -e ran ]
}

@test "a signal during the grant gives the period back, also with one address" {
    withholds 'POST /v1/locks/'
    is_interrupted --once-per=month
    grep -q '"token"' withheld
    within 20 "${L[@]}" --once-per=month -- true
}

@test "a signal ends the wait for the list of slots" {
    withholds 'GET /v1/locks'
    is_interrupted --slots=1 -w 5m
}

@test "a signal ends the wait for the record of --expect-every" {
    withholds 'PUT /v1/expected'
    is_interrupted --expect-every=1h
}

@test "a signal ends the search for an outer lockrun" {
    holds a t/n/k --shared
    withholds 'GET /v1/locks'
    is_interrupted --verbose -w 5m
}

@test "-w limits the wait for an arbiter that hangs" {
    kill -STOP "$arbiter_pid"
    exits 69 arbiter.socket timeout -s KILL 20 "${L[@]}" -w 1 -- true
}

@test "-w limits the wait for a grant, and gives the key back" {
    withholds 'POST /v1/locks/'
    exits 69 relay timeout -s KILL 20 "${L[@]}" --store=unix:relay -w 1 --once-per=month -- true
    within 20 "${L[@]}" --once-per=month -- true
}
