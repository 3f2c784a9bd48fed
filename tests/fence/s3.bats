#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockfence s3`: its rules, its requests, and faults of the store. The tests run
# against s3_server.py, which compares each signature with that of botocore. A read with a
# token writes a "claim": a second object that records this token, so that older holders are
# refused.

load lib
. "$HF_SRC/tests/fence/s3.bash"

setup() {
    s3_clean
    D=$(mktemp -d)
    cd "$D"
    stub_pids=()
    stub_count=0
}

teardown() {
    cd /
    stub_stop
    ! mountpoint -q "$D/small" || umount "$D/small"
    rm -rf "$D"
}

# put TEXT ARGUMENT...: lockfence s3 put with TEXT as input.
put() {
    local text=$1
    shift
    printf '%s\n' "$text" | lockfence s3 put "$@"
}
get() { lockfence s3 get "$@"; }
token_of() { lockfence s3 status "$1" | sed -n 's/^token *//p'; }

@test "an object that was put can be read back, with its mark" {
    stub
    expect 0 put one s3://fence/o -t 7 --session g --key t/n/k
    [ -z "$output" ]
    expect 0 get s3://fence/o
    [ "$output" = one ]
    expect 0 lockfence s3 status s3://fence/o
    contains 'token     7'
    contains 'session   g'
    contains 'key       t/n/k'
    contains 'size      4'
    expect 0 lockfence s3 status s3://fence/o --json
    contains '"token":"7","session":"g","key":"t/n/k","size":4'
    expect 0 lockfence s3 status s3://fence/absent
    contains 'state     absent'
}

token_row() {
    local verdict=$1 token=$2
    if [ "$verdict" = accept ]; then
        expect 0 put x "s3://fence/t$((++row))" --token="$token"
        [ "$(token_of "s3://fence/t$row")" = "$token" ]
    else
        expect 64 put x s3://fence/refused --token="$token"
        if [ -n "$token" ]; then
            LOCK_TOKEN=$token expect 64 put x s3://fence/refused
        else
            LOCK_TOKEN= expect 83 put x s3://fence/refused
        fi
    fi
}

@test "tokens at the limits are accepted or refused as in every fence" {
    stub
    row=0
    each_row tokens.tsv token_row
    expect 0 lockfence s3 status s3://fence/refused
    contains absent
}

status_of() {
    case $1 in
    first | raised | same) echo 0 ;;
    stale) echo 80 ;;
    other-session) echo 81 ;;
    repeated) echo 82 ;;
    other-key) echo 85 ;;
    esac
}

rule_row() {
    local mark_key=$5 key=$8 strict=${9} verdict=${10} url=s3://fence/r$((++row))
    unset LOCK_KEY
    if [ "$3" != - ]; then
        [ "$mark_key" = - ] || export LOCK_KEY=$mark_key
        expect 0 put old "$url" --token="$3" --session="${4#-}"
        unset LOCK_KEY
    fi
    [ "$key" = - ] || export LOCK_KEY=$key
    expect "$(status_of "$verdict")" \
        put new "$url" --token="$6" --session="${7#-}" ${strict/#strict/--strict}
    unset LOCK_KEY
    case $verdict in
    first | raised | same) [ "$(get "$url")" = new ] ;;
    *) [ "$(get "$url")" = old ] ;;
    esac
}

@test "marks and tokens are compared by the same rules as in every fence" {
    stub
    row=0
    each_row rules.tsv rule_row
}

@test "every write is conditional, and every request is signed correctly" {
    stub
    expect 0 put one s3://fence/o -t 7
    expect 0 put two s3://fence/o -t 8
    expect 80 put three s3://fence/o -t 7
    [ "$(requests '^PUT .* 200')" = 2 ]
    [ "$(requests ' 403')" = 0 ]
    [ "$(requests 'BAD')" = 0 ]
    ! "$HF_SRC/tests/peers/build" --where >/dev/null ||
        [ "$(requests 'signature ok')" = "$(requests .)" ]
}

