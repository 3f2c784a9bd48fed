/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Force-release: with FORCE one operator asks that a hold be ended, and with
 * APPROVE another person agrees. FORCE_LIST lists these requests.
 *
 * FORCE and APPROVE first read the records and decide. They then write, on
 * condition that the records have not changed. If something has changed, or the
 * outcome is unknown, they read again. Once a write has committed, its
 * conditions no longer hold. So if the write is repeated, at most one copy
 * takes effect.
 *
 * A share is a shared hold.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/access/access.h"
#include "core/admin/force.h"
#include "core/epoch/seal.h"
#include "core/op.h"
#include "core/trace.h"

enum { START, READ, LEASE, WRITE };
enum { READ_HOLD, READ_SHARES, READ_REVOKED, READ_REQUEST, READ_EVENT };
enum { RETRIES_MAX = 6 };
/* This many records of the usual size fit into one answer. */
enum { LISTED_MAX = 256 };

/* ---- common to FORCE and APPROVE ---------------------------------------- */

static void set_record_paths(struct hf_op *op, const char *id)
{
    snprintf(op->u.force.request, HF_PATH_SIZE, HF_PATH_REQUESTS "%s//%.8s",
             op->request->key, id);
    snprintf(op->u.force.event, HF_PATH_SIZE, HF_PATH_FORCED "%s//%.8s",
             op->request->key, id);
}

static void read_records(struct hf_op *op)
{
    struct hf_force_state *forcing = &op->u.force;

    if (!hf_seal_require_open(op))
        return;
    forcing->epoch_revision = op->core->seal.revision;
    forcing->identity = op->core->seal.identity;
    hf_txn_begin(&op->txn);
    op->txn.send.store.expect = forcing->identity;
    (void)hf_txn_get(&op->txn, HF_THEN, op->paths.hold);
    hf_txn_range(&op->txn, HF_THEN, op->paths.shares, forcing->after,
                 HF_STORE_LIST_MAX);
    hf_txn_list(&op->txn, HF_THEN, HF_PATH_REVOKED, HF_STORE_LIST_MAX);
    (void)hf_txn_get(&op->txn, HF_THEN, forcing->request);
    (void)hf_txn_get(&op->txn, HF_THEN, forcing->event);
    op->state = READ;
    hf_op_send(op, &op->txn.send);
}

static void force_start(struct hf_op *op)
{
    const struct hf_request *request = op->request;
    const char *reason = request->in.force.reason;

    if (op->state != START) {
        read_records(op);
    } else if (!hf_access_has_valid_key(op)) {
        return;
    } else if (request->kind == HF_REQUEST_FORCE &&
               !reason[strspn(reason, " \t\n")]) {
        hf_op_fail(op, HF_ERR_USAGE, "a force-release needs a reason");
    } else if (hf_access_allows_person(op) && hf_access_allows_read(op)) {
        hf_op_paths(op, request->key, NULL, NULL);
        set_record_paths(op, request->kind == HF_REQUEST_APPROVE
                                 ? request->in.force.id
                                 : "");
        read_records(op);
    }
}

/* Answer DONE, with the force-release record in the answer. */
static void finish_with_record(struct hf_op *op)
{
    struct hf_request *request = op->request;

    request->out.forces.items = malloc(sizeof(*request->out.forces.items));
    if (!request->out.forces.items) {
        hf_op_fail(op, HF_ERR_NOMEM,
                   "out of memory for the answer; see lockctl requests --all");
        return;
    }
    request->out.forces.items[0] = op->u.force.record;
    request->out.forces.count = 1;
    hf_op_finish(op, HF_ANSWER_DONE);
}

/*
 * Decode a force-release record into the operation. If that fails, fail the
 * operation and return false.
 */
static bool read_record(struct hf_op *op, const struct hf_record *record)
{
    struct hf_error error;

    if (!hf_force_decode(record, &op->u.force.record, &error))
        return true;
    hf_op_fail_with(op, &error);
    return false;
}

/*
 * Find the hold with this token and, unless `session` is "", this session. The
 * session is needed for shared holds that were granted together, which have the
 * same token. If this returns false, the operation has failed, or is reading
 * the next page of shares.
 */
static bool find_hold(struct hf_op *op, uint64_t token, const char *session,
                      struct hf_hold_info *hold)
{
    size_t found = 0;

