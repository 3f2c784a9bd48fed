/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests the estimate of how many different keys are locked within one namespace
 * in an hour.
 */
#include "arbiter/reply/cardinality.h"

#include <stdio.h>
#include <string.h>

#include "tests/lib/cmocka_all.h"

static struct cardinality cardinality;

static struct hf_time at(int64_t hour)
{
    return (struct hf_time){hf_duration_ms(hour * 3600000).ns};
}

static void lock(const char *name, int from, int to, int hour)
{
    for (int i = from; i < to; i++) {
        char key[64];

        snprintf(key, sizeof(key), "%s/%d", name, i);
        cardinality_add(&cardinality, name, key, at(hour));
    }
}

static uint64_t keys(const char *name, int hour)
{
    for (size_t i = 0; i < CARDINALITY_ROWS; i++)
        if (strcmp(cardinality.rows[i].name, name) == 0)
            return cardinality_keys(&cardinality.rows[i], at(hour));
    return 0;
}

static void few_keys_are_counted_and_many_estimated(void **state)
{
    (void)state;
    lock("a", 0, 100, 0);
    lock("a", 0, 127, 0);
    assert_int_equal(keys("a", 0), 127);
    lock("a", 0, 50000, 0);
    assert_in_range(keys("a", 0), 40000, 60000);
}

static void an_hour_is_forgotten_after_the_next(void **state)
{
    (void)state;
    lock("b", 0, 50, 5);
    assert_int_equal(keys("b", 6), 50);
    lock("b", 0, 3, 6);
    assert_int_equal(keys("b", 6), 50);
    assert_int_equal(keys("b", 7), 3);
    assert_int_equal(keys("b", 8), 0);
}

static void a_big_namespace_is_found_among_many_small_ones(void **state)
{
    (void)state;
    for (int i = 0; i < 2000; i++) {
        char name[16];

        snprintf(name, sizeof(name), "n%d", i);
        lock(name, 0, 1, 10);
        if (i >= 1000 && i % 10 == 0)
            lock("c", i, i + 1, 10);
    }
    assert_in_range(keys("c", 10), 90, 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(few_keys_are_counted_and_many_estimated),
        cmocka_unit_test(an_hour_is_forgotten_after_the_next),
        cmocka_unit_test(a_big_namespace_is_found_among_many_small_ones),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
