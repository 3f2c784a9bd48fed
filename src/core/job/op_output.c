/* SPDX-License-Identifier: Apache-2.0 */
/*
 * OUTPUT_PUT adds the end of a run's output to the record of its job
 * (core/job/job.h). OUTPUT_SHOW reads it. The output is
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

/* Return whether the request is about the job's last run, and the sender had
 * it. */
static bool is_own_run(const struct hf_op *op, const struct hf_job *job)
{
    const struct hf_request *request = op->request;

    return job->last.token && job->last.token == request->in.output.token &&
           (!op->core->options.in_arbiter ||
            strcmp(job->last.who.identity, request->caller.identity) == 0);
}

/* A class that was removed keeps nothing, since it no longer hides its keys. */
static const struct hf_class *class_of(const struct hf_op *op,
                                       const struct hf_job *job)
{
    const struct hf_class *class =
        hf_access_find_class(op->core, job->last.who.class_name);

    return class ? class : &hf_class_default;
}

static char *output_of_last_run(struct hf_job *job)
{
    return job->failures ? job->output : job->success_output;
}

static void put_output(struct hf_op *op, struct hf_job *job)
{
    const struct hf_class *class = class_of(op, job);
    const char *text = op->request->in.output.text;
    char *kept = output_of_last_run(job);

    if (!is_own_run(op, job) || !(job->failures || class->keep_all_output)) {
        hf_op_finish(op, HF_ANSWER_NOT_HELD);
        return;
    }
    if (!class->keep_output) {
        hf_op_fail(op, HF_ERR_DENIED,
                   "the class %s keeps no output; see keep_output in "
                   "holdfast-class(5)",
                   job->last.who.class_name);
        return;
    }
    /* A run gets one write, so the limits on runs also limit these writes. */
    if (kept[0] || !text || !text[0]) {
        hf_op_finish(op, HF_ANSWER_DONE);
        return;
    }
    hf_escape_tail(
        kept, job->failures ? sizeof(job->output) : sizeof(job->success_output),
        text, strlen(text));
    if (job->failures && class->keep_all_output)
        job->output_ms = job->last.who.since_wall_ms;
    hf_txn_begin(&op->txn);
    hf_job_guard(op);
    op->state = WRITE;
    if (hf_job_put(op, op->paths.job, job) || !kept[0])
        hf_op_fail(op, HF_ERR_NOMEM, "the record has no room for the output");
    else
        hf_op_send(op, &op->txn.send);
}

/* Returns false if out of memory. */
static bool copy_text(char **to, const char *text)
{
    *to = *text ? strdup(text) : NULL;
    return *to || !*text;
}

static void show_output(struct hf_op *op, struct hf_job *job)
{
    const struct hf_class *class = class_of(op, job);
    struct hf_job_output *out = &op->request->out.output;
    bool shows_last =
        job->failures ? class->keep_output : class->keep_all_output;

    /* A team's line may have a key that its class does not reserve. */
    if (op->core->options.in_arbiter && !hf_access_shows_class(op, class)) {
        hf_op_fail(op, HF_ERR_DENIED,
                   "the output is of class %s, which does not name you (allow, "
                   "operators)",
                   class->name);
        return;
    }
    out->token = job->last.token;
    if (class->keep_all_output && !job->failures)
        out->failure_ms = job->output_ms;
    if (copy_text(&out->text, shows_last ? output_of_last_run(job) : "") &&
        copy_text(&out->failure_text, out->failure_ms ? job->output : ""))
        hf_op_finish(op, HF_ANSWER_DONE);
    else
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the output");
}

static void handle_read(struct hf_op *op)
{
    struct hf_job job;

    if (hf_job_remember(op, hf_txn_record(&op->txn, 0))) {
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the record");
        return;
    }
    hf_job_get(op, &job);
    if (op->request->kind == HF_REQUEST_OUTPUT_PUT)
        put_output(op, &job);
    else
        show_output(op, &job);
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
