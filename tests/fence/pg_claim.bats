#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the claim in PostgreSQL. Before a new holder reads, it claims the key: it records
# its token in the database, so that older holders can no longer write. No older holder may
# be able to prevent that claim.

load lib
load pg
load snippet

setup_file() {
    pg_start -c max_prepared_transactions=1
    sql -c 'CREATE ROLE app LOGIN' -c 'CREATE ROLE other LOGIN' -c 'CREATE ROLE reader LOGIN'
}
teardown_file() { pg_stop; }

setup() {
    T=$(mktemp -d)
    pg_fresh
    sql -c 'CREATE TABLE t (n int)' -c 'INSERT INTO t VALUES (100)' \
        -c 'CREATE TABLE progress (v text)' -c 'GRANT ALL ON t, progress TO app, other' \
        -c 'GRANT SELECT ON t TO reader'
    lockfence pg init -k t/n/k t progress
    export PGUSER=app LOCK_KEY=t/n/k
}
teardown() {
    touch "$T/go.5" "$T/go.6"
    bouncer_stop
    rm -rf "$T"
}

# holder TOKEN COMMAND...: run a command under lockfence pg run.
holder() { LOCK_TOKEN=$1 LOCK_SESSION=g$1 lockfence pg run -- "${@:2}"; }
admin() { sql -U postgres "$@"; }
mark() { admin -c "SELECT token FROM holdfast.mark WHERE key = 't/n/k'"; }
counter() { admin -c 'SELECT n FROM t'; }

# A line for psql that reports that it was reached, and waits for the test.
PAUSE='\! touch $T/at.$LOCK_TOKEN; while [ -d $T -a ! -e $T/go.$LOCK_TOKEN ]; do sleep 0.02; done'

# paused TOKEN LINE...: start a holder that runs these lines, and wait until it pauses.
paused() {
    printf '%s\n' "${@:2}" >"$T/job.$1"
    T=$T holder "$1" psql -X -q -f "$T/job.$1" >"$T/out.$1" 2>&1 3>&- &
    jobs[$1]=$!
    wait_for test -e "$T/at.$1"
}

# resume TOKEN STATUS: let that holder continue, and check its exit status.
resume() {
    local status=0
    touch "$T/go.$1"
    wait "${jobs[$1]}" || status=$?
    [ "$status" = "$2" ] || { echo "status $status"; cat "$T/out.$1"; return 1; }
}

# open_transaction TOKEN: session A writes with that token, and then stays silent.
open_transaction() {
    PGOPTIONS="-c holdfast.token=$1 -c holdfast.grant_id=g$1" session A
    ask A 'BEGIN; UPDATE t SET n = 0; SELECT pg_backend_pid();'
    pid=$heard
}

is_alive() { [ "$(admin -c "SELECT count(*) FROM pg_stat_activity WHERE pid = $pid")" = 1 ]; }

# ---- fence first, then read ----------------------------------------------------------

@test "an older holder cannot write between the read and the write of the new one" {
    paused 5 'SELECT n FROM t \gset' "$PAUSE" 'UPDATE t SET n = :n + 10;'
    paused 6 'SELECT n FROM t \gset' "$PAUSE" 'UPDATE t SET n = :n + 1;'
    resume 5 80
    grep -q 'key t/n/k has been claimed with token 6' "$T/out.5"
    resume 6 0
    [ "$(counter)" = 101 ]
}

@test "work that was committed before the next holder's claim is a success" {
    paused 5 'UPDATE t SET n = n + 10;' "$PAUSE"
    holder 6 psql -Xqc 'UPDATE t SET n = n + 1'
    # That the guard has refused some other holder must not make this one fail.
    PGOPTIONS='-c holdfast.token=4' expect_state LK001 -c 'DELETE FROM t'
    resume 5 0
    [ ! -s "$T/out.5" ]
    [ "$(counter)" = 111 ]
}

@test "if the guard no longer knows whom it refused, a replaced holder's result is unknown" {
    paused 5 "$PAUSE" 'UPDATE t SET n = 0;' '\! touch $T/refused; until [ -e $T/end ]; do sleep 0.02; done'
    paused 6 "$PAUSE"
    holder 20 true
    touch "$T/go.5"
    wait_for test -e "$T/refused"
    for token in {10..17}; do
        PGOPTIONS="-c holdfast.token=$token" expect_state LK001 -c 'DELETE FROM t'
    done
    touch "$T/end"
    resume 5 86
    resume 6 86
}

