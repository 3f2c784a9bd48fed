/* SPDX-License-Identifier: Apache-2.0 */
/*
 * RENEW: send a keepalive for the session's lease, and then read. A successful
 * keepalive does not prove that the holds still exist, because a store may
 * accept it for a lease that is being revoked. So the answer depends on a later
 * read of the epoch record, the session record and the holds. The client counts
 * its deadline from before the keepalive was sent.
 *
 * The store answers a keepalive with a version number (lease_version in
 * store/store.h). If that number is not 0 and is the same as at an earlier
 * renewal of the same holds, the store guarantees that the read would give the
 * same result as before. The read is then skipped.
 *
 * If the read shows that operators have revoked the session, the renewal is
 * refused. But the keepalive has already extended the lease, so a client that
 * keeps asking could keep the lease alive for ever. To prevent that, the core
 * remembers the lease. Later renewals of it read first, and send no keepalive
 * if the session is still revoked.
 */
#include <string.h>

#include "core/access/access.h"
#include "core/admin/force.h"
#include "core/epoch/seal.h"
#include "core/memo.h"
#include "core/op.h"
#include "core/trace.h"

enum { START, KEEPALIVE, READ, READ_FIRST };
enum { RETRIES_MAX = 2 };
enum { READ_EPOCH, READ_SESSION, READ_HOLDS };

/* The most holds that one transaction reads. Large transactions need fewer
 * round trips, and each round trip uses up some of the client's lease. */
enum { READ_HOLDS_MAX = HF_RENEW_PAGE + HF_TXN_EXTRA_MAX };

static void keepalive(struct hf_op *op)
{
    struct hf_store_request *store = &op->txn.send.store;

    hf_store_request_clear(store);
    store->kind = HF_STORE_LEASE_RENEW;
    store->lease = op->request->session.lease;
    store->expect = op->core->seal.identity;
    store->block_until = op->request->in.renew.block_until;
    store->guard =
        (struct hf_condition){HF_IF_UNCHANGED, hf_bytes_of(HF_STORE_EPOCH_KEY),
                              op->core->seal.revision};
    op->state = KEEPALIVE;
    hf_op_send(op, &op->txn.send);
    op->u.renew.sent_at = op->txn.send.sent_at;
    op->u.renew.first = 0;
}

/*
 * Return the entry for this session's lease in the core's ring buffer of
 * revoked leases, or NULL.
 */
static hf_lease_id *find_revoked(const struct hf_op *op)
{
    for (size_t i = 0; i < HF_REVOKED_MAX; i++) {
        hf_lease_id *lease = &op->core->revoked[i];

        if (*lease && *lease == op->request->session.lease)
            return lease;
    }
    return NULL;
}

/* If an advance has ended the session, answer LOST and return false. */
static bool require_current_epoch(struct hf_op *op)
{
    if (!hf_access_has_outlived_epoch(op->core, op->request->session.id))
        return true;
    hf_trace(op, "lost: the epoch has been advanced");
    hf_op_finish(op, HF_ANSWER_LOST);
    return false;
}

static void read_holds(struct hf_op *op, int state);

static void renew_start(struct hf_op *op)
{
    const struct hf_request *request = op->request;
    size_t i;

    if (request->in.renew.hold_count > HF_SESSION_HOLDS_MAX) {
        hf_op_fail(op, HF_ERR_USAGE, "a renewal can check at most %d holds",
                   HF_SESSION_HOLDS_MAX);
        return;
    }
    for (i = 0; i < request->in.renew.hold_count; i++)
        request->in.renew.holds[i].is_held = false;
    if (!hf_seal_require_open(op))
        return;
    if (!require_current_epoch(op))
        return;
    if (find_revoked(op))
        read_holds(op, READ_FIRST);
    else
        keepalive(op);
}

/* Return the index of the first hold that the current read does not cover. */
static size_t page_end(const struct hf_op *op)
{
    size_t end = op->u.renew.first + READ_HOLDS_MAX;

    return end < op->request->in.renew.hold_count
               ? end
               : op->request->in.renew.hold_count;
}

/*
 * Return whether the renewal must also read forced/SESSION, the record that
 * says that a hold of this session was force-released. That is the case in an
 * arbiter, if the request lists no holds. The answer to such a request cannot
 * report a single hold as lost, so the whole renewal is refused if the record
 * exists.
 */
static bool lists_no_holds(const struct hf_op *op)
{
    return op->core->options.in_arbiter && !op->request->in.renew.hold_count;
}

/* Add an extra read (core/txn.h) for each hold from index `first` up to, but
 * not including, page_end(). Returns false if there is no memory. */
