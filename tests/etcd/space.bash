# SPDX-License-Identifier: Apache-2.0
# Helpers that fill an etcd cluster up to its quota, and make room again. Load this file
# after etcd.bash.

ctl() { "$etcdctl" --endpoints="$etcd_urls" --command-timeout=60s "$@"; }

# Writes the key /ballast/ 70 times, with 24 KiB.
fill() {
    printf '{"key":"L2JhbGxhc3Qv","value":"%032768d"}' 0 |
        curl -fsS -d @- "$etcd_urls/v3/kv/put?[1-70]" >/dev/null
}

make_room() {
    ctl compact --physical \
        "$(ctl del --prefix /ballast/ -w fields | sed -n 's/^"Revision" : //p')"
    ctl defrag
}

is_refused() {
    run lockrun -n --key=t/new/k -- true
    [[ $status == 69 && $output == *"$1"* ]]
}

# nearly_full QUOTA-OF-ETCD [OPTION...]: check that the arbiter refuses new locks once
# etcd's database has reached 80 % of 8 MiB. etcd is started with a quota of QUOTA-OF-ETCD
# MiB, and the arbiter with the OPTIONs. So either QUOTA-OF-ETCD must be 8, or an OPTION
# must tell the arbiter that the quota is 8 MiB.
nearly_full() {
    local session
    etcd_cluster one 1 --quota-backend-bytes=$(($1 << 20)) --unsafe-no-fsync
    etcd_serve "${@:2}"
    first_epoch
    session=$(ask POST /v1/locks/t/n/k '{"ttl_ms":600000}' | grep -o '"session":"[^"]*')
    for _ in 1 2 3 4; do
        lockrun -n --key=t/new/k -- true
        fill
        ctl defrag # large values leave holes in the file
    done
    within 20 is_refused 'has used 80 % of its quota of 8 MiB'
    logged 'has used 80 %'
    answers 200 PUT "/v1/sessions/${session##*\"}"
    make_room
    within 20 lockrun -n --key=t/new/k -- true
}
