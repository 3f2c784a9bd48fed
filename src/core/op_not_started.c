/* SPDX-License-Identifier: Apache-2.0 */
/*
 * NOT_STARTED: record that a job could not be started, as the last run of its
 * key (core/last_run.h). Any client that may lock the key may send it. The key
 * is not taken even for a moment, because that could make another, working job
 * find it busy.
 */
#include <string.h>

#include "core/age.h"
#include "core/last_run.h"
#include "core/op.h"
#include "core/policy.h"
#include "core/seal.h"

static void start(struct hf_op *op)
{
    const struct hf_request *request = op->request;
    struct hf_value *value = &op->u.not_started.value;
    struct hf_hold_info info = {
        .who = request->in.acquire.holder,
        .result = {.ending = HF_ENDING_NOT_STARTED,
                   .status = request->in.acquire.status}};

    if (!hf_result_is_valid(&info.result)) {
        hf_op_fail(op, HF_ERR_USAGE, "a status must be from 0 to 255");
        return;
    }
    info.who.version = HF_RECORD_VERSION;
    info.who.epoch = op->core->seal.epoch;
    info.who.mode = (int)request->in.acquire.mode;
    hf_policy_set_identity(op, &info.who);
    memcpy(info.who.class_name, request->class_name,
           sizeof(info.who.class_name));
    hf_policy_make_grant_id(op, op->request->in.acquire.grant, info.who.grant);
    hf_since_now(op->core, &info.who);
    if (hf_last_run_encode(NULL, &info, value)) {
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the record");
        return;
    }
    hf_last_run_path(op->u.not_started.path, op->core->wall, HF_PERIOD_CURRENT,
                     request->key);
    hf_txn_begin(&op->txn);
    hf_txn_if_unchanged(&op->txn, HF_PATH_ROOT "epoch",
                        op->core->seal.revision);
    hf_txn_put(&op->txn, HF_THEN, op->u.not_started.path, value->text,
               value->size, 0);
    hf_op_send(op, &op->txn.send);
}

static void answer(struct hf_op *op, struct hf_send *send)
{
    if (send->store.outcome == HF_OUTCOME_REFUSED) {
        hf_op_fail(op, HF_ERR_UNAVAILABLE, "the store refused the record");
    } else if (send->store.outcome != HF_OUTCOME_COMMITTED) {
        hf_op_fail_with(op, &send->store.error);
    } else if (!op->txn.branch.held) {
        hf_seal_forget(op->core);
        op->is_unchecked = true;
        if (op->request && op->u.not_started.retries++ == 0)
            hf_op_start(op);
        else
            hf_op_fail(op, HF_ERR_UNAVAILABLE,
                       "the epoch has changed; try again");
    } else {
        hf_op_finish(op, HF_ANSWER_DONE);
    }
}

const struct hf_op_kind hf_op_not_started = {
    .name = "NOT_STARTED",
    .size = sizeof(((struct hf_op *)0)->u.not_started),
    .start = start,
    .answer = answer,
    .gone = hf_op_end,
};
