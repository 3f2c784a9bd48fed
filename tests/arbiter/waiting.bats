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
# request that begins with TEXT goes to the file `withheld` instead of the client. While the file
# `answer` exists, the relay answers such a request with it. While `away` exists, it drops all.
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
                if not data or pathlib.Path("away").exists():
                    return
                if source is self.request:
                    withholds |= data.startswith(sys.argv[1].encode())
                    if withholds and pathlib.Path("answer").exists():
                        return self.request.sendall(pathlib.Path("answer").read_bytes())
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

# refuses TEXT STATUS CODE: like withholds, but the request gets this error.
refuses() {
    local body="{\"title\":\"$3\",\"status\":$2,\"code\":\"$3\",\"detail\":\"it is $3\"}"
    printf 'HTTP/1.1 %s -\r\nConnection: close\r\nContent-Length: %s\r\n\r\n%s' \
        "$2" ${#body} "$body" >answer
    withholds "$1"
}

an_open_class() {
    declared 'quorum_loss: open' >classes/open.yaml
    reload_classes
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

@test "a try whose answer is lost gives the key and the period back" {
    withholds 'POST /v1/locks/'
    exits 69 relay "${L[@]}" --store=unix:relay -n --once-per=month -- true
    within 10 "${L[@]}" --once-per=month -- true
}

@test "-w ends although every new session is lost" {
    refuses 'POST /v1/locks/' 410 lost
    exits 69 'sessions keep ending' timeout -s KILL 20 "${L[@]}" --store=unix:relay -w 10ms -- true
}

@test "-w outlasts an arbiter that is too busy to describe the class" {
    refuses 'GET /v1/classes/' 503 overloaded
    begins --store=unix:relay --verbose -w 5m -- true
    within 30 grep -q 'overloaded; trying again' err
}

@test "-w does not hide a wrong clock" {
    refuses 'POST /v1/locks/' 503 clock
    exits 69 clock timeout -s KILL 30 "${L[@]}" --store=unix:relay -w 5m --once-per=day -- true
}

@test "a short -w does not let an open class run without its lock before 10 s" {
    an_open_class
    "${L[@]}" --class=open -- true
    kill -STOP "$arbiter_pid"
    local began=$SECONDS
    exits 0 'WITHOUT A LOCK' "${L[@]}" --class=open -w 10ms -- true
    ((SECONDS - began >= 10))
}

@test "a waiter that a sealed store has refused does not run without its lock later" {
    an_open_class
    refuses 'POST /v1/locks/' 503 sealed
    begins --store=unix:relay --class=open --verbose -w 10 -- touch ran
    within 30 grep -q 'sealed; trying again' err
    touch away
    ended "$started"
    [ ! -e ran ]
    [ "$status" = 69 ]
}

@test "a freeze that a waiter for a slot has seen stays in effect during an outage" {
    an_open_class
    refuses 'POST /v1/locks/' 423 frozen
    begins --store=unix:relay --class=open --slots=1 --verbose -w 5m -- true
    within 30 grep -q 'frozen; trying again' err
    touch away
    exits 69 relay "${L[@]}" --store=unix:relay --class=open --slots=1 -w 10ms -- true
}
