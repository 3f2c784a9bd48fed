/* SPDX-License-Identifier: Apache-2.0 */
#include "audit/spans.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/array.h"

/* What the rows of one lineage cover. They prove nothing about another one. */
struct hf_span_store {
    char lineage[HF_AUDIT_LINEAGE_SIZE];
    int64_t began_ms;
    int64_t reached_ms; /* INT64_MAX: the present */
    int64_t resumed_ms; /* the end of the last gap */
    bool has_hold;      /* no hold from before then can be left */
    /* The first and the last row about a hold, or 0. */
    int64_t first_ms;
    int64_t last_ms;
    uint32_t restored_epoch; /* the last one that began with a restore */
};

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
    if (!HF_ARRAY_RESERVE(to->list, to->count, to->capacity)) {
        spans->failed = HF_ERR_NOMEM;
        return;
    }
    to->list[to->count++] = *span;
}

static void keep(struct hf_spans *spans, const struct hf_audit_span *span)
{
    if (span->since_ms <= spans->window.last_ms &&
        span->until_ms >= spans->window.first_ms)
        append(spans, &spans->found, span);
}

static void keep_gap(struct hf_spans *spans, const char *lineage,
                     const char *why, int64_t since_ms, int64_t until_ms)
{
    struct hf_audit_span gap = {
        .kind = HF_SPAN_GAP, .since_ms = since_ms, .until_ms = until_ms};

    snprintf(gap.lineage, sizeof(gap.lineage), "%s", lineage);
    snprintf(gap.end, sizeof(gap.end), "%s", why);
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
                                 .sure_ms = INT64_MAX,
                                 .epoch = row->at.epoch,
                                 .revision = row->at.revision,
                                 .token = row->token,
                                 .who = row->who};

    if (span.since_ms <= 0 || (is(row, "held") && span.since_ms > row->time_ms))
        span.since_ms = row->time_ms;
    memcpy(span.lineage, row->at.lineage, sizeof(span.lineage));
    memcpy(span.key, row->key, sizeof(span.key));
    return span;
}

/* It ended between `sure_ms` and `ms`. */
static void set_end(struct hf_audit_span *span, const char *end,
                    int64_t sure_ms, int64_t ms)
{
    span->until_ms = MAX(ms, span->since_ms);
    span->sure_ms = MAX(MIN(sure_ms, ms), span->since_ms);
    span->is_bound = sure_ms < ms;
    snprintf(span->end, sizeof(span->end), "%s", end);
}

static struct hf_audit_span *find(const struct hf_spans *spans,
                                  const struct hf_audit_row *row)
{
    struct hf_audit_span *wait = NULL;

    for (size_t i = 0; i < spans->open.count; i++) {
        struct hf_audit_span *open = &spans->open.list[i];

        if (memcmp(open->who.grant, row->who.grant, HF_GRANT_ID_SIZE) != 0 ||
            strcmp(open->key, row->key) != 0)
            continue;
        /* A client may use a grant id again, even while it holds. */
        if (open->token == row->token)
            return open;
        wait = open->token ? wait : open;
    }
    return wait;
}

/* A hold that ends before it began was held at times outside of its span. */
static void check_clock(struct hf_spans *spans,
                        const struct hf_audit_span *span, int64_t end_ms)
{
    int64_t ran_ms = MAX(span->result.ran_ms, 0);

    if (span->token && hf_sum_ns(end_ms, HF_AUDIT_SKEW_MS) < span->since_ms)
        keep_gap(spans, span->lineage, "clock", hf_sum_ns(end_ms, -ran_ms),
                 hf_sum_ns(span->since_ms, ran_ms));
}

/* A hold whose end has no exact time stays open: the next grant may tell more.
 */
