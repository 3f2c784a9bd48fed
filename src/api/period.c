/* SPDX-License-Identifier: Apache-2.0 */
/* Parses, checks and prints periods; see api/period.h. */
#include "api/period.h"

#include <stdio.h>
#include <string.h>

/* No time zone changes its clocks by more than this for the summer. */
#define CLOCK_CHANGE_MAX_MS (3 * HF_PERIOD_HOUR)

static const struct {
    const char *name;
    int64_t ms;
} names[] = {
    {"off", HF_PERIOD_OFF},   {"minute", HF_PERIOD_MINUTE},
    {"hour", HF_PERIOD_HOUR}, {"day", HF_PERIOD_DAY},
    {"week", HF_PERIOD_WEEK}, {"month", HF_PERIOD_MONTH},
};
enum { NAMES = sizeof(names) / sizeof(names[0]) };

static bool divides_day(int64_t ms)
{
    return ms > 0 && ms % 1000 == 0 && HF_PERIOD_DAY % ms == 0;
}

bool hf_period_is_valid(int64_t period_ms)
{
    return divides_day(period_ms) || period_ms == HF_PERIOD_WEEK ||
           period_ms == HF_PERIOD_MONTH;
}

int64_t hf_period_longest_ms(int64_t period_ms)
{
    return period_ms <= HF_PERIOD_HOUR ? period_ms
                                       : period_ms + CLOCK_CHANGE_MAX_MS;
}

enum hf_err hf_period_parse(const char *text, int64_t *period_ms,
                            struct hf_error *error)
{
    struct hf_duration duration;

    for (size_t i = 0; i < NAMES; i++) {
        if (strcmp(text, names[i].name) == 0) {
            *period_ms = names[i].ms;
            return HF_ERR_OK;
        }
    }
    if (hf_duration_parse(text, &duration, error) ||
        !divides_day(hf_duration_to_ms_up(duration)))
        return hf_error_set(error, HF_ERR_USAGE,
                            "\"%.64s\" is not a period; use minute, hour, day, "
                            "week, month, a time that divides a day (such as "
                            "15m or 6h), or off",
                            text);
    *period_ms = hf_duration_to_ms_up(duration);
    return HF_ERR_OK;
}

struct hf_duration_text hf_period_print(int64_t period_ms)
{
    struct hf_duration_text printed =
        hf_duration_print(hf_duration_ms(period_ms));

    for (size_t i = 0; i < NAMES; i++) {
        if (period_ms == names[i].ms)
            snprintf(printed.text, sizeof(printed.text), "%s", names[i].name);
    }
    return printed;
}
