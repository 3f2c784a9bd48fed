#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that the current code reads what each release has stored, and carries on from there.
load compat
store_kind=old-store

@test "an embedded store keeps its history and its freeze, and tokens keep rising" {
    for_each_release <<'END'
stored-files load "$samples/embedded/files"
set_clock "$samples/embedded/time"
transcript same-values "$samples/embedded/queries.txt"
token_is_above "$samples/embedded/queries.txt"
END
}

@test "tokens keep rising if only the superblock of an embedded store is left" {
    for_each_release <<'END'
stored-files load "$samples/embedded/files"
rm /var/lib/holdfast/lock.db
token_is_above "$samples/embedded/queries.txt"
END
}

# The arbiter notices that its database is a copy, and grants no new lock during a grace
# period. The test ends that period by creating the file lock.db.resume.
@test "an arbiter's database keeps its holds, hosts and trail, and tokens keep rising" {
    for_each_release <<'END'
stored-files load "$samples/arbiter/files"
set_clock "$samples/arbiter/time"
start_arbiter
transcript same-values "$samples/arbiter/queries.txt"
renew_hold
touch /var/lib/holdfast-arbiter/lock.db.resume
token_is_above "$samples/arbiter/queries.txt"
hold_ends_only_by_release
END
}

@test "etcd's keys keep holds, policy and hosts, the store is not sealed, and tokens keep rising" {
    for_each_release <<'END'
start_etcd
etcd-keys load <"$samples/etcd/keys.jsonl"
stored-files load "$samples/etcd/files"
rm /etc/holdfast/classes.d/* /var/lib/holdfast-arbiter/policy.json
set_clock "$samples/etcd/time"
start_arbiter
within lockctl class show ledger
lockctl epoch show --check
transcript same-values "$samples/etcd/queries.txt"
renew_hold
token_is_above "$samples/etcd/queries.txt"
hold_ends_only_by_release
END
}

@test "an arbiter's state files keep the policy and the epoch if etcd has lost everything" {
    for_each_release <<'END'
start_etcd
stored-files load "$samples/etcd/files"
rm -r /etc/holdfast/{classes.d/*,clusters.yaml} /srv/snapshots /var/lib/holdfast-arbiter/*.trail
set_clock "$samples/etcd/time"
start_arbiter
lockctl class show ledger
epoch=$(($(of_hold token) >> 48))
exits 69 lockctl epoch show --check | grep "this arbiter: epoch $epoch$"
END
}

@test "a snapshot of etcd passes the drill" {
    for_each_release <<'END'
stored-files load "$samples/etcd/files"
set_clock "$samples/etcd/time"
lockctl cluster drill
END
}

@test "a sink and an archive have the same rows, and can be continued" {
    for_each_release <<'END'
stored-files load "$samples/arbiter/files"
set_clock "$samples/arbiter/time"
transcript same-values "$samples/arbiter/audit-queries.txt"
start_arbiter
release_hold
lockaudit tail --once --sink=/srv/sink.db
lockaudit archive /srv/archive --sink=/srv/sink.db
lockaudit verify /srv/archive --head="$(member head "$samples/arbiter/audit-queries.txt")"
lockaudit export ledger/eu/main --sink=archive:/srv/archive | grep '"change":"released"'
END
}

@test "the marks of a file, a table and an object refuse old tokens, and accept a new one" {
    for_each_release <<'END'
start_resources
stored-files load "$samples/fences/files"
sql -f "$samples/fences/postgresql.sql"
for object in report .report.fence; do
    file=$samples/fences/s3/$object
    s3 $object -T "$file" -H "@$file.headers" -H Expect: \
        -H "x-amz-content-sha256: $(sha256sum "$file" | cut -d' ' -f1)"
done
transcript same-values "$samples/fences/queries.txt"
export LOCK_KEY=shop/db/main LOCK_TOKEN=9 LOCK_SESSION=new
# This upgrades the guard, which must keep its marks.
lockfence pg init orders
exits 80 lockfence pg write -c 'DELETE FROM orders' --token=6
lockfence pg write -c 'DELETE FROM orders'
echo new | lockfence file write /srv/report
lockfence s3 put s3://fence/report /srv/report
END
}
