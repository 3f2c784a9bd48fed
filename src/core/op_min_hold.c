/* SPDX-License-Identifier: Apache-2.0 */
/*
 * MIN_HOLD: for `keep_ms` from now, nobody else gets this key, even if its
 * holder dies or releases it. This is a separate record, the minimum hold. Its
 * own lease is never renewed and does not end if a process dies. Every grant
 * requires that there is no such record.
 */
#include <string.h>

#include "core/op.h"

enum { START, LOOK, LEASE, PHASE, PUT, REVOKE };
enum { RETRIES_MAX = 3 };

static const struct hf_hold_in *hold_of(const struct hf_op *op)
{
    return &op->request->in.hold;
}

static const char *path_of(const struct hf_op *op)
{
    return hold_of(op)->mode == HF_SHARED ? op->paths.share : op->paths.hold;
}

/* In a shared service anybody can know the token: see whose hold it is. */
static void look(struct hf_op *op)
{
    hf_txn_begin(&op->txn);
    (void)hf_txn_get(&op->txn, HF_THEN, path_of(op));
    op->state = LOOK;
    hf_op_send(op, &op->txn.send);
}

static void get_lease(struct hf_op *op, const uint8_t grant[HF_GRANT_ID_SIZE])
{
    struct hf_holder *who = &op->request->in.hold.holder;

    memcpy(who->grant, grant, sizeof(who->grant));
    if (hf_record_encode_holder(who, &op->u.keep.value)) {
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the record");
        return;
    }
    op->state = LEASE;
    hf_op_grant_fixed_lease(op, op->request->in.hold.keep_ms);
}

static void keep_start(struct hf_op *op)
{
    struct hf_request *request = op->request;
    struct hf_holder *who = &request->in.hold.holder;

    who->version = HF_RECORD_VERSION;
    who->epoch = hf_token_epoch(hold_of(op)->token);
    who->kept_token = hold_of(op)->token;
    memcpy(who->class_name, request->class_name, sizeof(who->class_name));
    who->mode = (int)hold_of(op)->mode;
    hf_policy_name_holder(op, who);
    hf_since_now(op->core, who);
    memcpy(who->session, request->session.id, sizeof(who->session));
    hf_op_paths(op, op->request->key, NULL, hold_of(op)->grant);
    if (op->core->options.is_shared)
        look(op);
    else
        get_lease(op, hold_of(op)->grant);
}

static void put_min_hold(struct hf_op *op)
{
    const struct hf_hold_in *hold = hold_of(op);

    hf_txn_begin(&op->txn);
    hf_txn_if_unchanged(&op->txn, path_of(op), hf_token_revision(hold->token));
    /* Two operators want this key free. */
    if (op->core->options.is_shared) {
        hf_path_of(op->u.keep.revoked, "revoked", op->request->session.id);
        hf_txn_if_absent(&op->txn, op->u.keep.revoked);
    }
    hf_txn_put(&op->txn, HF_THEN, op->paths.min_hold, op->u.keep.value.text,
               op->u.keep.value.size, op->u.keep.lease);
    op->state = PUT;
    hf_op_send(op, &op->txn.send);
}

/* It failed: answer the client and revoke the lease. */
static void give_up(struct hf_op *op, const struct hf_error *error)
{
    if (op->request) {
        op->request->error = *error;
        hf_op_reply(op, HF_ANSWER_FAILED);
    }
    op->state = REVOKE;
    if (op->u.keep.lease)
        hf_op_revoke_lease(op, op->u.keep.lease);
    else
        hf_op_end(op);
}

static void not_held(struct hf_op *op)
{
    struct hf_error error;

    (void)hf_error_set(&error, HF_ERR_LOST,
                       "the key is no longer held, so it cannot be kept");
    give_up(op, &error);
}

static void looked(struct hf_op *op)
{
    const struct hf_record *hold = hf_txn_record(&op->txn, 0);
    struct hf_holder who;

    if (!hold || hf_record_decode_holder(hold->value, &who, NULL) ||
        strcmp(who.session, op->request->session.id) != 0 ||
        who.epoch != hf_token_epoch(hold_of(op)->token))
        not_held(op);
    else if (strcmp(who.class_name, op->request->class_name) != 0)
        hf_op_fail(op, HF_ERR_USAGE,
                   "the key is held in class %s; give that as \"class\"",
                   who.class_name);
    else
        get_lease(op, who.grant); /* the client may name that of another */
}

static void was_put(struct hf_op *op)
{
    if (!op->txn.branch.held) {
        not_held(op);
        return;
    }
    op->request->fixed_lease = op->u.keep.lease;
    hf_op_finish(op, HF_ANSWER_DONE);
}

static void keep_answer(struct hf_op *op, struct hf_send *send)
{
    struct hf_store_request *store = &send->store;
    struct hf_error error = store->error;

    if (op->state == REVOKE) {
        hf_op_end(op);
        return;
    }
    if (op->state == LEASE && store->outcome == HF_OUTCOME_COMMITTED)
        op->u.keep.lease = store->lease;
    if (!op->request) {
        give_up(op, &error);
        return;
    }
    if (store->outcome == HF_OUTCOME_UNKNOWN && op->state == PUT &&
        ++op->u.keep.retries <= RETRIES_MAX) {
        put_min_hold(op); /* putting the same record again is harmless */
        return;
    }
    if (store->outcome != HF_OUTCOME_COMMITTED) {
        if (store->outcome == HF_OUTCOME_REFUSED)
            (void)hf_error_set(&error, HF_ERR_UNAVAILABLE,
                               "the store ended the lease that keeps the key");
        give_up(op, &error);
        return;
    }
    switch (op->state) {
    case LOOK:
        looked(op);
        return;
    case LEASE:
        op->state = PHASE;
        hf_op_start_fixed_lease(op, op->u.keep.lease);
        return;
    case PHASE:
        put_min_hold(op);
        return;
    default:
        was_put(op);
        return;
    }
}

const struct hf_op_kind hf_op_min_hold = {
    .name = "MIN_HOLD",
    .size = sizeof(((struct hf_op *)0)->u.keep),
    .start = keep_start,
    .answer = keep_answer,
};
