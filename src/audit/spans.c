/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Turns runs into the spans that overlap a time range; see spans.h.
 *
 * The time of a change is "unconfirmed" if the arbiter read the change so late
 * that its own clock gives only wide bounds for that time.
 */
#include "audit/spans.h"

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

    if (row->kind == HF_ROW_CHECKPOINT)
        return HF_ERR_OK;
    if (open_history(spans, error))
        return error->code;
    bounded = *row;
    if (!row->key[0] && !row->earliest_ms)
        bounded.earliest_ms = reached_ms;
    /*
     * The first changes in an arbiter's new audit trail have no lower bound for
     * their time. If the rows that were added before this one show that the
     * store's history is complete up to some time, use that time as the lower
     * bound.
     */
    if (row->earliest_ms == HF_AUDIT_UNBOUNDED_MS && reached_ms < row->seen_ms)
        bounded.earliest_ms = MAX(reached_ms, row->earliest_ms);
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

static void add_gap_span(void *spans, enum hf_gap_kind kind, int64_t since_ms,
                         int64_t until_ms)
{
    struct hf_audit_span gap = {.kind = HF_SPAN_GAP,
                                .gap = kind,
                                .since_ms = since_ms,
                                .until_ms = until_ms};

    add_span(spans, &gap);
}

void hf_spans_add_cluster_gap(struct hf_spans *spans, int64_t since_ms,
                              int64_t until_ms)
{
    add_gap_span(spans, HF_GAP_OTHER_CLUSTER, since_ms, until_ms);
}

static void finish_late_gap(struct hf_spans *spans)
{
    const struct hf_time_range *late = &spans->late;

    if (late->last_ms)
        add_gap_span(spans, HF_GAP_LATE,
                     late->first_ms == HF_AUDIT_UNBOUNDED_MS ? 0
                                                             : late->first_ms,
                     late->last_ms);
}

/*
 * Add a gap for a grant or an end whose time is unconfirmed. The gap reaches
 * from the earliest to the latest time at which that change can have happened.
 * All changes that an arbiter has read after one outage have nearly the same
 * bounds, so gaps that overlap are joined.
 */
static void add_late_gap(struct hf_spans *spans,
                         const struct hf_run_stamp *stamp)
{
    struct hf_time_range *late = &spans->late;

    if (stamp->earliest_ms <= late->last_ms &&
        stamp->seen_ms >= late->first_ms) {
        late->first_ms = MIN(late->first_ms, stamp->earliest_ms);
        late->last_ms = MAX(late->last_ms, stamp->seen_ms);
        return;
    }
    finish_late_gap(spans);
    *late = (struct hf_time_range){stamp->earliest_ms, stamp->seen_ms};
}

/*
 * Add gaps for the times at which a hold may have existed outside of its span:
 * before a grant whose exact time is not known, around a grant or an end whose
 * time is unconfirmed, and around a hold that seems to have ended before it
 * began, because a clock has jumped.
 */
static void add_uncertain_times(struct hf_spans *spans,
                                const struct hf_run *run)
{
    const struct hf_run_stamp *granted = &run->steps[HF_RUN_GRANTED];
    const struct hf_run_stamp *ended = &run->steps[HF_RUN_ENDED];
    int64_t ended_ms = ended->time_ms;
    int64_t ran_ms = MAX(run->result.ran_ms, 0);

    if (hf_run_is_unconfirmed(run, HF_RUN_GRANTED))
        add_late_gap(spans, granted);
    else if (granted->earliest_ms)
        add_gap_span(spans, HF_GAP_BEGIN, granted->earliest_ms,
                     granted->time_ms);
    if (hf_run_is_unconfirmed(run, HF_RUN_ENDED) && ended_ms != ended->seen_ms)
        add_late_gap(spans, ended);
    if (run->is_end_reported && !hf_run_is_unconfirmed(run, HF_RUN_GRANTED) &&
        !hf_run_is_unconfirmed(run, HF_RUN_ENDED) &&
        hf_add_saturated(ended_ms, HF_AUDIT_SKEW_MS) < run->who.since_wall_ms)
        add_gap_span(spans, HF_GAP_CLOCK, hf_add_saturated(ended_ms, -ran_ms),
                     hf_add_saturated(run->who.since_wall_ms, ran_ms));
}

static void add_wait_span(struct hf_spans *spans,
                          const struct hf_audit_span *hold, int64_t queued_ms)
{
    struct hf_audit_span wait = {.kind = HF_SPAN_WAIT,
                                 .since_ms = queued_ms,
                                 .end = HF_WHY_GRANTED,
                                 .who = hold->who};

    wait.until_ms = wait.sure_ms = MAX(hold->since_ms, wait.since_ms);
    memcpy(wait.key, hold->key, sizeof(wait.key));
    add_span(spans, &wait);
}