@test "unusual names and headers are encoded and signed correctly" {
    local name
    stub
    for name in 'a b' 'ä/ö' 'a+b=c&d;e' 'a%20b' "q'(*)!~" '日本' 'a//b' 'tab	x'; do
        expect 0 put "$name" "s3://fence/$name" -t 1
        expect 0 get "s3://fence/$name"
        [ "$output" = "$name" ]
    done
    # The signature needs the headers in sorted order. One name here is a prefix of another,
    # which is easy to sort wrongly.
    AWS_SESSION_TOKEN=a/b+c== expect 0 put x s3://fence/h -t 1 \
        --content-type 'text/plain;  charset=utf-8' \
        --header Cache-Control=no-cache --header x-amz-meta-a=1 \
        --header x-amz-meta-a-b=2 --header 'x-amz-meta-a.c= spaced   out ' \
        --header x-amz-server-side-encryption=aws:kms \
        --header x-amz-server-side-encryption-aws-kms-key-id=k
    [ "$(requests BAD)" = 0 ]
}

@test "headers that the fence needs itself are refused" {
    local name
    stub
    for name in if-match If-None-Match x-amz-meta-lock-token authorization \
        host x-amz-date x-amz-copy-source; do
        expect 64 put x s3://fence/o -t 1 --header "$name=1"
        contains 'cannot be set this way'
    done
    expect 64 put x s3://fence/o -t 1 --header $'a=b\nc'
    [ "$(requests '^PUT')" = 0 ]
}

@test "an object without a mark is not changed, unless --adopt is given" {
    stub
    expect 0 put old s3://fence/o -t 5
    # Overwrite the object without the fence, which removes the mark in its metadata.
    peers=$("$HF_SRC/tests/peers/build" --where) || skip 'no botocore to sign with'
    "$peers/bin/python" - <<'END'
import botocore.session, botocore.config
c = botocore.session.get_session().create_client(
    "s3", region_name="us-east-1",
    config=botocore.config.Config(s3={"addressing_style": "path"}))
c.put_object(Bucket="fence", Key="o", Body=b"by hand\n")
END
    expect 84 put new s3://fence/o -t 6
    contains 'has no mark'
    contains --adopt
    [ "$(get s3://fence/o)" = 'by hand' ]
    expect 0 put new s3://fence/o -t 6 --adopt
    expect 80 put older s3://fence/o -t 5 --adopt
    [ "$(get s3://fence/o)" = new ]
}

# ---- faults -------------------------------------------------------------------

@test "if the answer to a PUT is lost, the object shows that it succeeded" {
    stub fail-put=1:drop-after
    expect 0 put one s3://fence/o -t 7 --json
    contains '"settled":true,"tries":1'
    [ "$(get s3://fence/o)" = one ]
    stub_stop
    stub fail-put=1:500-after
    expect 0 put one s3://fence/o -t 7 --json --strict
    contains '"settled":true,"tries":1'
    [ "$(requests '^PUT')" = 1 ]
}

@test "a PUT whose answer is lost reports the ETag, also in the last round" {
    stub fail-put=10:500-after,all:409
    expect 0 put one s3://fence/o -t 7 --json
    contains '"settled":true,"tries":10'
    contains "$(echo one | md5sum | cut -c1-32)"
    contains '"etag_kept":false'
}

@test "a PUT whose answer is lost warns of the same bytes, too" {
    stub fail-put=2:drop-after
    expect 0 put one s3://fence/o -t 7
    expect 0 put one s3://fence/o -t 8 --json
    contains '"etag_kept":true,"settled":true'
    contains 'the object already had the same bytes'
}

@test "a failed PUT is repeated with the same condition" {
    local how
    for how in drop-before 500 503 409 timeout; do
        stub fail-put=1:$how
        expect 0 put one s3://fence/o -t 7 --json --strict
        contains '"settled":false,"tries":2'
        [ "$(get s3://fence/o)" = one ]
        stub_stop
    done
}