    for (size_t place = READ_HOLD; place <= READ_SHARES; place++) {
        const struct hf_action_result *list = hf_txn_list_of(&op->txn, place);

        for (size_t i = 0; i < list->record_count; i++) {
            struct hf_hold_info info;
            struct hf_error error;

            if (list->records[i].changed != hf_token_revision(token))
                continue;
            if (hf_record_info(&list->records[i], &info, &error)) {
                hf_op_fail_with(op, &error);
                return false;
            }
            if (info.token != token ||
                (*session && strcmp(info.who.session, session) != 0))
                continue;
            *hold = info;
            found++;
        }
    }
    if (found == 0 && hf_range_goes_on(hf_txn_list_of(&op->txn, READ_SHARES),
                                       op->u.force.after, HF_PATH_SIZE))
        read_records(op);
    else if (found == 0)
        hf_op_fail(
            op, HF_ERR_NOT_HELD,
            "the key is not held with token %" PRIu64
            " any more: nothing was changed; lockctl show says who has it now",
            token);
    else if (found > 1 && !*session)
        hf_op_fail(
            op, HF_ERR_USAGE,
            "%zu jobs share the key with this token; name the session of one",
            found);
    else if (hf_force_has_revoked(hf_txn_list_of(&op->txn, READ_REVOKED),
                                  hold->who.session))
        hf_op_fail(op, HF_ERR_NOT_HELD,
                   "the hold is revoked already: nothing was changed; it ends "
                   "when its job has stopped or its lease has expired");
    else
        return true;
    return false;
}

/*
 * Encode the record, and begin a transaction on condition that the hold is
 * unchanged. If out of memory, fail the operation and return false.
 */
static bool begin_write(struct hf_op *op)
{
    struct hf_force_state *forcing = &op->u.force;
    const struct hf_hold_info *hold = &forcing->record.hold;

    if (hf_force_encode(&forcing->record, &forcing->value)) {
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the record");
        return false;
    }
    hf_op_paths(op, op->request->key, NULL, hold->who.grant);
    forcing->hold = hold->kind == HF_SHARE ? op->paths.share : op->paths.hold;
    hf_path_of(forcing->revoked, "revoked", hold->who.session);
    hf_txn_begin(&op->txn);
    op->txn.send.store.expect = forcing->identity;
    hf_txn_if_unchanged(&op->txn, op->paths.epoch, forcing->epoch_revision);
    hf_txn_if_unchanged(&op->txn, forcing->hold,
                        hf_token_revision(hold->token));
    hf_txn_if_absent(&op->txn, forcing->revoked);
    hf_txn_if_absent(&op->txn, forcing->event);
    op->state = WRITE;
    return true;
}

static void put(struct hf_op *op, const char *path, hf_lease_id lease)
{
    const struct hf_value *value = &op->u.force.value;

    hf_txn_put(&op->txn, HF_THEN, path, value->text, value->size, lease);
}

/* ---- FORCE -------------------------------------------------------------- */

static void put_request(struct hf_op *op)
{
    if (!begin_write(op))
        return;
    hf_txn_if_absent(&op->txn, op->u.force.request);
    put(op, op->u.force.request, op->u.force.lease);
    hf_op_send(op, &op->txn.send);
}

/*
 * The lease of the force request is granted. Derive the request's id from the
 * lease id, which is never reused, and put the request.
 */
static void handle_lease(struct hf_op *op)
{
    struct hf_force_state *forcing = &op->u.force;

    forcing->lease = op->txn.send.store.lease;
    snprintf(forcing->record.approval.id, HF_FORCE_ID_SIZE, "%08" PRIx32,
             (uint32_t)hf_siphash(op->core->options.session_key_at,
                                  &forcing->lease, sizeof(forcing->lease)));
    set_record_paths(op, forcing->record.approval.id);
    put_request(op);
}

static void ask(struct hf_op *op)
{
    const struct hf_request *request = op->request;
    const struct hf_record *ours = hf_txn_record(&op->txn, READ_REQUEST);
    struct hf_force *force = &op->u.force.record;

    if (ours && ours->lease == op->u.force.lease) {
        finish_with_record(op);
        return;
    }
    if (!find_hold(op, request->in.force.token, request->in.force.session,
                   &force->hold) ||
        !hf_access_allows_force(op, force))
        return;
    force->fenced = hf_access_is_fenced(op, force->hold.who.class_name);
    force->asked_wall_ms = op->core->wall.ns / 1000000;
    force->remaining_ms = HF_FORCE_OPEN_MS;
    memcpy(force->approval.reason, request->in.force.reason, HF_NOTE_SIZE);
    snprintf(force->approval.asked_by, HF_PERSON_SIZE, "%s",
             request->caller.person);
    snprintf(force->asked_as, HF_IDENTITY_SIZE, "%s", request->caller.identity);
    if (request->in.force.dry_run) {
        finish_with_record(op);
    } else if (op->u.force.lease) {
        put_request(op);
    } else {
        op->state = LEASE;
        hf_op_grant_fixed_lease(op, HF_FORCE_OPEN_MS);
    }
}