@test "a write that fails because its snapshot is older than the next claim counts as refused" {
    # A claim finds and terminates the sessions of older holders by the token in their
    # application_name. This job sets its own application_name, so its session survives.
    paused 5 "SET application_name = 'job';" 'BEGIN ISOLATION LEVEL REPEATABLE READ;' \
        'SELECT n FROM t \gset' "$PAUSE" 'UPDATE t SET n = :n + 10;' 'COMMIT;'
    holder 6 true
    resume 5 80
    grep -q 'could not serialize access' "$T/out.5"
    [ "$(counter)" = 100 ]
}

@test "a claim takes a token in text form, by the same rules as the guard" {
    expect_state 00000 -c "SELECT holdfast.claim('t/n/k', '5'::text, 'g5')"
    expect_state LK005 -c "SELECT holdfast.claim('t/n/k', ' +6', 'g6')"
    [ "$(mark)" = 5 ]
}

@test "a claim is one commit, is durable, and writes nothing if it is repeated" {
    holder 5 true
    position=$(admin -c 'SELECT pg_current_wal_insert_lsn()')
    holder 6 true
    holder 6 true
    admin -c CHECKPOINT
    run "$PG_BIN/pg_waldump" -p "$PG_DIR/data/pg_wal" -s "$position" -r Transaction
    [ "$(grep -c "COMMIT" <<<"$output")" = 1 ]
    run sql -c 'SET synchronous_commit = off' -c BEGIN \
        -c "SELECT holdfast.claim('t/n/k', 7, 'g7')" -c 'SHOW synchronous_commit' -c 'SHOW lock_timeout'
    [ "$(paste -sd, <<<"$output")" = ,on,0 ]
}

@test "a claim works whatever isolation level is the default" {
    admin -c "ALTER DATABASE t SET default_transaction_isolation = 'serializable'"
    expect 0 holder 5 psql -Xqc 'UPDATE t SET n = 1'
    expect_state 25000 -c "SELECT holdfast.claim('t/n/k', 6, 'g6')"
}

@test "a claim does not use up the one transaction of a strict guard" {
    PGUSER=postgres lockfence pg init --strict --writer app t
    holder 5 true
    expect 0 holder 5 psql -Xq -1 -c 'UPDATE t SET n = 1' -c 'UPDATE t SET n = 2'
    expect 1 holder 5 psql -Xqc 'UPDATE t SET n = 3'
    contains 'already been used'
    expect 0 lockfence pg write -t 6 --strict -c 'UPDATE t SET n = 4'
    expect 82 lockfence pg write -t 6 --strict -c 'UPDATE t SET n = 5'
    # While the token's one transaction is open, a second connection with the same token is
    # refused at once, instead of waiting for the first.
    holder 7 true
    open_transaction 7
    expect 1 holder 7 timeout 20 psql -Xqc 'INSERT INTO t VALUES (1)'
    contains 'already been used'
}

@test "only a role that may write what the key guards can claim it" {
    PGUSER=reader expect 77 holder 9 touch "$T/ran"
    contains 'role reader may not claim key t/n/k'
    for call in "claim('t/n/k', 9)" "try_claim('t/n/k', 9, '')" "note_ended('t/n/k', 9)" \
        "blockers('t/n/k')" "older_sessions('t/n/k', 9)"; do
        PGUSER=reader expect_state 42501 -c "SELECT holdfast.$call"
    done
    PGUSER=postgres expect_state 42501 -c 'SET ROLE reader' -c "SELECT holdfast.claim('t/n/k', 9)"
    expect_state 42501 -c "SELECT holdfast.claim('t/n/other', 9)"
    [ ! -e "$T/ran" ]
    [ -z "$(mark)" ]
    admin -c 'GRANT UPDATE (n) ON t TO reader'
    PGUSER=reader expect 0 holder 9 true
    [ "$(mark)" = 9 ]
}

@test "a shared holder does not claim, and needs no right to write" {
    shared=(lockrun --store="sqlite:$T/store" --key=t/n/k --shared --)
    PGUSER=reader expect 0 "${shared[@]}" lockfence pg run -- psql -XAtc 'SELECT n FROM t'
    [ "$output" = 100 ]
    expect 0 "${shared[@]}" "${shared[@]}" lockfence pg run -- true
    [ -z "$(mark)" ]
    # A job with an exclusive lock must claim, even if its lockrun has inherited LOCK_SHARED
    # from an outer job with a shared lock.
    LOCK_SHARED=1 expect 0 lockrun --store="sqlite:$T/store" --key=t/n/k -- lockfence pg run -- true
    [ -n "$(mark)" ]
}

