/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the times that a history does not cover; see coverage.h.
 *
 * The input is the rows of a history of locks, for the keys that a query asks
 * about. The rows may come from several lock stores, because keys can move from
 * one store to another. A time is covered if the history lacks no changes from
 * that time.
 */
#include "audit/coverage.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/array.h"

/*
 * The time that the rows of one store cover. `lineage` is the id of that store.
 * Those rows prove nothing about any other store.
 */
struct hf_covered_store {
    char lineage[HF_AUDIT_LINEAGE_SIZE];
    struct hf_audit_position began_at; /* of its first row */
    int64_t began_ms;
    int64_t reached_ms; /* covered up to here; INT64_MAX for the present */
    /* The times of the first and the last row about a hold, or 0. */
    int64_t first_ms;
    int64_t last_ms;
};

/*
 * A break in the coverage: either a gap in the rows of a store, or a step (a
 * sudden jump) of the wall clock.
 */
struct hf_coverage_break {
    struct hf_audit_position at;
    int64_t since_ms;
    int64_t until_ms;
    bool is_clock;
    int64_t step_ms;
};

static struct hf_covered_store *find_store(const struct hf_coverage *coverage,
                                           const char *lineage)
{
    for (size_t i = coverage->store_count; i-- > 0;) {
        if (strcmp(coverage->stores[i].lineage, lineage) == 0)
            return &coverage->stores[i];
    }
    return NULL;
}

/*
 * Find or add the entry for the row's store. Returns NULL if memory runs out.
 */
static struct hf_covered_store *store_of(struct hf_coverage *coverage,
                                         const struct hf_audit_row *row)
{
    struct hf_covered_store *store = find_store(coverage, row->at.lineage);

    if (store)
        return store;
    if (!HF_ARRAY_RESERVE(coverage->stores, coverage->store_count,
                          coverage->store_room)) {
        coverage->is_out_of_memory = true;
        return NULL;
    }
    store = &coverage->stores[coverage->store_count++];
    /* Coverage begins at the first row of any kind. That is normally the
     * "watching" row with which a history starts, but somebody may have deleted
     * old rows. */
    *store = (struct hf_covered_store){.began_at = row->at,
                                       .began_ms = row->time_ms};
    memcpy(store->lineage, row->at.lineage, sizeof(store->lineage));
    return store;
}

static void add_break(struct hf_coverage *coverage,
                      const struct hf_audit_row *row, int64_t since_ms)
{
    struct hf_coverage_break item = {.at = row->at,
                                     .since_ms = since_ms,
                                     .until_ms = row->time_ms,
                                     .is_clock = row->kind == HF_ROW_CLOCK,
                                     .step_ms = row->step_ms};

    if (HF_ARRAY_RESERVE(coverage->breaks, coverage->break_count,
                         coverage->break_room))
        coverage->breaks[coverage->break_count++] = item;
    else
        coverage->is_out_of_memory = true;
}

static void add_gap(struct hf_coverage *coverage,
                    struct hf_covered_store *store,
                    const struct hf_audit_row *row)
{
    if (row->earliest_ms)
        store->reached_ms = row->earliest_ms;
    if (store->reached_ms)
        add_break(coverage, row, store->reached_ms);
}

/* Record the time of a row about a hold. */
static void record_hold(struct hf_covered_store *store,
                        const struct hf_audit_row *row)
{
    store->last_ms = MAX(store->last_ms, hf_audit_row_reached_ms(row));
    if (!store->first_ms || row->time_ms < store->first_ms)
        store->first_ms = row->time_ms;
}

int64_t hf_coverage_add(struct hf_coverage *coverage,
                        const struct hf_audit_row *row)
{
    struct hf_covered_store *store = store_of(coverage, row);
    int64_t reached_ms;

    if (!store)
        return 0;
    reached_ms = store->reached_ms;
    if (row->kind == HF_ROW_CLOCK) {
        add_break(coverage, row, row->earliest_ms);
        return reached_ms;
    }
    if (row->token)
        record_hold(store, row);
    if (hf_audit_row_is_gap(row))
        add_gap(coverage, store, row);
    if (row->kind == HF_ROW_PRESENT)
        store->reached_ms = INT64_MAX;
    else if (hf_audit_row_reached_ms(row))
        store->reached_ms = hf_audit_row_reached_ms(row);
    return reached_ms;
}

/* Return the first gap after this position, or NULL. */
static struct hf_coverage_break *gap_after(const struct hf_coverage *coverage,
                                           const struct hf_audit_position *at)
{
    for (size_t i = 0; i < coverage->break_count; i++) {
        struct hf_coverage_break *gap = &coverage->breaks[i];

        if (!gap->is_clock && strcmp(gap->at.lineage, at->lineage) == 0 &&
            hf_audit_position_compare(&gap->at, at) > 0)
            return gap;
    }
    return NULL;
}

