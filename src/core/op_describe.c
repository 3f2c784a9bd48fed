/* SPDX-License-Identifier: Apache-2.0 */
/* DESCRIBE and RISK: what the classes say. Neither uses the store. */
#include <stdlib.h>

#include "core/op.h"

static void describe_start(struct hf_op *op)
{
    const struct hf_class *class = hf_policy_class(op);

    if (!class)
        return;
    op->request->out.rules = *class;
    if (op->core->options.is_shared && !class->fleet &&
        !hf_key_template_for(op->request->out.rules.key, sizeof(class->key),
                             op->request->caller.identity)) {
        hf_op_fail(op, HF_ERR_CONFIG,
                   "the key of class %s is too long to add host and user; "
                   "shorten it",
                   class->name);
        return;
    }
    hf_op_reply(op, HF_ANSWER_DONE);
    hf_op_end(op);
}

static void risk_start(struct hf_op *op)
{
    const struct hf_core_classes *classes = op->core->classes;
    struct hf_request *request = op->request;

    request->out.risks.items =
        calloc(classes->count + 1, sizeof(*request->out.risks.items));
    if (!request->out.risks.items) {
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the list");
        return;
    }
    for (size_t i = 0; i < classes->count; i++) {
        if (!hf_policy_shows_class(op, classes->list[i]))
            request->out.risks.more = true;
        else if (hf_class_is_risk(classes->list[i]))
            request->out.risks.items[request->out.risks.count++] =
                *classes->list[i];
    }
    hf_op_reply(op, HF_ANSWER_DONE);
    hf_op_end(op);
}

static void describe_answer(struct hf_op *op, struct hf_send *send)
{
    (void)op;
    (void)send;
}

const struct hf_op_kind hf_op_describe = {
    .name = "DESCRIBE",
    .start = describe_start,
    .answer = describe_answer,
};

const struct hf_op_kind hf_op_risk = {
    .name = "RISK",
    .start = risk_start,
    .answer = describe_answer,
};
