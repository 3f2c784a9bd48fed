/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prints wall clock times in RFC 3339 format, always in UTC, so that the
 * messages of two hosts can be compared. Reads no time zone files.
 */
#ifndef HF_BASE_UTC_H
#define HF_BASE_UTC_H

#include "base/time.h"

struct hf_civil_date {
    int64_t year;
    int month; /* 1 to 12 */
    int day;   /* 1 to 31 */
};

/* Return the Gregorian date that is `days` after 1970-01-01. */
struct hf_civil_date hf_civil_date_of(int64_t days);

struct hf_utc_text {
    char text[32];
};

/*
 * Print a time like "2026-06-01T12:00:00Z". `digits` (0 to 9) is the number of
 * decimal places, which are truncated, not rounded: 3 gives
 * "2026-06-01T12:00:00.250Z".
 */
struct hf_utc_text hf_utc_print(struct hf_wall wall, unsigned int digits);

/* Like hf_utc_print, for a time in milliseconds since 1970. */
struct hf_utc_text hf_utc_print_ms(int64_t wall_ms, unsigned int digits);

#endif
