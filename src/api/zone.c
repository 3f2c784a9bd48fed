/* SPDX-License-Identifier: Apache-2.0 */
/* Time zones as lists of offsets; see api/zone.h. */
#include "api/zone.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "api/period.h"
#include "base/utc.h"

enum { DIGITS_MAX = 9, MINUTES_PER_DAY = 24 * 60 };

static bool read_number(const char **text, int64_t *number)
{
    size_t digits = strspn(*text, "0123456789");

    if (!digits || digits > DIGITS_MAX)
        return false;
    *number = (int64_t)strtoul(*text, NULL, 10);
    *text += digits;
    return true;
}

static bool read_span(const char **text, struct hf_zone_span *span)
{
    char sign;

    if (!read_number(text, &span->start))
        return false;
    sign = *(*text)++;
    if ((sign != '+' && sign != '-') || !read_number(text, &span->offset) ||
        span->offset >= MINUTES_PER_DAY)
        return false;
    if (sign == '-')
        span->offset = -span->offset;
    return true;
}

bool hf_zone_parse(const char *text, struct hf_zone *zone)
{
    for (zone->count = 0; zone->count < HF_ZONE_SPANS_MAX; text++) {
        struct hf_zone_span *span = &zone->spans[zone->count];

        if (!read_span(&text, span) ||
            (zone->count ? span->start <= span[-1].start : span->start != 0))
            return false;
        zone->count++;
        if (*text != ' ')
            return !*text;
    }
    return false;
}

void hf_zone_print(const struct hf_zone *zone, char to[HF_ZONE_TEXT_SIZE])
{
    size_t used = 0;

    for (size_t i = 0; i < zone->count; i++)
        used += (size_t)snprintf(to + used, HF_ZONE_TEXT_SIZE - used,
                                 "%s%" PRId64 "%+" PRId64, i ? " " : "",
                                 zone->spans[i].start, zone->spans[i].offset);
}

const struct hf_zone_span *hf_zone_span_at(const struct hf_zone *zone,
                                           int64_t at_ms)
{
    size_t i = zone->count - 1;

    while (i > 0 && zone->spans[i].start * HF_PERIOD_MINUTE > at_ms)
        i--;
    return &zone->spans[i];
}

/* Like hf_zone_period_end, but both times are local. */
static int64_t local_period_end(int64_t period_ms, int64_t local_ms)
{
    int64_t day = local_ms / HF_PERIOD_DAY + 1;

    if (period_ms < HF_PERIOD_WEEK)
        return (local_ms / period_ms + 1) * period_ms;
    /* Day 4 was a Monday. */
    while (period_ms == HF_PERIOD_WEEK ? day % 7 != 4
                                       : hf_civil_date_of(day).day != 1)
        day++;
    return day * HF_PERIOD_DAY;
}

int64_t hf_zone_period_end(const struct hf_zone *zone, int64_t period_ms,
                           int64_t at_ms)
{
    const struct hf_zone_span *span = hf_zone_span_at(zone, at_ms);
    int64_t local_ms =
        local_period_end(period_ms, at_ms + span->offset * HF_PERIOD_MINUTE);
    int64_t end_ms = local_ms - span->offset * HF_PERIOD_MINUTE;
    const struct hf_zone_span *later = hf_zone_span_at(zone, end_ms);

    /* A repeated hour has short periods of its own. */
    if (period_ms <= HF_PERIOD_HOUR)
        return end_ms;
    return MAX(local_ms - later->offset * HF_PERIOD_MINUTE,
               later->start * HF_PERIOD_MINUTE);
}
