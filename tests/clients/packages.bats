#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests the Go and Python packages as their users get them: linters, the packages' own
# tests, and the first example of each README.
load ../fence/pg
load ../arbiter/arbiter

setup_file() {
    command -v go >/dev/null || skip 'needs Go'
    venv=$("$HF_SRC/tests/peers/clients/build" --where) ||
        skip 'there is no httpx; ./dev deps --peers gets it'
    export venv PYTHONDONTWRITEBYTECODE=1
    pg_start
    sql -c 'CREATE TABLE stock (n int)' -c 'INSERT INTO stock VALUES (0)' -c 'CREATE ROLE app LOGIN' \
        -c 'GRANT SELECT, UPDATE ON stock TO app'
}
teardown_file() { pg_stop; }

setup() {
    arbiter_setup
    cd "$D"
}
teardown() { arbiter_teardown; }

# block LANGUAGE FILE: print the first code block of LANGUAGE in a README, or for "sh" all
# of them.
block() {
    awk -v language="$1" '$0 == "```" language { inside = 1; next }
        inside && $0 == "```" { if (language != "sh") exit; inside = 0 }
        inside' "$2"
}

# Enrolls this host, and guards the table as the README in $1 says. It first drops the
# fence's mark (the highest token that it has accepted) from the previous test, because each
# test has a new arbiter whose tokens start again.
prepare_example() {
    mkdir state
    https_start
    arbiter enroll web1 --store="sqlite:$D/state/lock.db" --address="localhost:$port"
    export HOLDFAST_CONFIG=$D/web1.yaml
    sql -c 'DROP SCHEMA IF EXISTS holdfast CASCADE' -c 'UPDATE stock SET n = 10'
    eval "$(block sh "$1" | grep ^lockfence)"
}

@test "the Go package passes gofmt, go vet and its tests under the race detector" {
    [ -z "$(gofmt -l "$HF_SRC/clients/go")" ]
    go -C "$HF_SRC/clients/go" vet ./...
    go -C "$HF_SRC/clients/go" test -race -count=1 -parallel=8 ./...
}

@test "the first example of the Go README runs as printed" {
    local readme=$HF_SRC/clients/go/README.md
    prepare_example "$readme"
    [ "$(block go "$readme" | wc -l)" -le 15 ]
    cat >main.go <<END
package main

import ("context"; "database/sql"; "errors"; "holdfast"; _ "github.com/lib/pq")

$(block go "$readme")

func main() {
    locks, locksErr := holdfast.New(holdfast.Config{})
    db, dbErr := sql.Open("postgres", "user=app sslmode=disable")
    if err := errors.Join(locksErr, dbErr, sell(context.Background(), locks, db)); err != nil {
        panic(err)
    }
}
END
    # Use the same module versions as the adapter, so that nothing is downloaded.
    cp "$HF_SRC"/tests/clients/adapters/go/go.{mod,sum} .
    go mod edit -replace "holdfast=$HF_SRC/clients/go"
    go run -buildvcs=false .
    [ "$(sql -c 'TABLE stock')" = 9 ]
}

@test "the Python package passes ruff and mypy --strict" {
    cd "$HF_SRC/clients/python"
    "$venv/bin/ruff" format --no-cache --check .
    "$venv/bin/ruff" check --no-cache .
    "$venv/bin/mypy" --strict --cache-dir="$HF_BUILD/tests/clients/mypy" src tests
}

@test "the Python package passes its tests" {
    PYTHONPATH=$HF_SRC/clients/python/src "$venv/bin/python" -m unittest discover \
        -s "$HF_SRC/clients/python/tests" 3>&-
}

@test "the wheel installs into an empty environment, where the first example runs as printed" {
    local readme=$HF_SRC/clients/python/README.md
    (cd "$HF_SRC/clients/python" && "$venv/bin/hatchling" build -t wheel -d "$D")
    python3 -m venv --without-pip empty
    "$venv/bin/pip" --python empty/bin/python install --quiet --no-index --no-compile \
        --find-links="$venv/wheels" holdfast-*.whl psycopg
    [ -e empty/lib/python*/site-packages/holdfast/py.typed ]
    prepare_example "$readme"
    [ "$(block python "$readme" | wc -l)" -le 15 ]
    PGUSER=app empty/bin/python <(block python "$readme")
    [ "$(sql -c 'TABLE stock')" = 9 ]
}
