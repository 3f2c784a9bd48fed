/* SPDX-License-Identifier: Apache-2.0 */
#include "audit/coverage.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/array.h"

/* What the rows of one lineage cover. They prove nothing about another one. */
struct hf_covered_store {
    char lineage[HF_AUDIT_LINEAGE_SIZE];
    int64_t began_ms;
    int64_t reached_ms; /* INT64_MAX: the present */
    int64_t resumed_ms; /* the end of the last gap */
    bool has_hold;      /* since then, so no older hold can be left */
    /* The first and the last row about a hold, or 0. */
    int64_t first_ms;
    int64_t last_ms;
};

/* A gap in the rows of a store, or a step of the clock. */
struct hf_coverage_break {
    size_t store;
    struct hf_audit_position at;
    char cluster[HF_CLUSTER_NAME_SIZE];
    int64_t since_ms;
    int64_t until_ms;
    bool is_clock;
    int64_t step_ms;
    /* Of a gap: those of its store, for the stretch before it. */
    int64_t resumed_ms;
    bool has_hold;
};

static bool is(const struct hf_audit_row *row, const char *change)
{
    return strcmp(row->change, change) == 0;
}

static struct hf_covered_store *find_store(const struct hf_coverage *coverage,
                                           const char *lineage)
{
    for (size_t i = coverage->store_count; i-- > 0;) {
        if (strcmp(coverage->stores[i].lineage, lineage) == 0)
            return &coverage->stores[i];
    }
    return NULL;
}

/* NULL: out of memory. */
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
    /* The row need not be "watching": old rows may have been deleted. */
    *store = (struct hf_covered_store){.began_ms = row->time_ms,
                                       .resumed_ms = row->time_ms};
    memcpy(store->lineage, row->at.lineage, sizeof(store->lineage));
    return store;
}

static void add_break(struct hf_coverage *coverage,
                      const struct hf_covered_store *store,
                      const struct hf_audit_row *row, int64_t since_ms)
{
    struct hf_coverage_break one = {.store = (size_t)(store - coverage->stores),
                                    .at = row->at,
                                    .since_ms = since_ms,
                                    .until_ms = row->time_ms,
                                    .is_clock = is(row, "clock"),
                                    .step_ms = row->step_ms,
                                    .resumed_ms = store->resumed_ms,
                                    .has_hold = store->has_hold};

    memcpy(one.cluster, row->cluster, sizeof(one.cluster));
    if (HF_ARRAY_RESERVE(coverage->breaks, coverage->break_count,
                         coverage->break_room))
        coverage->breaks[coverage->break_count++] = one;
    else
        coverage->is_out_of_memory = true;
}

static void add_gap(struct hf_coverage *coverage,
                    struct hf_covered_store *store,
                    const struct hf_audit_row *row)
{
    if (row->earliest_ms)
        store->reached_ms = row->earliest_ms;
    /* Before revision 1 nothing was held. */
    if (is(row, "watching") && !row->at.revision && !store->reached_ms)
        store->has_hold = true;
    if (!store->reached_ms)
        return;
    add_break(coverage, store, row, store->reached_ms);
    store->resumed_ms = row->time_ms;
    store->has_hold = false;
}

/* Returns whether the row shows that no older hold of its key has lasted.
 * Beside a share or a slot, one may have. */
static bool note_hold(struct hf_covered_store *store,
                      const struct hf_audit_row *row)
{
    store->last_ms = MAX(store->last_ms, hf_audit_row_reach(row));
    if (!store->first_ms || row->time_ms < store->first_ms)
        store->first_ms = row->time_ms;
    return row->who.mode == HF_EXCLUSIVE && !hf_key_slot(row->key);
}

int64_t hf_coverage_add(struct hf_coverage *coverage,
                        const struct hf_audit_row *row)
{
    struct hf_covered_store *store = store_of(coverage, row);
    int64_t reached_ms;

    if (!store)
        return 0;
    reached_ms = store->reached_ms;
    if (is(row, "clock")) {
        add_break(coverage, store, row, row->earliest_ms);
        return reached_ms;
    }
    /* A restore brings back the records of holds of earlier epochs. */
    if (row->token && !is(row, "outdated"))
        store->has_hold |= note_hold(store, row);
    else if (row->token)
        (void)note_hold(store, row);
    if (is(row, "watching") || is(row, "missed"))
        add_gap(coverage, store, row);
    if (is(row, "present"))
        store->reached_ms = INT64_MAX;
    else if (hf_audit_row_reach(row))
        store->reached_ms = hf_audit_row_reach(row);
    return reached_ms;
}