static void end(struct hf_spans *spans, const struct hf_audit_row *row)
{
    struct hf_audit_span *open = find(spans, row);
    struct hf_audit_span span = span_of(row);

    span.result = row->result;
    span.force = open && !row->force.approved_by[0] ? open->force : row->force;
    if (open && open->kind == span.kind) {
        span.since_ms = open->since_ms;
        span.queued_ms = open->queued_ms;
    }
    if (open)
        drop(spans, open);
    set_end(&span, row->cause,
            hf_audit_row_is_late(row) ? row->earliest_ms : row->time_ms,
            row->time_ms);
    span.is_bound = hf_audit_row_is_late(row);
    check_clock(spans, &span, row->time_ms);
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
                     int64_t resumed_ms, int64_t at_ms)
{
    bool needs_previous_holder =
        is(row, "handed-over") && spans->share_ended != row->at.revision;

    for (size_t i = spans->open.count; i-- > 0;) {
        struct hf_audit_span *open = &spans->open.list[i];

        if (!open->token || strcmp(open->key, row->key) != 0 ||
            strcmp(open->lineage, row->at.lineage) != 0)
            continue;
        if (open->who.mode == HF_SHARED && row->who.mode == HF_SHARED) {
            needs_previous_holder = false;
            continue;
        }
        if (needs_previous_holder && !open->end[0]) {
            set_end(open, "handed-on", at_ms, at_ms);
            open->result = row->result;
            check_clock(spans, open, at_ms);
            needs_previous_holder = false;
        } else if (!open->end[0]) {
            set_end(open, "unknown", 0, at_ms);
        } else if (at_ms < open->until_ms && at_ms >= open->since_ms) {
            open->until_ms = at_ms;
        }
        keep(spans, open);
        drop(spans, open);
    }
    /* It got the key in a gap, and handing over leaves no row about it. */
    if (needs_previous_holder && row->who.mode == HF_EXCLUSIVE) {
        struct hf_audit_span previous_holder = {
            .since_ms = MAX(resumed_ms, row->previous_ms)};

        memcpy(previous_holder.key, row->key, sizeof(previous_holder.key));
        set_end(&previous_holder, "handed-on", at_ms, at_ms);
        keep(spans, &previous_holder);
    }
}

static void begin(struct hf_spans *spans, const struct hf_audit_row *row,
                  int64_t resumed_ms)
{
    struct hf_audit_span *open = find(spans, row);
    struct hf_audit_span span = span_of(row);

    if (open && open->kind != span.kind) {
        set_end(open, "granted", span.since_ms, span.since_ms);
        keep(spans, open);
        span.queued_ms = open->since_ms;
    } else if (open) {
        span.since_ms = open->since_ms;
        span.queued_ms = open->queued_ms;
    }
    if (open) {
        span.force = open->force;
        drop(spans, open);
    }
    /* Only the bounds of its begin are known. */
    if (row->token && row->earliest_ms)
        keep_gap(spans, span.lineage, "begin", row->earliest_ms, row->time_ms);
    if (row->token)
        displace(spans, row, resumed_ms, span.since_ms);
    append(spans, &spans->open, &span);
}

/* What is open ends here, unless a later row shows that it went on. */
static void interrupt(struct hf_spans *spans, const struct hf_audit_row *row,
                      struct hf_span_store *store)
{
    bool is_gap = !is(row, "epoch");

    if (row->earliest_ms)
        store->reached_ms = row->earliest_ms;
    /* Before revision 1 nothing was held. */
    if (is(row, "watching") && !row->at.revision && !store->reached_ms)
        store->has_hold = true;
    for (size_t i = 0; i < spans->open.count; i++) {
        struct hf_audit_span *open = &spans->open.list[i];

        if (!open->end[0] && strcmp(open->lineage, row->at.lineage) == 0)
            set_end(open, is_gap ? "unknown" : "epoch", store->reached_ms,
                    row->time_ms);
    }
    if (strcmp(row->cause, "restored") == 0)
        store->restored_epoch = row->at.epoch;
    if (!is_gap || !store->reached_ms)
        return;
    if (!store->has_hold && store->resumed_ms < store->reached_ms)
        keep_gap(spans, store->lineage, "unseen", store->resumed_ms,
                 store->reached_ms);
    keep_gap(spans, store->lineage, "",
             store->reached_ms <= row->time_ms ? store->reached_ms : 0,
             row->time_ms);
    store->reached_ms = store->resumed_ms = row->time_ms;
    store->has_hold = false;
}

/* NULL: out of memory. */
static struct hf_span_store *store_of(struct hf_spans *spans,
                                      const struct hf_audit_row *row)
{
    struct hf_span_store *store;

    for (size_t i = spans->store_count; i-- > 0;) {
        if (strcmp(spans->stores[i].lineage, row->at.lineage) == 0)
            return &spans->stores[i];
    }
    store = realloc(spans->stores, (spans->store_count + 1) * sizeof(*store));
    if (!store) {
        spans->failed = HF_ERR_NOMEM;
        return NULL;
    }
    spans->stores = store;
    store += spans->store_count++;
    /* The row need not be "watching": old rows may have been deleted. */
    *store = (struct hf_span_store){.began_ms = row->time_ms,
                                    .resumed_ms = row->time_ms};
    memcpy(store->lineage, row->at.lineage, sizeof(store->lineage));
    return store;
}

