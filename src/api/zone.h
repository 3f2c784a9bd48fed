/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A time zone as a short list of offsets from UTC. A host sends its zone in
 * this form, so that the service needs no time zone files. The functions are
 * pure.
 */
#ifndef HF_API_ZONE_H
#define HF_API_ZONE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { HF_ZONE_SPANS_MAX = 10, HF_ZONE_TEXT_SIZE = 20 * HF_ZONE_SPANS_MAX };

/* All times and offsets in it are in minutes. */
struct hf_zone {
    /* In the order of time. The first begins at 0, and the last never ends. */
    struct hf_zone_span {
        int64_t start;  /* since 1970 */
        int64_t offset; /* local time minus UTC; less than a day either way */
    } spans[HF_ZONE_SPANS_MAX];
    size_t count; /* at least 1 */
};

/* Parse pairs of a start and an offset with its sign, separated by blanks, as
 * in "0+60 30103260+120". Returns false if the text is no valid zone. */
bool hf_zone_parse(const char *text, struct hf_zone *zone);

/* Print a valid zone as hf_zone_parse reads it. */
void hf_zone_print(const struct hf_zone *zone, char to[HF_ZONE_TEXT_SIZE]);

/* Return the span that contains `at_ms`, in ms since 1970. */
const struct hf_zone_span *hf_zone_span_at(const struct hf_zone *zone,
                                           int64_t at_ms);

/* Return when the period (api/period.h) that contains `at_ms` ends in this
 * zone. Both times are in ms since 1970. */
int64_t hf_zone_period_end(const struct hf_zone *zone, int64_t period_ms,
                           int64_t at_ms);

#endif