static bool add_extra_reads(struct hf_op *op, size_t first)
{
    for (size_t i = first; i < page_end(op); i++) {
        char path[HF_PATH_SIZE];

        hf_path_of_hold(path, &op->request->in.renew.holds[i]);
        if (!hf_txn_get_extra(&op->txn, path))
            return false;
    }
    return true;
}

/* The record that the current read has found for hold number `i`, or NULL. */
static const struct hf_record *record_of_hold(const struct hf_op *op, size_t i)
{
    size_t index = i - op->u.renew.first;

    if (index < HF_RENEW_PAGE)
        return hf_txn_record(&op->txn, READ_HOLDS + index);
    return hf_txn_extra_record(&op->txn, index - HF_RENEW_PAGE);
}

static void read_holds(struct hf_op *op, int state)
{
    const struct hf_request *request = op->request;
    size_t i;

    hf_op_paths(op, "", request->session.id, NULL);
    hf_txn_begin(&op->txn);
    op->txn.send.store.expect = op->core->seal.identity;
    op->txn.send.store.block_until = request->in.renew.block_until;
    (void)hf_txn_get(&op->txn, HF_THEN, op->paths.epoch);
    (void)hf_txn_get(&op->txn, HF_THEN, op->paths.session);
    for (i = op->u.renew.first;
         i < page_end(op) && i < op->u.renew.first + HF_RENEW_PAGE; i++) {
        char *path = op->u.renew.paths[i - op->u.renew.first];

        hf_path_of_hold(path, &request->in.renew.holds[i]);
        (void)hf_txn_get(&op->txn, HF_THEN, path);
    }
    if (lists_no_holds(op)) {
        hf_path_of(op->u.renew.forced, "forced", request->session.id);
        (void)hf_txn_get(&op->txn, HF_THEN, op->u.renew.forced);
    }
    if (op->core->options.in_arbiter) {
        hf_path_of(op->u.renew.revoked, "revoked", request->session.id);
        (void)hf_txn_get(&op->txn, HF_THEN, op->u.renew.revoked);
    }
    if (!add_extra_reads(op, i)) {
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory");
        return;
    }
    op->state = state;
    hf_op_send(op, &op->txn.send);
}

/*
 * Set ref->is_held to whether `hold` is still the client's hold. The grant id
 * is compared as well as the revision, because a revision may repeat in another
 * epoch. Errors: NOMEM; the answer is then unknown.
 */
static enum hf_err check_hold(const struct hf_record *hold,
                              struct hf_hold_ref *ref, struct hf_error *error)
{
    struct hf_holder who;
    enum hf_err err;

    ref->is_held = false;
    if (!hold || hold->changed != hf_token_revision(ref->token))
        return HF_ERR_OK;
    err = hf_record_decode_holder(hold->value, &who, error);
    ref->is_held =
        !err && memcmp(who.grant, ref->grant, sizeof(who.grant)) == 0;
    return err == HF_ERR_NOMEM ? err : HF_ERR_OK;
}

/* The cached epoch record is no longer valid: the store was restored, or its
 * epoch was raised or is about to be. Read the epoch record again, and restart
 * the renewal. */
static void begin_again(struct hf_op *op)
{
    hf_seal_forget(op->core);
    if (op->u.renew.retries++ >= RETRIES_MAX)
        hf_op_fail(op, HF_ERR_SEALED, "the epoch keeps changing");
    else if (hf_seal_require_open(op))
        keepalive(op);
}

static void renewed(struct hf_op *op)
{
    op->request->sent_at = op->u.renew.sent_at;
    hf_op_finish(op, HF_ANSWER_DONE);
}

static void handle_read(struct hf_op *op)
{
    struct hf_request *request = op->request;
    const struct hf_record *session = hf_txn_record(&op->txn, READ_SESSION);
    size_t i;

    if (!hf_seal_continues(op->core, hf_txn_record(&op->txn, READ_EPOCH))) {
        begin_again(op);
        return;
    }
    if (!session &&
        (request->session.revision != 0 ||
         hf_access_is_of_earlier_epoch(op->core, request->session.id))) {
        hf_trace(op, "lost: the session record is gone");
        hf_op_finish(op, HF_ANSWER_LOST);
        return;
    }
    /* The epoch may have been advanced since the renewal began. The session
     * record does not rule that out, because hf_acquire_settle can create it
     * again. */
    if (!require_current_epoch(op))
        return;
    if (session)
        request->session.revision = session->changed;
    for (i = op->u.renew.first; i < page_end(op); i++) {
        const struct hf_record *hold = record_of_hold(op, i);
        struct hf_error error;

        /*
         * Report a hold that is attached to another lease as not held. Later
         * renewals skip this read as long as the version of our own lease is
         * unchanged. The end of a hold on another lease would not change that
         * version, so they would go on reporting the hold after it has ended.
         */
        if (hold && op->core->options.in_arbiter &&
            hold->lease != request->session.lease)
            hold = NULL;
        if (check_hold(hold, &request->in.renew.holds[i], &error)) {
            hf_op_fail_with(op, &error);
            return;
        }
        if (request->in.renew.holds[i].is_held)
            continue;
        hf_trace(op, "%s is no longer held", request->in.renew.holds[i].key);
        op->u.renew.digest = 0;
    }
    if (i < request->in.renew.hold_count) {
        op->u.renew.first = i;
        read_holds(op, op->state);
        return;
    }
    hf_memo_put_renewal(&op->core->memo, op->u.renew.digest);
    /* A freeze, for example, rewrites the epoch record without changing the
     * epoch. That does not fail this renewal, but the core must read the record
     * again. A renewal can skip its read only if the record still has the
     * revision that the core has cached. So with an outdated revision, no
     * renewal could skip it. */
    if (!hf_seal_agrees(op->core, hf_txn_record(&op->txn, READ_EPOCH)))
        hf_seal_forget(op->core);
    renewed(op);
}