void hf_spans_add(struct hf_spans *spans, const struct hf_audit_row *row)
{
    struct hf_span_store *store = store_of(spans, row);

    /* A restore brings back the records of holds that ended long ago. */
    if (!store ||
        (row->token && hf_token_epoch(row->token) < store->restored_epoch))
        return;
    if (row->token) {
        spans->was_ever_held = true;
        /* Beside a share or a slot, an older one may have lasted. */
        store->has_hold |=
            row->who.mode == HF_EXCLUSIVE && !hf_key_slot(row->key);
        store->last_ms = MAX(store->last_ms, hf_audit_row_reach(row));
        if (!store->first_ms)
            store->first_ms = row->time_ms;
    }
    if (is(row, "watching") || is(row, "missed") || is(row, "epoch")) {
        interrupt(spans, row, store);
    } else if (is(row, "clock")) {
        keep_gap(spans, store->lineage, "clock", row->earliest_ms,
                 row->time_ms);
        return;
    } else if (is(row, "not-started") && spans->wants_not_started) {
        struct hf_audit_span span = span_of(row);

        span.kind = HF_SPAN_NOT_STARTED;
        span.until_ms = row->time_ms;
        span.result = row->result;
        keep(spans, &span);
    } else if (hf_audit_row_begins(row) || is(row, "held")) {
        begin(spans, row, store->resumed_ms);
    } else if (is(row, "revoked")) {
        struct hf_audit_span *open = find(spans, row);

        if (open)
            open->force = row->force;
    } else if (row->cause[0]) {
        end(spans, row);
    }
    if (is(row, "present"))
        store->reached_ms = INT64_MAX;
    else if (hf_audit_row_reach(row))
        store->reached_ms = hf_audit_row_reach(row);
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

static bool has_keys(const struct hf_span_store *store)
{
    return store->first_ms || store->reached_ms == INT64_MAX;
}

/* The gaps before and behind the rows of a store. They reach to where the keys
 * were seen in another one. */
static void add_edges(struct hf_spans *spans, const struct hf_span_store *store)
{
    int64_t came_ms = 0;
    int64_t left_ms = INT64_MAX;
    /* A hold from before the last gap leaves no row for as long as it lasts. */
    int64_t known_ms = store->has_hold ? store->reached_ms : store->resumed_ms;

    for (size_t i = 0; i < spans->store_count; i++) {
        const struct hf_span_store *other = &spans->stores[i];

        if (other == store)
            continue;
        if (other->last_ms < store->began_ms)
            came_ms = MAX(came_ms, other->last_ms);
        if (other->first_ms > store->last_ms && other->first_ms < left_ms)
            left_ms = other->first_ms;
    }
    keep_gap(spans, store->lineage, "", came_ms, store->began_ms);
    if (store->reached_ms != INT64_MAX && known_ms < left_ms)
        keep_gap(spans, store->lineage, "", known_ms, left_ms);
    for (size_t i = 0; i < spans->open.count; i++) {
        struct hf_audit_span *open = &spans->open.list[i];

        if (open->end[0] || strcmp(open->lineage, store->lineage) != 0)
            continue;
        open->sure_ms = MAX(store->reached_ms, open->since_ms);
        if (open->sure_ms < left_ms && left_ms != INT64_MAX)
            set_end(open, "unknown", open->sure_ms, left_ms);
    }
}

/* That a store has no row about keys of another one is no reason for doubt. */
static void drop_unseen(struct hf_span_list *found, const char *lineage)
{
    for (size_t i = found->count; i-- > 0;) {
        struct hf_audit_span *gap = &found->list[i];

        if (strcmp(gap->end, "unseen") == 0 &&
            strcmp(gap->lineage, lineage) == 0)
            memmove(gap, &found->list[--found->count], sizeof(*gap));
    }
}

enum hf_err hf_spans_finish(struct hf_spans *spans, struct hf_error *error)
{
    bool is_placed = false;

    for (size_t i = 0; i < spans->store_count; i++)
        is_placed |= has_keys(&spans->stores[i]);
    for (size_t i = 0; i < spans->store_count; i++) {
        if (!is_placed || has_keys(&spans->stores[i]))
            add_edges(spans, &spans->stores[i]);
        else
            drop_unseen(&spans->found, spans->stores[i].lineage);
    }
    if (!spans->store_count)
        keep_gap(spans, "", "", 0, INT64_MAX);
    for (size_t i = 0; i < spans->open.count; i++)
        keep(spans, &spans->open.list[i]);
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
    free(spans->stores);
    memset(spans, 0, sizeof(*spans));
}
