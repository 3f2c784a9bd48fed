/* SPDX-License-Identifier: Apache-2.0 */
/*
 * SESSION_OPEN grants the lease of a session, SESSION_CLOSE revokes it, and JOB
 * tells the store which processes run under it. Opening a session writes no
 * record, and so costs no commit. The session record is written later, by an
 * ACQUIRE.
 */
#include <stdlib.h>
#include <string.h>

#include "base/hex.h"
#include "core/access/access.h"
#include "core/epoch/seal.h"
#include "core/op.h"

static void open_start(struct hf_op *op)
{
    const struct hf_class *class;
    const struct hf_open_in *in;

    /* The client has gone while the epoch was being read. */
    if (!op->request) {
        hf_op_end(op);
        return;
    }
    class = hf_access_class(op);
    in = &op->request->in.open;

    /* In an arbiter the session id contains the epoch, so the epoch must be
     * known first. */
    if (!class || (op->core->options.in_arbiter && !hf_seal_require_known(op)))
        return;
    op->u.open_ttl_ms = in->ttl_ms ? in->ttl_ms : class->ttl_default_ms;
    hf_op_lease_request(op, HF_STORE_LEASE_GRANT, 0)->ttl_ms =
        op->u.open_ttl_ms;
    hf_op_send(op, &op->txn.send);
}

/* The client has gone: revoke the lease, since nobody will renew it. */
static void open_unwanted(struct hf_op *op, const struct hf_send *send)
{
    hf_lease_id lease = send->store.lease;

    if (op->state || send->store.outcome != HF_OUTCOME_COMMITTED) {
        hf_op_end(op);
        return;
    }
    op->state = 1;
    hf_op_revoke_lease(op, lease);
}

static void open_answer(struct hf_op *op, struct hf_send *send)
{
    struct hf_store_request *store = &send->store;
    struct hf_request *request = op->request;

    if (!request) {
        open_unwanted(op, send);
        return;
    }
    if (store->outcome != HF_OUTCOME_COMMITTED) {
        hf_op_fail_with(op, &store->error);
        return;
    }
    if (op->core->options.in_arbiter) {
        hf_access_make_session_id(op, store->lease, op->u.open_ttl_ms,
                                  request->session.id);
    } else {
        hf_hex_number(store->lease, 16, request->session.id);
        hf_hex(request->in.open.random, sizeof(request->in.open.random),
               request->session.id + 16);
    }
    request->session.lease = store->lease;
    request->session.revision = 0;
    request->out.open.ttl_ms = store->ttl_ms;
    request->out.open.local = op->core->options.traits.local;
    request->sent_at = send->sent_at;
    request->out.open.state_fd = -1;
    if (store->state_path) {
        free((char *)(uintptr_t)request->out.open.state_path);
        request->out.open.state_path = strdup(store->state_path);
        request->out.open.state_fd = store->state_fd;
        if (!request->out.open.state_path) {
            hf_op_fail(op, HF_ERR_NOMEM, "out of memory for a session");
            return;
        }
    }
    hf_op_finish(op, HF_ANSWER_DONE);
}

const struct hf_op_kind hf_op_session_open = {
    .name = "SESSION_OPEN",
    .size = sizeof(((struct hf_op *)0)->u.open_ttl_ms),
    .start = open_start,
    .answer = open_answer,
};

enum { CLOSE_REVOKE, CLOSE_ABANDON, CLOSE_MARK };
#define ABANDON_AGAIN hf_duration_ms(500)
#define ABANDON_LIMIT hf_duration_ms(120000)

static void revoke_lease(struct hf_op *op)
{
    op->state = CLOSE_REVOKE;
    hf_op_revoke_lease(op, op->u.close.lease);
}

/*
 * Put the record abandoned/SESSION before closing the session. An arbiter does
 * this if it has opened the session and could not deliver the grant. The client
 * may meanwhile ask another arbiter, which finds the grant and adopts the
 * session (op_acquire.c). That arbiter puts adopted/SESSION. Each of the two
 * records is put only if the other is absent, so either the job runs or the key
 * is released, never both.
 *
 * The record abandoned/SESSION also keeps the history from reporting the end of
 * the hold as the death of a job (op_watch.c). If the request does not set
 * `unless_adopted`, the record is written only for the history, and the put has
 * no condition.
 */
