#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Tests `lockrun --slots`, which lets a limited number of jobs share a key, and the fields
# slots and one_per_host in class files.
load slots_and_periods

setup() { lockrun_setup; }
teardown() { lockrun_teardown; }

@test "waiters get the first free slot, in order" { slots_in_order; }
@test "a crowd never uses a slot or a host twice, and its history is right" { slots_in_a_crowd; }
@test "a job that waits for its host delays no other host" { one_per_host; }

@test "the manual's example of --slots works as printed" {
    touch {1..5}.log
    exits 0 '' sh -c "$(recipe holdfast-recipes.7 '--slots')"
    ls {1..5}.log.gz
    lockctl jobs --check
}

@test "each job uses the slots up to its own N, and a class limits N" {
    wants a one --slots 1
    gets a 1
    exits 0 t/n/k/slot-2 "${L[@]}" --slots 5 printenv LOCK_KEY
    exits 75 'all slots' "${L[@]}" --slots 1 true
    echo 'slots: 2' >classes/two.yaml
    reload_classes
    exits 0 $'slots    2\nnow      1 free' "${L[@]}" --class two --dry-run true
    exits 64 'more than class two allows' "${L[@]}" --class two --slots 3 true
    exits 64 'cannot be shared' "${L[@]}" --class two -s true
    exits 64 'needs --slots' "${L[@]}" --one-per-host true
    for bad in 0 257 2x -1; do
        echo "slots: $bad" >bad.yaml
        exits 78 'bad.yaml:1:8: slots:' lockctl class lint ./bad.yaml
    done
}

@test "a waiter that is ended passes its turn on" {
    wants a one --slots 1
    gets a 1
    wants b two --slots 1 --one-per-host
    first=$started
    in_line 1
    wants c one --slots 1
    in_line 2
    kill "$first"
    ended "$first"
    [ "$status" = 143 ]
    [[ $(lockctl ls) != *@two* ]]
    touch a.end
    gets c 1
}

# bats test_tags=embedded:proof
@test "the slot of a killed job goes to the next one on its host" {
    wants a one --slots 2 --one-per-host --ttl 10m
    first=$started
    gets a 1
    wants b one --slots 2 --one-per-host
    kill -9 "$first"
    gets b 1
    exits 1 'slot-1: its last run failed (died or lost' lockctl jobs --check
}

@test "a job does not wait for a second slot" {
    exits 64 'would never end' "${L[@]}" --slots 2 "${L[@]}" --slots 2 true
    exits 0 slot-1 "${L[@]}" --slots 2 "${L[@]}" --slots 2 --nested=join printenv LOCK_KEY
}

@test "the report counts the first in line as a waiter, not as a holder" {
    wants a one --slots 1
    gets a 1
    wants b one --slots 1
    in_line 1
    exits 0 '"waits":1,"gave_up":0,"waiting":1,' lockctl report contention --json
    [[ $output == *'"key":"t/n/k/next-slot"'* && $output != *'"holds":2'* ]]
    touch a.end
    gets b 1
    exits 0 '"waits":1,"gave_up":0,"waiting":0,' lockctl report contention --json
}
