# SPDX-License-Identifier: Apache-2.0
# The scenarios of force-release that run both on SQLite and on etcd. Loaded by
# tests/arbiter/force.bats and tests/etcd/force.bats.

# Defines the people and the operators. alice has two accounts. root is an operator but is
# not listed as a person; carol is listed as a person but is not an operator.
force_setup() {
    local operators='operators: [unix:daemon, unix:bin, group:games, unix:root]'
    [ "$(id -u)" = 0 ] || skip 'needs other users'
    chmod 755 "$D"
    export HOLDFAST_STORE=unix:$socket
    echo 'persons: {alice: [unix:daemon, unix:bin], bob: [unix:games], carol: [unix:nobody]}' \
        >"$D/arbiter.yaml"
    declared "$operators" >"$D/classes/advisory.yaml"
    declared "$operators" 'enforcement: fenced' >"$D/classes/fenced.yaml"
    key=team/prod/ledger
}

force_teardown() {
    touch "$D/may-stop"
    end_own $job
    [ ! -S "$D/tmux" ] || tmux -S "$D/tmux" kill-server
}

# member NAME: print the first string member NAME of the JSON on standard input.
member() { grep -o "\"$1\":\"[^\"]*" | sed -n '1s/.*"//p'; }

# stuck CLASS [OPTION...]: start a job that ends only after SIGTERM and $D/may-stop.
stuck() {
    rm -f "$D/token"
    lockrun --class="$1" --key=$key "${@:2}" -- sh -c "trap 'touch $D/termed' TERM
        echo \$LOCK_TOKEN >$D/token
        until [ -e $D/termed ] && [ -e $D/may-stop ]; do sleep 0.1; done" 2>"$D/job" 3>&- &
    job=$!
    pids+=("$job")
    within 20 test -s "$D/token"
    token=$(cat "$D/token")
}

alice_asks() {
    id=$(as daemon lockctl --json force-release $key --token "$token" --reason 'hangs on NFS' |
        member id)
    [ -n "$id" ]
}
approves() { as "$1" lockctl approve "$id" --key=$key --digits="${token: -6}" "${@:2}"; }

terminal() {
    tmux -S "$D/tmux" -f /dev/null new-session -d -s "$1" -x 200 -y 60 env PS1='$ ' \
        XDG_STATE_HOME=/nonexistent HOLDFAST_STORE="$HOLDFAST_STORE" \
        setpriv --reuid "$2" --regid "$(id -g "$2")" --clear-groups "${@:3}" 3>&-
}
screen() { tmux -S "$D/tmux" capture-pane -p -J -t "$1:"; }
is_on() { [[ $(screen "$1") == *"$2"* ]]; }
# types WHO LINE TEXT: type LINE into the terminal of WHO, and wait until TEXT appears.
types() {
    tmux -S "$D/tmux" send-keys -t "$1:" -l "$2" \; send-keys -t "$1:" Enter
    within 20 is_on "$1" "$3" || { screen "$1"; return 1; }
}

# two_terminals [STORE-OF-BOB]: alice asks for a force-release at a shell prompt, and bob
# approves it in `lockctl shell`.
two_terminals() {
    local ended=0
    stuck advisory --ttl=24s --grace=12s
    terminal alice daemon sh
    HOLDFAST_STORE=${1:-$HOLDFAST_STORE} terminal bob games lockctl shell
    types alice "lockctl show $key" 'why       held'
    types alice "lockctl force-release $key --token $token --reason 'hangs on NFS'" \
        'lockctl approve'
    id=$(screen alice | awk '$2 == "approve" { print $3 }')
    types alice "lockctl approve $id" 'another person must approve it'
    exits 77 'you are alice, who asked for this as unix:1;' approves bin
    types bob requests "$id"
    types bob "approve $id" 'type the key:'
    is_on bob 'reason    hangs on NFS'
    types bob "$key" 'six digits of the token:'
    [ ! -e "$D/termed" ]
    types bob "${token: -6}" 'revoked by alice and bob'

    # The job has got SIGTERM but is still running, so its key must not be free yet.
    within 40 test -e "$D/termed"
    exits 75 '' lockrun -n --key=$key -- true
    exits 0 'revoked by two operators' lockctl show $key
    lockctl ls | grep -E "^$key +revoked "
    touch "$D/may-stop"
    wait "$job" || ended=$?
    [ "$ended" = 79 ]
    grep -F 'revoked by alice and bob: hangs on NFS' "$D/job"
    lockrun -n --key=$key -- true
    types alice "lockctl history $key" 'alice and bob: hangs on NFS'
    exits 0 '"ended_by":"forced"' answers 200 GET "/v1/trail?prefix=$key&runs=true"
    screen alice
    screen bob
}

