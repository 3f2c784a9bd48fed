# SPDX-License-Identifier: Apache-2.0
# Helpers that pause an arbiter after it has read the clock and before it reads a socket. If
# a renewal arrives during the pause, the arbiter must not count the lease from the time
# that it read before the pause. Otherwise the lease would end before the deadline that its
# holder has computed.

now_ms() { awk '{ printf "%.0f\n", $1 * 1000 }' /proc/uptime; }

# pause_at PID CALL MS: pause the process for MS milliseconds when it next enters the system
# call CALL. Keep MS short, because after a long pause an arbiter extends all leases. The
# process is also made to read slowly, so that answers arrive within the same iteration of
# its event loop. The pid of strace is in $tracer.
pause_at() {
    strace -qq -p "$1" -o "$D/trace" -e "trace=$2,recvfrom,/^epoll_p?wait" \
        -e 'inject=recvfrom,/^epoll_p?wait:delay_enter=20000' \
        -e "inject=$2:delay_enter=${3}000:when=1" 3>&- &
    tracer=$!
    pids+=("$tracer")
    within 15 grep -sEq "${2#/}" "$D/trace"
}

# lease_outlasts_pause PID CALL MS: renew a lease of 6 s during a pause made by pause_at,
# and check that the key stays taken for 6 s from when the renewal was sent.
lease_outlasts_pause() {
    local session sent renewal tracer
    answers 201 POST /v1/locks/t/n/k '{"ttl_ms":6000}'
    session=$(sed 's/.*"session":"\([^"]*\)".*/\1/' "$D/body")
    # Open the connection before the pause, and send the body shortly before the pause ends.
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
    # Detach before the arbiter ends, because LeakSanitizer fails in a traced process.
    end_own "$tracer"
}
