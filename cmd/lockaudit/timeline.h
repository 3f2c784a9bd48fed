/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Computes the layout of a timeline, which timeline_text.h and timeline_svg.h
 * draw. A timeline shows spans and gaps.
 */
#ifndef LOCKAUDIT_TIMELINE_H
#define LOCKAUDIT_TIMELINE_H

#include "cli/phrase.h"
#include "cmd/lockaudit/question.h"

enum { LANES_MAX = 1000 }; /* a taller picture would be unreadable */
enum { LABEL_BYTES = 22 };

struct timeline {
    struct question question;
    int64_t from_ms;
    int64_t until_ms; /* greater than from_ms */
    /*
     * A lane is one line of the picture. It shows spans that have the same key,
     * host and program, and do not overlap. This array has the last span of
     * each lane.
     */
    const struct hf_audit_span *lanes[LANES_MAX];
    size_t lane_count;
    /* The lane of each span, by the span's index. Gaps have no lane. */
    uint16_t lane_of[HF_SPANS_MAX];
    struct timeline_label {
        int64_t ms;
        const char *text;
    } labels[HF_OPT_PAIRS_MAX];
    size_t label_count;
};

/* Return the position of a time on an axis, from 0 to `width`. */
int timeline_offset(const struct timeline *timeline, int64_t ms, int width);
/*
 * Iterate over the ticks of the axis. Ticks lie at round times, such as full
 * hours, and the distance between two ticks is at least the length of the axis
 * divided by `most`. Start with *ms set to 0. Each call moves *ms to the next
 * tick, and puts that tick's time or date into `label`, in at most 10
 * characters. Returns false when there are no more ticks.
 */
bool timeline_tick(const struct timeline *timeline, int most, int64_t *ms,
                   struct phrase *label);
/* Return the lane's key if this is the first lane of that key, else NULL. */
const char *timeline_heading(const struct timeline *timeline, size_t lane);
/* Return the host and program of a lane, in at most LABEL_BYTES bytes. */
struct phrase timeline_label(const struct timeline *timeline, size_t lane);
/* Whether the span is a hold that was ended by the expiry of its lease, by an
 * operator's force-release, or by the start of a new epoch (which ends all
 * holds, for example after a restore). */
bool timeline_is_lost(const struct hf_audit_span *span);

/*
 * Answer `lockaudit who` for the period that its options describe, and put the
 * timeline into audit->out as text, SVG or JSON. Errors: USAGE, NOMEM, and
 * those of question_run.
 */
enum hf_err timeline_draw(struct lockaudit *audit, struct hf_error *error);

#endif
