/* SPDX-License-Identifier: Apache-2.0 */
/* Describes holds, waits, and gaps in the history (together called spans) in
 * words; see words.h. */
#include "cmd/lockaudit/words.h"

#include <inttypes.h>
#include <string.h>

#include "base/escape.h"
#include "base/utc.h"
#include "cli/user.h"

struct phrase words_escape(struct phrase raw)
{
    struct phrase safe = {""};

    hf_escape_cut(safe.text, sizeof(safe.text), raw.text, strlen(raw.text));
    return safe;
}

struct phrase words_of_holder(const struct hf_audit_span *span)
{
    const struct hf_holder *who = &span->who;

    if (strcmp(span->end, "damaged") == 0)
        return words_of("somebody whose row in the history is damaged");
    if (span->kind == HF_SPAN_HOLD && !span->token)
        return words_of("somebody whose grant is not in the history");
    return words_of("%s's %s (pid %" PRIu32 " on %s)",
                    hf_user_name(who->uid).text, who->program, who->pid,
                    hf_holder_where(who));
}

struct phrase words_of_end(const struct hf_audit_span *span)
{
    static const char *const sentences[][2] = {
        {"", "has not ended"},
        {"handed-on", "handed on"},
        {"expired", "died or lost its lease"},
        {"taken-back", "taken back, because its client had gone"},
        {"epoch", "ended by a new epoch"},
        {"unknown", "its end is not in the history"},
    };
    const char *end = span->end;

    if (span->force.approved_by[0])
        return words_of("forced by %s and %s: %s", span->force.asked_by,
                        span->force.approved_by, span->force.reason);
    if (span->kind == HF_SPAN_WAIT && strcmp(end, "released") == 0)
        return words_of("gave up");
    for (size_t i = 0; i < sizeof(sentences) / sizeof(*sentences); i++) {
        if (strcmp(span->end, sentences[i][0]) == 0)
            end = sentences[i][1];
    }
    if (span->result.ending)
        return words_of("%s, exit %" PRIu32, end, span->result.status);
    return words_of("%s", end);
}

/* Describe the reason of a gap; audit/spans.h lists the reasons. */
static const char *describe_reason(const char *reason)
{
    if (strcmp(reason, "clock") == 0)
        return "a clock has jumped";
    if (strcmp(reason, "begin") == 0)
        return "a hold began";
    if (strcmp(reason, "late") == 0)
        return "the arbiter could not check the times of the changes";
    return "an older hold would not show";
}

struct phrase words_of_gap(const struct hf_audit_span *gap)
{
    /* Times are printed in whole seconds. Round the end up, so that the printed
     * period contains the whole gap. */
    struct hf_local_time_text since = hf_local_time_print(gap->since_ms);
    struct hf_local_time_text until =
        hf_local_time_print(hf_sum_ns(gap->until_ms, 999));

    if (gap->end[0] && !gap->since_ms)
        return words_of("%s before %s", describe_reason(gap->end), until.text);
    if (gap->end[0])
        return words_of("%s between %s and %s", describe_reason(gap->end),
                        since.text, until.text);
    if (!gap->since_ms && gap->until_ms == INT64_MAX)
        return words_of("the history is empty");
    if (!gap->since_ms)
        return words_of("the history reaches back only to %s", until.text);
    if (gap->until_ms == INT64_MAX)
        return words_of("the history has nothing about it after %s",
                        since.text);
    return words_of("the history has a gap between %s and %s", since.text,
                    until.text);
}
