/* SPDX-License-Identifier: Apache-2.0 */
/* A timeline as timeline.c lays it out, and the two ways to draw it. */
#ifndef LOCKAUDIT_TIMELINE_H
#define LOCKAUDIT_TIMELINE_H

#include "cmd/lockaudit/lockaudit.h"

enum { LANES_MAX = 1000 }; /* nobody reads a taller picture */
enum { LABEL_BYTES = 22 };

struct timeline {
    struct question question;
    int64_t from_ms;
    int64_t until_ms; /* above from_ms */
    /* A lane has spans of one key and one kind of holder that do not overlap.
     * This is the last of them. */
    const struct hf_audit_span *lanes[LANES_MAX];
    size_t lane_count;
    uint16_t lane_of[HF_SPANS_MAX]; /* by the index of a span; not for gaps */
    struct timeline_mark {
        int64_t ms;
        const char *text;
    } marks[HF_OPT_PAIRS_MAX];
    size_t mark_count;
};

/* Where a time is on an axis: 0 to `width`. */
int timeline_offset(const struct timeline *timeline, int64_t ms, int width);
/* Move *ms, which starts as 0, to the next of at most `most` round times, and
 * name it in 10 characters at most. False: there is no more. */
bool timeline_tick(const struct timeline *timeline, int most, int64_t *ms,
                   struct phrase *label);
/* The key if the lane is its first, else NULL; and who is in the lane. */
const char *timeline_heading(const struct timeline *timeline, size_t lane);
struct phrase timeline_label(const struct timeline *timeline, size_t lane);
/* Did it end against the will of its holder? */
bool timeline_is_lost(const struct hf_audit_span *span);

void timeline_text(const struct timeline *timeline, struct hf_buf *out);
void timeline_svg(const struct timeline *timeline, struct hf_buf *out);

#endif
