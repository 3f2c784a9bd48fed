/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests api/row.h: each row of the audit history records one change of a lock.
 * The tests check what the timestamps of a row prove about when that change
 * happened.
 */
#include "api/row.h"

#include "tests/lib/cmocka_all.h"

#define NOON_MS INT64_C(1800000000000)

static struct hf_audit_row grant_at(int64_t earliest_ms, int64_t time_ms,
                                    int64_t seen_ms)
{
    return (struct hf_audit_row){.kind = HF_ROW_GRANTED,
                                 .key = "t/n/k",
                                 .earliest_ms = earliest_ms,
                                 .time_ms = time_ms,
                                 .seen_ms = seen_ms};
}

static void a_change_that_was_read_late_proves_only_its_bounds(void **state)
{
    int64_t in_time_ms = NOON_MS + HF_AUDIT_CONFIRM_MS;
    struct hf_audit_row row = grant_at(NOON_MS, NOON_MS + 5, in_time_ms);

    (void)state;
    assert_false(hf_audit_row_is_unconfirmed(&row));
    assert_int_equal(hf_audit_row_reached_ms(&row), NOON_MS + 5);
    assert_int_equal(hf_audit_row_latest_ms(&row), NOON_MS + 5);

    row.seen_ms++;
    assert_true(hf_audit_row_is_unconfirmed(&row));
    assert_int_equal(hf_audit_row_reached_ms(&row), NOON_MS);
    assert_int_equal(hf_audit_row_latest_ms(&row), in_time_ms + 1);
}

static void a_widened_change_allows_for_the_error_on_both_sides(void **state)
{
    struct hf_audit_row row = grant_at(0, NOON_MS, NOON_MS + 5);

    (void)state;
    hf_audit_row_widen(&row, 60000);
    assert_true(hf_audit_row_is_unconfirmed(&row));
    assert_int_equal(hf_audit_row_reached_ms(&row), NOON_MS - 60000);
    assert_int_equal(hf_audit_row_latest_ms(&row), NOON_MS + 60000);
    assert_int_equal(row.time_ms, NOON_MS);
}

/* Rows come from archives and databases, where anybody may have edited them. */
static void extreme_times_do_not_wrap_around(void **state)
{
    struct hf_audit_row last = grant_at(INT64_MAX - 1, NOON_MS, INT64_MAX);
    struct hf_audit_row late = grant_at(0, INT64_MAX - 1, INT64_MAX);
    struct hf_audit_row early = grant_at(0, INT64_MIN + 1, NOON_MS);

    (void)state;
    assert_false(hf_audit_row_is_unconfirmed(&last));
    hf_audit_row_widen(&late, 60000);
    assert_int_equal(late.seen_ms, INT64_MAX);
    hf_audit_row_widen(&early, 60000);
    assert_int_equal(early.earliest_ms, HF_AUDIT_UNBOUNDED_MS);
}

static void the_time_of_rows_follows_a_drift_but_not_a_step(void **state)
{
    struct hf_time now = {INT64_C(7000) * 1000000};
    int64_t offset_ms = NOON_MS - 7000;
    struct hf_wall drifted = {(NOON_MS + HF_AUDIT_SKEW_MS) * 1000000};
    struct hf_wall ahead = {(NOON_MS + HF_AUDIT_SKEW_MS + 1) * 1000000};
    struct hf_wall behind = {(NOON_MS - HF_AUDIT_SKEW_MS - 1) * 1000000};

    (void)state;
    assert_int_equal(hf_audit_time_ms(offset_ms, now, drifted),
                     NOON_MS + HF_AUDIT_SKEW_MS);
    assert_int_equal(hf_audit_time_ms(offset_ms, now, ahead), NOON_MS);
    assert_int_equal(hf_audit_time_ms(offset_ms, now, behind), NOON_MS);
    /*
     * The first argument is how far the wall clock was ahead of the monotonic
     * clock when earlier rows were written, or 0 if that is unknown. With 0,
     * hf_audit_time_ms cannot detect a step of the wall clock, and so returns
     * the wall-clock time unchanged.
     */
    assert_int_equal(hf_audit_time_ms(0, now, ahead), ahead.ns / 1000000);
}

static void each_event_becomes_a_row_of_the_same_name(void **state)
{
    (void)state;
    for (enum hf_event_kind kind = 0; hf_event_names[kind]; kind++) {
        struct hf_event event = {.kind = kind};
        struct hf_audit_row row;

        hf_audit_row_of(&event, NOON_MS, &row);
        assert_string_equal(hf_row_kind_names[row.kind], hf_event_names[kind]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_change_that_was_read_late_proves_only_its_bounds),
        cmocka_unit_test(a_widened_change_allows_for_the_error_on_both_sides),
        cmocka_unit_test(extreme_times_do_not_wrap_around),
        cmocka_unit_test(the_time_of_rows_follows_a_drift_but_not_a_step),
        cmocka_unit_test(each_event_becomes_a_row_of_the_same_name),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
