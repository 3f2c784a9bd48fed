/* SPDX-License-Identifier: Apache-2.0 */
#include "audit/spans.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool is(const struct hf_audit_row *row, const char *change)
{
    return strcmp(row->change, change) == 0;
}

static void append(struct hf_spans *spans, struct hf_span_list *to,
                   const struct hf_audit_span *span)
{
    if (to->count == HF_SPANS_MAX) {
        spans->failed = HF_ERR_USAGE;
        return;
    }
    if (to->count == to->capacity) {
        size_t capacity = to->capacity ? 2 * to->capacity : 16;
        struct hf_audit_span *list =
            realloc(to->list, capacity * sizeof(*list));

        if (!list) {
            spans->failed = HF_ERR_NOMEM;
            return;
        }
        to->list = list;
        to->capacity = capacity;
    }
    to->list[to->count++] = *span;
}

static void keep(struct hf_spans *spans, const struct hf_audit_span *span)
{
    if (span->since_ms <= spans->window.last_ms &&
        span->until_ms >= spans->window.first_ms)
        append(spans, &spans->found, span);
}

static void keep_gap(struct hf_spans *spans, int64_t since_ms, int64_t until_ms)
{
    struct hf_audit_span gap = {
        .kind = HF_SPAN_GAP, .since_ms = since_ms, .until_ms = until_ms};

    keep(spans, &gap);
}

static void drop(struct hf_spans *spans, struct hf_audit_span *open)
{
    memmove(open, &spans->open.list[--spans->open.count], sizeof(*open));
}

static struct hf_audit_span span_of(const struct hf_audit_row *row)
{
    struct hf_audit_span span = {.kind =
                                     row->token ? HF_SPAN_HOLD : HF_SPAN_WAIT,
                                 .since_ms = row->who.since_wall_ms,
                                 .until_ms = INT64_MAX,
                                 .token = row->token,
                                 .who = row->who};

    if (span.since_ms <= 0)
        span.since_ms = row->time_ms;
    memcpy(span.lineage, row->at.lineage, sizeof(span.lineage));
    memcpy(span.key, row->key, sizeof(span.key));
    return span;
}

static void set_end(struct hf_audit_span *span, const char *end, int64_t ms,
                    bool is_bound)
{
    /* The clock may have been set back meanwhile. */
    span->until_ms = ms > span->since_ms ? ms : span->since_ms;
    span->is_bound = is_bound;
    snprintf(span->end, sizeof(span->end), "%s", end);
}

static struct hf_audit_span *find(const struct hf_spans *spans,
                                  const struct hf_audit_row *row)
{
    for (size_t i = 0; i < spans->open.count; i++) {
        struct hf_audit_span *open = &spans->open.list[i];

        if (memcmp(open->who.grant, row->who.grant, HF_GRANT_ID_SIZE) == 0 &&
            strcmp(open->key, row->key) == 0)
            return open;
    }
    return NULL;
}

/* A hold whose end has no exact time stays open: the next grant may tell more.
 */
static void end(struct hf_spans *spans, const struct hf_audit_row *row)
{
    struct hf_audit_span *open = find(spans, row);
    struct hf_audit_span span = span_of(row);

    span.result = row->result;
    span.force = open && !row->force.approved_by[0] ? open->force : row->force;
    if (open)
        drop(spans, open);
    set_end(&span, row->cause, row->time_ms,
            strcmp(row->cause, "expired") == 0 || row->time_ms == row->seen_ms);
    if (row->token && row->who.mode == HF_SHARED)
        spans->share_ended = row->at.revision;
    if (span.token && span.is_bound && span.since_ms <= spans->window.last_ms &&
        span.until_ms >= spans->window.first_ms)
        append(spans, &spans->open, &span);
    else
        keep(spans, &span);
}

