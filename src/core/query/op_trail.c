/* SPDX-License-Identifier: Apache-2.0 */
/*
 * TRAIL: read the history of locks. The arbiter has already read the answer
 * from its audit trail (arbiter/trail/trail.c). This operation only removes the
 * keys that the client may not see.
 */
#include <string.h>

#include "api/run.h"
#include "core/access/access.h"
#include "core/op.h"

static bool shows_row(const struct hf_op *op, const struct hf_audit_row *row)
{
    if (row->kind == HF_ROW_POLICY)
        return hf_access_shows_rules(op);
    return hf_access_shows(op, row->key);
}

/* Returns false if the client may not see the run. A reader gets those of a
 * hidden job without the texts that people have written. */
static bool censor_run(const struct hf_op *op, struct hf_run *run)
{
    if (hf_access_shows(op, run->key))
        return true;
    run->who.note[0] = '\0';
    memset(&run->force, 0, sizeof(run->force));
    return hf_access_shows_job(op, run->key);
}

static void remove_hidden(const struct hf_op *op, struct hf_trail_out *out)
{
    size_t rows = 0;
    size_t runs = 0;
    size_t jobs = 0;

    for (size_t i = 0; i < out->row_count; i++)
        if (shows_row(op, &out->rows[i]))
            memmove(&out->rows[rows++], &out->rows[i], sizeof(*out->rows));
    for (size_t i = 0; i < out->run_count; i++)
        if (censor_run(op, &out->runs[i]))
            memmove(&out->runs[runs++], &out->runs[i], sizeof(*out->runs));
    for (size_t i = 0; i < out->job_count; i++)
        if (hf_access_shows_job(op, out->jobs[i].key))
            memmove(&out->jobs[jobs++], &out->jobs[i], sizeof(*out->jobs));
    out->row_count = rows;
    out->run_count = runs;
    out->job_count = jobs;
}

static void trail_start(struct hf_op *op)
{
    struct hf_request *request = op->request;

    if (!op->core->options.in_arbiter) {
        hf_op_fail(op, HF_ERR_USAGE, "only an arbiter keeps a trail");
        return;
    }
    /* Refuse the request if its key or prefix is itself hidden from the client.
     * Otherwise the answer's flag `more` (further pages exist) would show
     * whether any hidden key has that prefix, and a client could guess a hidden
     * key letter by letter. */
    if (!(request->exact_key && hf_access_shows_job(op, request->key)) &&
        !hf_access_allows_read(op))
        return;
    remove_hidden(op, &request->out.trail);
    request->out.trail.hides =
        !request->exact_key && !hf_access_shows_all(op, request->key);
    hf_op_finish(op, HF_ANSWER_DONE);
}

const struct hf_op_kind hf_op_trail = {
    .name = "TRAIL",
    .start = trail_start,
    .gone = hf_op_end,
};
