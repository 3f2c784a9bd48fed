#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests that the commands and requests of each release still work on a new store: with the
# same statuses, and without a JSON member or a variable that has vanished or changed its type.
load compat
store_kind=new-store

@test "the commands work as before without an arbiter" {
    for_each_release <<'END'
transcript same-shape "$samples/embedded/commands.txt"
transcript same-shape "$samples/embedded/queries.txt"
END
}

@test "the commands work as before with an arbiter" {
    for_each_release <<'END'
start_arbiter
transcript same-shape "$samples/arbiter/commands.txt"
END
}

@test "the commands work as before with etcd" {
    for_each_release <<'END'
start_etcd
start_arbiter
lockctl cluster init main --yes
transcript same-shape "$samples/etcd/commands.txt"
END
}

@test "the commands of lockfence work as before" {
    for_each_release <<'END'
start_resources
transcript same-shape "$samples/fences/commands.txt"
transcript same-shape "$samples/fences/queries.txt"
END
}

@test "the HTTP requests of old clients are answered as before" {
    for_each_release <<'END'
set_clock "$samples/http/time"
start_arbiter
exchanges replay <"$samples/http/exchanges.jsonl"
END
}

@test "no option, error code, metric, declaration or member of the protocol has vanished" {
    for_each_release <<'END'
start_arbiter
names | sort -u | comm -23 <(sort -u "$samples/names.txt") - | diff - /dev/null
exchanges schema | sort -u | comm -23 "$samples/http/schema.txt" - | diff - /dev/null
END
}

@test "the settings for several clusters, logins and pods are accepted" {
    for_each_release <<<'arbiter --check --config=/etc/holdfast/arbiter-large.yaml'
}

# If the derived key changed between releases, a host with the old release and a host with
# the new one could run the same cron line at the same time.
@test "a command line without --key gets the same key as before" {
    for_each_release <<'END'
start_arbiter
grep -oP '^\$ \K.*true first second.*' "$samples/arbiter/commands.txt" | bash -e
keys() { grep -oP '"key": ?"\Klocal/[^"]*/line-[^"]*' | sort -u; }
keys <"$samples/arbiter/queries.txt" >expected
lockctl history --json | keys | diff expected -
END
}
