#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Shows locks on an etcd cluster: three members, two arbiters and two "hosts" on this
# machine. The cluster loses its leader, and later all its data. `./dev demo cluster`
# runs this. It needs the tools of Holdfast, etcd, etcdctl and openssl in PATH.
set -eu -o pipefail

work=$(mktemp -d "${TMPDIR:-/tmp}/holdfast-cluster.XXXXXX")
members=() others=()
finish() {
    local status=$?
    [ $status = 0 ] || tail -n 5 "$work"/*.log >&2 || :
    touch "$work/end"
    exec 2>/dev/null
    kill -9 "${others[@]}" "${members[@]}" || :
    wait || :
    rm -rf "$work"
}
trap finish EXIT
unset HOLDFAST_STORE HOLDFAST_CONFIG
cd "$work"

say() { printf '\n%s\n' "$*"; }
show() { sed 's/^./  &/'; }
die() { echo "cluster.sh: $*" >&2; exit 1; }
await() {
    local end=$((SECONDS + 60))
    until "$@" >>await.log 2>&1; do
        ((SECONDS < end)) || die "gave up waiting for: $*"
        sleep 0.1
    done
}

# Find eight free ports: three for etcd's clients, three for its peers, two for the arbiters.
ports=()
for ((port = 12000 + RANDOM % 7000; ${#ports[@]} < 8; port++)); do
    (exec 3<>"/dev/tcp/127.0.0.1/$port") 2>/dev/null || ports+=("$port")
done
url() { echo "https://127.0.0.1:${ports[$1]}"; }
urls=$(url 0),$(url 1),$(url 2)

# certificate NAME [OPTION...]: write NAME.key and NAME.pem. The options go to openssl req.
certificate() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 \
        -subj "/CN=$1" -keyout "$1.key" -out "$1.pem" "${@:2}" 2>>openssl.log
}
certificate ca
for name in etcd arbiter alpha beta; do
    certificate $name -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE \
        -addext "subjectAltName=DNS:$name,IP:127.0.0.1"
done

ctl() { etcdctl --cacert=ca.pem --cert=arbiter.pem --key=arbiter.key "$@"; }
# as_member NUMBER COMMAND...: replace this shell with COMMAND, and add the options that
# identify that member of etcd.
as_member() {
    exec "${@:2}" --name="m$1" --data-dir="m$1" \
        --initial-cluster="m0=$(url 3),m1=$(url 4),m2=$(url 5)" \
        --initial-advertise-peer-urls="$(url $(($1 + 3)))" >>"m$1.log" 2>&1
}
start_etcd() {
    for i in 0 1 2; do
        as_member $i etcd --listen-peer-urls="$(url $((i + 3)))" \
            --{listen,advertise}-client-urls="$(url $i)" \
            --{,peer-}{client-cert-auth,trusted-ca-file=ca.pem,cert-file=etcd.pem,key-file=etcd.key} &
        members[i]=$!
    done
    await ctl --endpoints="$urls" endpoint health
}
kill_member() {
    { kill -9 "${members[$1]}" && wait "${members[$1]}"; } 2>/dev/null || :
    unset "members[$1]"
}

# start_arbiter NUMBER HOST: start an arbiter, and write the settings with which HOST uses it.
unsafe=()
start_arbiter() {
    mkdir -p "state$1" classes
    : >"arbiter$1.log"
    arbiter --store="etcd:$urls" --etcd-state="state$1" --classes=classes "${unsafe[@]}" \
        --listen="unix:$work/socket$1,https:127.0.0.1:${ports[5 + $1]}" \
        --{etcd,tls}-{certificate=arbiter.pem,key=arbiter.key} \
        --{etcd,tls-client}-ca=ca.pem 2>>"arbiter$1.log" &
    others[$1]=$!
    await grep -q 'ready\|allow-unsafe-etcd' "arbiter$1.log"
    (
        umask 077
        printf 'store: %s\nca: |\n%s\ncertificate: |\n%s\nkey: |\n%s\n' "$(url $((5 + $1)))" \
            "$(show <ca.pem)" "$(show <"$2.pem")" "$(show <"$2.key")" >"$2.yaml"
    )
}

operator() {
    echo "  \$ lockctl $*"
    lockctl --store="unix:$work/socket1" "$@" 2>&1 | show
}
# job HOST: run a job on HOST, and check that its fencing token is the highest so far.
highest=0
job() {
    local token
    token=$(HOLDFAST_CONFIG=$work/$1.yaml lockrun -w 60 --ttl=10s --key=jobs/report -- \
        printenv LOCK_TOKEN)
    echo "  $1 runs a job with token $token (epoch $((token >> 48)))"
    ((token > highest)) || die 'the token has not risen'
    highest=$token
}
# refused STATUS HOST KEY: check that lockrun on HOST is refused KEY, and exits with STATUS.
refused() {
    local status=0
    echo "  $2 \$ lockrun -n --key=$3 -- true"
    HOLDFAST_CONFIG=$work/$2.yaml lockrun -n --key="$3" -- true 2>&1 | show || status=$?
    [ $status = "$1" ] || die "$2 got $status instead of $1"
}

version=$(etcd --version | sed -n 's/^etcd Version: //p')
say "Three members of etcd $version and two arbiters start. They all use mutual TLS."
start_etcd
start_arbiter 1 alpha
if grep -q allow-unsafe-etcd arbiter1.log; then
    echo 'This etcd has known faults that can grant a lock twice. That does no harm in a'
    echo 'demo, so the arbiters get --allow-unsafe-etcd.'
    wait "${others[1]}" || :
    unsafe=(--allow-unsafe-etcd)
    start_arbiter 1 alpha
fi
start_arbiter 2 beta
operator cluster init demo --yes

say 'The hosts alpha and beta each use one arbiter. Then a snapshot of etcd is taken.'
job alpha
job beta
ctl --endpoints="$(url 0)" snapshot save snapshot >>snapshot.log 2>&1

say 'While a long job runs on alpha, the leader of etcd is killed.'
HOLDFAST_CONFIG=$work/alpha.yaml lockrun --ttl=15s --key=jobs/long -- \
    sh -c 'touch began; while [ -e began ] && [ ! -e end ]; do sleep 0.1; done' &
others[3]=$!
await test -e began
find_leader() {
    for leader in 0 1 2; do
        ctl --endpoints="$(url $leader)" endpoint status -w fields |
            awk '/"MemberID"/ { id = $3 "" } /"Leader"/ { is = id == $3 } END { exit !is }' &&
            return
    done
}
await find_leader
kill_member "$leader"
job beta
refused 75 beta jobs/long
touch end
wait "${others[3]}" || die 'the long job has lost its lock'
unset 'others[3]'
echo '  The long job kept its lock and ended well.'
job alpha

say 'Now all members lose their disks. The cluster is restored from the old snapshot.'
for i in "${!members[@]}"; do kill_member "$i"; done
rm -rf m0 m1 m2
restorer=$(command -v etcdutl || echo etcdctl)
for i in 0 1 2; do (as_member $i "$restorer" snapshot restore snapshot); done
start_etcd

say 'etcd would hand out old numbers again. The arbiters notice that, and seal the store.'
for i in 1 2; do await lockctl --store="unix:$work/socket$i" epoch show; done
refused 69 beta jobs/report

say 'An operator looks at it, and starts a new epoch.'
operator epoch advance --dry-run
operator epoch advance --reason=restored --yes
job beta
say 'That token is higher than all before.'
