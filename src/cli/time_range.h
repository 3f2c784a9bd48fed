/* SPDX-License-Identifier: Apache-2.0 */
/* Points in time as people write and read them, in the local time zone. */
#ifndef HF_CLI_TIME_RANGE_H
#define HF_CLI_TIME_RANGE_H

#include <stdint.h>

#include "base/err.h"

/* Milliseconds since 1970, both included. "02:13" is a whole minute. */
struct hf_time_range {
    int64_t first_ms;
    int64_t last_ms;
};

/*
 * Read "now", "90m", "90m ago", "@SECONDS", or a day, a time of day, or both. A
 * day is "today", "yesterday" or YYYY-MM-DD. A time is HH:MM[:SS[.FRACTION]],
 * perhaps followed by "Z", "UTC" or an offset; without a day it is the last
 * such time. The range ends at now_ms at the latest. Error: USAGE, also for the
 * future, and for a local time that was skipped or came twice because the
 * clocks were changed. Its text begins with `option`.
 */
enum hf_err hf_time_range_parse(int64_t now_ms, const char *option,
                                const char *text, struct hf_time_range *range,
                                struct hf_error *error);

/* Read a duration from now, or a time as above; without a day it is the next
 * such time. Error: USAGE. */
enum hf_err hf_time_parse_future(const char *text, int64_t now_ms, int64_t *ms,
                                 struct hf_error *error);

struct hf_local_time_text {
    char text[48];
};

/* "2026-06-01 02:13:00 +0200", which hf_time_range_parse reads. */
struct hf_local_time_text hf_local_time_print(int64_t ms);

#endif
