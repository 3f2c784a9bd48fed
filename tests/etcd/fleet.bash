# SPDX-License-Identifier: Apache-2.0
# Helpers for several arbiters on one real etcd, and for hosts that reach them over TLS.
# Each arbiter connects to etcd through its own proxy, its "link", which a test can cut.
# Load this file after arbiter.bash, hosts.bash and etcd.bash.

fleet_setup() {
    local host
    arbiter_setup
    etcd_find || skip 'there is no etcd; ./dev deps --peers gets it'
    cd "$D"
    export HOLDFAST_RULES=$D/rules
    certificate ca
    for host in server web1 web2 web3; do
        certificate $host -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE \
            -addext "subjectAltName=DNS:$host,IP:127.0.0.1"
    done
    declare -gA arbiter_of port_of link_of link_url_of
}

fleet_teardown() {
    touch "$D/end"
    tail -n 20 "$D"/*.log || :
    arbiter_teardown
    etcd_end
}

certificate() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 \
        -subj "/CN=$1" -keyout "$1.key" -out "$1.pem" "${@:2}" 2>/dev/null
}

# fleet_start NAME...: start etcd, and arbiters with these names. If $link_fault is set, the
# links inject that fault; tests/etcd/grpc-fault-proxy lists the names.
fleet_start() {
    local name
    etcd_cluster one 1 --unsafe-no-fsync
    for name; do
        "$HF_SRC/tests/etcd/grpc-fault-proxy" "$etcd_urls" "${link_fault:-none}" >"$name.link" 3>&- &
        link_of[$name]=$!
        pids+=($!)
        within 30 test -s "$name.link"
        link_url_of[$name]=$(head -n 1 "$name.link")
        port_of[$name]=$(free_port)
        serve "$name"
    done
    at "$1" first_epoch
    for name; do within 30 is_ready "$name"; done
}

# serve NAME [OPTION...]: start that arbiter, or start it again.
serve() {
    mkdir -p "$1.state"
    arbiter ${link_url_of[$1]:+--store="etcd:${link_url_of[$1]}"} --classes="$D/classes" \
        --etcd-state="$D/$1.state" --listen="unix:$D/$1,https:127.0.0.1:${port_of[$1]}" \
        --tls-certificate=server.pem --tls-key=server.key --tls-client-ca=ca.pem \
        "${@:2}" 2>>"$1.log" 3>&- &
    arbiter_of[$1]=$!
    pids+=($!)
    within 30 at "$1" answers 200 GET /healthz &>/dev/null
}

# stop NAME [SIGNAL]: signal that arbiter and wait for its end.
stop() {
    kill -"${2:-TERM}" "${arbiter_of[$1]}"
    wait "${arbiter_of[$1]}" || :
}

# at NAME COMMAND...: run COMMAND against the Unix socket of that arbiter.
at() { socket=$D/$1 HOLDFAST_STORE=unix:$D/$1 "${@:2}"; }
is_ready() { at "$1" answers 200 GET /readyz >/dev/null; }

# cut_link NAME: let nothing through between that arbiter and etcd, until heal_link.
cut_link() { kill -STOP "${link_of[$1]}"; }
heal_link() { kill -CONT "${link_of[$1]}"; }

# enroll HOST NAME...: write the settings of HOST, which list these arbiters in this order.
enroll() {
    local host=$1 name urls=
    for name in "${@:2}"; do urls+=,https://127.0.0.1:${port_of[$name]}; done
    echo "store: ${urls#,}" >"$host.yaml"
    echo 'store_order: listed' >>"$host.yaml"
    printf '%s: |\n%s\n' ca "$(sed 's/^/  /' ca.pem)" \
        certificate "$(sed 's/^/  /' "$host.pem")" key "$(sed 's/^/  /' "$host.key")" >>"$host.yaml"
}

# holds HOST OPTION...: start a job that runs until the file "end" exists.
holds() {
    on "$1" lockrun "${@:2}" -- sh -c 'touch began; until [ -e end ]; do sleep 0.1; done' 3>&- &
    within 60 test -e began
}

has_waiters() { lockctl ls --json | grep -F "\"waiting\":$1"; }
