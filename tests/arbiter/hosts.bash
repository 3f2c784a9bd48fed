# SPDX-License-Identifier: Apache-2.0
# An arbiter with enrolled hosts. They all have the name of this machine, so only their
# certificates tell them apart. Load it after arbiter.bash.

# hosts_start HOST...: root uses the socket.
hosts_start() {
    local host
    mkdir -p "$D/state"
    https_start lock.db "unix:$socket"
    export HOLDFAST_STORE=unix:$socket HOLDFAST_RULES=$D/rules
    for host; do
        (cd "$D" && arbiter enroll "$host" --store="sqlite:$D/state/lock.db" \
            --address="localhost:$port")
    done
}

# on HOST COMMAND...
on() { env -u HOLDFAST_STORE HOLDFAST_CONFIG="$D/$1.yaml" "${@:2}"; }

# api HOST PATH [CURL-OPTION...]: prints the answer.
api() {
    curl -sSk -m 60 --cert "$D/$1.pem" "https://localhost:$port/v1/$2" "${@:3}"
}

# member NAME: the first text of that name in the JSON on standard input.
member() { grep -o "\"$1\":\"[^\"]*" | sed -n '1s/.*"//p'; }

# exits STATUS TEXT COMMAND...
exits() {
    run "${@:3}"
    echo "$status: $output"
    [[ $status == "$1" && $output == *"$2"* ]]
}