void hf_coverage_add_run(struct hf_coverage *coverage, const struct hf_run *run)
{
    for (enum hf_run_step step = 0; step < HF_RUN_STEPS; step++) {
        struct hf_covered_store *store = find_store(coverage, run->lineage);
        struct hf_audit_row row;

        if (!store || !hf_run_change(run, step, &row))
            continue;
        if (row.token)
            record_hold(store, &row);
        if (!gap_after(coverage, &row.at))
            store->reached_ms =
                MAX(store->reached_ms, hf_audit_row_reached_ms(&row));
    }
}

/* ---- results ------------------------------------------------------------- */

static bool has_keys(const struct hf_covered_store *store)
{
    return store->first_ms || store->reached_ms == INT64_MAX;
}

/*
 * Return whether the times that this store does not cover should be reported as
 * gaps. They should, unless the queried keys are only in other stores. The keys
 * count as being in a store if that store has rows about their holds, or if its
 * rows reach to the present.
 */
static bool is_relevant(const struct hf_coverage *coverage,
                        const struct hf_covered_store *store)
{
    for (size_t i = 0; !has_keys(store) && i < coverage->store_count; i++) {
        if (has_keys(&coverage->stores[i]))
            return false;
    }
    return true;
}

/*
 * Return the period in which the queried keys can have been in `store`, judging
 * by their holds in other stores. The period begins at the last hold in any
 * earlier store, or at 0. It ends at the first hold in any later store, or at
 * INT64_MAX.
 *
 * Another store is earlier if all its rows about holds precede the first row of
 * `store`. It is later if all its rows about holds follow the last row about a
 * hold in `store`.
 */
static struct hf_time_range neighbours_of(const struct hf_coverage *coverage,
                                          const struct hf_covered_store *store)
{
    struct hf_time_range seen = {0, INT64_MAX};

    for (size_t i = 0; i < coverage->store_count; i++) {
        const struct hf_covered_store *other = &coverage->stores[i];

        if (other == store)
            continue;
        if (other->last_ms < store->began_ms)
            seen.first_ms = MAX(seen.first_ms, other->last_ms);
        if (other->first_ms > store->last_ms)
            seen.last_ms = MIN(seen.last_ms, other->first_ms);
    }
    return seen;
}

void hf_coverage_each_gap(const struct hf_coverage *coverage,
                          hf_coverage_gap_fn *take, void *context)
{
    for (size_t i = 0; i < coverage->break_count; i++) {
        const struct hf_coverage_break *item = &coverage->breaks[i];
        int64_t since_ms =
            item->since_ms <= item->until_ms ? item->since_ms : 0;

        take(context, item->is_clock ? HF_GAP_CLOCK : HF_GAP_MISSING, since_ms,
             item->until_ms);
    }
    for (size_t i = 0; i < coverage->store_count; i++) {
        const struct hf_covered_store *store = &coverage->stores[i];
        struct hf_time_range others = neighbours_of(coverage, store);

        if (!is_relevant(coverage, store))
            continue;
        take(context, HF_GAP_MISSING, others.first_ms, store->began_ms);
        if (store->reached_ms < others.last_ms)
            take(context, HF_GAP_MISSING, store->reached_ms, others.last_ms);
    }
    if (!coverage->store_count)
        take(context, HF_GAP_MISSING, 0, INT64_MAX);
}

int64_t hf_coverage_limit(const struct hf_coverage *coverage,
                          const char *lineage, int64_t *sure_ms)
{
    const struct hf_covered_store *store = find_store(coverage, lineage);

    *sure_ms = store ? store->reached_ms : 0;
    return store ? neighbours_of(coverage, store).last_ms : INT64_MAX;
}

bool hf_coverage_gap_of(const struct hf_coverage *coverage,
                        const struct hf_audit_position *at,
                        struct hf_time_range *gap)
{
    const struct hf_covered_store *store = find_store(coverage, at->lineage);
    const struct hf_coverage_break *later = gap_after(coverage, at);

    if (store && hf_audit_position_compare(at, &store->began_at) < 0) {
        *gap = (struct hf_time_range){0, store->began_ms};
        return true;
    }
    if (later)
        *gap = (struct hf_time_range){later->since_ms, later->until_ms};
    return later != NULL;
}

int64_t hf_coverage_steps_since(const struct hf_coverage *coverage,
                                int64_t time_ms)
{
    int64_t sum_ms = 0;

    /* Begin with the newest step, because the time of each step is itself
     * uncertain by the sum of the later ones. */
    for (size_t i = coverage->break_count; i-- > 0;) {
        const struct hf_coverage_break *item = &coverage->breaks[i];

        if (item->is_clock &&
            hf_add_saturated(item->until_ms, sum_ms) >= time_ms)
            sum_ms =
                hf_add_saturated(sum_ms, llabs(MAX(item->step_ms, -INT64_MAX)));
    }
    return sum_ms;
}

void hf_coverage_clear(struct hf_coverage *coverage)
{
    free(coverage->stores);
    free(coverage->breaks);
    memset(coverage, 0, sizeof(*coverage));
}
