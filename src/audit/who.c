/* SPDX-License-Identifier: Apache-2.0 */
#include "audit/who.h"

#include <string.h>

/* Gaps do not matter if one exclusive hold lasted for all of the time. */
static bool settles(const struct hf_source *source,
                    const struct hf_audit_span *hold)
{
    const struct hf_time_range *window = &source->spans->window;

    return hold->token && hold->who.mode == HF_EXCLUSIVE &&
           strcmp(hold->key, source->key) == 0 &&
           hold->since_ms <= window->first_ms &&
           hold->sure_ms >= window->last_ms;
}

bool hf_who_may_be_over(const struct hf_spans *spans,
                        const struct hf_audit_span *span)
{
    return span->sure_ms < spans->window.first_ms;
}

enum hf_verdict hf_who_verdict(const struct hf_source *source)
{
    const struct hf_spans *spans = source->spans;
    enum hf_verdict verdict = HF_VERDICT_FREE;
    bool is_widened = source->skew_ms || source->clock_error_ms;
    bool has_gap = false;
    bool has_jumped = false;

    /* Gaps come first. After a jump, only what is held now is certain. */
    for (size_t i = 0; i < spans->found.count; i++) {
        const struct hf_audit_span *span = &spans->found.list[i];

        has_jumped |= strcmp(span->end, "clock") == 0;
        if (settles(source, span) &&
            (!has_jumped || (source->is_now && !span->end[0])))
            return HF_VERDICT_HELD;
        if (span->kind != HF_SPAN_WAIT && !span->token)
            has_gap = true;
        else if (span->token && verdict != HF_VERDICT_HELD)
            verdict = hf_who_may_be_over(spans, span) || is_widened
                          ? HF_VERDICT_UNKNOWN
                          : HF_VERDICT_HELD;
    }
    return has_gap ? HF_VERDICT_UNKNOWN : verdict;
}
