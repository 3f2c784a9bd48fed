/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests that the work of the core, which implements the rules of the lock
 * service, does not grow with the number of waiting clients. The core must take
 * the same steps and send the same requests to the store, whether three clients
 * wait or a thousand.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "core/op.h"
#include "tests/lib/cmocka_all.h"
#include "tests/lib/load.h"
#include "tests/lib/nth_malloc.h"

enum { FEW = 3, MANY = 1000 };

#define KEY "t/n/k"
#define DAY_MS INT64_C(86400000)

struct bed {
    struct load load;
    struct load_client holder;
    struct load_client other;
    struct load_client *waiters;
    size_t count;
};

static void make_wait(struct bed *bed, size_t count)
{
    size_t i;

    memset(bed, 0, sizeof(*bed));
    load_open(&bed->load);
    load_acquire(&bed->load, &bed->holder, KEY, 0);
    assert_true(load_has_key(&bed->holder));
    bed->waiters = calloc(count, sizeof(*bed->waiters));
    assert_non_null(bed->waiters);
    bed->count = count;
    for (i = 0; i < count; i++)
        load_acquire(&bed->load, &bed->waiters[i], KEY, DAY_MS);
    /*
     * New waiters poll more often at first. Let that phase pass before
     * counting.
     */
    load_pass(&bed->load, hf_duration_ms(10000));
    bed->load.counts = (struct load_counts){.steps = 0};
    bed->load.answers = 0;
}

static void clear(struct bed *bed)
{
    size_t i;

    load_close(&bed->load);
    load_clear(&bed->holder);
    load_clear(&bed->other);
    for (i = 0; i < bed->count; i++)
        load_clear(&bed->waiters[i]);
    free(bed->waiters);
}

static void is_same(const struct load_counts *few,
                    const struct load_counts *many)
{
    assert_true(few->steps > 0);
    assert_int_equal(few->steps, many->steps);
    assert_int_equal(few->requests, many->requests);
}

static void a_grant_costs_the_same_beside_many_waiters(void **state)
{
    struct load_counts counts[2];
    size_t i;

    (void)state;
    for (i = 0; i < 2; i++) {
        struct bed bed;

        make_wait(&bed, i ? MANY : FEW);
        load_acquire(&bed.load, &bed.other, "t/n/other", 0);
        load_release(&bed.load, &bed.other);
        counts[i] = bed.load.counts;
        clear(&bed);
    }
    is_same(&counts[0], &counts[1]);
    /*
     * Opening a session, acquiring and releasing are three store requests. Each
     * takes two steps of the core: one to send the request, and one to handle
     * its answer.
     */
    assert_int_equal(counts[0].steps, 6);
    assert_int_equal(counts[0].requests, 3);
}

static void a_release_wakes_only_the_next_waiter(void **state)
{
    struct load_counts counts[2];
    size_t i;

    (void)state;
    for (i = 0; i < 2; i++) {
        struct bed bed;

        make_wait(&bed, i ? MANY : FEW);
        load_release(&bed.load, &bed.holder);
        assert_true(load_has_key(&bed.waiters[0]));
        assert_false(load_has_key(&bed.waiters[1]));
        assert_int_equal(bed.load.answers, 2);
        counts[i] = bed.load.counts;
        clear(&bed);
    }
    is_same(&counts[0], &counts[1]);
    /*
     * The four store requests are the release, the hand-over of the key to the
     * first waiter, a read by that new holder, and a watch for the next waiter.
     */
    assert_int_equal(counts[0].requests, 4);
}

/*
 * The second waiter's `next` pointer is redirected to an unreadable page, so
 * any code that walks along the whole queue crashes.
 */
static void no_step_visits_the_waiters_behind_the_next(void **state)
{
    struct hf_waiter *trap =
        mmap(NULL, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    struct hf_waiter *second;
    struct hf_waiter *third;
    struct bed bed;

    (void)state;
    assert_true(trap != MAP_FAILED);
    make_wait(&bed, MANY);
    second = bed.waiters[1].acquire.waiter;
    third = second->next;
    second->next = trap;
    third->prev = trap;
    load_acquire(&bed.load, &bed.other, "t/n/other", 0);
    load_release(&bed.load, &bed.other);
    load_release(&bed.load, &bed.holder);
    assert_true(load_has_key(&bed.waiters[0]));
    load_pass(&bed.load, hf_duration_ms(10000));
    second->next = third;
    third->prev = second;
    clear(&bed);
    (void)munmap(trap, 1);
}

static void many_idle_waiters_poll_as_often_as_few(void **state)
{
    struct load_counts counts[2];
    size_t i;

    (void)state;
    for (i = 0; i < 2; i++) {
        struct bed bed;

        make_wait(&bed, i ? MANY : FEW);
        load_pass(&bed.load, hf_duration_ms(60000));
        counts[i] = bed.load.counts;
        clear(&bed);
    }
    is_same(&counts[0], &counts[1]);
}

/*
 * The core limits itself to 2,000 polls of the store a second. So if 8,000 keys
 * have waiters, it must poll each key a quarter as often as it polls a single
 * key. The simulated store would be too slow for that many waiters, so the test
 * only sets the core's count of such keys to 8,000.
 */
static void waiters_for_many_keys_share_2000_polls_a_second(void **state)
{
    uint64_t alone;
    struct bed bed;

    (void)state;
    make_wait(&bed, FEW);
    assert_int_equal(bed.load.core->queues.keys, 1);
    load_pass(&bed.load, hf_duration_ms(100000));
    alone = bed.load.counts.requests;
    bed.load.core->queues.keys = 8000;
    load_pass(&bed.load, hf_duration_ms(400000));
    assert_in_range(bed.load.counts.requests - alone, alone - 4, alone + 4);
    /* After a release the next waiter gets the key at once, without a poll. */
    load_release(&bed.load, &bed.holder);
    assert_true(load_has_key(&bed.waiters[0]));
    clear(&bed);
}

static void every_waiter_gets_the_key_in_its_turn(void **state)
{
    struct bed bed;
    size_t i;

    (void)state;
    make_wait(&bed, MANY);
    load_release(&bed.load, &bed.holder);
    for (i = 0; i < MANY; i++) {
        assert_true(load_has_key(&bed.waiters[i]));
        load_release(&bed.load, &bed.waiters[i]);
    }
    assert_int_equal(bed.load.core->op_count, 0);
    assert_int_equal(bed.load.core->queues.waiters, 0);
    assert_int_equal(bed.load.core->queues.keys, 0);
    clear(&bed);
}

static void a_client_that_leaves_without_memory_leaves_later(void **state)
{
    struct bed bed;

    (void)state;
    make_wait(&bed, FEW);
    nth_malloc_fail(1);
    load_leave(&bed.load, &bed.waiters[0]);
    assert_true(nth_malloc_end());
    load_pass(&bed.load, hf_duration_ms(2000));
    load_release(&bed.load, &bed.holder);
    assert_true(load_has_key(&bed.waiters[1]));
    clear(&bed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_grant_costs_the_same_beside_many_waiters),
        cmocka_unit_test(a_release_wakes_only_the_next_waiter),
        cmocka_unit_test(no_step_visits_the_waiters_behind_the_next),
        cmocka_unit_test(many_idle_waiters_poll_as_often_as_few),
        cmocka_unit_test(waiters_for_many_keys_share_2000_polls_a_second),
        cmocka_unit_test(every_waiter_gets_the_key_in_its_turn),
        cmocka_unit_test(a_client_that_leaves_without_memory_leaves_later),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