static void handle_keepalive(struct hf_op *op,
                             const struct hf_store_request *store)
{
    const struct hf_renew_in *in = &op->request->in.renew;
    const struct hf_seal *seal = &op->core->seal;

    op->request->out.renew.ttl_ms = store->ttl_ms;
    op->u.renew.digest = hf_memo_digest(
        op->core, op->request->session.id, in,
        store->guard.revision == seal->revision ? store->lease_version : 0);
    if (!hf_memo_has_renewal(&op->core->memo, op->u.renew.digest)) {
        read_holds(op, READ);
        return;
    }
    for (size_t i = 0; i < in->hold_count; i++)
        in->holds[i].is_held = true;
    renewed(op);
}

/*
 * Return the record that says why this renewal must be refused, or NULL if the
 * read found none.
 */
static const struct hf_record *revocation(const struct hf_op *op)
{
    const struct hf_record *revoked;

    if (!op->core->options.in_arbiter)
        return NULL;
    revoked = hf_txn_record(&op->txn, op->txn.branch.then_count - 1);
    if (!revoked && lists_no_holds(op))
        return hf_txn_record(&op->txn, READ_HOLDS); /* forced/SESSION */
    return revoked;
}

static void refuse_revoked(struct hf_op *op)
{
    struct hf_core *core = op->core;
    struct hf_force force;

    if (!find_revoked(op))
        core->revoked[core->revoked_count++ % HF_REVOKED_MAX] =
            op->request->session.lease;
    op->request->revoked = true;
    if (hf_force_decode(revocation(op), &force, NULL))
        hf_op_fail(op, HF_ERR_LOST, "the lock was revoked");
    else
        hf_op_fail(op, HF_ERR_LOST,
                   "the lock on %s was revoked by %s and %s: %s",
                   force.hold.key, force.approval.asked_by,
                   force.approval.approved_by, force.approval.reason);
}

/*
 * The core remembered this lease as revoked, but the read has found no record
 * of a revocation. That record has ended with the lease, or the store was
 * replaced. Forget the lease, and renew in the normal way.
 */
static void forget_revoked(struct hf_op *op)
{
    hf_lease_id *known = find_revoked(op);

    if (known)
        *known = 0;
    renew_start(op);
}

static void renew_answer(struct hf_op *op, struct hf_send *send)
{
    struct hf_store_request *store = &send->store;

    switch (store->outcome) {
    case HF_OUTCOME_COMMITTED:
        if (op->state == KEEPALIVE) {
            handle_keepalive(op, store);
        } else if (revocation(op)) {
            refuse_revoked(op);
        } else if (op->state == READ_FIRST) {
            forget_revoked(op);
        } else {
            handle_read(op);
        }
        return;
    case HF_OUTCOME_REFUSED:
        if (store->refusal == HF_REFUSED_IDENTITY) {
            begin_again(op);
            return;
        }
        hf_trace(op, "lost: the lease has ended");
        hf_op_finish(op, HF_ANSWER_LOST);
        return;
    case HF_OUTCOME_UNKNOWN:
    case HF_OUTCOME_FAILED:
        hf_op_fail_with(op, &store->error);
        return;
    }
}

const struct hf_op_kind hf_op_renew = {
    .name = "RENEW",
    .size = sizeof(((struct hf_op *)0)->u.renew),
    .unset = sizeof(((struct hf_op *)0)->u.renew.paths),
    .start = renew_start,
    .answer = renew_answer,
    /* The list of holds is in the client's memory, so the operation must end
     * when the client goes. */
    .gone = hf_op_end,
};
