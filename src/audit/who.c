/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides whether a key was held at some time; see who.h.
 *
 * The window is the time range in question. The input is a list of spans.
 */
#include "audit/who.h"

#include <string.h>

/*
 * Return whether this span is an exclusive hold of the key that certainly
 * lasted for the whole window. No other hold can then lie in the window.
 *
 * The hold must be certain for more than an instant (sure_since_ms < sure_ms).
 * If the two times are equal, the hold may not have existed at that time at
 * all, because `sure_since_ms` can be merely the time at which the arbiter read
 * the grant.
 */
static bool covers_window(const struct hf_source *source,
                          const struct hf_audit_span *hold)
{
    const struct hf_time_range *window = &source->spans->window;

    return hold->token && hold->who.mode == HF_EXCLUSIVE &&
           strcmp(hold->key, source->key) == 0 &&
           hold->sure_since_ms < hold->sure_ms &&
           hold->sure_since_ms <= window->first_ms &&
           hold->sure_ms >= window->last_ms;
}

bool hf_who_is_uncertain(const struct hf_spans *spans,
                         const struct hf_audit_span *span)
{
    return span->sure_ms < spans->window.first_ms ||
           span->sure_since_ms > spans->window.last_ms;
}

enum hf_who_answer hf_who_decide(const struct hf_source *source)
{
    const struct hf_spans *spans = source->spans;
    enum hf_who_answer verdict = HF_WHO_FREE;
    bool is_widened = source->skew_ms || source->stepped_ms;
    bool has_anonymous = false;

    if (hf_spans_count(spans, HF_SPAN_GAP))
        return HF_WHO_UNKNOWN;
    for (size_t i = 0; i < spans->found.count; i++) {
        const struct hf_audit_span *span = &spans->found.list[i];

        if (covers_window(source, span))
            return HF_WHO_HELD;
        if (span->kind != HF_SPAN_WAIT && !span->token)
            has_anonymous = true;
        else if (!span->token || verdict == HF_WHO_HELD)
            continue;
        else if (hf_who_is_uncertain(spans, span) || is_widened)
            verdict = HF_WHO_UNKNOWN;
        else
            verdict = HF_WHO_HELD;
    }
    return has_anonymous ? HF_WHO_UNKNOWN : verdict;
}