@test "a job with two connections does not wait for itself" {
    expect 0 holder 5 timeout 20 psql -Xq -v ON_ERROR_STOP=1 -c BEGIN -c 'UPDATE t SET n = 1' \
        -c "\\! psql -Xqc \"INSERT INTO progress VALUES ('half')\"" -c COMMIT
    [ "$(admin -c 'SELECT v FROM progress')" = half ]
}

@test "a call of the guard in autocommit gets a warning, and opens no guarded table" {
    PGUSER=postgres lockfence pg init --writer app
    call="SELECT holdfast.guard('t/n/k', '5', 'g5')"
    expect 1 sql -c "$call" -c 'UPDATE t SET n = 1'
    contains 'this call of holdfast.guard protects nothing'
    contains 'this transaction has no fencing token'
    expect 0 sql -c BEGIN -c "$call" -c 'UPDATE t SET n = 1' -c COMMIT
    [ -z "$output" ]
    expect 0 sql -c "$call; UPDATE t SET n = 2"
    [ -z "$output" ]
}

@test "the SQL for single transactions in docs/fencing.md works as printed" {
    admin -c 'CREATE TABLE stock AS SELECT 7 AS id, 100 AS n' -c 'GRANT ALL ON stock TO app'
    snippet postgresql-writer | PGUSER=postgres sh -e
    for step in claim guard; do
        snippet postgresql-$step >"$T/snippet"
        expect 0 sql -f "$T/snippet"
        [ -z "$output" ]
    done
    sql -c "SELECT holdfast.claim('shop/prod/nightly', 281949323036415)"
    expect_state LK001 -f "$T/snippet"
    [ "$(sql -c 'SELECT n FROM stock')" = 99 ]
}

# ---- open transactions -----------------------------------------------------------------

@test "a claim waits for a transaction that ends soon, and the new holder reads its result" {
    holder 5 true
    open_transaction 5
    holder 6 psql -XAtc 'SELECT n FROM t' >"$T/read" 3>&- &
    claiming=$!
    blocked
    ask A 'COMMIT;'
    wait $claiming
    [ "$(cat "$T/read")" = 0 ]
    is_alive
}

@test "the open transaction of a dead host delays the new holder by less than ten seconds" {
    paused 5 'BEGIN;' 'UPDATE t SET n = 0;' "$PAUSE" 'COMMIT;'
    admin -c "ALTER DATABASE t SET statement_timeout = '2s'"
    LOCK_TOKEN=6 expect 0 timeout 10 lockfence pg run -- psql -Xqc 'UPDATE t SET n = n + 1'
    contains 'whose open transaction has a stale token of key t/n/k'
    resume 5 80
    [ "$(counter)" = 101 ]
}

@test "the locks of dead hosts that never passed the guard delay the new holder by less than ten seconds" {
    admin -c 'CREATE TABLE unguarded (id int PRIMARY KEY)' -c 'GRANT ALL ON unguarded TO app'
    # Open four connections of an older holder. They will hold row locks, an uncommitted
    # primary key, a table lock and an advisory lock.
    older=$(holder 5 printenv PGOPTIONS)
    export PGAPPNAME=
    for s in A B C D; do PGOPTIONS=$older session $s; done
    ask A 'BEGIN; SELECT FROM t FOR UPDATE;'
    ask B 'BEGIN; INSERT INTO unguarded VALUES (1);'
    ask C 'BEGIN; SELECT FROM progress;'
    ask D 'SELECT pg_advisory_lock(1);'
    paused 5 'BEGIN;' 'SELECT FROM t;' "$PAUSE" 'COMMIT;'

    # The claim must not end these sessions: one with another key, one with a higher token,
    # one without locks, and one that a pooler has passed on from the older holder to
    # another client.
    PGUSER=postgres PGAPPNAME=$(sql -c "SELECT holdfast.session_name('t/n/other', 1)") session E
    PGUSER=postgres PGAPPNAME=$(sql -c "SELECT holdfast.session_name('t/n/k', 60)") session F
    PGUSER=postgres PGOPTIONS=$older session G
    bouncer_start 'ignore_startup_parameters = options'
    holder 5 psql -Xq -U postgres -h "$PG_DIR/pool" -p 6543 -c 'SELECT'
    PGUSER=postgres pooled session H
    for s in E F H; do ask $s 'BEGIN; SELECT FROM t;'; done

    PGUSER=postgres LOCK_TOKEN=6 expect 0 timeout 10 lockfence pg run -- \
        psql -Xq -v ON_ERROR_STOP=1 -c 'UPDATE t SET n = n + 1' -c 'TRUNCATE progress' \
        -c 'INSERT INTO unguarded VALUES (1)' -c 'SELECT pg_advisory_lock(1)'
    [ "$(grep -c 'ended session' <<<"$output")" = 5 ]
    resume 5 80
    for s in E F G H; do
        ask $s 'SELECT n FROM t;'
        [ "$heard" = 101 ]
    done
}

