# SPDX-License-Identifier: Apache-2.0
# Implements the functions of ../recipe.bash for the recipe "Redis".

# recipe_start [OPTION...]: the OPTIONs are passed to redis-server.
recipe_start() {
    command -v redis-server >/dev/null || skip 'no Redis here'
    snippet redis-script >fence.lua
    snippet redis-claim >claim.sh
    snippet redis-write >write.sh
    start_server redis-server --port 0 --unixsocket "$T/socket" --save '' "$@"
    wait_for redis-cli -e PING &>/dev/null
}

recipe_reset() { redis-cli -e DEL mark:data >/dev/null && redis-cli -e SET data 0 >/dev/null; }
recipe_claim() { refused_if FENCE printed_claim; }
recipe_write() { value=$1 refused_if FENCE . ./write.sh; }
recipe_read() { redis-cli -e GET data; }

printed_claim() { . ./claim.sh && printf '%s\n' "$value"; }
redis-cli() { command redis-cli -s socket "$@"; }
