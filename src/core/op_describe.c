/* SPDX-License-Identifier: Apache-2.0 */
/* DESCRIBE and RISK: what the classes say. Neither uses the store. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/op.h"

/* Jobs without --key share a lock with nobody on another host, or of another
 * user, though they share the store (field `scope`). */
static void name_host(struct hf_class *rules)
{
    static const char local[] = "local/";
    size_t size = sizeof(local) - 1;
    char key[HF_CLASS_TEMPLATE_SIZE];

    if (strncmp(rules->key, local, size) == 0 &&
        snprintf(key, sizeof(key), "%s{host}/{user}/%s", local,
                 rules->key + size) < (int)sizeof(key))
        memcpy(rules->key, key, sizeof(key));
}

static void describe_start(struct hf_op *op)
{
    const struct hf_class *class = hf_policy_class(op);

    if (!class)
        return;
    op->request->out.rules = *class;
    if (op->core->options.is_shared && !class->fleet)
        name_host(&op->request->out.rules);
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