@test "a claim that may not end an older holder's reader names it, and goes on" {
    LOCK_SHARED=1 PGUSER=reader paused 5 'BEGIN;' 'SELECT FROM t;' "$PAUSE" 'COMMIT;'
    expect 0 holder 6 psql -Xqc 'UPDATE t SET n = 1'
    [[ $output =~ "session "[0-9]+" of role reader has a stale token" ]]
    contains 'GRANT pg_signal_backend TO app'
    resume 5 0
}

@test "the name of a session keeps the token whole, followed by the name that the job had" {
    name=$(sql -c "SELECT holdfast.session_name('t/n/k', 9223372036854775807)")
    show=(holder 9223372036854775807 "$PG_BIN/psql" -XAtc 'SHOW application_name')
    expect 0 "${show[@]}"
    [ "$output" = "$name:psql" ]
    PGAPPNAME='für the\nightly billing of all shops' expect 0 "${show[@]}"
    [ "$output" = "$name:f__r_the_nightly_" ]
}

@test "an older holder that never claimed is ended too, also by pg write through a pooler" {
    open_transaction 5
    bouncer_start
    PGUSER=postgres expect 0 pooled timeout 10 lockfence pg write -t 6 -c 'UPDATE t SET n = n + 1'
    [ "$(counter)" = 101 ]
}

@test "a claim does not end a transaction with a higher token" {
    holder 5 true
    open_transaction 7
    expect 69 holder 6 touch "$T/ran"
    contains "pid $pid of role app"
    contains 'not proved to have a stale token'
    is_alive
    [ ! -e "$T/ran" ]
}

@test "a claim does not end a transaction with its own token" {
    open_transaction 5
    expect_state LK009 -c "SELECT holdfast.claim('t/n/k', 5, 'g5')"
    ask A 'COMMIT;'
    [ "$(counter)" = 0 ]
}

@test "a claim does not end a transaction of another key with the same hash" {
    IFS='|' read -r one two < <(admin -c "SELECT min(k), max(k) FROM (SELECT 't/n/' || i AS k
        FROM generate_series(1, 300000) i) keys GROUP BY hashtext(k) HAVING count(*) > 1 LIMIT 1")
    export PGUSER=postgres
    sql -c "SELECT holdfast.claim('$one', 5), holdfast.claim('$two', 5)"
    session A
    ask A "BEGIN; SELECT pg_backend_pid() FROM holdfast.guard('$one', 5);"
    pid=$heard
    expect_state LK009 -c "SELECT holdfast.claim('$two', 6)"
    is_alive
}

@test "a blocked claim is refused as stale if a higher token has come during its last wait" {
    holder 7 true
    admin -c 'CREATE OR REPLACE FUNCTION holdfast.try_claim(k text, t bigint, g text)
        RETURNS void LANGUAGE plpgsql AS $$ BEGIN RAISE lock_not_available; END $$'
    expect_state LK001 -c "SELECT holdfast.claim('t/n/k', 6)"
    expect_state LK009 -c "SELECT holdfast.claim('t/n/k', 8)"
}

@test "a claim that may not end a session names it, and the grant that would let it" {
    holder 5 true
    PGUSER=other open_transaction 5
    expect 69 holder 6 touch "$T/ran"
    [[ $output =~ "pid $pid of role other from a local socket, open for "[0-9]+" s" ]]
    [ ! -e "$T/ran" ]
    [ "$(mark)" = 5 ]
    admin -c "$(grep -o 'GRANT pg_signal_backend TO app' <<<"$output")"
    run holder 6 true
    admin -c 'REVOKE pg_signal_backend FROM app'
    [ "$status" = 0 ]
}

@test "with marks that no superuser owns, a claim still ends an older session of its own role" {
    admin -d postgres -c 'DROP DATABASE t WITH (FORCE)' -c 'CREATE DATABASE t OWNER other'
    PGUSER=other sql -c 'CREATE TABLE t (n int)' -c 'GRANT ALL ON t TO app'
    PGUSER=other lockfence pg init t
    holder 5 true
    open_transaction 5
    expect 0 holder 6 true
    contains "ended session $pid"
}

@test "a claim names a prepared transaction that blocks it" {
    holder 5 psql -Xq -c BEGIN -c 'UPDATE t SET n = 0' -c "PREPARE TRANSACTION 'p'"
    run holder 6 true
    sql -c "ROLLBACK PREPARED 'p'"
    [ "$status" = 69 ]
    contains 'a prepared transaction'
}

