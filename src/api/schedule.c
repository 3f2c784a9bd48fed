/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Evaluates the expressions of cron; see api/schedule.h. The static functions
 * count in minutes since 1970. A "local" time includes its offset from UTC.
 */
#include "api/schedule.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "api/period.h"
#include "base/fnv.h"
#include "base/utc.h"
#include "base/words.h"

enum field { MINUTE, HOUR, DAY, MONTH, WEEKDAY, FIELDS };

enum {
    MINUTES_PER_DAY = 24 * 60,
    /* 29 February falls on each weekday within 40 years. */
    SEARCH_DAYS = 40 * 366,
    /* Cron takes a larger change of the clocks for a correction. */
    CHANGE_MAX = HF_CRON_CATCH_UP_MS / HF_PERIOD_MINUTE
};

static const struct range {
    unsigned first;
    unsigned last;
    const char *names; /* three letters for each value, from the first on */
} ranges[FIELDS] = {
    [MINUTE] = {0, 59, ""},
    [HOUR] = {0, 23, ""},
    [DAY] = {1, 31, ""},
    [MONTH] = {1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
    [WEEKDAY] = {0, 7, "sunmontuewedthufrisat"},
};

struct expression {
    uint64_t values[FIELDS]; /* one bit for each value that matches */
    bool has_star[FIELDS];   /* The field begins with an asterisk. */
};

/* ---- parsing ------------------------------------------------------------- */

/* If *text begins with `word`, move it past that word. */
static bool accept(const char **text, const char *word)
{
    if (!hf_begins_with(*text, word))
        return false;
    *text += strlen(word);
    return true;
}

static bool read_value(const char **text, const struct range *range,
                       unsigned *value)
{
    size_t digits = strspn(*text, "0123456789");

    for (unsigned i = 0; range->names[3 * i]; i++) {
        if (strncasecmp(*text, &range->names[3 * i], 3) == 0) {
            *value = range->first + i;
            *text += 3;
            return true;
        }
    }
    if (!digits || digits > 6)
        return false;
    *value = (unsigned)strtoul(*text, NULL, 10);
    *text += digits;
    return *value >= range->first && *value <= range->last;
}

/* Read one item of a list: a value, or a range with an optional step. */
static bool read_item(const char **text, const struct range *range,
                      uint64_t *values)
{
    static const struct range steps = {1, 999999, ""};
    unsigned first = range->first, last = range->last, step = 1;
    bool is_range = accept(text, "*");

    if (!is_range) {
        if (!read_value(text, range, &first))
            return false;
        last = first;
        is_range = accept(text, "-");
        if (is_range && !read_value(text, range, &last))
            return false;
    }
    if (is_range && accept(text, "/") && !read_value(text, &steps, &step))
        return false;
    /* As in cron, a range such as 22-2 is valid, but matches nothing. */
    for (unsigned value = first; value <= last; value += step)
        *values |= UINT64_C(1) << value;
    return true;
}

static bool read_fields(const char **text, struct expression *to)
{
    memset(to, 0, sizeof(*to));
    for (int field = 0; field < FIELDS; field++) {
        if (field != MINUTE && !accept(text, " "))
            return false;
        to->has_star[field] = **text == '*';
        do {
            if (!read_item(text, &ranges[field], &to->values[field]))
                return false;
        } while (accept(text, ","));
    }
    /* Both 0 and 7 mean Sunday. */
    to->values[WEEKDAY] =
        (to->values[WEEKDAY] | to->values[WEEKDAY] >> 7) & 0x7f;
    return true;
}

static bool read_expression(const char **text, struct expression *to)
{
    static const char *const words[][2] = {
        {"@yearly", "0 0 1 1 *"},  {"@annually", "0 0 1 1 *"},
        {"@monthly", "0 0 1 * *"}, {"@weekly", "0 0 * * 0"},
        {"@daily", "0 0 * * *"},   {"@midnight", "0 0 * * *"},
        {"@hourly", "0 * * * *"},
    };

    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        const char *fields = words[i][1];

        if (accept(text, words[i][0]))
            return read_fields(&fields, to);
    }
    return read_fields(text, to);
}

