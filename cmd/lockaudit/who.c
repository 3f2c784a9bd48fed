/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lockaudit who: tells who held a key at one moment, or that the history cannot
 * tell. A question about a period is passed on to timeline.c.
 */
#include <inttypes.h>
#include <string.h>

#include "audit/who.h"
#include "base/escape.h"
#include "cmd/lockaudit/describe.h"
#include "cmd/lockaudit/question.h"
#include "cmd/lockaudit/timeline.h"

/*
 * Return a reason why the answer "free" would be unreliable even without a
 * gap in the history, or NULL if there is none.
 */
static const char *reason_to_doubt(const struct lockaudit *audit,
                                   const struct question *question)
{
    if (question->source.hides)
        return "some keys with this prefix are reserved for others";
    if (audit->opts.operands[0][0] == '/' && !question->spans.was_ever_held)
        return "the key of a command may differ for other users and hosts; "
               "lockctl jobs lists the keys";
    return NULL;
}

static void add_span(const struct question *question,
                     enum hf_who_answer verdict,
                     const struct hf_audit_span *span, struct hf_buf *out)
{
    const char *verb = span->who.mode == HF_SHARED ? "shared by" : "held by";
    bool is_uncertain = verdict == HF_WHO_UNKNOWN ||
                        hf_who_is_uncertain(&question->spans, span);

    if (span->kind == HF_SPAN_WAIT)
        verb = "waiting:";
    (void)hf_buf_printf(out, "%s%s %s\n", is_uncertain ? "perhaps " : "", verb,
                        words_of_holder(span).text);
    if (strcmp(span->key, question->source.key) != 0)
        (void)hf_buf_printf(out, "  key    %s\n",
                            words_of("%s", span->key).text);
    if (span->token || span->kind == HF_SPAN_WAIT)
        (void)hf_buf_printf(out, "  since  %s\n",
                            hf_local_time_print(span->since_ms).text);
    if (span->end)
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

static void add_text(const struct question *question,
                     enum hf_who_answer verdict, struct hf_buf *out)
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
    if (verdict == HF_WHO_FREE)
        (void)hf_buf_printf(out, "no recorded holder%s\n",
                            spans->was_ever_held
                                ? ""
                                : "; no hold at another time was found either");
    for (size_t i = 0; i < spans->found.count; i++) {
        const struct hf_audit_span *span = &spans->found.list[i];

        if (span->kind != HF_SPAN_GAP)
            add_span(question, verdict, span, out);
        else
            (void)hf_buf_printf(out, "not known for certain: %s\n",
                                words_of_gap(span).text);
    }
    if (verdict == HF_WHO_UNKNOWN && question->source.skew_ms)
        (void)hf_buf_printf(out,
                            "not known for certain: the clocks of this machine "
                            "and the arbiter differ by %" PRId64 " s\n",
                            question->source.skew_ms / 1000);
    if (verdict == HF_WHO_UNKNOWN && question->source.stepped_ms)
        (void)hf_buf_printf(out,
                            "not known for certain: the arbiter's clock has "
                            "stepped by %" PRId64 " s since\n",
                            question->source.stepped_ms / 1000);
}

static void add_json(const struct question *question,
                     enum hf_who_answer verdict, struct hf_buf *out)
{
    static const char *const names[] = {[HF_WHO_HELD] = "held",
                                        [HF_WHO_FREE] = "free",
                                        [HF_WHO_UNKNOWN] = "unknown"};
    struct hf_json json;

    hf_json_begin_line(&json, out);
    hf_json_text(&json, "answer", names[verdict]);
    question_json(question, &json);
    (void)hf_json_end_line(&json);
}

static enum hf_err answer_for_moment(struct lockaudit *audit,
                                     struct hf_error *error)
{
    struct question question = {
        .source = {.is_now = !audit->at || strcmp(audit->at, "now") == 0,
                   .needs_certainty = true}};
    enum hf_err err = hf_time_range_parse(audit->now_ms, "--at",
                                          audit->at ? audit->at : "now",
                                          &question.spans.window, error);

    if (!audit->opts.operands[0][0])
        return hf_error_set(error, HF_ERR_USAGE, "the key is empty");
    if (!err)
        err = question_run(audit, &question, error);
    if (!err) {
        enum hf_who_answer verdict = hf_who_decide(&question.source);
        const char *doubt =
            verdict == HF_WHO_FREE ? reason_to_doubt(audit, &question) : NULL;

        if (doubt)
            verdict = HF_WHO_UNKNOWN;
        if (audit->is_json)
            add_json(&question, verdict, &audit->out);
        else
            add_text(&question, verdict, &audit->out);
        if (doubt && !audit->is_json)
            (void)hf_buf_printf(&audit->out, "not known for certain: %s\n",
                                doubt);
        audit->status = (int)verdict;
    }
    hf_spans_clear(&question.spans);
    return err;
}

enum hf_err lockaudit_who(struct lockaudit *audit, struct hf_error *error)
{
    bool is_period =
        audit->since || audit->until || audit->labels.count || audit->is_svg;

    if (is_period && audit->at)
        return hf_error_set(error, HF_ERR_USAGE,
                            "--at asks about one moment, so it cannot be used "
                            "with --since, --until, --label or --svg");
    if (is_period)
        return timeline_draw(audit, error);
    if (audit->opts.operand_count == 0)
        return hf_error_set(error, HF_ERR_USAGE,
                            "name a KEY, or use --since=TIME to draw all keys");
    return answer_for_moment(audit, error);
}
