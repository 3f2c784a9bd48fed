#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# Runs tests/store/timekeeper.c against a real etcd. That program tests the rules for the
# timekeeper. This file also runs the program with "mutants", which are patches that each
# leave out one rule, and checks that it then fails.
load etcd

setup() {
    D=$BATS_TEST_TMPDIR
    etcd_find || skip 'there is no etcd; ./dev deps --peers gets it'
    etcd_cluster one 1 --unsafe-no-fsync
    export HF_ETCD=$etcd_urls
}
teardown() { etcd_end; }

@test "the rules of the timekeeper hold" {
    "$HF_BUILD/tests/store/timekeeper"
}

# caught MUTANT TEST: build the tests with that mutant. TEST must fail.
caught() {
    make -s -C "$HF_BUILD" "tests/gate/planted/$1/timekeeper"
    run "$HF_BUILD/tests/gate/planted/$1/timekeeper"
    grep -F "[  FAILED  ] $2" <<<"$output"
}

@test "each mutant of the timekeeper is caught" {
    caught renewal_without_a_read a_lease_that_ended_elsewhere_is_not_renewed
    caught renewal_without_the_timer a_renewal_restarts_the_timer
    caught renewal_by_a_stale_read a_former_timekeeper_has_to_write
    caught timekeeper_after_the_end no_read_renews_a_lease_whose_end_was_sent
    caught timekeeper_by_reading who_has_only_read_the_record_ends_nothing
    caught end_without_the_revision an_old_timer_ends_nothing
    caught revoke_without_the_delete an_old_timer_ends_nothing
    caught end_counted_from_the_send the_timer_starts_with_the_answer
    caught write_without_the_record a_write_brings_no_record_back
}
