/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides whether a key was held at some time, for `lockaudit who`. A gap in
 * the history at that time makes the verdict "unknown". "Free" means only that
 * no holder is recorded.
 */
#ifndef HF_AUDIT_WHO_H
#define HF_AUDIT_WHO_H

#include "audit/source.h"

/* The values are also the exit statuses of `lockaudit who`. */
enum hf_who_answer { HF_WHO_HELD, HF_WHO_FREE, HF_WHO_UNKNOWN };

/*
 * Decide whether the key was held during source->window, the time range in
 * question. First call hf_source_read, with `spans` and `needs_certainty` set.
 */
enum hf_who_answer hf_who_decide(const struct hf_source *source);
/*
 * Return whether the span may lie wholly outside of the time range
 * spans->window: it may have ended before the window, or begun after it.
 */
bool hf_who_is_uncertain(const struct hf_spans *spans,
                         const struct hf_audit_span *span);

#endif