fenced_at_once() {
    local after
    stuck fenced
    after=$((token & (1 << 48) - 1))
    alice_asks
    exits 0 'the hold has ended' approves games
    answers 201 POST /v1/locks/$key
    [ "$(member token <"$D/body")" -gt "$token" ]
    exits 1 'bob has approved this request already' approves games
    [ -z "$(lockctl requests)" ]
    exits 0 'approved by bob' lockctl requests --all
    within 10 is_in_events '"event":"forced"[^}]*"asked_by":"alice","approved_by":"bob","reason":"hangs on NFS"'
    lacks "$D/body" '"released"'
    exits 0 '"approved_by":"bob"' lockctl --json history $key
    [ "$(grep -o '"ended_by":"forced"' <<<"$output" | wc -l)" = 1 ]
    logged 'asked_by=alice approved_by=bob reason=hangs on NFS'
}
is_in_events() { ask GET "/v1/events?after=$after" | grep -- "$1"; }

late_approval() {
    token=$(answers 201 POST /v1/locks/$key '{"class":"fenced"}' | member token)
    alice_asks
    answers 204 DELETE "/v1/locks/$key?token=$token"
    answers 201 POST /v1/locks/$key '{"class":"fenced"}'
    exits 1 "not held with token $token any more" approves games
    answers 409 POST /v1/locks/$key
}

# Checks that a holder cannot keep a key after a force-release by going on renewing its
# session. This holder renews without listing its holds, so the arbiter must refuse the
# whole renewal.
stubborn_holder() {
    local session
    token=$(answers 201 POST /v1/locks/$key '{"class":"advisory","ttl_ms":6000}' | member token)
    session=$(member session <"$D/body")
    alice_asks
    answers 200 PUT "/v1/sessions/$session"
    approves games
    answers 410 PUT "/v1/sessions/$session"
    grep -F '"revoked":true' "$D/body"
    answers 409 POST /v1/locks/$key
    renews_in_vain() {
        sleep 0.4
        answers 410 PUT "/v1/sessions/$session" && answers 201 POST /v1/locks/$key
    }
    within 3 renews_in_vain
}

period_stays_used() {
    at_noon
    stuck fenced --once-per=day
    alice_asks
    exits 0 'the hold has ended' approves games
    exits 75 'has had its run' lockrun --key=$key --once-per=day --verbose -- true
    lockrun -n --key=$key -- true
}

plain_renewal_fails() {
    local session other
    answers 201 POST /v1/locks/t/n/other '{"ttl_ms":600000}'
    session=$(member session <"$D/body")
    other="\"key\":\"t/n/other\",\"token\":\"$(member token <"$D/body")\",\"grant\":\"$(member grant <"$D/body")\""
    token=$(answers 201 POST /v1/locks/$key "{\"class\":\"fenced\",\"session\":\"$session\"}" | member token)
    answers 200 PUT "/v1/sessions/$session"
    alice_asks
    answers 200 PUT "/v1/sessions/$session"
    approves games
    answers 410 PUT "/v1/sessions/$session"
    grep -F 'by alice and bob' "$D/body"
    # A client that lists its holds in a renewal gets the state of each, and keeps those
    # that were not revoked.
    answers 200 PUT "/v1/sessions/$session" "{\"holds\":[{$other}]}"
    grep -F '"stands":true' "$D/body"
    answers 410 PUT "/v1/sessions/$session"
}
