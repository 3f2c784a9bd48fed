# SPDX-License-Identifier: Apache-2.0
# Implements the functions of ../recipe.bash for the recipe "A REST service".

recipe_start() {
    command -v python3 >/dev/null || skip 'no Python here'
    snippet rest-service >service.py
    snippet rest-claim >claim.sh
    snippet rest-write >write.sh
    port=$(free_port)
    export url=http://127.0.0.1:$port/doc no_proxy='*'
    start_server python3 -c "import service; service.serve($port)"
    wait_for recipe_read &>/dev/null
}

recipe_reset() {
    "$python" -IS -c 'import sqlite3
with sqlite3.connect("documents.db") as db:
    db.execute("DELETE FROM doc")
    # The service never stores a document without a mark, and its CHECK constraint forbids
    # that.
    db.execute("PRAGMA ignore_check_constraints = ON")
    db.execute("INSERT INTO doc VALUES (?, ?, 0, ?)", ("/doc", b"0", ""))'
}
recipe_claim() { refused_if 'error: (400|412|428)' printed_claim; }
recipe_write() { value=$1 refused_if 'error: (400|412|428)' . ./write.sh; }
recipe_read() { curl -fsS -w '\n' "$url"; }

printed_claim() { . ./claim.sh && printf '%s\n' "$value"; }
