/* SPDX-License-Identifier: Apache-2.0 */
/* Cuts runs into the holds, waits and gaps of a window; see spans.h. */
#include "audit/spans.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/array.h"

static enum hf_err open_history(struct hf_spans *spans, struct hf_error *error)
{
    return spans->history ? HF_ERR_OK
                          : hf_history_open(HF_HISTORY_TEMPORARY, NULL, false,
                                            &spans->history, error);
}

enum hf_err hf_spans_add(struct hf_spans *spans, const struct hf_audit_row *row,
                         struct hf_error *error)
{
    int64_t reached_ms = hf_coverage_add(&spans->coverage, row);
    struct hf_audit_row bounded;

    if (strcmp(row->change, "checkpoint") == 0)
        return HF_ERR_OK;
    if (open_history(spans, error))
        return error->code;
    bounded = *row;
    if (!row->key[0] && !row->earliest_ms)
        bounded.earliest_ms = reached_ms;
    return hf_history_append(spans->history, &bounded, 1, error);
}

enum hf_err hf_spans_add_run(struct hf_spans *spans, const struct hf_run *run,
                             struct hf_error *error)
{
    hf_coverage_add_run(&spans->coverage, run);
    if (open_history(spans, error))
        return error->code;
    return hf_history_copy_run(spans->history, run, error);
}

static void add_span(struct hf_spans *spans, const struct hf_audit_span *span)
{
    struct hf_span_list *to = &spans->found;

    if (span->since_ms > spans->window.last_ms ||
        span->until_ms < spans->window.first_ms)
        return;
    if (to->count == HF_SPANS_MAX)
        spans->failed = HF_ERR_USAGE;
    else if (!HF_ARRAY_RESERVE(to->list, to->count, to->capacity))
        spans->failed = HF_ERR_NOMEM;
    else
        to->list[to->count++] = *span;
}

static void add_gap_span(void *spans, const char *why, int64_t since_ms,
                         int64_t until_ms)
{
    struct hf_audit_span gap = {
        .kind = HF_SPAN_GAP, .since_ms = since_ms, .until_ms = until_ms};

    snprintf(gap.end, sizeof(gap.end), "%s", why);
    add_span(spans, &gap);
}

/*
 * Add gaps for the times at which a hold may have existed outside of its span:
 * before a grant whose exact time is not known, and around a hold that seems to
 * have ended before it began, because a clock has jumped.
 */
static void add_uncertain_times(struct hf_spans *spans,
                                const struct hf_run *run)
{
    const struct hf_run_stamp *granted = &run->steps[HF_RUN_GRANTED];
    int64_t ended_ms = run->steps[HF_RUN_ENDED].time_ms;
    int64_t ran_ms = MAX(run->result.ran_ms, 0);

    if (granted->earliest_ms)
        add_gap_span(spans, "begin", granted->earliest_ms, granted->time_ms);
    if (run->is_end_reported &&
        hf_sum_ns(ended_ms, HF_AUDIT_SKEW_MS) < run->who.since_wall_ms)
        add_gap_span(spans, "clock", hf_sum_ns(ended_ms, -ran_ms),
                     hf_sum_ns(run->who.since_wall_ms, ran_ms));
}

static void add_wait_span(struct hf_spans *spans,
                          const struct hf_audit_span *hold)
{
    struct hf_audit_span wait = {.kind = HF_SPAN_WAIT,
                                 .since_ms = hold->queued_ms,
                                 .end = "granted",
                                 .who = hold->who};

    wait.until_ms = wait.sure_ms = MAX(hold->since_ms, wait.since_ms);
    memcpy(wait.key, hold->key, sizeof(wait.key));
    add_span(spans, &wait);
}

/*
 * A run without a recorded end certainly lasted only until the last row of its
 * store. If its key was later seen in another store, it had ended by then.
 */
static void bound_open_run(const struct hf_spans *spans,
                           const struct hf_run *run, struct hf_audit_span *span)
{
    int64_t moved_ms =
        hf_coverage_limit(&spans->coverage, run->lineage, &span->sure_ms);

    span->sure_ms = MAX(span->sure_ms, span->since_ms);
    if (moved_ms == INT64_MAX || span->sure_ms >= moved_ms)
        return;
    span->until_ms = moved_ms;
    snprintf(span->end, sizeof(span->end), "unknown");
}

static void add_spans_of_run(void *context, const struct hf_run *run)
{
    struct hf_spans *spans = context;
    struct hf_audit_span span = {.kind = HF_SPAN_WAIT,
                                 .since_ms = run->who.since_wall_ms,
                                 .until_ms = run->until_ms,
                                 .sure_ms = run->sure_ms,
                                 .epoch = run->steps[HF_RUN_ENDED].epoch,
                                 .revision = run->steps[HF_RUN_ENDED].revision,
                                 .token = run->token,
                                 .who = run->who,
                                 .force = run->force,
                                 .result = run->result};

    memcpy(span.key, run->key, sizeof(span.key));
    memcpy(span.end, run->ended_by, sizeof(span.end));
    if (!span.end[0])
        bound_open_run(spans, run, &span);
    span.is_bound = span.end[0] && span.sure_ms < span.until_ms;
    if (run->token || hf_run_is_anonymous(run)) {
        span.kind = HF_SPAN_HOLD;
        span.queued_ms = run->steps[HF_RUN_QUEUED].time_ms;
        spans->was_ever_held = true;
        add_uncertain_times(spans, run);
    } else if (strcmp(span.end, "not-started") == 0) {
        span.kind = HF_SPAN_NOT_STARTED;
    }
    if (span.queued_ms)
        add_wait_span(spans, &span);
    if (span.kind != HF_SPAN_NOT_STARTED || spans->wants_not_started)
        add_span(spans, &span);
}

static int by_key_and_start(const void *left, const void *right)
{
    const struct hf_audit_span *a = left;
    const struct hf_audit_span *b = right;
    int order = strcmp(a->key, b->key);

    if (order)
        return order;
    if (a->since_ms != b->since_ms)
        return a->since_ms < b->since_ms ? -1 : 1;
    return (a->token > b->token) - (a->token < b->token);
}

enum hf_err hf_spans_finish(struct hf_spans *spans, struct hf_error *error)
{
    hf_coverage_each_gap(&spans->coverage, add_gap_span, spans);
    if (spans->history &&
        hf_history_each_run(spans->history, add_spans_of_run, spans, error))
        return error->code;
    if (spans->failed == HF_ERR_USAGE)
        return hf_error_set(error, HF_ERR_USAGE,
                            "more than %d holds and waits; ask for fewer keys "
                            "or a shorter time",
                            HF_SPANS_MAX);
    if (spans->failed || spans->coverage.is_out_of_memory)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    if (spans->found.count)
        qsort(spans->found.list, spans->found.count, sizeof(*spans->found.list),
              by_key_and_start);
    return HF_ERR_OK;
}

void hf_spans_clear(struct hf_spans *spans)
{
    free(spans->found.list);
    hf_coverage_clear(&spans->coverage);
    hf_history_close(spans->history);
    memset(spans, 0, sizeof(*spans));
}
