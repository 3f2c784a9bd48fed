/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The periods in which a job runs once: a minute, an hour, a day, a week, a
 * month, or a whole number of seconds that divides a day. A period is named by
 * its nominal length in ms. Its real length differs for a month, and on a day
 * on which the clocks change. client/job/period.h finds where a period begins.
 */
#ifndef HF_API_PERIOD_H
#define HF_API_PERIOD_H

#include <stdbool.h>
#include <stdint.h>

#include "base/duration.h"
#include "base/err.h"

#define HF_PERIOD_MINUTE INT64_C(60000)
#define HF_PERIOD_HOUR (60 * HF_PERIOD_MINUTE)
#define HF_PERIOD_DAY (24 * HF_PERIOD_HOUR)
#define HF_PERIOD_WEEK (7 * HF_PERIOD_DAY)
#define HF_PERIOD_MONTH (31 * HF_PERIOD_DAY)
/* The setting "off", which overrides a default. A setting of 0 is not given. */
#define HF_PERIOD_OFF INT64_C(-1)

/* How far the wall clocks of a client and of the service may differ. */
#define HF_CLOCK_TOLERANCE_MS (5 * HF_PERIOD_MINUTE)

/* Return whether `period_ms` names a period. HF_PERIOD_OFF does not. */
bool hf_period_is_valid(int64_t period_ms);

/* Return an upper bound, in ms, for the real length of such a period. */
int64_t hf_period_longest_ms(int64_t period_ms);

/*
 * Parse "off", "minute", "hour", "day", "week", "month", or a duration such as
 * "15m". Error: USAGE, with a sentence that begins with the text in quotes.
 */
enum hf_err hf_period_parse(const char *text, int64_t *period_ms,
                            struct hf_error *error);

/* Print a period, or HF_PERIOD_OFF, as hf_period_parse reads it. */
struct hf_duration_text hf_period_print(int64_t period_ms);

#endif
