/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Evaluates the expressions of cron; see api/schedule.h. The static functions
 * count in minutes since 1970. A "local" time includes its offset from UTC.
 */
#include "api/schedule.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "api/expression.h"
#include "api/period.h"
#include "base/fnv.h"
#include "base/utc.h"
#include "base/words.h"

enum {
    MINUTES_PER_DAY = 24 * 60,
    /* 29 February falls on each weekday within 40 years. */
    SEARCH_DAYS = 40 * 366,
    /* Cron takes a larger change of the clocks for a correction. */
    CHANGE_MAX = HF_CRON_CATCH_UP_MS / HF_PERIOD_MINUTE
};

/* ---- matching ------------------------------------------------------------ */

static bool has(const struct hf_expression *expression,
                enum hf_time_field field, int64_t value)
{
    return expression->values[field] >> value & 1;
}

/* Unless one of the two fields for days begins with an asterisk, it is enough
 * that either matches. */
static bool needs_both_days(const struct hf_expression *expression)
{
    return expression->has_star[HF_TIME_DAY] ||
           expression->has_star[HF_TIME_WEEKDAY];
}

/* Return the first minute of a day that matches, from `minute` on, or -1. */
static int64_t first_minute(const struct hf_expression *expression,
                            int64_t minute)
{
    while (minute < MINUTES_PER_DAY) {
        if (!has(expression, HF_TIME_HOUR, minute / 60))
            minute += 60 - minute % 60;
        else if (!has(expression, HF_TIME_MINUTE, minute % 60))
            minute++;
        else
            return minute;
    }
    return -1;
}

/* People disable a line with a date such as 31 February. Seeing that at once
 * saves the longest search. */
static bool can_match(const struct hf_expression *expression)
{
    static const int lengths[] = {31, 29, 31, 30, 31, 30,
                                  31, 31, 30, 31, 30, 31};
    const uint64_t *values = expression->values;
    uint64_t days = 0;

    for (int month = 1; month <= 12; month++) {
        if (has(expression, HF_TIME_MONTH, month))
            days |=
                values[HF_TIME_DAY] & ((UINT64_C(2) << lengths[month - 1]) - 1);
    }
    if (!values[HF_TIME_MINUTE] || !values[HF_TIME_HOUR] ||
        !values[HF_TIME_MONTH])
        return false;
    return needs_both_days(expression) ? days && values[HF_TIME_WEEKDAY]
                                       : days || values[HF_TIME_WEEKDAY];
}

/* Return the first local time that matches, from `from` on. If there is none
 * before `end`, the result is `end` or later. */
static int64_t first_local_time(const struct hf_expression *expression,
                                int64_t from, int64_t end)
{
    for (int64_t day = MAX(from, 0) / MINUTES_PER_DAY;
         day * MINUTES_PER_DAY < end; day++) {
        struct hf_civil_date date = hf_civil_date_of(day);
        bool has_day = has(expression, HF_TIME_DAY, date.day);
        /* Day 0 was a Thursday. */
        bool has_weekday = has(expression, HF_TIME_WEEKDAY, (day + 4) % 7);
        int64_t midnight = day * MINUTES_PER_DAY, minute = -1;

        if (!has(expression, HF_TIME_MONTH, date.month))
            day += MAX(28 - date.day, 0);
        else if (needs_both_days(expression) ? has_day && has_weekday
                                             : has_day || has_weekday)
            minute = first_minute(expression, MAX(from - midnight, 0));
        if (minute >= 0)
            return midnight + minute;
    }
    return end;
}

/*
 * Return the local time at which cron goes on when `span` begins. A line with a
 * fixed time goes on from the old local time: so a skipped time is made up for,
 * and a repeated one does not count again. Other lines follow the clock.
 */
static int64_t local_start(const struct hf_expression *expression,
                           const struct hf_zone_span *span)
{
    bool is_fixed = !expression->has_star[HF_TIME_MINUTE] &&
                    !expression->has_star[HF_TIME_HOUR];

    if (is_fixed && span->start &&
        llabs(span->offset - span[-1].offset) < CHANGE_MAX)
        return span->start + span[-1].offset;
    return span->start + span->offset;
}

