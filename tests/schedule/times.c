/* SPDX-License-Identifier: Apache-2.0 */
/*
 * For each input line "SECONDS SCHEDULE", prints the next 50 scheduled times in
 * the zone of TZ, in seconds since 1970. Like a host, it reads the zone again
 * as time passes, and sends it through its text form.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/period.h"
#include "client/job/cron.h"

#define YEAR_MS (365 * HF_PERIOD_DAY)
enum { COUNT = 50, YEARS = 1900 };

static const struct hf_zone *zone_of(int64_t year)
{
    static struct hf_zone zones[YEARS];
    char text[HF_ZONE_TEXT_SIZE];

    if (!zones[year].count) {
        hf_zone_read(year * YEAR_MS, &zones[year]);
        hf_zone_print(&zones[year], text);
        if (!hf_zone_parse(text, &zones[year]))
            abort();
    }
    return &zones[year];
}

static void print_times(const char *schedule, int64_t at_ms)
{
    for (int count = 0; count < COUNT && at_ms < (YEARS - 2) * YEAR_MS;) {
        int64_t year = at_ms / YEAR_MS;
        int64_t next_ms = hf_schedule_next(schedule, zone_of(year), at_ms);

        if (next_ms == HF_SCHEDULE_NEVER)
            break;
        at_ms = (year + 1) * YEAR_MS;
        if (next_ms <= at_ms) {
            printf(" %lld", (long long)(next_ms / 1000));
            at_ms = next_ms;
            count++;
        }
    }
    printf("\n");
}

int main(void)
{
    char line[512], *schedule;

    while (fgets(line, sizeof(line), stdin)) {
        int64_t seconds = strtoll(line, &schedule, 10);

        schedule[strcspn(schedule, "\n")] = '\0';
        print_times(schedule + 1, seconds * 1000);
    }
    return 0;
}
