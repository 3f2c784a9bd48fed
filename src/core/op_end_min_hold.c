/* SPDX-License-Identifier: Apache-2.0 */
/*
 * END_MIN_HOLD: end a minimum hold early. A minimum hold is a record that keeps
 * a key taken for some time after its grant, even if the key is released
 * (core/min_hold.h).
 *
 * Only the client that got the grant may end the minimum hold in this way;
 * anybody else needs a force-release (op_force.c). The request identifies the
 * grant either by its token or by its session. With a token, the core checks
 * that the sender is the owner recorded in the minimum hold. With a session,
 * the sender must own that session. Clients name the session if their job has
 * not started, but the core does not check whether it has.
 *
 * Each minimum hold has a lease of its own. So revoking the lease of the record
 * that was read removes exactly that record, and never a later minimum hold.
 */
#include <string.h>

#include "core/min_hold.h"
#include "core/policy.h"

enum { READ, REVOKE };

static void start(struct hf_op *op)
{
    if (!hf_policy_has_valid_key(op))
        return;
    hf_op_paths(op, op->request->key, NULL, NULL);
    hf_txn_begin(&op->txn);
    (void)hf_txn_get(&op->txn, HF_THEN, op->paths.min_hold);
    op->state = READ;
    hf_op_send(op, &op->txn.send);
}

/*
 * Return whether the request's session or token selects the minimum hold `who`.
 * hf_policy_admits has already checked that the client owns the session.
 */
static bool is_asked_for(const struct hf_request *request,
                         const struct hf_holder *who)
{
    if (request->session.id[0])
        return hf_min_hold_is_unused(who, request->session.id);
    return who->kept_token == request->in.hold.token;
}

static void handle_read(struct hf_op *op)
{
    const struct hf_request *request = op->request;
    const struct hf_record *record = hf_txn_record(&op->txn, 0);
    struct hf_hold_info info;

    if (!record || hf_record_info(record, &info, NULL) ||
        !is_asked_for(request, &info.who)) {
        hf_op_finish(op, HF_ANSWER_NOT_HELD);
        return;
    }
    if (!request->session.id[0] &&
        !hf_min_hold_is_owner(op, request->in.hold.owner_id, &info.who)) {
        hf_op_fail(op, HF_ERR_DENIED,
                   "only the user who ran the job can end its minimum hold, on "
                   "the same machine and before that reboots");
        return;
    }
    op->state = REVOKE;
    hf_op_revoke_lease(op, info.lease);
}

static void answer(struct hf_op *op, struct hf_send *send)
{
    enum hf_outcome outcome = send->store.outcome;

    if (outcome == HF_OUTCOME_FAILED || outcome == HF_OUTCOME_UNKNOWN)
        hf_op_fail_with(op, &send->store.error);
    else if (op->state == READ && outcome == HF_OUTCOME_COMMITTED)
        handle_read(op);
    else /* The lease is revoked, or has just expired by itself (REFUSED). */
        hf_op_finish(op, HF_ANSWER_DONE);
}

const struct hf_op_kind hf_op_end_min_hold = {
    .name = "END_MIN_HOLD",
    .start = start,
    .answer = answer,
    .gone = hf_op_end,
};