/* The first gap behind this position, or NULL. */
static struct hf_coverage_break *gap_behind(const struct hf_coverage *coverage,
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
        struct hf_coverage_break *gap;
        struct hf_audit_row row;
        bool has_hold;

        if (!store || !hf_run_change(run, step, &row))
            continue;
        has_hold = row.token && note_hold(store, &row);
        gap = gap_behind(coverage, &row.at);
        if (gap) {
            gap->has_hold |= has_hold;
        } else {
            store->has_hold |= has_hold;
            store->reached_ms =
                MAX(store->reached_ms, hf_audit_row_reach(&row));
        }
    }
}

/* ---- results ------------------------------------------------------------- */

static bool has_keys(const struct hf_covered_store *store)
{
    return store->first_ms || store->reached_ms == INT64_MAX;
}

/* That a store has no row about keys of another one is no reason for doubt. */
static bool is_relevant(const struct hf_coverage *coverage,
                        const struct hf_covered_store *store)
{
    for (size_t i = 0; !has_keys(store) && i < coverage->store_count; i++) {
        if (has_keys(&coverage->stores[i]))
            return false;
    }
    return true;
}

/* When the keys were seen in other stores: last before this one, and first
 * after it. */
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
                          hf_coverage_take *take, void *context)
{
    for (size_t i = 0; i < coverage->break_count; i++) {
        const struct hf_coverage_break *one = &coverage->breaks[i];

        /* A hold from one gap to the next leaves no row. */
        if (!one->is_clock && !one->has_hold &&
            one->resumed_ms < one->since_ms &&
            is_relevant(coverage, &coverage->stores[one->store]))
            take(context, "unseen", one->resumed_ms, one->since_ms);
        take(context, one->is_clock ? "clock" : "",
             one->since_ms <= one->until_ms ? one->since_ms : 0, one->until_ms);
    }
    for (size_t i = 0; i < coverage->store_count; i++) {
        const struct hf_covered_store *store = &coverage->stores[i];
        struct hf_time_range others = neighbours_of(coverage, store);
        int64_t known_ms =
            store->has_hold ? store->reached_ms : store->resumed_ms;

        if (!is_relevant(coverage, store))
            continue;
        take(context, "", others.first_ms, store->began_ms);
        if (store->reached_ms != INT64_MAX && known_ms < others.last_ms)
            take(context, "", known_ms, others.last_ms);
    }
    if (!coverage->store_count)
        take(context, "", 0, INT64_MAX);
}

int64_t hf_coverage_limit(const struct hf_coverage *coverage,
                          const char *lineage, int64_t *sure_ms)
{
    const struct hf_covered_store *store = find_store(coverage, lineage);

    *sure_ms = store ? store->reached_ms : 0;
    return store ? neighbours_of(coverage, store).last_ms : INT64_MAX;
}

static bool is_step_beside(const struct hf_coverage_break *one,
                           const struct hf_coverage_break *step)
{
    return one->is_clock && strcmp(one->cluster, step->cluster) == 0;
}

static bool touches(const struct hf_time_range *window, int64_t first_ms,
                    int64_t last_ms)
{
    return first_ms <= window->last_ms && last_ms >= window->first_ms;
}

/* The error of the clock's setting that ends with this step, if the window has
 * times that it showed, or should have shown. */
static int64_t error_before(const struct hf_coverage *coverage,
                            const struct hf_coverage_break *step,
                            const struct hf_time_range *window)
{
    int64_t last_ms = step->until_ms - MAX(step->step_ms, 0);
    int64_t first_ms = 0;
    int64_t error_ms = 0;

    for (size_t i = 0; i < coverage->break_count; i++) {
        const struct hf_coverage_break *one = &coverage->breaks[i];

        if (is_step_beside(one, step) && one < step)
            first_ms = one->until_ms + MIN(one->step_ms, 0);
        else if (is_step_beside(one, step))
            error_ms += one->step_ms;
    }
    if (touches(window, first_ms, last_ms) ||
        touches(window, first_ms + error_ms, last_ms + error_ms))
        return llabs(error_ms);
    return 0;
}

int64_t hf_coverage_clock_error(const struct hf_coverage *coverage,
                                const struct hf_time_range *window)
{
    int64_t most_ms = 0;

    for (size_t i = 0; i < coverage->break_count; i++) {
        if (coverage->breaks[i].is_clock)
            most_ms = MAX(most_ms,
                          error_before(coverage, &coverage->breaks[i], window));
    }
    return most_ms > HF_AUDIT_SKEW_MS ? most_ms : 0;
}

void hf_coverage_clear(struct hf_coverage *coverage)
{
    free(coverage->stores);
    free(coverage->breaks);
    memset(coverage, 0, sizeof(*coverage));
}
