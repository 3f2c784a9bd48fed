#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Runs the recipes in docs/fencing.md unchanged, each with the tokens and rules that every
# fence is tested with.

load lib
load pg
load ../lib/port

setup() {
    T=$(mktemp -d)
    chmod 755 "$T"
    cd "$T"
}
teardown() {
    [ -z "${server-}" ] || kill "$server" 2>/dev/null || :
    [ -z "${server-}" ] || wait "$server" 2>/dev/null || :
    pg_stop
    cd /
    rm -rf "$T"
}

# snippet NAME: write the code block after <!-- snippet: NAME --> to $T/snippet.
snippet() {
    awk -v name="$1" '
        $0 == "<!-- snippet: " name " -->" { found = 1; next }
        found && /^```/ { if (inside) exit; inside = 1; next }
        inside' "$HF_SRC/docs/fencing.md" >"$T/snippet"
    [ -s "$T/snippet" ]
}

# The test of each recipe defines: offer TOKEN GRANT, which writes and prints "accept" or
# an error, and forget, which removes the mark.
recipe_token() {
    forget
    [ "$2" != '' ] || return 0 # each recipe reports a missing token differently
    case $1:$(offer "$2" a) in
    accept:accept) ;;
    refuse:*token*) ;;
    *) echo "$2: $(offer "$2" a)"; return 1 ;;
    esac
}

recipe_rule() {
    local said
    # The recipes have one key and no strict mode.
    [[ $9 != strict && ${10} != other-key ]] || return 0
    forget
    [ "$3" = - ] || [ "$(offer "$3" "${4#-}")" = accept ]
    said=$(offer "$6" "${7#-}")
    case ${10}:$said in
    first:accept | raised:accept | same:accept | stale:*stale* | other-grant:*) ;;
    *) echo "$said"; return 1 ;;
    esac
    [ "${10}" != other-grant ] || [ "$said" != accept ]
}

held_to_the_tables() {
    each_row tokens.tsv recipe_token
    each_row rules.tsv recipe_rule
}

@test "Redis" {
    command -v redis-server >/dev/null || skip 'no Redis here'
    snippet redis-set
    mv snippet set.lua
    redis-server --port 0 --unixsocket "$T/socket" --save '' --daemonize no >"$T/log" 3>&- &
    server=$!
    cli() { redis-cli -s "$T/socket" "$@"; }
    ready() { [ "$(cli PING 2>/dev/null)" = PONG ]; }
    wait_for ready
    offer() {
        local said
        said=$(cli --eval set.lua data mark:data , "$1" "$2" "value of $1" 2>&1)
        [ "$said" = OK ] && echo accept || echo "$said"
    }
    forget() { cli FLUSHALL >/dev/null; }
    held_to_the_tables
    forget
    [ "$(offer 10 a)" = accept ]
    [ "$(offer 9 a)" != accept ]
    [ "$(cli GET data)" = 'value of 10' ]
    # The command as it is printed: a refusal must not exit with 0.
    snippet redis-cli
    redis-cli() { command redis-cli -s "$T/socket" "$@"; }
    LOCK_TOKEN=11 LOCK_SESSION=b . ./snippet
    [ "$(cli GET data)" = VALUE ]
    cli SET data new
    ! LOCK_TOKEN=10 LOCK_SESSION=a . ./snippet || false
    [ "$(cli GET data)" = new ]
    # An ACL that allows the script allows a SET without it.
    cli ACL SETUSER job on nopass '~*' -@all +eval
    as_job() { cli --user job --pass x --no-auth-warning "$@" 2>&1; }
    [[ $(as_job --eval set.lua data mark:data , 12 c x) == *"can't run this command"* ]]
    cli ACL SETUSER job +hmget +hset +set
    [ "$(as_job --eval set.lua data mark:data , 12 c x)" = OK ]
    [ "$(as_job SET data unfenced)" = OK ]
}

# For the UPDATE of lockfence(1), in any database.
manual_update() { sed -n '/^UPDATE job/,/;$/p' "$HF_SRC/man/lockfence.1.in"; }

@test "MariaDB; G46: an equal write of the same holder counts as accepted" {
    command -v mariadbd >/dev/null && command -v mariadb-install-db >/dev/null ||
        skip 'no MariaDB here'
    # mariadbd refuses to run as root.
    as=()
    if [ "$(id -u)" = 0 ]; then
        chown nobody "$T"
        as=(setpriv --reuid=nobody --regid=nogroup --clear-groups)
    fi
    "${as[@]}" mariadb-install-db --no-defaults --datadir="$T/data" --auth-root-authentication-method=normal \
        --skip-test-db >"$T/install" 2>&1 3>&-
    "${as[@]}" mariadbd --no-defaults --datadir="$T/data" --socket="$T/socket" --skip-networking \
        --innodb-flush-log-at-trx-commit=0 --innodb-buffer-pool-size=16M >"$T/log" 2>&1 3>&- &
    server=$!
    my() { mariadb --no-defaults --socket="$T/socket" -u root -N -B "$@"; }
    ready() { my -e 'SELECT 1' >/dev/null 2>&1; }
    wait_for ready
    my -e 'CREATE DATABASE t'
    snippet mariadb-guard
    my t <snippet
    my t -e 'CREATE TABLE stock (id int PRIMARY KEY, n int); INSERT INTO stock VALUES (7, 1000)'
    snippet mariadb-write
    offer() {
        local said
        said=$({ printf "SET @token = '%s', @grant_id = '%s';\n" "$1" "$2"; cat snippet; } |
            my t 2>&1) && echo accept || echo "${said#*: }"
    }
    forget() { my t -e 'DELETE FROM fence'; }
    held_to_the_tables
    # Each accepted write reduces the stock once, and a refused one changes nothing.
    forget
    my t -e 'UPDATE stock SET n = 10'
    [ "$(offer 10 a)" = accept ]
    [[ $(offer 9 a) == *stale* ]]
    [ "$(my t -e 'SELECT n FROM stock')" = 9 ]
    # The UPDATE of the manual: an accepted write changes a row, even with equal values.
    my t -e "CREATE TABLE job (id int PRIMARY KEY, v text, fence bigint NOT NULL DEFAULT 0,
        fence_grant varchar(128) NOT NULL DEFAULT '', fence_writes bigint NOT NULL DEFAULT 0);
        INSERT INTO job (id) VALUES (1)"
    update() {
        manual_update | sed "s/:token/$1/g; s/:session/'$2'/g; s/:value/'$3'/g; s/:id/1/g" >update.sql
        [ "$(echo 'SELECT ROW_COUNT()' | cat update.sql - | my t)" = "$4" ]
    }
    update 10 a same 1
    update 10 a same 1
    update 10 b same 0
    update 9 a same 0
    update 11 b same 1
    my t -e 'DROP TABLE job'
    # A newer holder writes between the first read and the write, at each isolation level.
    for level in 'READ UNCOMMITTED' 'READ COMMITTED' 'REPEATABLE READ' SERIALIZABLE; do
        forget
        [ "$(offer 20 old)" = accept ]
        mkfifo old
        my t -n <old >"$T/old.out" 2>&1 3>&- &
        old=$!
        exec 9>old
        echo "SET SESSION TRANSACTION ISOLATION LEVEL $level; START TRANSACTION;
            SELECT token FROM fence LOCK IN SHARE MODE; COMMIT; START TRANSACTION;
            SELECT count(*) FROM information_schema.tables WHERE table_schema = 't';" >&9
        wait_for grep -q '^2$' "$T/old.out"
        [ "$(offer 21 new)" = accept ]
        before=$(my t -e 'SELECT n FROM stock')
    # In one line, because the client stops reading after an error.
        echo "CALL fence_guard('shop/prod/nightly', '20', 'old'); UPDATE stock SET n = -1; COMMIT;" >&9
        exec 9>&-
        ! wait $old || false
        grep -q 'stale token' "$T/old.out"
        [ "$(my t -e 'SELECT n FROM stock')" = "$before" ]
        rm old
    done
}

@test "a REST service" {
    command -v python3 >/dev/null || skip 'no Python here'
    snippet rest
    port=$(free_port)
    { cat snippet; echo "serve($port)"; } >service.py
    python3 service.py >"$T/log" 2>&1 3>&- &
    server=$!
    cat >put.py <<'P'
import sys, urllib.request, urllib.error
port, token, grant, body = sys.argv[1:]
request = urllib.request.Request("http://127.0.0.1:%s/doc" % port, body.encode(), method="PUT")
if token:
    request.add_header("Lock-Token", token)
request.add_header("Lock-Grant", grant)
try:
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request)
    print("accept")
except urllib.error.HTTPError as error:
    print(error.code, error.read().decode())
P
    up() { python3 put.py $port 1 '' x >/dev/null 2>&1; }
    wait_for up
    # HTTP header values have no blanks at their ends, and non-ASCII bytes may be changed
    # on the way, so such tokens cannot be sent.
    offer() {
        case $1 in *[![:print:]]* | ' '* | *' ') echo 'not a token that can be sent'; return ;; esac
        python3 put.py $port "$1" "$2" "value of $1"
    }
    forget() { python3 -c 'import sqlite3
with sqlite3.connect("documents.db") as db: db.execute("DELETE FROM doc")'; }
    each_row rules.tsv recipe_rule
    LC_ALL=C each_row tokens.tsv recipe_token
    forget
    [ "$(offer 10 a)" = accept ]
    [ "$(offer 9 a)" = '412 stale token' ]
    [ "$(offer '' a)" = '428 Lock-Token is missing' ]
    [ "$(python3 -c 'import sqlite3
print(sqlite3.connect("documents.db").execute("SELECT body FROM doc").fetchone()[0].decode())')" = \
        'value of 10' ]
}

@test "a guarded UPDATE in PostgreSQL" {
    pg_bin >/dev/null || skip 'no PostgreSQL server here'
    pg_start
    sql -c 'CREATE TABLE job (id int PRIMARY KEY, v text)' -c "INSERT INTO job VALUES (1, 'old')"
    snippet postgresql-column
    sql -f snippet
    offer() {
        local said
        said=$(sql -c "PREPARE fenced (bigint, text, text, int) AS $(sed -n '/^UPDATE/,$p' snippet)" \
            -c '\unset QUIET' -c "EXECUTE fenced ($1, '$2', 'value of $1', 1)" 2>&1) || :
        [[ $said == *'UPDATE 1'* ]] && echo accept || echo "stale: $said"
    }
    forget() { sql -c "UPDATE job SET fence = 0, fence_grant = '', v = 'old'"; }
    each_row rules.tsv recipe_rule
    forget
    [ "$(offer 0 '')" != accept ]
    forget
    [ "$(offer 10 a)" = accept ]
    [ "$(offer 9 a)" != accept ]
    [ "$(sql -c 'SELECT v FROM job')" = 'value of 10' ]
}

@test "a guarded UPDATE in SQLite, from fencing.md and from lockfence(1)" {
    command -v python3 >/dev/null || skip 'no Python here'
    cat >write.py <<'P'
import re, sqlite3, sys
how, token, grant = sys.argv[1:]
number = int(token) if re.fullmatch("-?(0|[1-9][0-9]*)", token) else token
values = (number, grant, "value of " + token, 1)
if how == "names":
    values = dict(zip(("token", "session", "value", "id"), values))
try:
    with sqlite3.connect("db") as db:
        done = db.execute(open("write.sql").read(), values)
    print("accept" if done.rowcount == 1 else "stale token")
except OverflowError:
    print("not a token")
P
    query() { python3 -c 'import sqlite3, sys
with sqlite3.connect("db") as db:
    for row in db.execute(sys.argv[1]): print(*row)' "$1"; }
    query 'CREATE TABLE job (id INTEGER PRIMARY KEY, v TEXT)'
    query "INSERT INTO job VALUES (1, 'old')"
    snippet sqlite-columns
    python3 -c 'import sqlite3; sqlite3.connect("db").executescript(open("snippet").read())'
    forget() { query "UPDATE job SET fence = 0, fence_grant = '', v = 'old'"; }
    for how in positions names; do
        if [ $how = positions ]; then
            snippet sqlite-write
            mv snippet write.sql
        else
            query 'ALTER TABLE job ADD fence_writes INTEGER NOT NULL DEFAULT 0'
            manual_update >write.sql
        fi
        offer() { python3 write.py $how "$1" "$2"; }
        each_row rules.tsv recipe_rule
        # The manual's statement is for any SQL database, and cannot refuse texts.
        [ $how = names ] || each_row tokens.tsv recipe_token
        forget
        [ "$(offer 0 '')" != accept ]
        [ "$(offer 10 a)" = accept ]
        [ "$(offer 9 a)" != accept ]
        [ "$(query 'SELECT id, v, fence, fence_grant FROM job')" = '1 value of 10 10 a' ]
    done
}