static void abandon(struct hf_op *op)
{
    hf_path_of(op->u.close.adopted, "adopted", op->request->session.id);
    hf_path_of(op->u.close.abandoned, "abandoned", op->request->session.id);
    hf_txn_begin(&op->txn);
    if (op->request->in.close.unless_adopted)
        hf_txn_if_absent(&op->txn, op->u.close.adopted);
    hf_txn_put(&op->txn, HF_THEN, op->u.close.abandoned, "{}", 2,
               op->u.close.lease);
    op->state =
        op->request->in.close.unless_adopted ? CLOSE_ABANDON : CLOSE_MARK;
    hf_op_send(op, &op->txn.send);
}

static void close_start(struct hf_op *op)
{
    op->u.close.lease = op->request->session.lease;
    op->u.close.give_up_at = hf_time_add(op->core->now, ABANDON_LIMIT);
    if (op->request->in.close.is_take_back ||
        op->request->in.close.unless_adopted)
        abandon(op);
    else
        revoke_lease(op);
}

/*
 * Answer the client by the store's outcome. REFUSED counts as success, because
 * it means that the lease is already gone.
 */
static void plain_answer(struct hf_op *op, struct hf_send *send)
{
    if (!op->request) {
        hf_op_end(op);
        return;
    }
    if (send->store.outcome == HF_OUTCOME_COMMITTED ||
        send->store.outcome == HF_OUTCOME_REFUSED) {
        hf_op_finish(op, HF_ANSWER_DONE);
        return;
    }
    hf_op_fail_with(op, &send->store.error);
}

/*
 * We are closing a session whose grant could not be delivered, and the store
 * has not confirmed our request. Return whether to try again, which we do
 * during an outage, up to a time limit.
 *
 * The session may hold the key, or a delayed grant may still commit when the
 * store is back. The client cannot close the session, because this arbiter has
 * never told the client about it. So if we gave up, the key might stay taken
 * until the lease expires.
 */
static bool must_try_again(const struct hf_op *op,
                           const struct hf_store_request *store)
{
    return op->request && op->request->in.close.unless_adopted &&
           (store->outcome == HF_OUTCOME_FAILED ||
            store->outcome == HF_OUTCOME_UNKNOWN) &&
           hf_err_is_outage(store->error.code) &&
           !hf_time_reached(op->u.close.give_up_at, op->core->now);
}

static void close_again(struct hf_op *op)
{
    if (op->request)
        abandon(op);
    else
        hf_op_end(op);
}

static void close_answer(struct hf_op *op, struct hf_send *send)
{
    bool is_decided = op->state == CLOSE_ABANDON &&
                      send->store.outcome == HF_OUTCOME_COMMITTED;

    if (op->state == CLOSE_MARK || (is_decided && op->txn.branch.held))
        revoke_lease(op);
    else if (must_try_again(op, &send->store))
        hf_op_wake_at(op, hf_time_add(op->core->now, ABANDON_AGAIN));
    else
        plain_answer(op, send);
}

const struct hf_op_kind hf_op_session_close = {
    .name = "SESSION_CLOSE",
    .size = sizeof(((struct hf_op *)0)->u.close),
    .start = close_start,
    .answer = close_answer,
    .timer = close_again,
};

static void job_phase_start(struct hf_op *op)
{
    const struct hf_process_report *job = &op->request->in.process;
    struct hf_store_request *store = hf_op_lease_request(
        op, HF_STORE_LEASE_PHASE, op->request->session.lease);

    store->phase = job->phase;
    store->left = job->left;
    store->cgroup = job->cgroup;
    hf_op_send(op, &op->txn.send);
}

const struct hf_op_kind hf_op_job = {
    .name = "JOB",
    .start = job_phase_start,
    .answer = plain_answer,
    /* The path of the cgroup is in the client's memory, so the operation must
     * end when the client goes. */
    .gone = hf_op_end,
};