/* ---- matching ------------------------------------------------------------ */

static bool has(const struct expression *expression, enum field field,
                int64_t value)
{
    return expression->values[field] >> value & 1;
}

/* Unless one of the two fields for days begins with an asterisk, it is enough
 * that either matches. */
static bool needs_both_days(const struct expression *expression)
{
    return expression->has_star[DAY] || expression->has_star[WEEKDAY];
}

/* Return the first minute of a day that matches, from `minute` on, or -1. */
static int64_t first_minute(const struct expression *expression, int64_t minute)
{
    while (minute < MINUTES_PER_DAY) {
        if (!has(expression, HOUR, minute / 60))
            minute += 60 - minute % 60;
        else if (!has(expression, MINUTE, minute % 60))
            minute++;
        else
            return minute;
    }
    return -1;
}

/* People disable a line with a date such as 31 February. Seeing that at once
 * saves the longest search. */
static bool can_match(const struct expression *expression)
{
    static const int lengths[] = {31, 29, 31, 30, 31, 30,
                                  31, 31, 30, 31, 30, 31};
    const uint64_t *values = expression->values;
    uint64_t days = 0;

    for (int month = 1; month <= 12; month++) {
        if (has(expression, MONTH, month))
            days |= values[DAY] & ((UINT64_C(2) << lengths[month - 1]) - 1);
    }
    if (!values[MINUTE] || !values[HOUR] || !values[MONTH])
        return false;
    return needs_both_days(expression) ? days && values[WEEKDAY]
                                       : days || values[WEEKDAY];
}

/* Return the first local time that matches, from `from` on. If there is none
 * before `end`, the result is `end` or later. */
static int64_t first_local_time(const struct expression *expression,
                                int64_t from, int64_t end)
{
    for (int64_t day = MAX(from, 0) / MINUTES_PER_DAY;
         day * MINUTES_PER_DAY < end; day++) {
        struct hf_civil_date date = hf_civil_date_of(day);
        bool has_day = has(expression, DAY, date.day);
        /* Day 0 was a Thursday. */
        bool has_weekday = has(expression, WEEKDAY, (day + 4) % 7);
        int64_t midnight = day * MINUTES_PER_DAY, minute = -1;

        if (!has(expression, MONTH, date.month))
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
static int64_t local_start(const struct expression *expression,
                           const struct hf_zone_span *span)
{
    bool is_fixed =
        !expression->has_star[MINUTE] && !expression->has_star[HOUR];

    if (is_fixed && span->start &&
        llabs(span->offset - span[-1].offset) < CHANGE_MAX)
        return span->start + span[-1].offset;
    return span->start + span->offset;
}

/* Return the first time from `from` on, or `end` if there is none before it. */
static int64_t first_time(const struct expression *expression,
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
    struct expression expression;
    uint64_t sum = 0;

    do {
        if (!read_expression(&schedule, &expression))
            return 0;
        sum += hf_fnv(HF_FNV_START + needs_both_days(&expression),
                      expression.values, sizeof(expression.values));
    } while (accept(&schedule, HF_SCHEDULE_SEPARATOR));
    return *schedule ? 0 : sum | 1;
}

int64_t hf_schedule_next(const char *schedule, const struct hf_zone *zone,
                         int64_t after_ms)
{
    int64_t from = after_ms / HF_PERIOD_MINUTE + 1;
    int64_t end = from + SEARCH_DAYS * MINUTES_PER_DAY, first = end;
    struct expression expression;

    do {
        if (!read_expression(&schedule, &expression))
            return HF_SCHEDULE_NEVER;
        if (can_match(&expression))
            first = first_time(&expression, zone, from, first);
    } while (accept(&schedule, HF_SCHEDULE_SEPARATOR));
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
