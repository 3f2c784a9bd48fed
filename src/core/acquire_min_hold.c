/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A minimum hold is a record that keeps a key taken for some time after its
 * grant, even if the key is released (core/min_hold.h). An ACQUIRE checks the
 * minimum hold that an earlier job has left, and may create a minimum hold of
 * its own.
 *
 * A minimum hold ends when its lease expires, and the store may count the TTL
 * from the lease's creation. So a new lease is created just before each
 * transaction that may grant the key. A lease from an earlier attempt would end
 * the minimum hold too early.
 */
#include "core/acquire_min_hold.h"

#include "core/acquire.h"
#include "core/min_hold.h"

/*
 * Return the minimum hold that our grant will get. op->request must not be
 * NULL.
 */
static const struct hf_min_hold *own_min_hold(const struct hf_op *op)
{
    return &op->request->in.acquire.holder.min_hold;
}

/*
 * Return whether this duplicate window blocks us. A duplicate window is a
 * weaker kind of minimum hold, which keeps other hosts from repeating the same
 * job.
 *
 * A window never blocks a shared request, or the client that created the
 * window. It blocks any other request that does not wait. A request that may
 * wait is blocked only if its grant would come with a minimum hold, because the
 * record of that minimum hold would overwrite the window.
 */
static bool is_blocked_by(const struct hf_op *op,
                          const struct hf_holder *window)
{
    const struct hf_acquire_in *asked = &op->request->in.acquire;

    return asked->mode == HF_EXCLUSIVE &&
           (asked->wait_ms == 0 || own_min_hold(op)->ms) &&
           !hf_min_hold_is_owner(op, asked->owner_id, window);
}

void hf_acquire_check_window(struct hf_op *op, struct hf_acquire_seen *seen)
{
    struct hf_holder window;

    op->u.acquire.window_revision = 0;
    if (!op->request || !seen->min_hold)
        return;
    seen->is_duplicate = hf_min_hold_is_duplicate(op, seen->min_hold);
    if (!hf_min_hold_is_window(seen->min_hold, &window) ||
        is_blocked_by(op, &window))
        return;
    op->u.acquire.window_revision = seen->min_hold->changed;
    seen->min_hold = NULL;
}

bool hf_acquire_need_lease(struct hf_op *op)
{
    if (!own_min_hold(op)->ms || op->u.acquire.fixed_lease)
        return true;
    hf_acquire_set_state(op, HF_ACQUIRE_LEASE);
    hf_op_grant_fixed_lease(op, own_min_hold(op)->ms);
    return false;
}

bool hf_acquire_take_lease(struct hf_op *op)
{
    const struct hf_store_request *store = &op->txn.send.store;

    if (store->kind != HF_STORE_LEASE_GRANT)
        return true;
    op->u.acquire.fixed_lease = store->lease;
    if (!op->core->options.traits.local)
        return true;
    hf_op_start_fixed_lease(op, store->lease);
    return false;
}

void hf_acquire_put_min_hold(struct hf_op *op)
{
    struct hf_acquire *acquire = &op->u.acquire;

    if (!acquire->fixed_lease)
        return;
    hf_txn_put(&op->txn, HF_THEN, op->paths.min_hold,
               acquire->holder_value.text, acquire->holder_value.size,
               acquire->fixed_lease);
    acquire->sent_lease = acquire->fixed_lease;
    acquire->fixed_lease = 0;
}

void hf_acquire_check_lease(struct hf_op *op)
{
    struct hf_acquire *acquire = &op->u.acquire;
    enum hf_outcome outcome = op->txn.send.store.outcome;
    hf_lease_id lease = acquire->sent_lease;

    if (!lease)
        return;
    acquire->sent_lease = 0;
    /*
     * Keep the lease if the transaction has put our minimum hold, or may have
     * done so (the outcome is unknown). If a kept lease turns out to be unused,
     * it simply expires. In all other cases revoke the lease.
     */
    if (outcome == HF_OUTCOME_UNKNOWN ||
        (outcome == HF_OUTCOME_COMMITTED && op->txn.branch.held))
        acquire->used_lease = lease;
    else
        hf_core_discard_lease(op->core, lease);
}
