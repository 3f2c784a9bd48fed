#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that what was removed after 0.9.0 (see intended-changes) is refused with the name of
# its successor, and harms nothing else. In the samples, the class billing has the retired
# fields hold_min and duplicate_window, and the class ledger has hold_max.
load compat

# Runs the script on standard input with the samples of 0.9.0 as they were recorded.
with_0_9_0() { "$HF_SRC/tests/compat/machine" "$HF_SRC/tests/compat/samples/0.9.0" 3>&-; }

@test "without an arbiter, each retired field refuses the jobs of its class only" {
    with_0_9_0 <<'END'
for field in hold_min duplicate_window; do
    echo "$field: 1m" >/etc/holdfast/classes.d/billing.yaml
    exits 78 lockrun --class=billing -- touch ran 2>&1 | grep "$field.*once_per"
    lockrun --class=batch -- true
done
exits 78 lockrun --class=ledger -- touch ran 2>&1 | grep 'hold_max.*max_run'
[ ! -e ran ]
END
}

@test "a retired field in a file stops that class and an apply, but not a new arbiter" {
    with_0_9_0 <<'END'
start_arbiter
exits 78 lockrun --class=billing -- touch ran 2>&1 | grep once_per
exits 78 lockctl policy apply 2>&1 | grep once_per
lockrun --class=batch -- true
[ ! -e ran ]
echo 'once_per: 5m' >/etc/holdfast/classes.d/billing.yaml
exits 78 lockrun --class=ledger -- touch ran 2>&1 | grep 'hold_max.*max_run'
exits 78 lockctl policy apply 2>&1 | grep 'hold_max.*max_run'
sed -i s/^hold_max:/max_run:/ /etc/holdfast/classes.d/ledger.yaml
lockctl policy apply
lockrun --class=billing -- true
END
}

@test "an arbiter with the old database and the old files keeps its holds and serves other classes" {
    with_0_9_0 <<'END'
stored-files load "$samples/arbiter/files"
set_clock "$samples/arbiter/time"
start_arbiter
renew_hold
touch /var/lib/holdfast-arbiter/lock.db.resume
token_is_above "$samples/arbiter/queries.txt"
exits 78 lockrun --class=billing -- true 2>&1 | grep once_per
# Unlike an arbiter of etcd, this one applies its files when it starts.
exits 78 lockrun --class=ledger -- true 2>&1 | grep max_run
sed -i s/^hold_max:/max_run:/ /etc/holdfast/classes.d/ledger.yaml
stop_arbiter
start_arbiter
hold_ends_only_by_release
END
}

# The clock of the arbiter is that of the samples, so the jobs here cannot have a period.
@test "a retired field in the stored policy stops its class until an apply removes the field" {
    with_0_9_0 <<'END'
start_etcd
etcd-keys load <"$samples/etcd/keys.jsonl"
stored-files load "$samples/etcd/files"
set_clock "$samples/etcd/time"
start_arbiter
within renew_hold
exits 78 lockctl policy apply 2>&1 | grep once_per
lockrun --class=batch --once-per=off -- true

# The stored limit of ledger stays in force, although the file still calls it hold_max.
lockrun --class=ledger -- true
exits 64 lockrun --class=ledger --max-run=9h -- true
sed -i s/^hold_max:/max_run:/ /etc/holdfast/classes.d/ledger.yaml

# A revocation writes the policy again, which must not drop the field.
sed -i '/^hold_min:/d; /^duplicate_window:/d' /etc/holdfast/classes.d/billing.yaml
lockctl host revoke web1
stop_arbiter
rm /var/lib/holdfast-arbiter/policy.json
start_arbiter
within lockctl class show ledger
exits 78 lockrun --class=billing -- true 2>&1 | grep 'hold_min.*once_per'

lockctl policy apply | grep hold_min
lockrun --class=billing -- true
renew_hold
hold_ends_only_by_release
END
}

@test "a running hold of a class with a retired field is renewed and released" {
    with_0_9_0 <<'END'
stored-files load "$samples/arbiter/files"
echo 'hold_min: 1m' >>/etc/holdfast/classes.d/ledger.yaml
set_clock "$samples/arbiter/time"
start_arbiter
exits 78 lockrun --class=ledger --key=ledger/eu/new -- true 2>&1 | grep once_per
renew_hold
release_hold
END
}

@test "a job of an old store keeps its history, and is expected again from its next run" {
    with_0_9_0 <<'END'
stored-files load "$samples/embedded/files"
set_clock "$samples/embedded/time"
lockctl jobs --json >before
lockctl history | grep shop/db/backup
exits 1 grep expect_every_ms before
lockrun --key=shop/db/backup --expect-every=25h -w 60 -- true
lockctl jobs --json | grep expect_every_ms
END
}

@test "retired options and requests name their successors" {
    with_0_9_0 <<'END'
start_arbiter
for option in --hold-min=1m --cluster-cron; do
    exits 64 lockrun --key=t/n/k $option -- true 2>&1 | grep -e --once-per
done
is_refused() {
    curl -sS --unix-socket "${HOLDFAST_STORE#unix:}" "${@:2}" "http://localhost/v1/$1" |
        grep '"status":400' | grep period_ms
}
is_refused locks/t/n/k -d '{"hold_min_ms":60000}'
is_refused 'min-holds/t/n/k?token=1' -X DELETE
exits 1 lockctl is-holder t/n/k
END
}
