# SPDX-License-Identifier: Apache-2.0
# Helpers for the tests of `lockctl report`, on SQLite and on etcd. Loaded by
# tests/arbiter/reports.bats and tests/etcd/arbiter.bats.

# reports EXPRESSION OPERAND...: run `lockctl --json OPERAND...`, and fail unless the Python
# EXPRESSION is true. EXPRESSION can use the members of the JSON output as variables.
reports() {
    lockctl --json "${@:2}" | python3 -c 'import json, sys
report = json.load(sys.stdin)
print(report)
sys.exit(not eval(f"({sys.argv[1]})", report))' "$1"
}

queue_has() { [ "$(lockctl ls --waiting t/n/hot | grep -cw true)" = "$1" ]; }

# Checks the reports while one job holds a key and three jobs wait, of which one is then
# terminated.
counts_a_queue() {
    local n started=()
    lockrun --key=t/n/hot -- sh -c "touch $D/held; while [ -e $D/held ]; do sleep 0.1; done" 3>&- &
    pids+=("$!") started+=("$!")
    within 60 test -e "$D/held"
    for n in 1 2 3; do
        lockrun --key=t/n/hot -w 600 -- true 3>&- &
        pids+=("$!") started+=("$!")
        within 60 queue_has $n
    done
    reports 'total["waiting"] == 3 and contention[0]["holder"]["program"].endswith("sh")' \
        report contention
    kill "${started[3]}"
    within 90 queue_has 2
    rm "$D/held"
    wait "${started[@]}" || :
    for n in t/rows/1 t/rows/2/x t/rows/3 t/rows/3 t/rows-b/1 t/a t/z; do
        lockrun --key=$n -- true
    done
    reports '[(c["key"], c["holds"], c["waits"], c["gave_up"], c["waiting"], c["commits"])
              for c in contention] == [("t/n/hot", 3, 3, 1, 0, 8)]
        and contention[0]["waiter"]["program"].endswith("true")
        and total["waited_ms"] > total["longest_ms"] > 0 and total["commits"] == 22
        and [(p["namespace"], p["keys"], p["holds"]) for p in per_record]
            == [("t/rows", 3, 4), ("t", 2, 2)]' report all --keys=2
    reports 'len(per_record) == 1 and per_record_count == 4' report per-record --keys=1 -n 1
    reports 'contention == per_record == [] and total["holds"] == 4' report all t/rows/
    within 10 reports 'total["holds"] == 0' report contention --since=1ms
}
