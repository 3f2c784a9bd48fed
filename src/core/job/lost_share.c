/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Records the shared runs that are lost; see core/job/lost_share.h. Every
 * arbiter tries to, and the first one succeeds. Each writes one record at a
 * time, so that the death of many hosts delays no renewal.
 */
#include "core/job/lost_share.h"

#include <sys/param.h>

#include "base/array.h"
#include "core/op.h"

#define RETRY_AFTER hf_duration_ms(1000)

enum { READ, WRITE };

bool hf_lost_share_apply(const struct hf_lost_share *lost, struct hf_job *job,
                         uint64_t changed)
{
    /* After a move, last.created is a revision of the old cluster. */
    uint64_t decided =
        job->due.is_forgotten ? changed : MIN(job->last.created, changed);

    if (decided >= lost->revision)
        return false;
    hf_job_set_lost(job, &lost->start);
    job->last.who.mode = HF_SHARED;
    job->last.created = lost->revision;
    return true;
}

static void send_step(struct hf_op *op, int state)
{
    op->state = state;
    op->txn.send.store.expect = op->u.lost_share.identity;
    hf_op_send(op, &op->txn.send);
}

static void read_job(struct hf_op *op)
{
    hf_op_paths(op, op->u.lost_share.key, NULL, NULL);
    hf_txn_begin(&op->txn);
    (void)hf_txn_get(&op->txn, HF_THEN, op->paths.job);
    send_step(op, READ);
}

/* The latest loss comes first, so that earlier ones of its job need no write.
 */
static void take_next(struct hf_op *op)
{
    struct hf_lost_shares *pending = &op->core->lost_shares;

    pending->has_writer = pending->count > 0;
    if (!pending->has_writer) {
        hf_op_end(op);
        return;
    }
    op->u.lost_share = pending->items[--pending->count];
    read_job(op);
}

static void retry_later(struct hf_op *op)
{
    hf_op_wake_at(op, hf_time_add(op->core->now, RETRY_AFTER));
}

static void write_job(struct hf_op *op)
{
    struct hf_job job;

    if (hf_job_remember(op, hf_txn_record(&op->txn, 0))) {
        retry_later(op);
        return;
    }
    hf_job_get(op, &job);
    if (!op->job.stored ||
        !hf_lost_share_apply(&op->u.lost_share, &job, op->job.revision)) {
        take_next(op);
        return;
    }
    hf_txn_begin(&op->txn);
    hf_job_guard(op);
    if (hf_job_put(op, op->paths.job, &job))
        retry_later(op);
    else
        send_step(op, WRITE);
}

static void answer(struct hf_op *op, struct hf_send *send)
{
    switch (send->store.outcome) {
    case HF_OUTCOME_COMMITTED:
        if (op->state == READ)
            write_job(op);
        else if (op->txn.branch.held)
            take_next(op);
        else
            read_job(op);
        break;
    case HF_OUTCOME_REFUSED:
        /* The store was replaced, so the revision of the loss means nothing. */
        take_next(op);
        break;
    case HF_OUTCOME_UNKNOWN:
    case HF_OUTCOME_FAILED:
        retry_later(op);
        break;
    }
}

bool hf_lost_share_record(struct hf_core *core,
                          const struct hf_lost_share *lost)
{
    static const struct hf_op_kind writer = {
        .name = "LOST_SHARE",
        .size = sizeof(struct hf_lost_share),
        .answer = answer,
        .timer = read_job,
    };
    struct hf_lost_shares *pending = &core->lost_shares;
    struct hf_op *op;

    if (!HF_ARRAY_RESERVE(pending->items, pending->count, pending->capacity))
        return false;
    pending->items[pending->count++] = *lost;
    if (pending->has_writer)
        return true;
    op = hf_op_new(core, &writer, NULL);
    if (op)
        take_next(op);
    return op != NULL;
}
