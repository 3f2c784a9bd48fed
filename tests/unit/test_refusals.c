/* SPDX-License-Identifier: Apache-2.0 */
/* Tests api/refusals.h: the hourly counts of refused requests for each key. */
#include "api/refusals.h"

#include <stdio.h>
#include <string.h>

#include "tests/lib/cmocka_all.h"

static struct hf_wall at(int64_t minutes)
{
    return (struct hf_wall){(INT64_C(30000000) + minutes) * 60000000000};
}

/*
 * Return the number of refusals of keys with this prefix, from `back` minutes
 * before the minute `now` onwards. The counts are hourly, so the whole hour in
 * which that period begins is included.
 */
static uint64_t count(const struct hf_refusals_set *set, const char *prefix,
                      int64_t now, uint64_t back)
{
    struct hf_request list = {.kind = HF_REQUEST_LIST,
                              .in.list.refused_ms = back * 60000};
    uint64_t sum = 0;

    snprintf(list.key, sizeof(list.key), "%s", prefix);
    assert_int_equal(hf_refusals_list(set, at(now), &list), HF_ERR_OK);
    for (size_t i = 0; i < list.out.records.info_count; i++)
        sum += list.out.records.infos[i].refused;
    hf_request_clear(&list);
    return sum;
}

static void counts_are_by_the_hour_for_a_week(void **state)
{
    static struct hf_refusals_set set;

    (void)state;
    hf_refusals_add(&set, "t/k", at(59));
    hf_refusals_add(&set, "t/k", at(60));
    hf_refusals_add(&set, "t/k", at(190));
    assert_int_equal(count(&set, "", 200, 5), 0);
    assert_int_equal(count(&set, "", 200, 80), 1);
    assert_int_equal(count(&set, "", 200, 81), 2);
    assert_int_equal(count(&set, "", 200, 141), 3);
    hf_refusals_add(&set, "t/k", at(169 * 60));
    assert_int_equal(count(&set, "", 169 * 60, UINT32_MAX), 3);
    hf_refusals_add(&set, "t/k", at(0)); /* The clock was set back. */
    assert_int_equal(count(&set, "", 1, UINT32_MAX), 4);
}

static void damaged_rows_are_used_first_and_then_the_oldest(void **state)
{
    struct hf_refusals_set set;
    char key[16];

    (void)state;
    memset(&set, 0xff, sizeof(set));
    assert_int_equal(count(&set, "", 0, 60), 0);
    for (int i = 0; i < HF_REFUSALS_WAYS; i++) {
        snprintf(key, sizeof(key), "t/%d", i);
        hf_refusals_add(&set, key, at(i));
    }
    hf_refusals_add(&set, "t/0", at(20));
    hf_refusals_add(&set, "t/new", at(21));
    assert_int_equal(count(&set, "t/0", 30, 60), 2);
    assert_int_equal(count(&set, "t/1", 30, 60), 0);
    assert_int_equal(count(&set, "", 30, 60), HF_REFUSALS_WAYS + 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(counts_are_by_the_hour_for_a_week),
        cmocka_unit_test(damaged_rows_are_used_first_and_then_the_oldest),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
