# SPDX-License-Identifier: Apache-2.0
# Helpers for arbiters on the clusters a, b and c. Load this after arbiter.bash and etcd.bash.

setup_file() {
    local name D=$BATS_FILE_TMPDIR
    etcd_find || return 0
    for name in a b c; do
        etcd_cluster $name 1
        export "url_$name=$etcd_urls"
    done
}
teardown_file() { etcd_end; }

setup() {
    arbiter_setup
    etcd_find || skip 'there is no etcd; ./dev deps --peers gets it'
}
teardown() {
    arbiter_teardown
    pg_stop
}

use() { export socket=$D/$1 HOLDFAST_STORE=unix:$D/$1; }

# start NAME OPTION...: start an arbiter and use it.
start() {
    use "$1"
    mkdir -p "$D/$1.classes" "$D/$1.state"
    STATE_DIRECTORY=$D/$1.state arbiter --listen="unix:$socket" --classes="$D/$1.classes" \
        --etcd-prefix="/$BATS_TEST_NUMBER/" "${@:2}" 2>"$D/$1.log" 3>&- &
    pids+=($!)
    within 30 grep -q 'ready on' "$D/$1.log"
}

# serve NAME CLUSTERS TIERS: start an arbiter with this shard map. In CLUSTERS, "b=c" is a
# cluster with the name b and the address of c.
serve() {
    local name url
    {
        printf 'tiers: {%s}\nclusters:\n' "$3"
        for name in $2; do
            url=url_${name#*=}
            echo "  ${name%=*}: etcd:${!url}"
        done
    } >"$D/$1.yaml"
    start "$1" --config="$D/$1.yaml"
}

is_ready() { answers 200 GET /readyz >/dev/null; }

# move [NEW-CLUSTER...]: initialize the new clusters, and move to the arbiter's shard map.
move() {
    local name
    for name; do first_epoch "$name"; done
    lockctl cluster move --yes
    within 30 is_ready
}

# fails STATUS TEXT COMMAND...: COMMAND must exit with STATUS and print TEXT.
fails() {
    run "${@:3}"
    echo "$output"
    [[ $status == "$1" && $output == *"$2"* ]]
}

member() { sed -n "s/.*\"$1\":\"\([^\"]*\)\".*/\1/p" "$D/body"; }
# take STATUS KEY: ask for KEY. The answer must have STATUS.
take() { answers "$1" POST "/v1/locks/$2" '{"ttl_ms":600000}'; }
token() { lockrun --key="$1" -- printenv LOCK_TOKEN; }
keys() { lockctl ls "$@" | grep -oE '[te]/n/[a-z0-9]+' | sort | xargs; }
ENTITY_B='coord: [a], entity: [b], entity_keys: [e/]'
