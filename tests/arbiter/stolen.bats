#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests stolen credentials of a host against an arbiter with its own database.
load arbiter
load policy
load stolen

serve() { tls_start --store="sqlite:$D/lock.db" --classes="$D/classes" --config="$D/arbiter.yaml"; }

setup() {
    arbiter_setup
    stolen_setup
}
teardown() { arbiter_teardown; }

@test "the ids in a list do not let a thief end, renew or take a hold or wait of another host" { others_holds; }
@test "each request gives a thief no more than its host may have, and nothing once revoked" { each_request 400; }
@test "a session of another class is no way around ttl.max" { longer_lease; }
@test "a thief cannot reuse another's grant id, and its texts are escaped" { borrowed_grant; }
@test "revoke has a dry run, warns of an unknown name, and says what is left" { what_is_left; }
@test "the history of the policy reveals no more than the list of classes" { hidden_past; }
