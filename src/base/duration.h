/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Durations as people write them, in a syntax similar to that of timeout(1):
 * 90, 500ms, 1.5s, 1h30m, 2h, 1d. Command-line options, configuration files and
 * messages share this syntax.
 */
#ifndef HF_BASE_DURATION_H
#define HF_BASE_DURATION_H

#include "base/err.h"
#include "base/time.h"

/*
 * Parse `text`: a number of seconds, or numbers with units (d, h, m, s, ms)
 * from the largest to the smallest. Numbers are decimal and may have a
 * fraction, but no sign and no exponent. Fractions of a nanosecond are rounded
 * up, so that a very short wait is never rounded to zero. The result is finite
 * and not negative; the caller handles the word "forever". Error: USAGE, with a
 * sentence that begins with the text in quotes; *duration is not changed.
 */
enum hf_err hf_duration_parse(const char *text, struct hf_duration *duration,
                              struct hf_error *error);

/* A printed duration. The longest is "-106751d23h47m16.854775807s". */
struct hf_duration_text {
    char text[32];
};

/*
 * Print a duration exactly, with the largest units that fit, in the syntax of
 * hf_duration_parse: "1h30m", "1.5s", "500ms", "0s". HF_DURATION_FOREVER is
 * printed as "forever". Negative durations begin with '-'.
 */
struct hf_duration_text hf_duration_print(struct hf_duration duration);

/* Print an age of `ms` milliseconds roughly, with at most two units: "5s",
 * "3m07s", "2h05m", "4d01h". */
struct hf_duration_text hf_age_print(int64_t ms);

#endif
