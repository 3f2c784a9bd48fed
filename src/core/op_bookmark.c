/* SPDX-License-Identifier: Apache-2.0 */
/*
 * BOOKMARK: a reader of the history says which changes it still needs. The
 * store decides whether it keeps them, see HF_STORE_BOOKMARKS.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/op.h"

static void bookmark_start(struct hf_op *op)
{
    const struct hf_request *request = op->request;
    char *path = op->u.bookmark.path;
    char *value = op->u.bookmark.value;
    struct hf_error error;

    /* Others could fill the store, and their trail would lack reserved keys. */
    if (op->core->options.is_shared && !request->caller.sees_all) {
        hf_op_fail(op, HF_ERR_DENIED,
                   "only root and the arbiter's user may keep an audit trail, "
                   "through the arbiter's Unix socket");
        return;
    }
    if (hf_bookmark_check(request->key, &error)) {
        hf_op_fail_with(op, &error);
        return;
    }
    snprintf(path, sizeof(op->u.bookmark.path), HF_STORE_BOOKMARKS "%.*s",
             HF_BOOKMARK_NAME_MAX, request->key);
    snprintf(value, sizeof(op->u.bookmark.value), "%" PRIu64,
             request->in.bookmark.after);
    hf_txn_begin(&op->txn);
    if (request->in.bookmark.remove)
        hf_txn_delete(&op->txn, HF_THEN, path);
    else
        hf_txn_put(&op->txn, HF_THEN, path, value, strlen(value), 0);
    hf_op_send(op, &op->txn.send);
}

static void bookmark_answer(struct hf_op *op, struct hf_send *send)
{
    if (send->store.outcome == HF_OUTCOME_COMMITTED) {
        hf_op_reply(op, HF_ANSWER_DONE);
        hf_op_end(op);
    } else if (send->store.outcome == HF_OUTCOME_REFUSED) {
        hf_op_fail(op, HF_ERR_UNAVAILABLE, "the store has changed; ask again");
    } else {
        hf_op_fail_with(op, &send->store.error);
    }
}

const struct hf_op_kind hf_op_bookmark = {
    .name = "BOOKMARK",
    .size = sizeof(((struct hf_op *)0)->u.bookmark),
    .start = bookmark_start,
    .answer = bookmark_answer,
    .gone = hf_op_end,
};
