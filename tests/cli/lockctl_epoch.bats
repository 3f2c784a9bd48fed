#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockctl epoch show` and `epoch advance`.
load lockctl

setup() { lockctl_setup; }
teardown() { lockctl_teardown; }

epoch() { lockctl epoch show | sed -n 's/^epoch  *//p'; }

# bats test_tags=embedded:files
@test "a store that was never used has no epoch" {
    run lockctl epoch show
    [ "$status" = 0 ]
    [ "${lines[0]}" = "lockctl: no store at $D/store/db: nothing has been locked there" ]
    [ "${lines[2]}" = 'epoch     none: nothing has been locked here' ]
    run lockctl epoch show --json
    [[ $output == *'"exists":false,"epoch":0'* ]]
    run lockctl epoch advance --reason test --yes
    [ "$status" = 1 ]
    [ -z "$(ls -A "$D/store")" ]
}

@test "show prints the epoch, and who started it, when and why" {
    lockrun --key t/n/k -- true
    run lockctl epoch show
    [ "${lines[0]}" = "store     $PLACE" ]
    [ "${lines[1]}" = "epoch     $EPOCH" ]
    [ "${lines[2]}" = 'by        store' ]
    [ "${lines[3]}" = 'why       first use' ]
    [[ ${lines[4]} =~ ^at\ +20[0-9-]+T[0-9:]+Z$ ]]
    [[ ${lines[5]} =~ ^revision\ +[0-9]+$ ]]
    [[ ${lines[6]} =~ ^id\ +[0-9a-f]{32}$ ]]
}

@test "in an idle store an advance finishes immediately, and tokens rise" {
    lockrun --key t/n/k -- sh -c 'echo $LOCK_TOKEN' >"$D/before"
    run lockctl epoch advance --dry-run
    [[ $output == *'An advance ends 0 holds and removes 0 waiters from the queues.'$'\n'* ]]
    run lockctl epoch advance --reason 'a drill' --yes
    [ "$status" = 0 ]
    [ "$output" = "epoch $((EPOCH + 1)): everything held before has ended (0 holds)" ]
    run lockctl epoch show
    [ "${lines[1]}" = "epoch     $((EPOCH + 1))" ]
    [ "${lines[3]}" = 'why       a drill' ]
    [[ ${lines[2]} == "by        $(id -u) ($(id -un))"* ]]
    lockrun --key t/n/k -- sh -c 'echo $LOCK_TOKEN' >"$D/after"
    [ "$(cat "$D/after")" -gt "$(cat "$D/before")" ]
}

@test "an advance beyond the last epoch is refused before it seals the store" {
    lockrun --key t/n/k -- true
    lockctl epoch advance --above=32766 --reason x --yes
    run lockctl epoch advance --reason x --yes
    lockrun --key t/n/k -- true
    [ "$status" = 64 ]
    [[ $output == *'there is no epoch above 32767'* ]]
}

@test "advance needs a reason, and --yes if there is no terminal to ask" {
    lockrun --key t/n/k -- true
    run lockctl epoch advance --yes
    [ "$status" = 64 ]
    [[ $output == *'needs --reason'* ]]
    run lockctl epoch advance --reason x </dev/null
    [ "$status" = 64 ]
    [[ $output == *'needs --yes'* ]]
    [ "$(epoch)" = "$EPOCH" ]
}

@test "on a terminal the user has to type the current epoch" {
    lockrun --key t/n/k -- true
    run script -qec 'lockctl epoch advance --reason x' /dev/null <<<2
    [ "$status" = 64 ]
    [ "$(epoch)" = "$EPOCH" ]
    run script -qec 'lockctl epoch advance --reason x' /dev/null <<<"$EPOCH"
    [ "$status" = 0 ]
    [ "$(epoch)" = $((EPOCH + 1)) ]
}

@test "a dry run prints which locks would be lost, and how long the advance would wait" {
    holds a t/n/k
    waits b t/n/k
    run lockctl epoch advance --dry-run
    [ "$status" = 0 ]
    [[ $output == *'An advance ends 1 hold and removes 1 waiter from the queues:'* ]]
    [[ $output == *"  t/n/k, $(hostname), pid "*', live, for '* ]]
    [[ $output =~ It\ waits\ [0-9ms]+,\ until\ the\ last\ lease ]]
    run lockctl epoch advance --dry-run --json
    [[ $output == *'"outcome":"would-advance"'*'"ends":[{"state":"live","kind":"hold","key":"t/n/k",'*'"ends_waiters":1,"more":false}' ]]
    [ "$(epoch)" = "$EPOCH" ]
}

@test "with --now the holders lose their locks and are told so" {
    holds a t/n/k --ttl 5s
    run lockctl epoch advance --reason x --yes --now
    [ "$status" = 0 ]
    [ "$output" = "epoch $((EPOCH + 1)): everything held before has ended (1 hold)" ]
    run lockrun -n --key t/n/k -- true
    [ "$status" = 0 ]
    within 15 gone "$started"
    run wait "$started"
    [ "$status" = 79 ]
    gone "$job"
}

@test "without --now the advance waits until the holders have stopped" {
    holds a t/n/k --ttl 5s
    run lockctl epoch advance --reason x --yes
    [ "$status" = 0 ]
    [[ ${lines[0]} == 'lockctl: sealing the store, then waiting '*'If this is interrupted, the store stays sealed: run it again' ]]
    [ "${lines[-1]}" = "epoch $((EPOCH + 1)): everything held before has ended (1 hold)" ]
    gone "$job"
    within 20 gone "$started"
    run wait "$started"
    [ "$status" = 79 ]
}

@test "an interrupted advance leaves the store sealed; show reports that, and it can be finished" {
    holds a t/n/k
    lockctl epoch advance --reason x --yes 2>"$D/advance.err" 3>&- &
    advance=$!
    pids+=("$advance")
    within 10 says sealed lockctl epoch show
    kill "$advance"
    within 10 gone "$advance"
    [[ $(epoch) == "$EPOCH"', sealed: nothing is granted or renewed'* ]]
    lockctl epoch show
    run lockctl epoch show --check
    [ "$status" = 69 ]
    run lockctl show t/n/k
    [[ ${lines[1]} == 'why       the store is sealed, so nothing is granted or renewed (see lockctl epoch show); '* ]]
    run lockctl ls
    [ "${#lines[@]}" = 2 ]
    run lockrun -n --key t/n/other -- true
    [ "$status" = 69 ]
    ends a "$started"
    run lockctl epoch advance --reason 'once more' --yes
    [ "$status" = 0 ]
    lockctl epoch show --check
    [ "$(epoch)" = $((EPOCH + 1)) ]
    run lockrun -n --key t/n/other -- true
    [ "$status" = 0 ]
}
