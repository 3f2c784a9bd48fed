/* SPDX-License-Identifier: Apache-2.0 */
/*
 * NOTIFY_LOG_PUT and NOTIFY_LOG_SHOW keep one text for `lockctl notify`. Their
 * key only chooses the cluster. An empty text deletes the record.
 */
#include <string.h>

#include "core/access/access.h"
#include "core/op.h"

#define PATH HF_PATH_ROOT "notify-log"

static void start(struct hf_op *op)
{
    const char *text = op->request->in.notify_log.text;
    struct hf_value *value = &op->job.value;

    if (!hf_access_has_valid_key(op) || !hf_seal_require_open(op))
        return;
    hf_txn_begin(&op->txn);
    if (op->request->kind == HF_REQUEST_NOTIFY_LOG_SHOW) {
        (void)hf_txn_get(&op->txn, HF_THEN, PATH);
    } else if (text && *text) {
        *value = (struct hf_value){strdup(text), strlen(text)};
        if (!value->text) {
            hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the record");
            return;
        }
        hf_txn_put(&op->txn, HF_THEN, PATH, value->text, value->size, 0);
    } else {
        hf_txn_delete(&op->txn, HF_THEN, PATH);
    }
    hf_op_send(op, &op->txn.send);
}

static void answer(struct hf_op *op, struct hf_send *send)
{
    struct hf_notify_log *out = &op->request->out.notify_log;
    const struct hf_record *found;

    (void)send;
    if (!hf_op_is_committed(op))
        return;
    if (op->request->kind == HF_REQUEST_NOTIFY_LOG_SHOW) {
        hf_cron_note_answer(op->core, false);
        out->resumed_ms = op->core->cron_expiry.resumed_ms;
        found = hf_txn_record(&op->txn, 0);
        out->text =
            found ? strndup(found->value.data, found->value.size) : NULL;
        if (found && !out->text) {
            hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the record");
            return;
        }
    }
    hf_op_finish(op, HF_ANSWER_DONE);
}

const struct hf_op_kind hf_op_notify_log = {
    .name = "NOTIFY_LOG",
    .start = start,
    .answer = answer,
    .gone = hf_op_end,
};