/* Return the first time from `from` on, or `end` if there is none before it. */
static int64_t first_time(const struct hf_expression *expression,
                          const struct hf_zone *zone, int64_t from, int64_t end)
{
    const struct hf_zone_span *last = &zone->spans[zone->count - 1];

    for (const struct hf_zone_span *span =
             hf_zone_span_at(zone, from * HF_PERIOD_MINUTE);
         span <= last && span->start < end; span++) {
        int64_t local_end =
            (span < last ? MIN(span[1].start, end) : end) + span->offset;
        int64_t local = local_start(expression, span);

        if (from > span->start)
            local = MAX(local, from + span->offset);
        local = first_local_time(expression, local, local_end);
        if (local < local_end)
            return MAX(local - span->offset, span->start);
    }
    return end;
}

/* ---- schedules ----------------------------------------------------------- */

uint64_t hf_schedule_digest(const char *schedule)
{
    struct hf_expression expression;
    uint64_t sum = 0;

    do {
        if (!hf_expression_read(&schedule, &expression))
            return 0;
        sum += hf_fnv(HF_FNV_START + needs_both_days(&expression),
                      expression.values, sizeof(expression.values));
    } while (hf_accept(&schedule, HF_SCHEDULE_SEPARATOR));
    return *schedule ? 0 : sum | 1;
}

int64_t hf_schedule_next(const char *schedule, const struct hf_zone *zone,
                         int64_t after_ms)
{
    int64_t from = after_ms / HF_PERIOD_MINUTE + 1;
    int64_t end = from + SEARCH_DAYS * MINUTES_PER_DAY, first = end;
    struct hf_expression expression;

    do {
        if (!hf_expression_read(&schedule, &expression))
            return HF_SCHEDULE_NEVER;
        if (can_match(&expression))
            first = first_time(&expression, zone, from, first);
    } while (hf_accept(&schedule, HF_SCHEDULE_SEPARATOR));
    return *schedule || first == end ? HF_SCHEDULE_NEVER
                                     : first * HF_PERIOD_MINUTE;
}

struct hf_schedule_times hf_schedule_around(const char *schedule,
                                            const struct hf_zone *zone,
                                            int64_t now_ms)
{
    struct hf_schedule_times times = {
        .next_ms =
            hf_schedule_next(schedule, zone, now_ms - HF_CRON_CATCH_UP_MS)};

    while (times.next_ms <= now_ms) {
        times.last_ms = times.next_ms;
        times.next_ms = hf_schedule_next(schedule, zone, times.last_ms);
    }
    return times;
}

static bool matches_each_day(const struct hf_expression *expression)
{
    bool has_all_days = expression->values[HF_TIME_DAY] == 0xfffffffe;
    bool has_all_weekdays = expression->values[HF_TIME_WEEKDAY] == 0x7f;

    return expression->values[HF_TIME_MONTH] == 0x1ffe &&
           (needs_both_days(expression) ? has_all_days && has_all_weekdays
                                        : has_all_days || has_all_weekdays);
}

bool hf_schedule_repeats_after(const char *schedule, int64_t minutes)
{
    uint64_t minutes_of_hour[24] = {0};
    struct hf_expression expression;

    do {
        if (!hf_expression_read(&schedule, &expression) ||
            !matches_each_day(&expression))
            return false;
        for (int hour = 0; hour < 24; hour++) {
            if (has(&expression, HF_TIME_HOUR, hour))
                minutes_of_hour[hour] |= expression.values[HF_TIME_MINUTE];
        }
    } while (hf_accept(&schedule, HF_SCHEDULE_SEPARATOR));
    for (int64_t at = 0; at < MINUTES_PER_DAY; at++) {
        int64_t later = (at + llabs(minutes)) % MINUTES_PER_DAY;

        if ((minutes_of_hour[at / 60] >> at % 60 & 1) !=
            (minutes_of_hour[later / 60] >> later % 60 & 1))
            return false;
    }
    return true;
}
