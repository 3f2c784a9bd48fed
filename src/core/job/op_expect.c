/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tracks the jobs that must succeed regularly; see docs/internals/jobs.md.
 * EXPECT registers such a job with its period, or reports one of its runs.
 * FORGET retires the job, so that it is no longer expected. What is expected is
 * part of the record of the job (core/job/job.h).
 *
 * Some requests could hide that a job is overdue: a FORGET, a change of the
 * period, or a success from a client that is not known to run the job. Such a
 * request also writes an action record (core/admin/action.h), so that the
 * history says who sent it.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "core/access/access.h"
#include "core/admin/action.h"
#include "core/epoch/seal.h"
#include "core/op.h"

enum { START, READ, CHECK_LEASE, WRITE };
enum { READ_JOB, READ_HOLD };
enum { RETRIES_MAX = 6 };

/* Put into the answer what is expected of the job. Returns false if out of
 * memory. */
static bool add_to_answer(struct hf_op *op, const struct hf_job *job)
{
    struct hf_expectations *out = &op->request->out.expected;

    if (!out->items)
        out->items = malloc(sizeof(*out->items));
    if (!out->items)
        return false;
    out->count = 1;
    memcpy(out->items->key, op->request->key, sizeof(out->items->key));
    memcpy(out->items->by, job->expected_by, sizeof(out->items->by));
    out->items->due = hf_due_at(job->due, op->core->wall.ns / 1000000);
    return true;
}

static void hash_sender(const struct hf_op *op, char by[HF_KEY_HASH_SIZE])
{
    const char *identity =
        op->core->options.in_arbiter ? op->request->caller.identity : "";

    hf_key_hash(identity, strlen(identity), by);
}

/*
 * Return whether the store shows that the sender runs the job: the sender holds
 * the key, ran the job last, or sent the first EXPECT for it. Always true
 * outside an arbiter.
 */
static bool runs_job(const struct hf_op *op)
{
    const char *identity = op->request->caller.identity;
    const struct hf_record *hold = hf_txn_record(&op->txn, READ_HOLD);
    const struct hf_job *job = op->job.stored;
    char by[HF_KEY_HASH_SIZE];
    struct hf_holder who;

    if (!op->core->options.in_arbiter)
        return true;
    if (hold && !hf_record_decode_holder(hold->value, &who, NULL) &&
        strcmp(who.identity, identity) == 0)
        return true;
    hash_sender(op, by);
    return job && (strcmp(job->expected_by, by) == 0 ||
                   strcmp(job->last.who.identity, identity) == 0 ||
                   strcmp(job->unfinished.identity, identity) == 0);
}

/*
 * If this request must appear in the history, encode its action record.
 * `before` is the job's record before the change. Errors: NOMEM.
 */
static enum hf_err encode_action(struct hf_op *op, const struct hf_due *before)
{
    const struct hf_acquire_in *in = &op->request->in.acquire;
    struct hf_value *action = &op->u.expect.action;
    char why[HF_NOTE_SIZE];

    hf_value_clear(action);
    if (op->request->kind == HF_REQUEST_FORGET)
        return hf_action_encode(op, HF_EVENT_FORGOTTEN, "", action);
    if (in->every_ms == HF_EXPECT_OFF)
        snprintf(why, sizeof(why), "never instead of every %" PRId64 " s",
                 before->every_ms / 1000);
    else if (before->every_ms && before->every_ms != in->every_ms)
        snprintf(why, sizeof(why),
                 "every %" PRId64 " s instead of %" PRId64 " s",
                 in->every_ms / 1000, before->every_ms / 1000);
    else if (in->has_succeeded && !runs_job(op))
        snprintf(why, sizeof(why),
                 "a success that the last run does not confirm");
    else
        return HF_ERR_OK;
    return hf_action_encode(op, HF_EVENT_EXPECTED, why, action);
}

static void start(struct hf_op *op)
{
    const struct hf_request *request = op->request;

    if (request->kind == HF_REQUEST_EXPECT &&
        request->in.acquire.every_ms != HF_EXPECT_OFF &&
        (request->in.acquire.every_ms < 1000 ||
         request->in.acquire.every_ms > HF_EXPECT_MAX_MS)) {
        hf_op_fail(op, HF_ERR_USAGE, "every_ms must be from 1 s to 400 days");
        return;
    }
    if (request->kind == HF_REQUEST_FORGET && !request->in.forget.evicts &&
        !hf_access_allows_forget(op))
        return;
    if (!hf_seal_require_open(op))
        return;
    hf_op_paths(op, request->key, NULL, NULL);
    hf_txn_begin(&op->txn);
    (void)hf_txn_get(&op->txn, HF_THEN, op->paths.job);
    (void)hf_txn_get(&op->txn, HF_THEN, op->paths.hold);
    op->state = READ;
    hf_op_send(op, &op->txn.send);
}

/* Replace what is expected of the job by `due`. */
static void write_due(struct hf_op *op, struct hf_job *job, struct hf_due due)
{
    const struct hf_value *action = &op->u.expect.action;
    enum hf_err err = encode_action(op, &job->due);

    if (hf_job_has_no_room(op)) {
        hf_job_fail_for_room(op);
        return;
    }
    /* A new record in a cluster that does not grant the key would never get a
     * success. A move rewrites the epoch record. */
    if (!op->job.revision && !hf_access_allows_here(op))
        return;
    job->due = due;
    hf_txn_begin(&op->txn);
    if (!op->job.revision)
        hf_txn_if_unchanged(&op->txn, op->paths.epoch, op->core->seal.revision);
    hf_job_guard(op);
    if (action->text)
        hf_txn_put(&op->txn, HF_THEN, HF_PATH_ACTION, action->text,
                   action->size, 0);
    op->state = WRITE;
    if (err || hf_job_put(op, op->paths.job, job))
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the record");
    else
        hf_op_send(op, &op->txn.send);
}

