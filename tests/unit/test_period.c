/* SPDX-License-Identifier: Apache-2.0 */
/* Tests where periods begin (client/job/period.h). */
#include <stdlib.h>
#include <time.h>

#include "client/job/period.h"
#include "tests/lib/cmocka_all.h"

#define BERLIN "CET-1CEST,M3.5.0,M10.5.0/3"
/* Skips 00:00 to 01:00 in spring, and repeats that hour in autumn. */
#define HAVANA "CST5CDT,M3.2.0/0,M11.1.0/1"
/* Changes its clocks by half an hour. */
#define LORD_HOWE "<+1030>-10:30<+11>-11,M10.1.0,M4.1.0"
#define KATHMANDU "<+0545>-5:45"

static int64_t ms_of(const char *text)
{
    struct tm date = {0};
    int64_t offset;

    assert_non_null(strptime(text, "%Y-%m-%d %H:%M %z", &date));
    offset = date.tm_gmtoff;
    return 1000 * (timegm(&date) - offset);
}

static int64_t period_of(const char *text)
{
    struct hf_error error;
    int64_t period_ms;

    assert_int_equal(hf_period_parse(text, &period_ms, &error), HF_ERR_OK);
    assert_string_equal(hf_period_print(period_ms).text, text);
    return period_ms;
}

static void periods_begin_by_local_time(void **state)
{
    static const struct {
        const char *zone, *period, *at, *start;
    } rows[] = {
        {BERLIN, "15m", "2027-01-01 00:14 +0100", "2027-01-01 00:00 +0100"},
        {BERLIN, "week", "2027-01-03 23:59 +0100", "2026-12-28 00:00 +0100"},
        {BERLIN, "week", "2027-01-04 00:00 +0100", "2027-01-04 00:00 +0100"},
        {BERLIN, "month", "2028-02-29 23:59 +0100", "2028-02-01 00:00 +0100"},
        {BERLIN, "month", "2028-03-01 00:00 +0100", "2028-03-01 00:00 +0100"},
        {BERLIN, "month", "2027-10-31 23:59 +0100", "2027-10-01 00:00 +0200"},
        {BERLIN, "day", "2027-03-28 23:59 +0200", "2027-03-28 00:00 +0100"},
        {BERLIN, "2h", "2027-03-28 03:30 +0200", "2027-03-28 03:00 +0200"},
        {BERLIN, "hour", "2027-10-31 02:30 +0200", "2027-10-31 02:00 +0200"},
        {BERLIN, "hour", "2027-10-31 02:30 +0100", "2027-10-31 02:00 +0100"},
        {BERLIN, "2h", "2027-10-31 02:30 +0100", "2027-10-31 02:00 +0200"},
        {HAVANA, "day", "2027-03-14 12:00 -0400", "2027-03-14 01:00 -0400"},
        {HAVANA, "day", "2027-11-07 00:30 -0500", "2027-11-07 00:00 -0400"},
        {LORD_HOWE, "hour", "2027-10-03 02:45 +1100", "2027-10-03 02:30 +1100"},
        {KATHMANDU, "hour", "2027-06-01 09:59 +0545", "2027-06-01 09:00 +0545"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        setenv("TZ", rows[i].zone, 1);
        if (hf_period_start(period_of(rows[i].period), ms_of(rows[i].at)) !=
            ms_of(rows[i].start))
            fail_msg("the %s of %s does not begin at %s", rows[i].period,
                     rows[i].at, rows[i].start);
    }
}

/* The service refuses a period that does not contain its run. */
static void each_moment_of_a_year_lies_within_its_period(void **state)
{
    static const char *const zones[] = {BERLIN, HAVANA, LORD_HOWE};
    static const char *const periods[] = {"45m", "hour", "1h30m",
                                          "day", "week", "month"};
    const int64_t first = ms_of("2027-01-01 00:00 +0000");

    (void)state;
    for (size_t z = 0; z < sizeof(zones) / sizeof(zones[0]); z++) {
        setenv("TZ", zones[z], 1);
        for (size_t p = 0; p < sizeof(periods) / sizeof(periods[0]); p++) {
            int64_t period = period_of(periods[p]);

            for (int64_t at = first; at < first + 365 * HF_PERIOD_DAY;
                 at += 29 * HF_PERIOD_MINUTE) {
                int64_t start = hf_period_start(period, at);

                assert_in_range(at - start, 0,
                                hf_period_longest_ms(period) - 1);
                assert_int_equal(hf_period_start(period, start), start);
            }
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(periods_begin_by_local_time),
        cmocka_unit_test(each_moment_of_a_year_lies_within_its_period),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
