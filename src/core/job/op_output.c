/* SPDX-License-Identifier: Apache-2.0 */
/*
 * OUTPUT_PUT adds the end of a failed run's output to the record of its job,
 * where it stays until the next run ends. OUTPUT_SHOW reads it. The output is
 * not part of the release, so that it can neither delay nor fail a release.
 */
#include <string.h>

#include "base/escape.h"
#include "core/access/access.h"
#include "core/op.h"

enum { READ, WRITE };
enum { RETRIES_MAX = 6 };

static void start(struct hf_op *op)
{
    if (!hf_access_has_valid_key(op) || !hf_access_allows_read(op))
        return;
    hf_op_paths(op, op->request->key, NULL, NULL);
    hf_txn_begin(&op->txn);
    (void)hf_txn_get(&op->txn, HF_THEN, op->paths.job);
    op->state = READ;
    hf_op_send(op, &op->txn.send);
}

/* Return whether the request is about the job's last run, that run has failed,
 * and the sender had it. */
static bool is_own_failure(const struct hf_op *op, const struct hf_job *job)
{
    const struct hf_request *request = op->request;

    return job->failures && job->last.token &&
           job->last.token == request->in.output.token &&
           (!op->core->options.in_arbiter ||
            strcmp(job->last.who.identity, request->caller.identity) == 0);
}

static bool keeps_output(const struct hf_op *op, const struct hf_job *job)
{
    const struct hf_class *class =
        hf_access_find_class(op->core, job->last.who.class_name);

    return class && class->keep_output;
}

static void put_output(struct hf_op *op, struct hf_job *job)
{
    const char *text = op->request->in.output.text;

    if (!is_own_failure(op, job)) {
        hf_op_finish(op, HF_ANSWER_NOT_HELD);
        return;
    }
    if (!keeps_output(op, job)) {
        hf_op_fail(op, HF_ERR_DENIED,
                   "the class %s keeps no output; see keep_output in "
                   "holdfast-class(5)",
                   job->last.who.class_name);
        return;
    }
    /* A run gets one write, so the limits on runs also limit these writes. */
    if (job->output[0] || !text || !text[0]) {
        hf_op_finish(op, HF_ANSWER_DONE);
        return;
    }
    hf_escape_tail(job->output, sizeof(job->output), text, strlen(text));
    hf_txn_begin(&op->txn);
    hf_job_guard(op);
    op->state = WRITE;
    if (hf_job_put(op, op->paths.job, job) || !job->output[0])
        hf_op_fail(op, HF_ERR_NOMEM, "the record has no room for the output");
    else
        hf_op_send(op, &op->txn.send);
}

static void handle_read(struct hf_op *op)
{
    struct hf_job_output *out = &op->request->out.output;
    struct hf_job job;

    if (hf_job_remember(op, hf_txn_record(&op->txn, 0))) {
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the record");
        return;
    }
    hf_job_get(op, &job);
    if (op->request->kind == HF_REQUEST_OUTPUT_PUT) {
        put_output(op, &job);
        return;
    }
    out->token = job.last.token;
    /* A class that was removed no longer hides its keys from anybody. */
    if (keeps_output(op, &job) && job.output[0]) {
        out->text = strdup(job.output);
        if (!out->text) {
            hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the output");
            return;
        }
    }
    hf_op_finish(op, HF_ANSWER_DONE);
}

static void answer(struct hf_op *op, struct hf_send *send)
{
    (void)send;
    if (!hf_op_is_committed(op))
        return;
    if (op->state == READ)
        handle_read(op);
    else if (op->txn.branch.held)
        hf_op_finish(op, HF_ANSWER_DONE);
    else if (op->u.output.retries++ < RETRIES_MAX)
        start(op);
    else
        hf_op_fail(op, HF_ERR_UNAVAILABLE, "the record kept changing");
}

const struct hf_op_kind hf_op_output = {
    .name = "OUTPUT",
    .size = sizeof(((struct hf_op *)0)->u.output),
    .start = start,
    .answer = answer,
    .gone = hf_op_end,
};
