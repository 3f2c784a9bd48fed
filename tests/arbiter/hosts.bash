# SPDX-License-Identifier: Apache-2.0
# Helpers that start an arbiter with enrolled hosts. All hosts have the host name of this
# machine, so only their certificates distinguish them. Load this file after arbiter.bash.

# hosts_start HOST...: start an arbiter and enroll each HOST. Commands that are not run with
# `on` use the arbiter's Unix socket.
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

# on HOST COMMAND...: run COMMAND with the settings and the certificate of HOST.
on() { env -u HOLDFAST_STORE HOLDFAST_CONFIG="$D/$1.yaml" "${@:2}"; }

# api HOST PATH [CURL-OPTION...]: send a request as HOST, and print the answer.
api() {
    curl -sSk -m 60 --cert "$D/$1.pem" "https://localhost:$port/v1/$2" "${@:3}"
}

# member NAME: print the first string member NAME of the JSON on standard input.
member() { grep -o "\"$1\":\"[^\"]*" | sed -n '1s/.*"//p'; }
