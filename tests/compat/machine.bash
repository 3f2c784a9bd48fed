# SPDX-License-Identifier: Apache-2.0
# The functions for scripts and transcripts that run on tests/compat/machine. A transcript
# lists commands with their recorded results. The transcripts of past releases call some of
# these functions, so the functions must keep their meaning.
. "$HF_SRC/tests/fence/pg.bash"
PATH=$PATH:$compat
secret=5ec2e75ec2e75ec2e75ec2e75ec2e700

# within COMMAND...: repeat COMMAND until it succeeds, for at most a minute.
within() {
    local end=$((SECONDS + 60))
    until "$@" &>/run/last-try; do
        ((SECONDS < end)) || { cat /run/last-try >&2; return 1; }
        sleep 0.03
    done
}

# exits STATUS COMMAND...: COMMAND must exit with STATUS.
exits() {
    local status=0
    "${@:2}" || status=$?
    [ $status = "$1" ] || { echo "status $status instead of $1: ${*:2}"; return 1; }
}

# as USER COMMAND...
as() { setpriv --reuid="$1" --regid="$1" --clear-groups "${@:2}"; }

# api METHOD PATH [BODY]: send a request to the arbiter. The answer goes to /run/answer.
api() {
    curl -fsS --unix-socket "${HOLDFAST_STORE#unix:}" -X "$1" ${3:+-d "$3"} -o /run/answer \
        "http://localhost/v1/$2"
}

# member NAME [FILE]: print the first string member NAME in FILE, by default /run/answer.
member() { grep -oE "\"$1\": ?\"[^\"]*" "${2:-/run/answer}" | sed -n '1s/.*"//p'; }

# renew_hold and release_hold act as the holder of ledger/eu/main, whose grant is in
# /srv/hold.json.
renew_hold() {
    api PUT "sessions/$(of_hold session)" "$(printf \
        '{"secret":"%s","holds":[{"key":"ledger/eu/main","token":"%s","grant":"%s"}]}' \
        $secret "$(of_hold token)" "$(of_hold grant)")" && grep -q '"stands":true' /run/answer
}
release_hold() {
    local hold="session=$(of_hold session)&token=$(of_hold token)&grant=$(of_hold grant)"
    api DELETE "locks/ledger/eu/main?secret=$secret&$hold"
}
of_hold() { member "$1" /srv/hold.json; }

# Checks that the hold on ledger/eu/main keeps a new job out until the hold is released.
hold_ends_only_by_release() {
    exits 75 lockrun --class=ledger --key=ledger/eu/main -n -- true
    release_hold
    lockrun --class=ledger --key=ledger/eu/main -n -- true
}

# token_is_above TRANSCRIPT: a new job must get a higher token than any in TRANSCRIPT.
token_is_above() {
    local old new
    old=$(grep -oP '"token": ?"\K[0-9]+' "$1" | sort -n | tail -n 1)
    new=$(lockrun --key=shop/db/backup -w 60 -- printenv LOCK_TOKEN)
    [ "$new" -gt "$old" ]
}

# set_clock FILE: from now on, programs see a clock that starts just after the time in FILE.
# So nothing in the samples has expired, neither a `lockctl freeze` nor the history, however
# old they are.
set_clock() {
    cc -shared -fPIC -o /run/shim.so "$HF_SRC/tests/audit/shim.c" -ldl
    export LD_PRELOAD=/run/shim.so SHIM_AHEAD=$(($(<"$1") + 2 - EPOCHSECONDS))
}

start_arbiter() {
    STATE_DIRECTORY=/var/lib/holdfast-arbiter arbiter 2>/run/arbiter.log &
    arbiter_pid=$!
    export HOLDFAST_STORE=unix:/run/holdfast-arbiter/socket
    within lockctl epoch show
}
stop_arbiter() { kill $arbiter_pid && wait $arbiter_pid; }

# etcd derives the ids of the cluster and its member from the peer URL and the cluster token.
# Both keep their defaults here, so the ids are the same on each machine.
start_etcd() {
    mkdir -p /srv/snapshots
    etcd --data-dir=/run/etcd --heartbeat-interval=10 --election-timeout=100 &>/run/etcd.log &
    echo 'store: etcd:http://127.0.0.1:2379' >>/etc/holdfast/arbiter.yaml
    within curl -fsS http://127.0.0.1:2379/health
}

# Starts PostgreSQL and an S3 server. The option -S of python3 hides botocore from the S3
# server, which then checks no signatures and so accepts the unsigned requests of curl.
start_resources() {
    python3 -S "$HF_SRC/tests/fence/s3_server.py" >/run/s3.port 2>/run/s3.log &
    pg_start
    within grep ready /run/s3.port
    export AWS_ACCESS_KEY_ID=stubkey AWS_SECRET_ACCESS_KEY=stubsecret
    export AWS_ENDPOINT_URL=http://127.0.0.1:$(cut -d' ' -f2 /run/s3.port)
}

# s3 OBJECT CURL-OPTION...: access an object without the fence.
s3() { curl -fsS -H "x-amz-date: $(date +%Y%m%dT%H%M%SZ)" "${@:2}" "$AWS_ENDPOINT_URL/fence/$1"; }
