/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds where a period begins; see client/job/period.h. All times in this file
 * are in seconds. A "local" time is a time since 1970 plus its offset from UTC.
 * mktime(3) is not used, because C libraries differ in what it does with a
 * local time that was skipped or repeated.
 */
#include "client/job/period.h"

#include <sys/param.h>
#include <time.h>

enum { MINUTE = 60, DAY = 86400 };

static struct tm local_date(int64_t at)
{
    time_t seconds = (time_t)at;
    struct tm date = {.tm_mday = 1};

    (void)localtime_r(&seconds, &date);
    return date;
}

static int64_t offset_at(int64_t at)
{
    return local_date(at).tm_gmtoff;
}

static int64_t round_down(int64_t value, int64_t unit)
{
    return value - (value % unit + unit) % unit;
}

/* A period of up to an hour never reaches back over a change of the clocks. */
static int64_t start_of_short_period(int64_t length, int64_t at)
{
    int64_t offset = offset_at(at);
    int64_t start = round_down(at + offset, length) - offset;

    while (offset_at(start) != offset)
        start++;
    return start;
}

/* Return the first moment at which the local time is `local` or later. */
static int64_t first_moment(int64_t local)
{
    int64_t at = local - MAX(offset_at(local - DAY), offset_at(local + DAY));

    while (at + offset_at(at) < local)
        at += MINUTE;
    return at;
}

/* After the clocks were put back, the span that follows the local time may have
 * begun already. */
static int64_t start_of_long_span(int64_t length, int64_t at)
{
    int64_t local_start = round_down(at + offset_at(at), length);
    int64_t next = first_moment(local_start + length);

    return next <= at ? next : first_moment(local_start);
}

static int64_t start_of_long_period(int64_t period_ms, int64_t at)
{
    struct tm date = local_date(at);
    int64_t local = at + date.tm_gmtoff;
    int64_t days_back;

    if (period_ms == HF_PERIOD_MONTH)
        days_back = date.tm_mday - 1;
    else if (period_ms == HF_PERIOD_WEEK)
        days_back = (date.tm_wday + 6) % 7;
    else
        return start_of_long_span(period_ms / 1000, at);
    return first_moment(round_down(local, DAY) - days_back * DAY);
}

int64_t hf_period_start(int64_t period_ms, int64_t at_ms)
{
    /* A minute begins at the same moment in every time zone, so most cron lines
     * need not read the zone's file. */
    if (HF_PERIOD_MINUTE % period_ms == 0)
        return round_down(at_ms, period_ms);
    tzset();
    if (period_ms <= HF_PERIOD_HOUR)
        return 1000 * start_of_short_period(period_ms / 1000, at_ms / 1000);
    return 1000 * start_of_long_period(period_ms, at_ms / 1000);
}
