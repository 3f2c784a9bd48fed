#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the arbiter's watch of etcd, above all how it finds out what a deleted record
# contained.
load ../arbiter/arbiter
load etcd

setup() { etcd_setup; }
teardown() { etcd_teardown; }

ctl() { "$etcdctl" --endpoints="$etcd_urls" "$@"; }
revision() { ctl get x -w fields "$@" | sed -n 's/^"Revision" : //p'; }
play() { PYTHONPATH=$HF_SRC/tests/etcd python3 -B - "$socket" "$@"; }

# Hold 450 keys in one session, and start an arbiter that cannot have seen their grants.
old_holds() {
    etcd_cluster one 1 --unsafe-no-fsync
    etcd_serve
    first_epoch
    play >"$D/holds" <<'END'
import json, sys
from client import Client
print(json.dumps(Client(sys.argv[1]).hold_many(f"t/n/{n}" for n in range(450))))
END
    arbiter_stop
    ctl put x 1
    ctl put x 2
    start=$(revision)
    ctl compact "$start"
    etcd_serve
    within 20 answers 200 GET /readyz
}

@test "an arbiter has one watch" {
    etcd_cluster one 1 --unsafe-no-fsync
    etcd_serve
    first_epoch
    lockrun --key=t/n/k -- true
    lockctl history t/n/k | grep -w ok
    within 60 eval '[ "$(etcd_metric "$etcd_urls" etcd_debugging_mvcc_watcher_total)" = 1 ]'
}

@test "the end of a hold that is older than the watch is reported with its token" {
    old_holds
    play "$D/holds" "$start" <<'END'
import json, sys
from client import Client
client, after, ends = Client(sys.argv[1]), sys.argv[3], []
session, holds = json.load(open(sys.argv[2]))
client.ask(204, "DELETE", f"locks/t/n/0?token={holds[0]['token']}")
client.acquire("t/n/0")
client.ask(204, "DELETE", f"sessions/{session}")
while len(ends) < 451:
    answer = client.ask(200, "GET", f"events?prefix=t/n/&after={after}")
    after = answer["revision"]
    ends += [(event["event"], event["key"], event["token"]) for event in answer["events"]]
assert ends[0] == ("released", "t/n/0", holds[0]["token"]), ends[0]
assert ends[1][:2] == ("granted", "t/n/0"), ends[1]
assert sorted(ends[2:]) == sorted(("ended", hold["key"], hold["token"]) for hold in holds[1:])
END
}

@test "if etcd has forgotten the record, the watcher is told that it has missed something" {
    old_holds
    kill -STOP "$arbiter_pid"
    ctl del /holdfast/kv/holdfast/hold/t/n/7
    ctl compact "$(revision)"
    kill -CONT "$arbiter_pid"
    answers 200 GET "/v1/events?prefix=t/n/&after=$start"
    grep '"missed":true' "$D/body"
    start=$(revision)
    lockrun --key=t/m/k -- true
    answers 200 GET "/v1/events?prefix=t/m/&after=$start"
    grep '"granted"' "$D/body"
}

@test "old changes can be read after the login of the stream has expired" {
    etcd_cluster one 1 --auth-token-ttl=2
    ctl user add root:r
    ctl user grant-role root root
    ctl auth enable
    echo r >"$D/password"
    etcd_serve --etcd-user=root --etcd-password-file="$D/password"
    first_epoch
    start=$(revision --user=root:r)
    lockrun --key=t/n/k -- true
    lockctl history t/n/k
    arbiter_stop
    etcd_serve --etcd-user=root --etcd-password-file="$D/password"
    lockctl history t/n/k
    # A new password ends all logins of the user.
    echo r | ctl --user=root:r user passwd root --interactive=false
    lockrun --key=t/n/k -- true
    answers 200 GET "/v1/events?prefix=t/n/&after=$start"
    grep '"granted"' "$D/body"
}

# unheard COMMAND...: run COMMAND while the arbiter is stopped and has lost its connection
# to etcd.
unheard() {
    kill -STOP "$arbiter_pid"
    etcd_kill one 0
    etcd_member one 0
    within 60 etcd_answers
    "$@"
    last=$(revision)
    kill -CONT "$arbiter_pid"
}

@test "after a new connection, a reader gets past what other programs have written" {
    etcd_cluster one 1
    etcd_serve
    first_epoch
    play "$(revision)" "$D/asked" 3>&- <<'END' &
import sys
from client import Client
client, after = Client(sys.argv[1]), int(sys.argv[2])
client.send("GET", f"events?prefix=t/n/&after={after}&until={after + 1}")
Client(sys.argv[1]).ask(200, "GET", "epoch")
open(sys.argv[3], "w").close()
assert client.receive(200)["revision"] > after
END
    local reader=$!
    within 60 test -e "$D/asked"
    unheard ctl put x 1
    wait "$reader"
}

@test "the keys of a lease that ends during a reconnect are reported as ended, not as released" {
    etcd_cluster one 1
    etcd_serve
    first_epoch
    answers 201 POST /v1/locks/t/n/k '{"ttl_ms":600000}'
    # Delete only the record in which the arbiter describes the lease, like an arbiter that
    # dies before it has revoked the etcd lease.
    unheard ctl del --prefix /holdfast/lease/
    within 60 eval '[ -z "$(ctl get --keys-only /holdfast/kv/holdfast/hold/t/n/k)" ]'
    answers 200 GET "/v1/events?prefix=t/n/&after=$last"
    grep '"ended"' "$D/body"
}