static void evict(struct hf_op *op, const struct hf_job *job)
{
    if (!op->job.stored ||
        !hf_job_may_evict(job, op->core->wall.ns / 1000000)) {
        hf_op_finish(op, op->job.revision ? HF_ANSWER_BUSY : HF_ANSWER_DONE);
        return;
    }
    hf_txn_begin(&op->txn);
    hf_job_guard(op);
    hf_txn_delete(&op->txn, HF_THEN, op->paths.job);
    op->state = WRITE;
    hf_op_send(op, &op->txn.send);
}

static void retire(struct hf_op *op, bool is_running)
{
    struct hf_job job;

    hf_job_get(op, &job);
    hf_job_retire(&job, is_running, op->core->wall.ns / 1000000);
    write_due(op, &job, job.due);
}

static bool is_hold_of_run(const struct hf_record *hold,
                           const struct hf_job_run *run)
{
    struct hf_holder who;

    return hold && !hf_record_decode_holder(hold->value, &who, NULL) &&
           memcmp(who.run.id, run->id, sizeof(run->id)) == 0;
}

static void forget(struct hf_op *op, const struct hf_job *job)
{
    const struct hf_record *hold = hf_txn_record(&op->txn, READ_HOLD);
    const struct hf_request *request = op->request;
    bool is_held = is_hold_of_run(hold, &job->unfinished.run);

    if (request->in.forget.dry_run) {
        hf_op_finish(op, HF_ANSWER_DONE);
    } else if (is_held && !op->core->options.in_arbiter) {
        op->state = CHECK_LEASE;
        (void)hf_op_lease_request(op, HF_STORE_LEASE_SHOW, hold->lease);
        hf_op_send(op, &op->txn.send);
    } else {
        retire(op, is_held);
    }
}

static void expect_no_more(struct hf_op *op, struct hf_job *job)
{
    if (job->due.every_ms)
        write_due(op, job, (struct hf_due){.every_ms = 0});
    else
        hf_op_finish(op, HF_ANSWER_DONE);
}

static void expect(struct hf_op *op, struct hf_job *job)
{
    const struct hf_acquire_in *in = &op->request->in.acquire;
    int64_t now_ms = op->core->wall.ns / 1000000;
    struct hf_due due = job->due;

    if (in->every_ms == HF_EXPECT_OFF) {
        expect_no_more(op, job);
    } else if (!due.every_ms && (in->has_succeeded || in->was_refused)) {
        /* The report of a run must not add the job again, because that would
         * undo a FORGET. */
        hf_op_fail(op, HF_ERR_USAGE,
                   "the job is not expected; it may have been retired");
    } else if (op->job.is_damaged) {
        /* Replacing the record here would reopen the job's period. */
        hf_op_fail(op, HF_ERR_DAMAGED, "the record of the job cannot be read");
    } else if (!due.every_ms) {
        hash_sender(op, job->expected_by);
        write_due(
            op, job,
            (struct hf_due){.every_ms = in->every_ms, .since_ms = now_ms});
    } else if (due.every_ms == in->every_ms && !in->has_succeeded &&
               (!in->was_refused ||
                MAX(due.ok_ms, due.tried_ms) > now_ms - in->every_ms / 2)) {
        /*
         * There is nothing to write: the period is unchanged, and the request
         * reports no success. The request may report a refusal, that is, a run
         * that did not get its key. To save writes, a refusal is recorded only
         * if half a period has passed since the last recorded success or
         * refusal.
         */
        hf_op_finish(op, HF_ANSWER_DONE);
    } else {
        due.every_ms = in->every_ms;
        due.tried_ms = in->was_refused ? now_ms : 0;
        if (in->has_succeeded)
            due.ok_ms = now_ms;
        write_due(op, job, due);
    }
}

static void handle_read(struct hf_op *op)
{
    struct hf_request *request = op->request;
    enum hf_err err = hf_job_remember(op, hf_txn_record(&op->txn, READ_JOB));
    struct hf_job job;

    hf_job_get(op, &job);
    request->out.expected.count = 0;
    if (err ||
        ((job.due.every_ms || op->job.is_damaged) && !add_to_answer(op, &job)))
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the record");
    else if (request->kind == HF_REQUEST_EXPECT)
        expect(op, &job);
    else if (request->in.forget.evicts)
        evict(op, &job);
    else
        forget(op, &job);
}

static void retry(struct hf_op *op)
{
    if (!op->job.revision)
        hf_seal_forget(op->core);
    start(op);
}

static void answer(struct hf_op *op, struct hf_send *send)
{
    if (op->state == CHECK_LEASE) {
        retire(op, !hf_lease_is_dead(&send->store));
        return;
    }
    if (!hf_op_is_committed(op))
        return;
    if (op->state == READ)
        handle_read(op);
    else if (op->txn.branch.held)
        hf_op_finish(op, HF_ANSWER_DONE);
    else if (op->u.expect.retries++ < RETRIES_MAX)
        retry(op);
    else
        hf_op_fail(op, HF_ERR_UNAVAILABLE, "the record kept changing");
}

const struct hf_op_kind hf_op_expect = {
    .name = "EXPECT",
    .size = sizeof(((struct hf_op *)0)->u.expect),
    .start = start,
    .answer = answer,
    .gone = hf_op_end,
};
