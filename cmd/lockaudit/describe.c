/* SPDX-License-Identifier: Apache-2.0 */
/* Describes holds, waits, and gaps in the history (together called spans) in
 * words; see words.h. */
#include "cmd/lockaudit/describe.h"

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

    if (span->end == HF_WHY_DAMAGED)
        return words_of("somebody whose row in the history is damaged");
    if (span->kind == HF_SPAN_HOLD && !span->token)
        return words_of("somebody whose grant is not in the history");
    return words_of("%s's %s (pid %" PRIu32 " on %s)",
                    hf_user_name_on(who->uid, who->host).text, who->program,
                    who->pid, hf_holder_where(who));
}

static const char *describe_end(enum hf_why end)
{
    static const struct {
        enum hf_why end;
        const char *text;
    } sentences[] = {
        {HF_WHY_NONE, "has not ended"},
        {HF_WHY_HANDED_ON, "handed on"},
        {HF_WHY_EXPIRED, "died or lost its lease"},
        {HF_WHY_TAKEN_BACK, "taken back, because its client had gone"},
        {HF_WHY_EPOCH, "ended by a new epoch"},
        {HF_WHY_UNKNOWN, "its end is not in the history"},
    };

    for (size_t i = 0; i < sizeof(sentences) / sizeof(*sentences); i++) {
        if (sentences[i].end == end)
            return sentences[i].text;
    }
    return hf_why_names[end];
}

struct phrase words_of_end(const struct hf_audit_span *span)
{
    const char *end = describe_end(span->end);

    if (span->force.approved_by[0])
        return words_of("forced by %s and %s: %s", span->force.asked_by,
                        span->force.approved_by, span->force.reason);
    if (span->kind == HF_SPAN_WAIT && span->end == HF_WHY_RELEASED)
        return words_of("gave up");
    if (span->result.ending)
        return words_of("%s, exit %" PRIu32, end, span->result.status);
    return words_of("%s", end);
}

struct phrase words_of_gap(const struct hf_audit_span *gap)
{
    static const char *const reasons[] = {
        [HF_GAP_MISSING] = NULL,
        [HF_GAP_CLOCK] = "a clock has jumped",
        [HF_GAP_BEGIN] = "a hold began",
        [HF_GAP_LATE] = "the arbiter could not check the times of the changes",
    };
    const char *reason = reasons[gap->gap];
    /* Times are printed in whole seconds. Round the end up, so that the printed
     * period contains the whole gap. */
    struct hf_local_time_text since = hf_local_time_print(gap->since_ms);
    struct hf_local_time_text until =
        hf_local_time_print(hf_add_saturated(gap->until_ms, 999));

    if (gap->gap == HF_GAP_OTHER_CLUSTER)
        return words_of("another cluster lacks the history of that time; if "
                        "the key has never moved, use --cluster");
    if (reason && !gap->since_ms)
        return words_of("%s before %s", reason, until.text);
    if (reason)
        return words_of("%s between %s and %s", reason, since.text, until.text);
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
