/* SPDX-License-Identifier: Apache-2.0 */
/* lockaudit who KEY --at TIME: tells who held a key, or that it cannot tell. */
#include <inttypes.h>
#include <string.h>

#include "base/escape.h"
#include "cmd/lockaudit/lockaudit.h"

enum verdict { HELD, FREE, UNKNOWN }; /* also the exit status */

/* Gaps do not matter if one exclusive hold lasted for all of the time. */
static bool settles(const struct question *question,
                    const struct hf_audit_span *hold)
{
    return hold->token && hold->who.mode == HF_EXCLUSIVE &&
           strcmp(hold->key, question->source.key) == 0 &&
           hold->since_ms <= question->spans.window.first_ms &&
           hold->sure_ms >= question->spans.window.last_ms;
}

static bool may_be_over(const struct question *question,
                        const struct hf_audit_span *span)
{
    return span->sure_ms < question->spans.window.first_ms;
}

/* Why "nobody" would prove nothing, although there is no gap; or NULL. */
static const char *doubt_of(const struct lockaudit *audit,
                            const struct question *question)
{
    if (question->source.hides)
        return "some keys with this prefix are reserved for others";
    if (audit->opts.operands[0][0] == '/' && !question->spans.was_ever_held)
        return "the key of a command may differ for other users and hosts; "
               "lockctl jobs lists the keys";
    return NULL;
}

static enum verdict judge(const struct question *question)
{
    enum verdict verdict = FREE;
    bool has_gap = false;
    bool has_jumped = false;

    /* Gaps come first. After a jump, only what is held now is certain. */
    for (size_t i = 0; i < question->spans.found.count; i++) {
        const struct hf_audit_span *span = &question->spans.found.list[i];

        has_jumped |= strcmp(span->end, "clock") == 0;
        if (settles(question, span) &&
            (!has_jumped || (question->source.is_now && !span->end[0])))
            return HELD;
        if (span->kind != HF_SPAN_WAIT && !span->token)
            has_gap = true;
        else if (span->token && verdict != HELD)
            verdict = may_be_over(question, span) || question->source.skew_ms
                          ? UNKNOWN
                          : HELD;
    }
    return has_gap ? UNKNOWN : verdict;
}

static void add_span(const struct question *question,
                     const struct hf_audit_span *span, struct hf_buf *out)
{
    const char *verb = span->who.mode == HF_SHARED ? "shared by" : "held by";

    (void)hf_buf_printf(out, "%s%s %s\n",
                        may_be_over(question, span) ? "perhaps " : "",
                        span->kind == HF_SPAN_WAIT ? "waiting:" : verb,
                        words_of_holder(span).text);
    if (strcmp(span->key, question->source.key) != 0)
        (void)hf_buf_printf(out, "  key    %s\n",
                            words_of("%s", span->key).text);
    if (span->token || span->kind == HF_SPAN_WAIT)
        (void)hf_buf_printf(out, "  since  %s\n",
                            hf_local_time_print(span->since_ms).text);
    if (span->end[0])
        (void)hf_buf_printf(out, "  until  %s%s (%s)\n",
                            hf_local_time_print(span->until_ms).text,
                            span->is_bound ? " or earlier" : "",
                            words_of_end(span).text);
    else
        (void)hf_buf_printf(
            out, "  until  %s\n",
            span->sure_ms == INT64_MAX ? "now" : "the end of the history");
    if (span->token)
        (void)hf_buf_printf(out, "  token  %" PRIu64 "\n", span->token);
    if (span->who.note[0])
        (void)hf_buf_printf(out, "  note   %s\n",
                            words_of("%s", span->who.note).text);
}

static void add_text(const struct question *question, enum verdict verdict,
                     struct hf_buf *out)
{
    const struct hf_spans *spans = &question->spans;
    const char *key = question->source.key;
    struct hf_local_time_text first =
        hf_local_time_print(spans->window.first_ms);
    struct hf_local_time_text last = hf_local_time_print(spans->window.last_ms);

    (void)hf_escape_add(out, key, strlen(key));
    if (strcmp(first.text, last.text) == 0)
        (void)hf_buf_printf(out, " at %s\n", last.text);
    else
        (void)hf_buf_printf(out, " from %s to %s\n", first.text, last.text);
    if (verdict == FREE)
        (void)hf_buf_printf(out, "held by nobody%s\n",
                            spans->was_ever_held
                                ? ""
                                : "; no hold at another time was found either");
    for (size_t i = 0; i < spans->found.count; i++) {
        const struct hf_audit_span *span = &spans->found.list[i];

        if (span->kind != HF_SPAN_GAP)
            add_span(question, span, out);
        else if (verdict == UNKNOWN)
            (void)hf_buf_printf(out, "not known for certain: %s\n",
                                words_of_gap(span).text);
    }
    if (verdict == UNKNOWN && question->source.skew_ms)
        (void)hf_buf_printf(out,
                            "not known for certain: the clocks of this machine "
                            "and the arbiter differ by %" PRId64 " s\n",
                            question->source.skew_ms / 1000);
}

static void add_json(const struct question *question, enum verdict verdict,
                     struct hf_buf *out)
{
    static const char *const names[] = {
        [HELD] = "held", [FREE] = "free", [UNKNOWN] = "unknown"};
    struct hf_json json;

    hf_json_begin_line(&json, out);
    hf_json_text(&json, "answer", names[verdict]);
    question_json(question, &json);
    (void)hf_json_end_line(&json);
}

enum hf_err lockaudit_who(struct lockaudit *audit, struct hf_error *error)
{
    struct question question = {.source.is_now = !audit->at ||
                                                 strcmp(audit->at, "now") == 0};
    enum hf_err err = hf_time_range_parse(audit->now_ms, "--at",
                                          audit->at ? audit->at : "now",
                                          &question.spans.window, error);

    if (!audit->opts.operands[0][0])
        return hf_error_set(error, HF_ERR_USAGE, "the key is empty");
    if (!err)
        err = question_run(audit, &question, error);
    if (!err) {
        enum verdict verdict = judge(&question);
        const char *doubt = verdict == FREE ? doubt_of(audit, &question) : NULL;

        if (doubt)
            verdict = UNKNOWN;
        (audit->is_json ? add_json : add_text)(&question, verdict, &audit->out);
        if (doubt && !audit->is_json)
            (void)hf_buf_printf(&audit->out, "not known for certain: %s\n",
                                doubt);
        audit->status = (int)verdict;
    }
    hf_spans_clear(&question.spans);
    return err;
}
