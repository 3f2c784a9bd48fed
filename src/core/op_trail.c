/* SPDX-License-Identifier: Apache-2.0 */
/*
 * TRAIL: the arbiter has read the answer from its trail
 * (arbiter/trail/trail.c). This removes the keys that the client may not see.
 */
#include <string.h>

#include "api/run.h"
#include "core/op.h"

static void hide(const struct hf_op *op, struct hf_trail_out *out)
{
    size_t rows = 0;
    size_t runs = 0;
    size_t jobs = 0;

    for (size_t i = 0; i < out->row_count; i++)
        if (strcmp(out->rows[i].change, "policy") == 0
                ? hf_policy_shows_rules(op)
                : hf_policy_shows(op, out->rows[i].key))
            memmove(&out->rows[rows++], &out->rows[i], sizeof(*out->rows));
    for (size_t i = 0; i < out->run_count; i++)
        if (hf_policy_shows(op, out->runs[i].key))
            memmove(&out->runs[runs++], &out->runs[i], sizeof(*out->runs));
    for (size_t i = 0; i < out->job_count; i++)
        if (hf_policy_shows(op, out->jobs[i].key))
            memmove(&out->jobs[jobs++], &out->jobs[i], sizeof(*out->jobs));
    out->row_count = rows;
    out->run_count = runs;
    out->job_count = jobs;
}

static void trail_start(struct hf_op *op)
{
    struct hf_request *request = op->request;

    if (!op->core->options.is_shared) {
        hf_op_fail(op, HF_ERR_USAGE, "only an arbiter keeps a trail");
        return;
    }
    /* A prefix too: `more` would spell out a hidden key, letter by letter. */
    if (!hf_policy_allows_look(op))
        return;
    hide(op, &request->out.trail);
    request->out.trail.hides =
        !request->whole && !hf_policy_shows_all(op, request->key);
    hf_op_finish(op, HF_ANSWER_DONE);
}

const struct hf_op_kind hf_op_trail = {
    .name = "TRAIL",
    .start = trail_start,
    .gone = hf_op_end,
};
