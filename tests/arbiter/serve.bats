#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the basic life of an arbiter: it is started, used with curl, and stopped.
load arbiter
load paused

setup() { arbiter_setup; }
teardown() { arbiter_teardown; }

@test "a key is granted, listed, refused to others and released" {
    local grant token id
    arbiter_start
    grant=$(answers 201 POST /v1/locks/team/prod/k '{"note":"first"}')
    token=$(sed -n 's/.*"token":"\([0-9]*\)".*/\1/p' <<<"$grant")
    id=$(sed -n 's/.*"grant":"\([0-9a-f]*\)".*/\1/p' <<<"$grant")
    [ -n "$token" ]
    answers 409 POST /v1/locks/team/prod/k | grep -F '"note":"first"'
    answers 200 GET /v1/locks | grep -F "\"token\":\"$token\""
    answers 400 DELETE "/v1/locks/no%20key?grant=$id"
    answers 204 DELETE "/v1/locks/team/prod/k?token=$token&grant=$id"
    answers 200 GET /v1/locks/team/prod/k
    lacks "$D/body" "$token"
}

# has_code CODE: succeed if the last answer is JSON with that code, or with none for None.
has_code() {
    [ "$(python3 -c 'import json, sys; print(json.load(sys.stdin).get("code"))' <"$D/body")" = "$1" ]
}

@test "L59: 409 and 412 have a code" {
    arbiter_start
    answers 201 POST /v1/locks/a/b
    answers 409 POST /v1/locks/a/b
    has_code busy
    answers 412 DELETE '/v1/locks/a/free?token=1'
    has_code not-held
    answers 202 POST /v1/locks/a/b "$(printf '{"wait_ms":60000,"grant":"%032d"}' 1)"
    has_code None
}

@test "SIGTERM ends the arbiter, and its locks still exist after the next start" {
    arbiter_start
    answers 201 POST /v1/locks/team/prod/k
    arbiter_stop
    [ ! -e "$socket" ]
    arbiter_start
    answers 409 POST /v1/locks/team/prod/k
}

@test "a pause of the arbiter does not shorten a lease" {
    arbiter_start
    lease_outlasts_pause "$arbiter_pid" '/^epoll_p?wait' 900
}

@test "without random bytes from the kernel, a request that brings no grant id gets no key" {
    local tracer
    arbiter_start
    answers 201 POST /v1/locks/t/n/first
    strace -p "$arbiter_pid" -o "$D/trace" -e trace=getrandom -e inject=getrandom:error=EIO:when=1 \
        2>"$D/strace.log" 3>&- &
    tracer=$!
    within 15 grep -q attached "$D/strace.log"
    run answers 503 POST /v1/locks/t/n/k
    kill "$tracer"
    wait "$tracer" || :
    # From version 2.41, glibc gets random bytes from the vDSO, where strace cannot inject
    # an error.
    grep -q getrandom "$D/trace" || skip 'random bytes need no system call here'
    echo "$output"
    [[ $status == 0 && $output == *'random bytes'* ]]
    answers 201 POST /v1/locks/t/n/k
}

@test "without a writable /dev/shm a job runs, and is told why it has no LOCK_STATE" {
    unshare -m true || skip 'needs mount namespaces'
    arbiter_start
    without_shm() {
        unshare -m sh -c 'mount -t tmpfs -o ro none /dev/shm && exec "$@"' sh \
            lockrun --store="unix:$socket" --key=t/n/k -- "$@"
    }
    without_shm true 2>"$D/err"
    grep '/dev/shm.*no LOCK_STATE' "$D/err"
    # One pipe for both outputs, as under cron: only a job that needs the file causes a mail.
    [ -z "$(without_shm true 2>&1)" ]
    run without_shm lockfence held
    [[ $status == 2 && $output == *'/dev/shm'*'as a volume)' ]]
}
