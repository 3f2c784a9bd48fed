/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The oracle (oracle.h) checks every commit of the simulated store. This part
 * of it turns the changes of one revision into events, such as a grant or a
 * release. The auditor (audit.h) then checks that the service reports those
 * events in its answers to WATCH.
 */
#include <string.h>

#include "tests/sim/audit.h"
#include "tests/sim/oracle_state.h"

/* A pattern to search for among the changes of the current revision. */
struct wanted {
    bool is_delete;
    /*
     * If true, match exclusive and shared holds. If false, match places in the
     * queue.
     */
    bool of_grants;
    const struct row *like;
    /*
     * A change always has to have the same key as `like`. If this is true, it
     * must also have the same grant id.
     */
    bool same_grant;
};

static bool is_grant_of(const struct state *state, const struct change *change,
                        const uint8_t grant[HF_GRANT_ID_SIZE])
{
    uint8_t id[HF_GRANT_ID_SIZE];

    memcpy(id, change->row.grant, sizeof(id));
    /*
     * The deletion of an exclusive hold names only the key, so take the grant
     * id from the row that is being deleted.
     */
    if (change->is_delete && sim_row_is_single(&change->row)) {
        for (size_t i = 0; i < state->row_count; i++) {
            const struct row *row = &state->rows[i];

            if (row->kind == change->row.kind && row->key == change->row.key)
                memcpy(id, row->grant, sizeof(id));
        }
    }
    return memcmp(id, grant, sizeof(id)) == 0;
}

static bool has(const struct sim_oracle *oracle, const struct wanted *wanted)
{
    for (size_t i = 0; i < oracle->batch_count; i++) {
        const struct change *change = &oracle->batch[i];

        if (change->kind != CHANGE_ROW ||
            change->is_delete != wanted->is_delete ||
            sim_row_is_grant(&change->row) != wanted->of_grants ||
            change->row.key != wanted->like->key)
            continue;
        if (!wanted->same_grant ||
            is_grant_of(&oracle->state, change, wanted->like->grant))
            return true;
    }
    return false;
}

static bool has_epoch(const struct sim_oracle *oracle)
{
    for (size_t i = 0; i < oracle->batch_count; i++) {
        if (oracle->batch[i].kind == CHANGE_EPOCH)
            return true;
    }
    return false;
}

static void expect(struct sim_run *run, enum hf_event_kind kind,
                   const struct row *row)
{
    sim_audit_expect(run, run->oracle->revision, kind, row->key, row->grant);
}

static void row_ends(struct sim_run *run, const struct change *change,
                     const struct row *row)
{
    struct sim_oracle *oracle = run->oracle;
    const struct wanted granted = {
        .of_grants = true, .like = row, .same_grant = true};
    bool waits = row->kind == ROW_WAIT;

    if (waits && has(oracle, &granted))
        /* The waiter got the key, which is reported as a grant instead. */
        return;
    else if (change->by_lease)
        expect(run, waits ? HF_EVENT_WAIT_ENDED : HF_EVENT_ENDED, row);
    else if (has_epoch(oracle))
        expect(run, HF_EVENT_OUTDATED, row);
    else
        expect(run, waits ? HF_EVENT_LEFT : HF_EVENT_RELEASED, row);
}

static void row_begins(struct sim_run *run, const struct row *row,
                       const struct row *old)
{
    struct sim_oracle *oracle = run->oracle;
    const struct wanted place = {
        .is_delete = true, .like = row, .same_grant = true};
    const struct wanted giver = {
        .is_delete = true, .of_grants = true, .like = row};

    switch (row->kind) {
    case ROW_HOLD:
    case ROW_SHARE:
        expect(run,
               has(oracle, &place) &&
                       ((old && row->kind == ROW_HOLD) || has(oracle, &giver))
                   ? HF_EVENT_HANDED_OVER
                   : HF_EVENT_GRANTED,
               row);
        break;
    case ROW_WAIT:
        if (row->created == row->changed)
            expect(run, HF_EVENT_QUEUED, row);
        break;
    }
}

void sim_oracle_causes(struct sim_run *run)
{
    struct sim_oracle *oracle = run->oracle;

    if (!run->audit)
        return;
    for (size_t i = 0; i < oracle->batch_count; i++) {
        const struct change *change = &oracle->batch[i];
        const struct row *old;

        if (change->kind != CHANGE_ROW)
            continue;
        old = sim_row_find(&oracle->state, change->row.kind, change->row.key,
                           sim_row_is_single(&change->row) ? NULL
                                                           : change->row.grant);
        if (!change->is_delete)
            row_begins(run, &change->row, old);
        else if (old)
            row_ends(run, change, old);
    }
}