/*
 * Set the bounds for the end of a run that has no recorded end. The run
 * certainly lasted until the last row of its store. If a hold of any queried
 * key appears in a later store, the keys have moved to that store, so the run
 * had ended by then.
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
    span->end = HF_WHY_UNKNOWN;
}

/*
 * Return whether the recorded start of this hold may come from a wrong clock,
 * because its grant lies in a gap of the history. If so, set *gap to that gap.
 */
static bool is_start_in_doubt(const struct hf_spans *spans,
                              const struct hf_run *run,
                              struct hf_time_range *gap)
{
    struct hf_audit_position granted_at = hf_run_position(run, HF_RUN_GRANTED);

    /*
     * If the history has seen the grant, the start is in doubt only if the
     * other rows of that time have since been deleted as too old. One of the
     * deleted rows may have recorded a jump of the clock, which would have
     * shown that the start is wrong.
     */
    if (granted_at.epoch)
        return hf_coverage_gap_of(&spans->coverage, &granted_at, gap) &&
               gap->first_ms == 0;
    /*
     * The history has not seen the grant, so the start time comes from the
     * hold's record. On etcd, any arbiter may have written that record, using
     * its own clock.
     */
    granted_at.epoch = hf_token_epoch(run->token);
    granted_at.revision = hf_token_revision(run->token);
    return granted_at.epoch >= HF_FIRST_EPOCH_ETCD &&
           hf_coverage_gap_of(&spans->coverage, &granted_at, gap);
}

/*
 * Set the time by which a hold had certainly begun. If the recorded start is in
 * doubt, also move that start into the gap in which the grant lies.
 */
static void bound_start(const struct hf_spans *spans, const struct hf_run *run,
                        struct hf_audit_span *span)
{
    int64_t seen_ms = INT64_MIN;
    struct hf_time_range gap;

    if (hf_run_is_unconfirmed(run, HF_RUN_GRANTED))
        span->sure_since_ms = seen_ms = run->steps[HF_RUN_GRANTED].seen_ms;
    /* A wrong clock may also have dated the moment when the grant was seen. */
    if (is_start_in_doubt(spans, run, &gap)) {
        span->since_ms = MIN(MAX(span->since_ms, gap.first_ms), gap.last_ms);
        span->sure_since_ms = MAX(gap.last_ms, seen_ms);
    }
}

static void add_spans_of_run(void *context, const struct hf_run *run)
{
    const struct hf_run_stamp *ended = &run->steps[HF_RUN_ENDED];
    struct hf_spans *spans = context;
    struct hf_audit_span span = {.kind = HF_SPAN_WAIT,
                                 .since_ms = run->who.since_wall_ms,
                                 .until_ms = run->until_ms,
                                 .sure_ms = run->sure_ms,
                                 .sure_since_ms = run->who.since_wall_ms,
                                 .end = run->ended_by,
                                 .token = run->token,
                                 .who = run->who,
                                 .force = run->force,
                                 .result = run->result};

    memcpy(span.key, run->key, sizeof(span.key));
    if (!span.end)
        bound_open_run(spans, run, &span);
    span.is_bound = span.end && span.sure_ms < span.until_ms;
    /*
     * If the arbiter could not confirm when the run ended, end the span at the
     * recorded time anyway, because that time is nearly always right. For a
     * hold, add_uncertain_times adds a gap that covers the other times at which
     * the hold can have ended.
     */
    if (hf_run_is_unconfirmed(run, HF_RUN_ENDED) &&
        ended->time_ms != ended->seen_ms) {
        span.until_ms = MAX(ended->time_ms, span.since_ms);
        span.is_bound = false;
    }
    if (run->token || hf_run_is_anonymous(run)) {
        span.kind = HF_SPAN_HOLD;
        spans->was_ever_held = true;
        bound_start(spans, run, &span);
        add_uncertain_times(spans, run);
        if (run->steps[HF_RUN_QUEUED].time_ms)
            add_wait_span(spans, &span, run->steps[HF_RUN_QUEUED].time_ms);
    }
    if (span.kind == HF_SPAN_HOLD || span.end != HF_WHY_NOT_STARTED)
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
    finish_late_gap(spans);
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

size_t hf_spans_count(const struct hf_spans *spans, enum hf_span_kind kind)
{
    size_t count = 0;

    for (size_t i = 0; i < spans->found.count; i++)
        count += spans->found.list[i].kind == kind;
    return count;
}

void hf_spans_clear(struct hf_spans *spans)
{
    free(spans->found.list);
    hf_coverage_clear(&spans->coverage);
    hf_history_close(spans->history);
    memset(spans, 0, sizeof(*spans));
}