# ---- signals -----------------------------------------------------------------------------

# Writes listen.py, which appends the name of each signal that it gets to a file, and exits
# at SIGUSR2.
listener() {
    cat >"$T/listen.py" <<'S'
import os, signal, sys
wanted = {signal.SIGTERM, signal.SIGUSR1, signal.SIGUSR2, signal.SIGALRM, signal.SIGTRAP}
signal.pthread_sigmask(signal.SIG_BLOCK, wanted)
with open(sys.argv[1], "w", buffering=1) as got:
    print(os.getppid(), file=got)
    while (number := signal.sigwait(wanted)) != signal.SIGUSR2:
        print(number.name, file=got)
S
}

# got_once SIGNAL: check that the listener got SIGNAL exactly once. It is ended through pg
# run, which forwards signals in order, so a duplicate would have arrived by then.
got_once() {
    wait_for grep -q "$1" "$T/got"
    kill -USR2 "$(head -n 1 "$T/got")"
    wait $tool || :
    [ "$(tail -n +2 "$T/got")" = "$1" ]
    rm "$T/got"
}

@test "the command gets a signal to pg run once" {
    listener
    for signal in SIGUSR1 SIGALRM SIGTRAP SIGTERM; do
        LOCK_TOKEN=5 lockfence pg run -- python3 "$T/listen.py" "$T/got" 3>&- &
        tool=$!
        wait_for test -s "$T/got"
        kill -s $signal $tool
        got_once $signal
    done
}

@test "L01: SIGTERM to all processes of lockfence, or to their group, ends the command" {
    for name in lockfence ''; do
        rm -f "$T/up"
        LOCK_TOKEN=5 setsid lockfence pg run -- sh -c ': >"$1"; exec sleep 30' x "$T/up" 3>&- &
        tool=$!
        wait_for test -e "$T/up"
        if [ -n "$name" ]; then
            for pid in $(pgrep -g $tool); do
                [[ $(readlink /proc/$pid/exe) != */$name* ]] || kill $pid
            done
        else
            kill -- -$tool
        fi
        status=0
        wait $tool || status=$?
        [ $status = 143 ]
    done
}

@test "signals that the command has handled before it exits do not kill pg run" {
    cat >"$T/both.py" <<'S'
import signal, sys
wanted = [signal.SIGUSR1, signal.SIGUSR2]
signal.pthread_sigmask(signal.SIG_BLOCK, wanted)
open(sys.argv[1], "w").close()
for number in wanted:
    signal.sigwait([number])
S
    LOCK_TOKEN=5 setsid lockfence pg run -- python3 "$T/both.py" "$T/up" 3>&- &
    tool=$!
    wait_for test -e "$T/up"
    kill -USR1 -- -$tool
    kill -USR2 -- -$tool
    wait $tool
}

@test "pg run forwards the signals of a terminal that the command has not received" {
    cat >"$T/terminal.py" <<'S'
import os, pty, signal, sys
pid, terminal = pty.fork()
if pid == 0:
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    signal.signal(signal.SIGHUP, signal.SIG_DFL)
    os.execvp(sys.argv[2], sys.argv[2:])
os.read(terminal, 100)
if sys.argv[1] == "hangup":
    os.close(terminal)
else:
    os.write(terminal, b"\x03")
print(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
S
    export LOCK_TOKEN=5
    job=(sh -c 'echo up; exec sleep 20')
    # A hangup reaches only the session leader.
    [ "$(python3 "$T/terminal.py" hangup lockfence pg run -- "${job[@]}")" = 129 ]
    # timeout(1) leaves the process group that gets ^C.
    [ "$(python3 "$T/terminal.py" interrupt lockfence pg run -- timeout 60 "${job[@]}")" = 130 ]
}

@test "three real-time signals reach the command three times" {
    cat >"$T/count.py" <<'S'
import signal, sys
wanted = {signal.SIGRTMIN, signal.SIGRTMIN + 1}
signal.pthread_sigmask(signal.SIG_BLOCK, wanted)
with open(sys.argv[1], "w", buffering=1) as got:
    print("up", file=got)
    while signal.sigwait(wanted) == signal.SIGRTMIN:
        print("RTMIN", file=got)
S
    LOCK_TOKEN=5 lockfence pg run -- python3 "$T/count.py" "$T/got" 3>&- &
    tool=$!
    wait_for test -s "$T/got"
    kill -s RTMIN $tool $tool $tool
    kill -s RTMIN+1 $tool
    wait $tool
    [ "$(xargs <"$T/got")" = 'up RTMIN RTMIN RTMIN' ] || { cat "$T/got"; false; }
}