/* ---- APPROVE ------------------------------------------------------------ */

/*
 * Return how much longer the force request can be approved, judging by its age
 * on the wall clock. The request's record is also on a lease, which ends it
 * even if the clock is wrong. The lease alone would not be enough: its TTL
 * starts again when an arbiter restarts, so the request could stay open too
 * long.
 */
static int64_t remaining_ms(const struct hf_op *op,
                            const struct hf_force *force)
{
    int64_t now_ms = op->core->wall.ns / 1000000;

    if (force->asked_wall_ms >= now_ms)
        return HF_FORCE_OPEN_MS;
    if (force->asked_wall_ms <= now_ms - HF_FORCE_OPEN_MS)
        return 0;
    return force->asked_wall_ms + HF_FORCE_OPEN_MS - now_ms;
}

static void approved_before(struct hf_op *op)
{
    const struct hf_force *force = &op->u.force.record;

    if (op->u.force.unsure &&
        strcmp(force->approved_as, op->request->caller.identity) == 0)
        finish_with_record(op);
    else
        hf_op_fail(op, HF_ERR_NOT_HELD,
                   "%s has approved this request already: nothing was changed",
                   force->approval.approved_by);
}

/*
 * Send the transaction for an approval. It deletes the force request, and
 * writes the permanent record of the approval (core/admin/force.h). If the
 * request is marked `fenced` (the guarded resource refuses outdated tokens),
 * the transaction also deletes the hold. Otherwise it leaves the hold and
 * revokes the hold's session, so that renewals are refused.
 */
static void carry_out(struct hf_op *op, uint64_t request_revision)
{
    struct hf_force_state *forcing = &op->u.force;
    const struct hf_hold_info *hold = &forcing->record.hold;

    if (!begin_write(op))
        return;
    hf_txn_if_unchanged(&op->txn, forcing->request, request_revision);
    hf_txn_delete(&op->txn, HF_THEN, forcing->request);
    put(op, forcing->event, 0);
    op->txn.branch.disturbs = hold->lease;
    if (forcing->record.fenced) {
        hf_txn_delete(&op->txn, HF_THEN, forcing->hold);
        hf_path_of(forcing->forced, "forced", hold->who.session);
        put(op, forcing->forced, hold->lease);
    } else {
        put(op, forcing->revoked, hold->lease);
    }
    hf_op_send(op, &op->txn.send);
}

static void approve(struct hf_op *op)
{
    const struct hf_request *request = op->request;
    const struct hf_record *asked = hf_txn_record(&op->txn, READ_REQUEST);
    const struct hf_record *event = hf_txn_record(&op->txn, READ_EVENT);
    struct hf_force *force = &op->u.force.record;
    struct hf_hold_info hold;
    char digits[HF_FORCE_DIGITS_SIZE];

    if ((event || asked) && !read_record(op, event ? event : asked))
        return;
    if (event) {
        approved_before(op);
        return;
    }
    if (!asked || remaining_ms(op, force) == 0) {
        hf_op_fail(op, HF_ERR_NOT_HELD,
                   "this key has no such request: nothing was changed; a "
                   "request is open for 10 minutes, see lockctl requests");
        return;
    }
    if (!hf_access_allows_force(op, force) ||
        !find_hold(op, force->hold.token, force->hold.who.session, &hold))
        return;
    force->hold = hold;
    /* Delete the hold at once only if its class had a fence when the
     * force-release was requested, and still has. Otherwise only revoke the
     * session, which keeps the key taken until the job has stopped. */
    force->fenced =
        force->fenced && hf_access_is_fenced(op, hold.who.class_name);
    snprintf(digits, sizeof(digits), "%06" PRIu64, hold.token % 1000000);
    if (strcmp(digits, request->in.force.digits) != 0 &&
        (request->in.force.digits[0] || !request->in.force.dry_run)) {
        hf_op_fail(op, HF_ERR_USAGE,
                   "these are not the last six digits of the token: nothing "
                   "was changed");
        return;
    }
    if (request->in.force.dry_run) {
        force->remaining_ms = remaining_ms(op, force);
        finish_with_record(op);
        return;
    }
    force->approved_wall_ms = op->core->wall.ns / 1000000;
    snprintf(force->approval.approved_by, HF_PERSON_SIZE, "%s",
             request->caller.person);
    snprintf(force->approved_as, HF_IDENTITY_SIZE, "%s",
             request->caller.identity);
    carry_out(op, asked->changed);
}