/* End the holds that cannot exist beside the new one. */
static void displace(struct hf_spans *spans, const struct hf_audit_row *row,
                     int64_t at_ms)
{
    bool needs_giver =
        is(row, "handed-over") && spans->share_ended != row->at.revision;

    for (size_t i = spans->open.count; i-- > 0;) {
        struct hf_audit_span *open = &spans->open.list[i];

        if (!open->token || strcmp(open->key, row->key) != 0)
            continue;
        if (open->who.mode == HF_SHARED && row->who.mode == HF_SHARED) {
            needs_giver = false;
            continue;
        }
        if (needs_giver && !open->end[0]) {
            set_end(open, "handed-on", at_ms, false);
            open->result = row->result;
            needs_giver = false;
        } else if (!open->end[0]) {
            set_end(open, "unknown", at_ms, true);
        } else if (at_ms < open->until_ms && at_ms >= open->since_ms) {
            open->until_ms = at_ms;
        }
        keep(spans, open);
        drop(spans, open);
    }
    /* It got the key in a gap, and handing over leaves no row about it. */
    if (needs_giver && row->who.mode == HF_EXCLUSIVE) {
        struct hf_audit_span giver = {.since_ms = spans->resumed_ms};

        memcpy(giver.key, row->key, sizeof(giver.key));
        set_end(&giver, "handed-on", at_ms, false);
        keep(spans, &giver);
    }
}

static void begin(struct hf_spans *spans, const struct hf_audit_row *row)
{
    struct hf_audit_span *open = find(spans, row);
    struct hf_audit_span span = span_of(row);

    if (open && open->kind != span.kind) {
        set_end(open, "granted", span.since_ms, false);
        keep(spans, open);
    }
    if (open) {
        span.force = open->force;
        drop(spans, open);
    }
    if (row->token)
        displace(spans, row, span.since_ms);
    append(spans, &spans->open, &span);
}

/* What is open ends here, unless a later row shows that it went on. */
static void interrupt(struct hf_spans *spans, const struct hf_audit_row *row,
                      int64_t before_ms)
{
    bool is_gap = !is(row, "epoch");

    for (size_t i = 0; i < spans->open.count; i++) {
        struct hf_audit_span *open = &spans->open.list[i];

        if (!open->end[0] && strcmp(open->lineage, row->at.lineage) == 0)
            set_end(open, is_gap ? "unknown" : "epoch", row->time_ms, true);
    }
    if (!is_gap)
        return;
    keep_gap(spans, before_ms <= row->time_ms ? before_ms : 0, row->time_ms);
    spans->resumed_ms = row->time_ms;
    spans->has_hold = false;
}

void hf_spans_add(struct hf_spans *spans, const struct hf_audit_row *row,
                  int64_t before_ms)
{
    spans->has_hold |= row->token != 0;
    spans->was_ever_held |= spans->has_hold;
    if (is(row, "watching") || is(row, "missed") || is(row, "epoch")) {
        interrupt(spans, row, before_ms);
    } else if (is(row, "granted") || is(row, "handed-over") ||
               is(row, "queued") || is(row, "held")) {
        begin(spans, row);
    } else if (is(row, "revoked")) {
        struct hf_audit_span *open = find(spans, row);

        if (open)
            open->force = row->force;
    } else if (row->cause[0]) {
        end(spans, row);
    }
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

enum hf_err hf_spans_finish(struct hf_spans *spans, int64_t until_ms,
                            struct hf_error *error)
{
    for (size_t i = 0; i < spans->open.count; i++)
        keep(spans, &spans->open.list[i]);
    /* A hold from before the last gap leaves no row for as long as it lasts. */
    if (until_ms != INT64_MAX)
        keep_gap(spans, spans->has_hold ? until_ms : spans->resumed_ms,
                 INT64_MAX);
    if (spans->failed == HF_ERR_USAGE)
        return hf_error_set(error, HF_ERR_USAGE,
                            "more than %d holds and waits; ask for fewer keys "
                            "or a shorter time",
                            HF_SPANS_MAX);
    if (spans->failed)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    if (spans->found.count)
        qsort(spans->found.list, spans->found.count, sizeof(*spans->found.list),
              by_key_and_start);
    return HF_ERR_OK;
}

void hf_spans_clear(struct hf_spans *spans)
{
    free(spans->found.list);
    free(spans->open.list);
    memset(spans, 0, sizeof(*spans));
}
