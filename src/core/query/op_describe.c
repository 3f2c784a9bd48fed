/* SPDX-License-Identifier: Apache-2.0 */
/*
 * DESCRIBE, CLASS_LIST and RISK: report the rules of the lock classes. None of
 * them uses the store.
 */
#include <stdlib.h>
#include <string.h>

#include "core/access/access.h"
#include "core/op.h"

static void describe_start(struct hf_op *op)
{
    const struct hf_class *class = hf_access_class(op);

    if (!class)
        return;
    op->request->out.rules = *class;
    if (op->core->options.in_arbiter)
        op->request->out.rules.digest = hf_class_digest(class);
    if (op->core->options.in_arbiter && !class->fleet &&
        !hf_key_template_for(op->request->out.rules.key, sizeof(class->key),
                             op->request->caller.identity)) {
        hf_op_fail(op, HF_ERR_CONFIG,
                   "the key of class %s is too long to add host and user; "
                   "shorten it",
                   class->name);
        return;
    }
    hf_op_finish(op, HF_ANSWER_DONE);
}

/*
 * Mask the fields that name people or lock keys. If the class has an `allow`
 * list, only root, readers and the clients in `allow` or `operators` may see
 * these fields.
 */
static void hide_names(struct hf_class *class)
{
    char *texts[] = {class->allow,      class->operators,
                     class->reserves,   class->waiver.owner,
                     class->waiver.why, class->waiver.expires};

    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
        if (texts[i][0])
            memcpy(texts[i], HF_CLASS_HIDDEN, sizeof(HF_CLASS_HIDDEN));
}

static void list_start(struct hf_op *op)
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
        const struct hf_class *class = classes->list[i];
        struct hf_risk_out *out = &request->out.risks;
        bool is_shown =
            request->caller.is_reader || hf_access_shows_class(op, class);

        out->more |= !is_shown;
        if (request->kind == HF_REQUEST_RISK &&
            (!is_shown || !hf_class_is_risk(class)))
            continue;
        out->items[out->count++] = *class;
        if (!is_shown)
            hide_names(&out->items[out->count - 1]);
    }
    hf_op_finish(op, HF_ANSWER_DONE);
}

/*
 * An arbiter handles POLICY_APPLY, POLICY_CHECK, REVOKE, COPIER and NOTIFIER
 * itself (arbiter/policy/requests.c). They reach the core only if there is no
 * arbiter.
 */
static void arbiter_only_start(struct hf_op *op)
{
    hf_op_fail(
        op, HF_ERR_USAGE,
        "only an arbiter has a policy; give its socket with "
        "--store=unix:PATH. On one machine the class files always apply");
}

const struct hf_op_kind hf_op_describe = {
    .name = "DESCRIBE",
    .start = describe_start,
};

const struct hf_op_kind hf_op_risk = {
    .name = "RISK",
    .start = list_start,
};

const struct hf_op_kind hf_op_class_list = {
    .name = "CLASS_LIST",
    .start = list_start,
};

const struct hf_op_kind hf_op_arbiter_only = {
    .name = "POLICY",
    .start = arbiter_only_start,
};
