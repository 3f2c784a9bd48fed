#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Runs the recipes in docs/fencing.md as they are printed, each with the
# tokens and rules that every fence is tested with.

load ../lib
load ../recipe

setup() { recipe_setup; }
teardown() { recipe_teardown; }

@test "a row in PostgreSQL follows the rules, and its claim keeps out the older holder" {
    use_recipe postgresql
    keeps_out_the_older_holder
    follows_the_rules
    # This recipe takes the token as a bigint, which PostgreSQL parses by its own rules. So
    # test only the tokens that are empty or plain integers.
    takes_only_tokens '^(|0|-?[1-9][0-9]*)$'
    sql -c 'DELETE FROM job'
    expect 80 holder 10 a recipe_claim
}

@test "MariaDB follows the rules, and its claim keeps out the older holder" {
    local level old
    use_recipe mariadb
    keeps_out_the_older_holder
    follows_the_rules
    takes_only_tokens

    # An SQL variable that was never set is NULL. The claim must refuse a NULL token or
    # session id, even if MariaDB's sql_mode is not strict.
    holder 20 a recipe_claim
    expect 1 my -e "SET sql_mode = '', @session_id = 'a'; $(<claim.sql)"
    expect 1 my -e "SET sql_mode = '', @token = '20'; $(<claim.sql)"

    # A newer holder claims after the older one's transaction has read, at each isolation level.
    for level in 'READ UNCOMMITTED' 'READ COMMITTED' 'REPEATABLE READ' SERIALIZABLE; do
        recipe_reset
        holder 20 old recipe_claim
        mkfifo old
        my --unbuffered <old >old.out 2>&1 3>&- &
        old=$!
        exec 9>old
        echo "SET SESSION TRANSACTION ISOLATION LEVEL $level; START TRANSACTION;
            SELECT 'has read' FROM stock;" >&9
        wait_for grep -q '^has read$' old.out
        expect 0 holder 21 new recipe_claim
        # Send everything in one line, because the client stops reading after an error.
        echo "CALL fence_guard('shop/prod/nightly', '20', 'old'); UPDATE stock SET n = -1; COMMIT;" >&9
        exec 9>&-
        ! wait $old || false
        grep -q 'stale token' old.out
        value_is 0
        rm old old.out
    done

    # Only a user with EXECUTE can claim, and needs no permission on the table of marks.
    my -e 'CREATE USER job@localhost; GRANT SELECT ON stock TO job@localhost'
    expect 1 my -u job -e "SET @token = '30', @session_id = 'a'; $(<claim.sql)"
    my -e 'GRANT EXECUTE ON PROCEDURE fence_guard TO job@localhost'
    expect 0 my -u job -e "SET @token = '30', @session_id = 'a'; $(<claim.sql)"
}

@test "SQLite follows the rules, and its claim keeps out the older holder" {
    use_recipe sqlite
    keeps_out_the_older_holder
    follows_the_rules
    takes_only_tokens
    query 'DELETE FROM job'
    expect 80 holder 10 a recipe_claim
}

@test "the portable row in SQLite follows the rules, and its claim keeps out the older holder" {
    use_recipe sqlite_row
    keeps_out_the_older_holder
    follows_the_rules
}

@test "the portable row in MariaDB follows the rules, and accepts an unchanged write by the same holder" {
    use_recipe mariadb_row
    keeps_out_the_older_holder
    follows_the_rules
    recipe_reset
    expect 0 holder 10 a recipe_write same
    expect 0 holder 10 a recipe_write same
    expect 0 holder 10 a recipe_claim
}

@test "Redis follows the rules, and its claim keeps out the older holder" {
    use_recipe redis
    keeps_out_the_older_holder
    follows_the_rules
    takes_only_tokens
    # A write without a value is not taken for a claim.
    expect 1 redis-cli -e --eval fence.lua data mark:data , 12 c set
    contains 'FENCE usage'
    # An ACL that lets a user run the script also lets it SET the data without the script.
    redis-cli ACL SETUSER job on nopass '~*' -@all +eval
    as_job() { redis-cli --user job --pass x --no-auth-warning "$@" 2>&1; }
    [[ $(as_job --eval fence.lua data mark:data , 12 c set x) == *"can't run this command"* ]]
    redis-cli ACL SETUSER job +hmget +hset +set
    [ "$(as_job --eval fence.lua data mark:data , 12 c set x)" = OK ]
    [ "$(as_job SET data unfenced)" = OK ]
}

@test "Redis: a claim of data that does not exist counts, also after a crash of the server" {
    use_recipe redis --appendonly yes --appendfsync always
    redis-cli FLUSHALL
    expect 0 holder 10 new recipe_claim
    [ -z "$output" ]
    kill -9 "${servers[0]}"
    wait "${servers[0]}" || :
    servers=()
    recipe_start --appendonly yes --appendfsync always
    expect 80 holder 9 old recipe_write 1
    expect 0 holder 10 new recipe_write 1
}

@test "the REST service follows the rules, and its claim keeps out the older holder" {
    use_recipe rest
    keeps_out_the_older_holder
    follows_the_rules
    # HTTP drops the blanks at the start of a header's value.
    takes_only_tokens '^([^ ]|$)'
    expect 80 holder '' a recipe_claim
    contains 428
    # An empty document is not taken for a claim.
    expect 0 holder 10 new recipe_write ''
    value_is ''
    # A document that does not exist is claimed too.
    url=$url/new
    expect 0 holder 10 new recipe_claim
    [ -z "$output" ]
    expect 80 holder 9 old recipe_write 1
    contains 412
}

@test "the REST service: a client that stops within a PUT blocks nobody, and changes nothing" {
    local start=$'PUT /doc HTTP/1.0\r\nLock-Token: 9\r\nContent-Length: 4\r\n\r\nla' answer
    use_recipe rest
    # The client dies.
    python3 -c 'import socket, sys
client = socket.create_connection(("127.0.0.1", sys.argv[1]))
client.sendall(sys.argv[2].encode())
client.shutdown(socket.SHUT_WR)
assert b" 400 " in client.makefile("rb").readline()' "$port" "$start"
    # The client is suspended, and continues after the next holder's claim.
    exec 9<>"/dev/tcp/127.0.0.1/$port"
    printf %s "$start" >&9
    expect 0 holder 10 new timeout 30 bash -c recipe_claim
    printf te >&9
    read -r answer <&9
    [[ $answer == *' 412 '* ]]
    value_is 0
}
