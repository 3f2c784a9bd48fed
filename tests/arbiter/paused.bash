# SPDX-License-Identifier: Apache-2.0
# An arbiter may be paused after it has read the clock and before it reads a socket.
# What arrives meanwhile must not be dated back, or a lease ends before the deadline of
# its holder. Sourced.

now_ms() { awk '{ printf "%.0f\n", $1 * 1000 }' /proc/uptime; }

# pause_at PID CALL MS: stop the process for so long when it next enters this system
# call. (After a long pause it would spare all leases.) It also reads slowly, so that
# answers arrive in the same turn of its loop.
pause_at() {
    strace -qq -p "$1" -o "$D/trace" -e "trace=$2,recvfrom,/^epoll_p?wait" \
        -e 'inject=recvfrom,/^epoll_p?wait:delay_enter=20000' \
        -e "inject=$2:delay_enter=${3}000:when=1" 3>&- &
    pids+=($!)
    within 15 grep -sEq "${2#/}" "$D/trace"
}

# lease_outlasts_pause PID CALL MS: renew a lease of 6 s during such a pause.
lease_outlasts_pause() {
    local session sent renewal
    answers 201 POST /v1/locks/t/n/k '{"ttl_ms":6000}'
    session=$(sed 's/.*"session":"\([^"]*\)".*/\1/' "$D/body")
    # The connection is there before the pause, and the body comes near its end.
    { within 30 test -e "$D/go"; printf '{}'; } |
        answers 200 PUT "/v1/sessions/$session" '' -T - -H Transfer-Encoding: \
            -H 'Content-Length: 2' 3>&- &
    renewal=$!
    sleep 0.2
    pause_at "$@"
    sleep "$(($3 - 300))e-3"
    sent=$(now_ms)
    touch "$D/go"
    wait "$renewal"
    within 30 answers 201 POST /v1/locks/t/n/k '{}' >/dev/null
    echo "free after $(($(now_ms) - sent)) ms"
    [ $(($(now_ms) - sent)) -ge 5990 ]
}
