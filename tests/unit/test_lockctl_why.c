/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the sentence with which lockctl explains why a key is free or taken. */
#include "cmd/lockctl/locks/why.h"

#include <string.h>

#include "cmd/lockctl/print/hold.h"
#include "tests/lib/cmocka_all.h"

static struct hf_hold_info info_of(enum hf_hold_kind kind,
                                   enum hf_lease_proof proof, int64_t left_ms)
{
    return (struct hf_hold_info){
        .kind = kind,
        .who = {.pid = 7, .mode = kind == HF_SHARE ? HF_SHARED : HF_EXCLUSIVE},
        .token = 5,
        .age_ms = 192000,
        .lease_known = true,
        .lease_ttl_ms = 60000,
        .lease_remaining_ms = left_ms,
        .proof = proof,
    };
}

/* Check that the records in `why` are explained with exactly this sentence. */
static void says(struct why *why, const char *sentence)
{
    struct hf_buf text;

    /* 2026-06-01T12:00:00Z */
    why->wall = (struct hf_wall){INT64_C(1780315200) * 1000000000};
    hf_buf_init(&text, 4096);
    assert_int_equal(why_print(why, &text), HF_ERR_OK);
    assert_string_equal(text.data, sentence);
    hf_buf_clear(&text);
}

static void a_free_key_is_free(void **state)
{
    struct why why = {.infos = NULL};

    (void)state;
    says(&why, "free: nobody holds it or waits for it");
}

static void a_live_job_is_reported_with_its_age(void **state)
{
    struct hf_hold_info info = info_of(HF_HOLD, HF_PROOF_LIVES, 41000);
    struct why why = {.infos = &info, .info_count = 1};

    (void)state;
    says(&why, "held by a live job for 3m12s");
    why.waiting = 1;
    says(&why, "held by a live job for 3m12s; 1 waiting");
    why.waiting = 3;
    why.stopped_pid = 7;
    says(&why, "held by a live job for 3m12s, but pid 7, which renews its "
               "lease, is stopped (kill -CONT 7); 3 waiting");
}

static void a_dead_holder_does_not_block_the_key(void **state)
{
    struct hf_hold_info infos[] = {info_of(HF_HOLD, HF_PROOF_DEAD, 41000),
                                   info_of(HF_WAITER, HF_PROOF_LIVES, 41000)};
    struct why why = {.infos = infos, .info_count = 1};

    (void)state;
    says(&why, "the kernel reports that its holder is dead: the next job that "
               "asks gets the key");
    why.info_count = 2;
    why.waiting = 1;
    says(&why, "the kernel reports that its holder is dead: the waiting job "
               "gets the key within a second");
    why.waiting = 2;
    says(&why, "the kernel reports that its holder is dead: the first live one "
               "of 2 waiting jobs gets the key within a second");
    infos[1].proof = HF_PROOF_DEAD;
    says(&why, "the kernel reports that its holder is dead: the next job that "
               "asks gets the key");
}

static void if_a_holder_may_be_dead_only_its_lease_is_known(void **state)
{
    struct hf_hold_info info = info_of(HF_HOLD, HF_PROOF_NONE, 41000);
    struct why why = {.infos = &info, .info_count = 1};

    (void)state;
    says(&why, "held, but it is unknown whether the job is still running: free "
               "when the lease expires in 41s, unless it is renewed");
    info.lease_remaining_ms = 0;
    says(&why, "held, but it is unknown whether the job is still running: free "
               "when the lease expires in 0s, unless it is renewed");
    info.lease_remaining_ms = -12000;
    says(&why, "its lease expired 12s ago: the next job that asks gets the "
               "key");
    info.proof = HF_PROOF_LIVES;
    says(&why, "its lease expired 12s ago, although the job is still alive "
               "(stopped, or short of CPU): the next job that asks gets the "
               "key");
    info.lease_known = false;
    says(&why, "its lease no longer exists: the next job that asks gets the "
               "key");
}

static void waiters_of_a_free_key_are_about_to_take_it(void **state)
{
    struct hf_hold_info infos[] = {info_of(HF_WAITER, HF_PROOF_LIVES, 41000),
                                   info_of(HF_WAITER, HF_PROOF_LIVES, 41000),
                                   info_of(HF_WAITER, HF_PROOF_NONE, 41000)};
    struct why why = {.infos = infos, .info_count = 3, .waiting = 3};

    (void)state;
    says(&why, "nobody holds it, 3 waiting: the first gets it within a second");
    why.waiting = 1;
    why.info_count = 1;
    says(&why, "nobody holds it, 1 waiting: that job gets it within a second");
    infos[0].proof = HF_PROOF_DEAD;
    says(&why,
         "nobody holds it, 1 waiting: that job is gone, so the next job that "
         "asks gets it");
}

static void shared_holders_are_counted(void **state)
{
    struct hf_hold_info infos[] = {info_of(HF_SHARE, HF_PROOF_LIVES, 41000),
                                   info_of(HF_SHARE, HF_PROOF_DEAD, 41000),
                                   info_of(HF_SHARE, HF_PROOF_NONE, 20000)};
    struct why why = {.infos = infos, .info_count = 3};

    (void)state;
    says(&why, "shared by 3 jobs, 1 of them live: free for an exclusive job "
               "when they have ended");
    infos[0].proof = HF_PROOF_DEAD;
    why.waiting = 2;
    says(&why, "shared by 3 jobs, but it is unknown whether they are still "
               "running: free when the last lease expires in 20s, unless it is "
               "renewed; 2 waiting");
    infos[2].proof = HF_PROOF_DEAD;
    why.waiting = 0;
    says(&why, "shared by 3 jobs, all dead or expired: the next job that asks "
               "gets the key");
}

static void a_sealed_store_is_reported_first(void **state)
{
    struct hf_hold_info info = info_of(HF_HOLD, HF_PROOF_DEAD, 41000);
    struct why why = {.infos = &info, .info_count = 1, .is_sealed = true};

    (void)state;
    says(&why, "the store is sealed, so nothing is granted or renewed (see "
               "lockctl epoch show); the kernel reports that its holder is "
               "dead: nobody gets the key while the store is sealed");
}

static void ages_are_printed_in_two_units(void **state)
{
    static const struct {
        int64_t ms;
        const char *text;
    } ages[] = {
        {0, "0s"},           {999, "0s"},         {59999, "59s"},
        {60000, "1m00s"},    {3599999, "59m59s"}, {3600000, "1h00m"},
        {18420000, "5h07m"}, {86400000, "1d00h"}, {273600000, "3d04h"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(ages) / sizeof(ages[0]); i++)
        assert_string_equal(age_print(ages[i].ms).text, ages[i].text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_free_key_is_free),
        cmocka_unit_test(a_live_job_is_reported_with_its_age),
        cmocka_unit_test(a_dead_holder_does_not_block_the_key),
        cmocka_unit_test(if_a_holder_may_be_dead_only_its_lease_is_known),
        cmocka_unit_test(waiters_of_a_free_key_are_about_to_take_it),
        cmocka_unit_test(shared_holders_are_counted),
        cmocka_unit_test(a_sealed_store_is_reported_first),
        cmocka_unit_test(ages_are_printed_in_two_units),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
