/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses and formats points in time as people write them, in the local time
 * zone.
 */
#ifndef HF_CLI_TIME_RANGE_H
#define HF_CLI_TIME_RANGE_H

#include <stdint.h>

#include "base/err.h"

/* A range of milliseconds since 1970, including both ends. A written time
 * denotes a range as long as its last unit: "02:13" is a whole minute. */
struct hf_time_range {
    int64_t first_ms;
    int64_t last_ms;
};

/*
 * Parses a time in the past: "now", "90m", "90m ago", "@SECONDS", or a day, a
 * time of day, or both. A day is "today", "yesterday" or YYYY-MM-DD. A time of
 * day is HH:MM[:SS[.FRACTION]], optionally followed by "Z", "UTC" or an offset;
 * without a day it means its most recent occurrence. The range is cut off at
 * `now_ms`.
 *
 * Errors: USAGE, with a message that begins with `option`. A time in the future
 * is an error too, and so is a local time that was skipped or occurred twice
 * because of daylight saving time.
 */
enum hf_err hf_time_range_parse(int64_t now_ms, const char *option,
                                const char *text, struct hf_time_range *range,
                                struct hf_error *error);

/*
 * Parses a time in the future into *ms. The forms are those of
 * hf_time_range_parse, "in 90m", and the day "tomorrow". A duration lies after
 * `now_ms`, a day alone means its beginning, and a time alone its next
 * occurrence. The result may lie in the past; that is not checked here. Errors:
 * USAGE.
 */
enum hf_err hf_time_parse_future(const char *text, int64_t now_ms, int64_t *ms,
                                 struct hf_error *error);

struct hf_local_time_text {
    char text[48];
};

/* Formats milliseconds since 1970 as local time, such as "2026-06-01 02:13:00
 * +0200". hf_time_range_parse accepts that format. */
struct hf_local_time_text hf_local_time_print(int64_t ms);

#endif
