/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Deletes the records of jobs that no longer run; see core/job/job_sweep.h.
 * Each sweep continues where the last one stopped. An arbiter keeps that cursor
 * in memory. Any other core ends with its one job, and keeps it in the store.
 */
#include "core/job/job_sweep.h"

#include <stdio.h>
#include <string.h>

#define CURSOR_PATH HF_PATH_ROOT "swept"
/* The pause after a sweep has reached the last record. */
#define PAUSE hf_duration_ms(HF_PERIOD_HOUR)

enum { READ_CURSOR, READ_PAGE, DELETE };

static void copy_path(char to[HF_PATH_SIZE], struct hf_bytes path)
{
    snprintf(to, HF_PATH_SIZE, "%.*s", (int)path.size,
             path.size ? path.data : "");
}

static void send_step(struct hf_op *op, int state)
{
    op->state = state;
    op->txn.send.store.more = state != DELETE;
    hf_op_send(op, &op->txn.send);
}

static void read_page(struct hf_op *op)
{
    hf_txn_begin(&op->txn);
    hf_txn_range(&op->txn, HF_THEN, HF_PATH_JOBS, op->core->job_sweep.cursor,
                 HF_JOBS_SWEPT);
    send_step(op, READ_PAGE);
}

static void finish(struct hf_op *op)
{
    struct hf_core *core = op->core;

    core->job_sweep.is_running = false;
    if (!core->job_sweep.cursor[0])
        core->job_sweep.next_at = hf_time_add(core->now, PAUSE);
    hf_op_end(op);
}

static void delete_expired(struct hf_op *op)
{
    const struct hf_action_result *page = hf_txn_list_of(&op->txn, 0);
    char *cursor = op->core->job_sweep.cursor;
    bool is_only_page = !cursor[0] && page->count <= page->record_count;
    uint64_t revisions[HF_JOBS_SWEPT];
    size_t count = 0;

    for (size_t i = 0; i < page->record_count; i++) {
        struct hf_job job;

        if (hf_job_decode(&page->records[i], &job) ||
            !hf_job_has_expired(&job, op->u.job_batch.now_ms))
            continue;
        copy_path(op->u.job_batch.paths[count], page->records[i].key);
        revisions[count++] = page->records[i].changed;
    }
    if (!hf_range_goes_on(page, cursor, HF_PATH_SIZE))
        cursor[0] = '\0';
    hf_txn_begin(&op->txn);
    for (size_t i = 0; i < count; i++) {
        hf_txn_if_unchanged(&op->txn, op->u.job_batch.paths[i], revisions[i]);
        hf_txn_delete(&op->txn, HF_THEN, op->u.job_batch.paths[i]);
    }
    if (!op->core->options.in_arbiter && !is_only_page)
        hf_txn_put(&op->txn, HF_THEN, CURSOR_PATH, cursor, strlen(cursor), 0);
    if (op->txn.branch.then_count)
        send_step(op, DELETE);
    else
        finish(op);
}

static void answer(struct hf_op *op, struct hf_send *send)
{
    if (send->store.outcome != HF_OUTCOME_COMMITTED || op->state == DELETE) {
        finish(op);
    } else if (op->state == READ_PAGE) {
        delete_expired(op);
    } else {
        const struct hf_record *cursor = hf_txn_record(&op->txn, 0);

        if (cursor)
            copy_path(op->core->job_sweep.cursor, cursor->value);
        read_page(op);
    }
}

void hf_job_sweep(struct hf_core *core, int64_t now_ms)
{
    static const struct hf_op_kind sweep = {
        .name = "SWEEP",
        .size = sizeof(((struct hf_op *)0)->u.job_batch),
        .answer = answer,
    };
    struct hf_op *op;

    if (core->job_sweep.is_running ||
        (core->job_sweep.next_at.ns &&
         !hf_time_reached(core->job_sweep.next_at, core->now)))
        return;
    op = hf_op_new(core, &sweep, NULL);
    if (!op)
        return;
    core->job_sweep.is_running = true;
    op->u.job_batch.now_ms = now_ms;
    if (core->options.in_arbiter) {
        read_page(op);
        return;
    }
    hf_txn_begin(&op->txn);
    (void)hf_txn_get(&op->txn, HF_THEN, CURSOR_PATH);
    send_step(op, READ_CURSOR);
}