@test "a put is not repeated before the store's Retry-After has passed" {
    stub fail-put=1:slow-down
    began=${EPOCHREALTIME/[.,]/}
    expect 0 put one s3://fence/o -t 7 --json --strict
    contains '"tries":2'
    ((${EPOCHREALTIME/[.,]/} - began >= 2000000))
}

@test "a bucket with Object Lock accepts a put, also with a stamp" {
    stub object-lock
    expect 0 put one s3://fence/o -t 7
    expect 0 put two s3://fence/o -t 8 --stamp-line='# '
}

@test "a refusal is reported in the words of the store" {
    stub fail-put=1:400
    run put one s3://fence/o -t 7
    contains 'HTTP 400 InvalidRequest: so it is'
    [[ $output != *region* ]]
    stub deny=fence
    expect 77 put one s3://fence/o -t 7
    contains 'HTTP 403 AccessDenied: so it is'
}

@test "a retry does not overwrite what a newer holder has written meanwhile" {
    local first
    stub fail-put=1:drop-before
    # The second holder writes between two tries of the first one, or after the last.
    put one s3://fence/o -t 7 2>first.err &
    wait_for dropped
    expect 0 put two s3://fence/o -t 8
    wait $! && first=0 || first=$?
    [ $first = 0 ] || [ $first = 80 ]
    [ "$(get s3://fence/o)" = two ]
    [ "$(token_of s3://fence/o)" = 8 ]
}
dropped() { [ "$(requests dropped)" = 1 ]; }

@test "a put that was under way does not overwrite what a newer holder has created or changed" {
    local newer
    stub fail-put=1:hold,3:hold
    # The first round finds no object, and so has another condition than the second.
    for newer in 8 10; do
        rm -f held go
        put late s3://fence/o -t $((newer - 1)) 3>&- &
        wait_for test -e held
        expect 0 put "from $newer" s3://fence/o -t $newer
        touch go
        wait $! && status=0 || status=$?
        [ $status = 80 ]
        [ "$(get s3://fence/o)" = "from $newer" ]
        [ "$(token_of s3://fence/o)" = $newer ]
    done
}

@test "a put gives up after ten conflicts, and says that nothing was changed" {
    stub fail-put=all:409
    expect 65 put one s3://fence/o -t 7
    contains '10 times in a row; nothing was changed'
    [ "$(requests '^PUT')" = 10 ]
}

@test "if the result of a write cannot be determined, it is reported as unknown" {
    stub fail-put=all:500
    expect 86 put one s3://fence/o -t 7
    contains 'it is unknown whether the write was done'
    [ "$(requests '^PUT')" = 10 ]
    expect 0 lockfence s3 status s3://fence/o
    contains absent
}