/* ---- answers ------------------------------------------------------------ */

static void try_again(struct hf_op *op, const struct hf_store_request *store)
{
    struct hf_force_state *forcing = &op->u.force;

    if (store->outcome == HF_OUTCOME_UNKNOWN && op->state == WRITE)
        forcing->unsure = true;
    if (store->outcome == HF_OUTCOME_FAILED && !forcing->unsure) {
        hf_op_fail_with(op, &store->error);
    } else if (++forcing->retries > RETRIES_MAX) {
        op->request->unsettled = forcing->unsure;
        hf_op_fail(op, HF_ERR_UNAVAILABLE,
                   "the store did not confirm it; lockctl requests --all shows "
                   "whether it was done");
    } else {
        hf_seal_forget(op->core);
        read_records(op);
    }
}

static void force_answer(struct hf_op *op, struct hf_send *send)
{
    if (send->store.outcome != HF_OUTCOME_COMMITTED ||
        (op->state == WRITE && !op->txn.branch.held)) {
        try_again(op, &send->store);
    } else if (op->state == WRITE) {
        hf_trace(op, "done for %s: the hold is still that grant",
                 op->request->caller.person);
        finish_with_record(op);
    } else if (op->state == LEASE) {
        handle_lease(op);
    } else if (op->request->kind == HF_REQUEST_FORCE) {
        ask(op);
    } else {
        approve(op);
    }
}

const struct hf_op_kind hf_op_force = {
    .name = "FORCE",
    .size = sizeof(struct hf_force_state),
    .start = force_start,
    .answer = force_answer,
    .gone = hf_op_end,
};

const struct hf_op_kind hf_op_approve = {
    .name = "APPROVE",
    .size = sizeof(struct hf_force_state),
    .start = force_start,
    .answer = force_answer,
    .gone = hf_op_end,
};

/* ---- FORCE_LIST --------------------------------------------------------- */

static void list_start(struct hf_op *op)
{
    struct hf_force_state *forcing = &op->u.force;

    hf_path_of(forcing->event, "event/force", op->request->key);
    hf_path_of(forcing->request, "request", op->request->key);
    hf_txn_begin(&op->txn);
    if (op->request->in.force.all)
        hf_txn_list(&op->txn, HF_THEN, forcing->event, HF_STORE_LIST_MAX);
    hf_txn_list(&op->txn, HF_THEN, forcing->request, HF_STORE_LIST_MAX);
    hf_op_send(op, &op->txn.send);
}

/*
 * Add the newest records of `list` to the answer, except expired requests and
 * the records of keys that the client may not see.
 */
static enum hf_err add_to_answer(struct hf_op *op,
                                 const struct hf_action_result *list,
                                 struct hf_error *error)
{
    struct hf_request *request = op->request;
    size_t count =
        list->record_count < LISTED_MAX ? list->record_count : LISTED_MAX;
    struct hf_force *forces;

    if (count == 0)
        return HF_ERR_OK;
    forces = realloc(request->out.forces.items,
                     (request->out.forces.count + count) * sizeof(*forces));
    if (!forces)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory for the list");
    request->out.forces.items = forces;
    request->out.forces.more = request->out.forces.more || list->count > count;
    for (size_t i = list->record_count - count; i < list->record_count; i++) {
        struct hf_force *force = &forces[request->out.forces.count];

        if (hf_force_decode(&list->records[i], force, error))
            return error->code;
        if (!hf_access_shows(op, force->hold.key))
            continue;
        if (!force->approval.approved_by[0])
            force->remaining_ms = remaining_ms(op, force);
        if (force->approval.approved_by[0] || force->remaining_ms > 0)
            request->out.forces.count++;
    }
    return HF_ERR_OK;
}

static void list_answer(struct hf_op *op, struct hf_send *send)
{
    struct hf_error error;

    if (send->store.outcome != HF_OUTCOME_COMMITTED) {
        hf_op_fail_with(op, &send->store.error);
        return;
    }
    for (size_t i = 0; i < op->txn.branch.then_count; i++) {
        if (add_to_answer(op, hf_txn_list_of(&op->txn, i), &error)) {
            hf_op_fail_with(op, &error);
            return;
        }
    }
    hf_op_finish(op, HF_ANSWER_DONE);
}

const struct hf_op_kind hf_op_force_list = {
    .name = "FORCE_LIST",
    .size = sizeof(struct hf_force_state),
    .start = list_start,
    .answer = list_answer,
    .gone = hf_op_end,
};
