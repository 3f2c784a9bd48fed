/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests base/timers.h: a set of timers that fire in the order of their times.
 */
#include <stdlib.h>

#include "base/timers.h"
#include "tests/lib/cmocka_all.h"
#include "tests/lib/nth_malloc.h"

enum { MANY = 1000 };

static struct hf_time at(int64_t ns)
{
    return (struct hf_time){ns};
}

static void timers_fire_in_the_order_of_their_times(void **state)
{
    struct hf_timers timers = {.count = 0};
    struct hf_timer *list = calloc(MANY, sizeof(*list));
    struct hf_timer *last = NULL;
    struct hf_timer *timer;
    uint32_t random = 1;
    size_t rung = 0;
    size_t i;

    (void)state;
    assert_non_null(list);
    assert_false(hf_timers_reserve(&timers, MANY));
    for (i = 0; i < (size_t)3 * MANY; i++) {
        /*
         * The first third of the iterations sets every timer, the second third
         * moves random timers, and the last third stops random timers.
         */
        random = random * 1103515245 + 12345;
        hf_timers_set(&timers, &list[i < MANY ? i : random % MANY],
                      i < (size_t)2 * MANY ? at(random >> 22) : HF_TIME_NEVER);
    }
    while ((timer = hf_timers_pop_due(&timers, at(1 << 10), UINT64_MAX))) {
        assert_true(!last || last->at.ns < timer->at.ns ||
                    (last->at.ns == timer->at.ns && last->turn < timer->turn));
        assert_int_equal(timer->place, 0);
        last = timer;
        rung++;
    }
    assert_true(rung > 0 && rung < MANY);
    assert_int_equal(hf_timers_next(&timers).ns, HF_TIME_NEVER.ns);
    hf_timers_clear(&timers);
    free(list);
}

static void a_timer_fires_once_and_not_before_its_time(void **state)
{
    struct hf_timers timers = {.count = 0};
    struct hf_timer timer = {.place = 0};

    (void)state;
    hf_timers_set(&timers, &timer, at(20));
    assert_int_equal(hf_timers_next(&timers).ns, 20);
    assert_null(hf_timers_pop_due(&timers, at(19), UINT64_MAX));
    assert_ptr_equal(hf_timers_pop_due(&timers, at(20), UINT64_MAX), &timer);
    assert_null(hf_timers_pop_due(&timers, at(20), UINT64_MAX));
}

static void a_timer_that_was_set_meanwhile_waits_for_the_next_time(void **state)
{
    struct hf_timers timers = {.count = 0};
    struct hf_timer first = {.place = 0};
    struct hf_timer second = {.place = 0};
    uint64_t turns;

    (void)state;
    hf_timers_set(&timers, &first, at(1));
    turns = timers.turns;
    assert_ptr_equal(hf_timers_pop_due(&timers, at(1), turns), &first);
    hf_timers_set(&timers, &second, at(1));
    assert_null(hf_timers_pop_due(&timers, at(1), turns));
    assert_ptr_equal(hf_timers_pop_due(&timers, at(1), timers.turns), &second);
}

static void a_few_timers_need_no_memory(void **state)
{
    struct hf_timers timers = {.count = 0};

    (void)state;
    nth_malloc_fail(1);
    assert_int_equal(hf_timers_reserve(&timers, HF_TIMERS_FEW), HF_ERR_OK);
    assert_int_equal(hf_timers_reserve(&timers, HF_TIMERS_FEW + 1),
                     HF_ERR_NOMEM);
    assert_true(nth_malloc_end());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(timers_fire_in_the_order_of_their_times),
        cmocka_unit_test(a_timer_fires_once_and_not_before_its_time),
        cmocka_unit_test(
            a_timer_that_was_set_meanwhile_waits_for_the_next_time),
        cmocka_unit_test(a_few_timers_need_no_memory),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
