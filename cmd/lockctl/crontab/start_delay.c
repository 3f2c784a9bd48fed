/* SPDX-License-Identifier: Apache-2.0 */
/* Finds how late a line may start; see start_delay.h. */
#include "cmd/lockctl/crontab/start_delay.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "api/period.h"
#include "base/duration.h"
#include "base/words.h"

enum { MINUTES_PER_DAY = 24 * 60, SLEEP_MOST = 1000000 };

/* ---- sleep --------------------------------------------------------------- */

static bool accept(char **text, const char *word)
{
    if (!hf_begins_with(*text, word))
        return false;
    *text += strlen(word);
    return true;
}

/* Returns the number at *text, and passes it; or a negative number. */
static int64_t take_number(char **text)
{
    long number = isdigit((unsigned char)**text) ? strtol(*text, text, 10) : -1;

    return MIN(number, SLEEP_MOST);
}

/* Reads N of RANDOM%N, and any +M or *M. From left to right, those give at
 * least as much as with any parentheses. */
static int64_t take_random_bound(char **text)
{
    int64_t bound = take_number(text);

    while (bound > 0 && (**text == '+' || **text == '*')) {
        bool is_sum = *(*text)++ == '+';
        int64_t other = take_number(text);

        if (other < 0)
            return -1;
        bound = MIN(is_sum ? bound + other : bound * other, SLEEP_MOST);
    }
    return bound - 1;
}

/* Reads the options -i LOW-HIGH and -n 1 of shuf(1). */
static int64_t take_shuffled_bound(char **text)
{
    int64_t bound = -1;

    (void)accept(text, "-n1");
    if (accept(text, "-i") && take_number(text) >= 0 && accept(text, "-"))
        bound = take_number(text);
    (void)accept(text, "-n1");
    return bound;
}

int64_t start_delay_of_sleep(const char *arguments, size_t size)
{
    char bare[64] = "", *rest = bare;
    struct hf_duration longest;
    size_t used = 0;
    int64_t bound;

    for (size_t i = 0; i < size && used + 1 < sizeof(bare); i++) {
        if (!strchr(" \t$(){}[]\"`\\", arguments[i]))
            bare[used++] = arguments[i];
    }
    if (accept(&rest, "RANDOM%") || accept(&rest, "exprRANDOM%"))
        bound = take_random_bound(&rest);
    else if (accept(&rest, "shuf"))
        bound = take_shuffled_bound(&rest);
    else
        bound = memchr(arguments, '$', size) ? -1 : take_number(&rest);
    if (bound < 0 ||
        hf_duration_parse(phrase_of("%lld%s", (long long)bound, rest).text,
                          &longest, NULL))
        return -1;
    return hf_duration_to_ms_up(longest);
}

/* ---- cronie -------------------------------------------------------------- */

/* Cronie delays by less than RANDOM_DELAY minutes, and ignores over a day. */
static int64_t random_delay_minutes(const char *value)
{
    long minutes = strtol(value, NULL, 10);

    return minutes > 0 && minutes <= MINUTES_PER_DAY ? minutes - 1 : 0;
}

/* ---- the line ------------------------------------------------------------ */

static bool reaches_next_time(const char *schedule, int64_t delay_ms)
{
    static const struct hf_zone utc = {.count = 1};
    int64_t at_ms = hf_schedule_next(schedule, &utc, 0);

    if (delay_ms >= HF_CRON_CATCH_UP_MS)
        return true;
    /* So short a gap lies within two days, which have no more times. */
    for (int i = 0;
         delay_ms >= HF_PERIOD_MINUTE && at_ms != HF_SCHEDULE_NEVER &&
         i < 2 * MINUTES_PER_DAY && at_ms < 800 * HF_PERIOD_DAY;
         i++) {
        int64_t next_ms = hf_schedule_next(schedule, &utc, at_ms);

        if (next_ms - at_ms <= delay_ms)
            return true;
        at_ms = next_ms;
    }
    return false;
}

struct line_start start_delay_of_line(const struct crontab_line *line,
                                      int64_t sleep_ms)
{
    struct crontab_times times = crontab_times_of(line);
    struct line_start start = {.jitter_ms = sleep_ms};
    int64_t minutes = times.spread_minutes;

    if (line->crontab->daemon.kind->obeys_random_delay)
        minutes += random_delay_minutes(line->settings.random_delay);
    memcpy(start.schedule, times.schedule, sizeof(start.schedule));
    start.jitter_ms += minutes * HF_PERIOD_MINUTE;
    start.may_be_too_late =
        start.schedule[0] && reaches_next_time(start.schedule, start.jitter_ms);
    return start;
}