@test "an unreachable store gives one line, soon" {
    export AWS_ACCESS_KEY_ID=a AWS_SECRET_ACCESS_KEY=b
    export AWS_ENDPOINT_URL=http://127.0.0.1:9
    expect 69 put one s3://fence/o -t 7
    [ ${#lines[@]} = 1 ]
    contains 's3://fence/o at 127.0.0.1:9'
    expect 69 lockfence s3 put s3://fence/o "$D/missing" -t 7
    [ ${#lines[@]} = 1 ]
    contains "$D/missing: No such file"
    AWS_ENDPOINT_URL=http://no-such-host.invalid expect 69 put one s3://fence/o -t 7
    [ ${#lines[@]} = 1 ]
}

@test "wrong credentials give one line, and nothing is changed" {
    stub
    expect 0 put one s3://fence/o -t 7
    AWS_SECRET_ACCESS_KEY=wrong run put two s3://fence/o -t 8
    "$HF_SRC/tests/peers/build" --where >/dev/null || skip 'nothing to compare with'
    [ "$status" = 77 ]
    [ ${#lines[@]} = 1 ]
    [ "$(get s3://fence/o)" = one ]
}

@test "put and status give the store's own reason, as check does" {
    local reason
    for fault in clock=3600 clock=-3600 host=backend; do
        stub $fault
        reason='the clocks of this host and of the store differ too much: HTTP 403 RequestTimeTooSkewed'
        [ $fault != host=backend ] || {
            [ -n "${peers-}" ] || skip 'the stub cannot check signatures without botocore'
            reason='or a proxy changed the request: HTTP 403 SignatureDoesNotMatch'
        }
        for command in 'put x s3://fence/o -t 7' 'lockfence s3 status s3://fence/o' 'lockfence s3 check s3://fence/'; do
            expect 77 $command
            [ ${#lines[@]} = 1 ]
            contains "$reason"
        done
    done
}

@test "a missing bucket gives one line, immediately" {
    stub no-bucket
    expect 65 put one s3://fence/o -t 7
    contains 'the bucket does not exist'
    [ ${#lines[@]} = 1 ]
    [ "$(requests '^PUT')" = 1 ]
}

@test "redirects are not followed" {
    stub
    local other=$stub_log url=$AWS_ENDPOINT_URL
    stub redirect="$url"
    expect 78 put one s3://fence/o -t 7
    expect 78 get s3://fence/o
    [ ! -s "$other" ]
}

@test "the certificate of the store is checked" {
    command -v openssl >/dev/null || skip 'no openssl here'
    openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=localhost \
        -addext subjectAltName=IP:127.0.0.1 -keyout key -out cert 2>/dev/null
    cat key cert >both
    stub tls="$D/both"
    export AWS_ENDPOINT_URL=https://127.0.0.1:$stub_port
    expect 69 put one s3://fence/o -t 7
    contains certificate
    [ "$(requests .)" = 0 ]
    AWS_CA_BUNDLE=$D/cert expect 0 put one s3://fence/o -t 7
    export AWS_ENDPOINT_URL=https://localhost:$stub_port
    AWS_CA_BUNDLE=$D/cert expect 69 put one s3://fence/o -t 8
}

# ---- data ----------------------------------------------------------------------

@test "a writer that is killed during the upload leaves the object unchanged, permanently" {
    stub fail-put=2:stall
    expect 0 put one s3://fence/o -t 7
    head -c 20000000 /dev/zero >big
    lockfence s3 put s3://fence/o big -t 7 &
    local writer=$!
    wait_for stalled
    kill -9 $writer
    wait $writer || :
    expect 0 put two s3://fence/o -t 8
    [ "$(get s3://fence/o)" = two ]
    # There is no multipart upload that could be completed later.
    [ "$(requests '\?')" = 0 ]
}
stalled() { [ "$(requests stalled)" = 1 ]; }

@test "a file that is too large for one request is refused before anything is sent" {
    stub
    truncate -s 5368709121 huge
    expect 64 lockfence s3 put s3://fence/o huge -t 7
    contains '5 GiB'
    [ "$(requests '^PUT')" = 0 ]
}

@test "if the temporary directory for piped input is full, one line says so and nothing is sent" {
    need_root
    stub
    mkdir small
    mount -t tmpfs -o size=1m none small
    TMPDIR=$D/small run sh -c \
        'head -c 3000000 /dev/zero | lockfence s3 put s3://fence/o -t 7'
    [ "$status" = 69 ]
    [ ${#lines[@]} = 1 ]
    contains 'is full'
    [ "$(requests '^PUT')" = 0 ]
}

@test "bad input gives one line, and nothing is changed" {
    stub
    expect 0 put one s3://fence/o -t 7
    mkdir dir
    expect 64 lockfence s3 put s3://fence/o dir -t 8
    [ ${#lines[@]} = 1 ]
    expect 69 lockfence s3 put s3://fence/o none -t 8
    expect 69 sh -c 'lockfence s3 put s3://fence/o -t 8 <&-'
    expect 64 lockfence s3 put s3://fence/ -t 8
    expect 64 lockfence s3 put fence/o -t 8
    expect 64 lockfence s3 put s3://a/o -t 8
    expect 64 lockfence s3 put 's3://fe nce/o' -t 8
    expect 83 put two s3://fence/o
    [ "$(get s3://fence/o)" = one ]
    [ "$(token_of s3://fence/o)" = 7 ]
}

@test "a missing token is refused before the input is read" {
    stub
    mkfifo pipe
    sleep 60 >pipe 3>&- &
    local feeder=$!
    expect 83 timeout 20 lockfence s3 put s3://fence/o pipe
    expect 0 put one s3://fence/o -t 7
    expect 80 timeout 20 lockfence s3 put s3://fence/o pipe -t 6
    kill $feeder
}

@test "--stamp gives each upload a different ETag" {
    local first
    stub
    etag() { lockfence s3 status "$1" | sed -n 's/^etag *//p'; }
    expect 0 put a s3://fence/o -t 7
    first=$(etag s3://fence/o)
    expect 0 put b s3://fence/o -t 8
    expect 0 put a s3://fence/o -t 9
    [ "$(etag s3://fence/o)" = "$first" ]
    # A write of the same bytes leaves the ETag unchanged, so another writer's conditional
    # PUT cannot notice that write. lockfence warns of this.
    expect 0 put a s3://fence/o -t 10
    contains 'the object already had the same bytes'
    expect 0 put a s3://fence/o -t 10 --quiet
    [ -z "$output" ]

    expect 0 put a s3://fence/l -t 7 --stamp-line='# '
    first=$(etag s3://fence/l)
    expect 0 put a s3://fence/l -t 7 --stamp-line='# '
    [ -z "$output" ]
    [ "$(etag s3://fence/l)" != "$first" ]
    expect 0 get s3://fence/l
    [ "${lines[0]}" = a ]
    [[ ${lines[1]} == '# lock-token=7 lock-grant=none lock-put='* ]]
    [ ${#lines[@]} = 2 ]

    echo text | gzip -n >z
    expect 0 lockfence s3 put s3://fence/z z -t 7 --stamp=gzip
    get s3://fence/z >got
    [ "$(gzip -dc got)" = text ]
    gzip -t got
    first=$(etag s3://fence/z)
    expect 0 lockfence s3 put s3://fence/z z -t 7 --stamp=gzip
    [ "$(etag s3://fence/z)" != "$first" ]
    expect 64 put text s3://fence/z -t 7 --stamp=gzip
    expect 64 put text s3://fence/z -t 7 --stamp=zstd
    [ "$(get s3://fence/z | gzip -dc)" = text ]
}

@test "zstd skips the stamp" {
    command -v zstd >/dev/null || skip 'no zstd here'
    stub
    echo text | zstd -q >z
    expect 0 lockfence s3 put s3://fence/z z -t 7 --stamp=zstd
    get s3://fence/z >got
    [ "$(wc -c <got)" -gt "$(wc -c <z)" ]
    [ "$(zstd -dcq got)" = text ]
}

@test "a guard object has the mark for a group of objects" {
    stub
    expect 0 lockfence s3 guard s3://fence/guard -t 7 --session a
    [ "$(token_of s3://fence/guard)" = 7 ]
    expect 0 put one s3://fence/new -t 8 --session b --guard s3://fence/guard
    [ "$(token_of s3://fence/guard)" = 8 ]
    # Token 7 must be refused because the guard object has token 8, although the holder of
    # token 8 has not written s3://fence/other.
    expect 80 put late s3://fence/other -t 7 --session a --guard s3://fence/guard
    expect 0 lockfence s3 status s3://fence/other
    contains absent
    expect 80 lockfence s3 guard s3://fence/guard -t 7 --session a
    contains s3://fence/guard
}

@test "get writes the complete file or nothing, and refuses a holder that was replaced" {
    stub
    expect 0 put one s3://fence/o -t 7 --key t/n/k
    echo before >f
    expect 0 get s3://fence/o f
    [ "$(cat f)" = one ]
    expect 80 get s3://fence/o f -t 6 --key t/n/k
    expect 0 get s3://fence/o f -t 6 --key t/n/other
    expect 65 get s3://fence/none f
    [ "$(cat f)" = one ]
    stub_stop
    stub cut-get
    expect 0 put two s3://fence/o -t 7
    expect 69 get s3://fence/o f
    [ "$(cat f)" = one ]
    [ "$(ls)" = "$(printf '%s\n' f stub.1.log stub.2.log stub.ready.1 stub.ready.2)" ]
}

# ---- the claim ----------------------------------------------------------------------

@test "after a holder has read an object, older holders can neither write nor read it" {
    stub
    expect 0 put one s3://fence/d/o -t 7
    expect 0 get s3://fence/d/o -t 8 --session b
    [ "$output" = one ]
    [ "$(token_of s3://fence/d/.o.fence)" = 8 ]
    expect 80 put late s3://fence/d/o -t 7
    expect 80 get s3://fence/d/o -t 7
    expect 81 put twin s3://fence/d/o -t 8 --session c
    # A second read does not write the claim again. The claim also does not count as the
    # single write that --strict allows for a token.
    expect 0 get s3://fence/d/o -t 8 --session b
    [ "$(requests '^PUT /fence/d/.o.fence')" = 1 ]
    expect 0 put two s3://fence/d/o -t 8 --session b --strict
    expect 82 put three s3://fence/d/o -t 8 --session b --strict
    expect 0 get s3://fence/d/o -t 8 --session b
    expect 0 put three s3://fence/d/o -t 8 --session b
    expect 0 put blind s3://fence/d/o -t 9
}

@test "an object that does not exist is claimed too" {
    stub
    expect 65 get s3://fence/o -t 8
    contains 'no such object'
    expect 80 put late s3://fence/o -t 7
    expect 0 put first s3://fence/o -t 8
}

@test "shared holders, other keys and readers without a token do not claim an object" {
    stub
    expect 0 put one s3://fence/o -t 7 --key t/n/k
    expect 0 get s3://fence/o
    LOCK_TOKEN=8 LOCK_SHARED=1 expect 0 get s3://fence/o
    expect 0 get s3://fence/o -t 8 --key t/n/other
    [ "$(requests '^PUT')" = 1 ]
}

@test "an object without a mark is claimed only with --adopt" {
    stub drop-meta
    expect 0 put one s3://fence/o -t 7
    expect 0 get s3://fence/o -t 8
    [ "$(requests '^PUT /fence/.o.fence')" = 0 ]
    expect 0 get s3://fence/o -t 8 --adopt
    [ "$(requests '^PUT /fence/.o.fence')" = 1 ]
}

@test "a claimed object can be moved to another key" {
    stub
    expect 65 get s3://fence/o -t 7 --key t/n/k
    expect 85 put one s3://fence/o -t 8 --key t/n/other
    expect 0 put one s3://fence/o -t 8 --key t/n/other --rekey
    expect 0 put two s3://fence/o -t 8 --key t/n/other
    expect 0 get s3://fence/o -t 9 --key t/n/other
    expect 80 put late s3://fence/o -t 8 --key t/n/other
}

@test "a put that was under way before the claim is not overwritten by the new holder" {
    stub fail-put=2:hold
    expect 0 put 0 s3://fence/o -t 6
    put 0.7 s3://fence/o -t 7 3>&- &
    wait_for test -e held
    expect 0 get s3://fence/o -t 8
    [ "$output" = 0 ]
    touch go
    wait $!
    expect 65 put 0.8 s3://fence/o -t 8
    contains 'was changed after this job had read it'
    # The job must still be refused if it reads again, because it may go on using what it
    # read first.
    expect 65 get s3://fence/o -t 8
    expect 65 put 0.8 s3://fence/o -t 8
    expect 0 get s3://fence/o -t 9
    [ "$output" = 0.7 ]
    expect 0 put 0.7.9 s3://fence/o -t 9
}

@test "a claim that was under way does not overwrite a newer one" {
    local newer
    stub fail-put=1:hold,3:hold
    # The first round finds no claim object, and so has another condition than the second.
    for newer in 8 10; do
        rm -f held go
        get s3://fence/o -t $((newer - 1)) 3>&- &
        wait_for test -e held
        expect 65 get s3://fence/o -t $newer
        touch go
        wait $! && status=0 || status=$?
        [ $status = 80 ]
        [ "$(token_of s3://fence/.o.fence)" = $newer ]
    done
}

@test "get prints only the version that it has checked and claimed" {
    stub fail-put=2:hold
    expect 0 put one s3://fence/o -t 7
    get s3://fence/o -t 8 >read 3>&- &
    wait_for test -e held
    expect 0 put two s3://fence/o -t 9
    touch go
    wait $! && status=0 || status=$?
    [ $status = 80 ]
    [ ! -s read ]
}

@test "neither a guard nor a claim replaces an object without a mark" {
    stub drop-meta
    expect 0 put data s3://fence/.o.fence -t 7
    expect 84 lockfence s3 guard s3://fence/.o.fence -t 8
    expect 84 get s3://fence/o -t 8
    [ "$(get s3://fence/.o.fence)" = data ]
}

@test "a put that may still arrive after a claim is reported as unknown, not as refused" {
    stub fail-put=2:hold-500
    expect 0 put one s3://fence/o -t 6
    put late s3://fence/o -t 7 2>late.err 3>&- &
    wait_for test -e held
    expect 0 get s3://fence/o -t 8
    touch go
    wait $! && status=0 || status=$?
    [ $status = 86 ]
    [ "$(requests '^PUT /fence/o ')" = 2 ]
}

@test "without rights to the claim object, a holder can write but not claim" {
    stub deny=.o.fence
    expect 0 put one s3://fence/o -t 7
    expect 77 get s3://fence/o -t 8
    contains 'unset LOCK_TOKEN to read only'
    expect 0 get s3://fence/o
}

# ---- credentials ------------------------------------------------------------------

@test "credentials, region and endpoint are found as by the aws tools" {
    stub
    expect 0 put one s3://fence/o -t 1
    unset AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_ENDPOINT_URL
    unset AWS_CONFIG_FILE AWS_SHARED_CREDENTIALS_FILE
    export HOME=$D
    expect 78 get s3://fence/o
    contains 'no S3 keys'
    mkdir .aws
    printf '%s\n' '# mine' '[default]' 'aws_access_key_id = stubkey' \
        'aws_secret_access_key=stubsecret' '[bad]' \
        'aws_access_key_id = stubkey' >.aws/credentials
    printf '%s\n' '[default]' "endpoint_url = http://127.0.0.1:$stub_port" \
        '[profile other]' 'aws_access_key_id = stubkey' \
        'aws_secret_access_key = stubsecret' 'services = here' \
        '[services here]' 's3 =' "  endpoint_url = http://127.0.0.1:$stub_port" \
        '[profile sso]' 'sso_session = x' >.aws/config
    expect 0 get s3://fence/o
    AWS_PROFILE=other expect 0 get s3://fence/o
    expect 0 get s3://fence/o --profile other
    AWS_PROFILE=nobody expect 78 get s3://fence/o
    contains 'no profile "nobody"'
    AWS_PROFILE=bad expect 78 get s3://fence/o
    contains 'incomplete S3 credentials'
    AWS_PROFILE=sso expect 78 get s3://fence/o
    contains 'aws configure export-credentials'
    # Credentials in the environment override AWS_PROFILE, but not --profile.
    export AWS_ACCESS_KEY_ID=stubkey AWS_SECRET_ACCESS_KEY=stubsecret
    AWS_PROFILE=sso AWS_ENDPOINT_URL_S3=http://127.0.0.1:$stub_port \
        expect 0 get s3://fence/o
    AWS_ENDPOINT_URL_S3=http://127.0.0.1:$stub_port \
        expect 78 get s3://fence/o --profile sso
    AWS_ENDPOINT_URL=ftp://x expect 78 get s3://fence/o
    AWS_ENDPOINT_URL=http://127.0.0.1:1 expect 0 \
        get s3://fence/o --endpoint "http://127.0.0.1:$stub_port"
}

@test "the bucket is in the path, or in the host name with --style virtual" {
    stub
    expect 0 put one s3://fence/o -t 1
    [ "$(requests '^PUT /fence/o ')" = 1 ]
    AWS_ENDPOINT_URL=http://localhost:$stub_port \
        expect 0 put two s3://fence/o -t 2 --style virtual
    [ "$(requests '^PUT /o ')" = 1 ]
    [ "$(get s3://fence/o)" = two ]
}

# ---- the check ----------------------------------------------------------------------

@test "a store that cannot be fenced is reported in one line" {
    local fault sentence
    while IFS=: read -r fault sentence; do
        stub $fault
        expect 84 lockfence s3 check s3://fence/
        contains "$sentence"
        [ "$(printf '%s\n' "${lines[@]}" | grep -c '^lockfence: ')" = 1 ]
        ! contains 'can be fenced' >/dev/null || false
        expect 84 lockfence s3 check s3://fence/ --json
        contains '"fence":false'
        stub_stop
    done <<'END'
ignore-match:ignores If-Match
ignore-none-match:ignores If-None-Match
judge-early:before it has received the data
two-steps:in two steps
judge-early answer-late:before it has received the data
two-steps answer-late:in two steps
write-refused:ignores If-None-Match
hide-refusal:ignores If-None-Match
drop-meta:does not preserve the mark
cut-token:does not preserve the mark
drop-meta=token:does not preserve the mark
drop-meta=grant:does not preserve the mark
drop-meta=put:does not preserve the mark
other-etag:does not preserve the mark
same-etag:does not accept writes on the condition of an ETag
not-implemented:does not accept conditional writes
no-etag:no ETag
END
}

@test "a store that ignores If-Match only for a missing object can be fenced, with a warning" {
    stub missing-is-match
    expect 0 lockfence s3 check s3://fence/
    contains 'can bring back a deleted object'
    expect 0 lockfence s3 check s3://fence/ --json
    contains '"missing":false,"overtaken":true,"race":true'
}

@test "a store that honours conditions can be fenced, and the check leaves no objects behind" {
    stub
    expect 0 lockfence s3 check s3://fence/folder/
    contains 'This store can be fenced.'
    contains 'objects with the same bytes have the same ETag'
    expect 64 lockfence s3 check "s3://fence/$(printf %01000d 0)/"
    contains 'too long'
    [ "$(requests '^DELETE .* 204')" = 2 ]
    expect 0 env --ignore-signal=CHLD lockfence s3 check s3://fence --json
    contains '"fence":true'
    contains '"race":true'
}

@test "a pause test finds out whether the store honours conditions" {
    export HOLDFAST_STORE=$D/db
    pauses() { expect "$1" lockfence pausetest --write 'echo $PAUSETEST_WRITE | lockfence s3 put s3://fence/o' \
        --verify 'lockfence s3 get s3://fence/o'; }
    stub delay=20
    pauses 0
    contains 'lost no update'
    stub delay=200 ignore-match # the delay widens the gap between check and write
    pauses 1
    contains 'ACCEPTED  a writer that was stopped halfway and overtaken'
}

@test "an empty pipe replaces no data, but /dev/null does" {
    stub
    expect 0 put one s3://fence/o -t 7
    expect 65 sh -c 'false | lockfence s3 put s3://fence/o -t 8'
    contains 'the pipe was empty'
    expect 0 get s3://fence/o
    [ "$output" = one ]
    expect 0 lockfence s3 put s3://fence/o /dev/null -t 8
    expect 0 sh -c 'false | lockfence s3 put s3://fence/o -t 8'
}
