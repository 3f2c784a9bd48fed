/* SPDX-License-Identifier: Apache-2.0 */
/*
 * FREEZE, THAW and FREEZE_LIST; see core/admin/freeze.h. A freeze stops new
 * grants of the keys below a prefix until a given time, and THAW lifts it. One
 * record lists all freezes.
 *
 * A change of that list also rewrites the epoch record. Every grant is
 * conditional on the epoch record, so a grant that was decided before the
 * freeze cannot commit after it.
 *
 * The change is itself conditional on the epoch record being unchanged. That
 * makes it safe to repeat after an unknown outcome: whichever write commits
 * first rewrites the epoch record, and so fails the other's condition.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/array.h"
#include "core/access/access.h"
#include "core/admin/action.h"
#include "core/admin/freeze.h"
#include "core/epoch/seal.h"
#include "core/op.h"
#include "core/trace.h"

enum { START, READ, WRITE };
enum { READ_EPOCH, READ_FREEZES, READ_PAST };
enum { RETRIES_MAX = 24 };

static int64_t now_ms(const struct hf_op *op)
{
    return op->core->wall.ns / 1000000;
}

static bool writes(const struct hf_request *request)
{
    return request->kind != HF_REQUEST_FREEZE_LIST &&
           !request->in.freeze.dry_run;
}

static enum hf_err check_input(const struct hf_op *op, struct hf_error *error)
{
    const struct hf_request *request = op->request;
    const struct hf_freeze_in *input = &request->in.freeze;
    size_t size = strlen(request->key);
    char key[HF_KEY_SIZE + 1];

    snprintf(key, sizeof(key), "%s%s", request->key,
             size && request->key[size - 1] == '/' ? "x" : "");
    if (size && hf_key_check(key, error))
        return HF_ERR_USAGE;
    if (request->kind == HF_REQUEST_THAW)
        return HF_ERR_OK;
    if (input->delays && !op->core->options.in_arbiter)
        return hf_error_set(error, HF_ERR_USAGE,
                            "lines can wait for a freeze only with an arbiter; "
                            "leave out --delay");
    if (!input->why[0])
        return hf_error_set(error, HF_ERR_USAGE, "a freeze needs a reason");
    if (input->until_wall_ms <= now_ms(op) ||
        input->until_wall_ms > now_ms(op) + HF_WAIT_MOST_MS)
        return hf_error_set(error, HF_ERR_USAGE,
                            "a freeze must end in the future, within 365 days");
    return HF_ERR_OK;
}

static void freeze_start(struct hf_op *op)
{
    struct hf_error error;

    if (op->request->kind != HF_REQUEST_FREEZE_LIST) {
        if (check_input(op, &error)) {
            hf_op_fail_with(op, &error);
            return;
        }
        if (!hf_access_allows_freeze(op))
            return;
    }
    if (writes(op->request) && !hf_seal_require_open(op))
        return;
    hf_op_prefixes(op, "");
    hf_txn_begin(&op->txn);
    (void)hf_txn_get(&op->txn, HF_THEN, op->paths.epoch);
    (void)hf_txn_get(&op->txn, HF_THEN, HF_PATH_FREEZES);
    (void)hf_txn_get(&op->txn, HF_THEN, HF_PATH_PAST_FREEZES);
    op->state = READ;
    hf_op_send(op, &op->txn.send);
}

static void done(struct hf_op *op)
{
    hf_op_finish(op, HF_ANSWER_DONE);
}

static void start_again(struct hf_op *op)
{
    hf_trace(op, "tried again: the change was overtaken, or not confirmed");
    hf_seal_forget(op->core);
    if (++op->u.freeze.retries <= RETRIES_MAX)
        freeze_start(op);
    else
        hf_op_fail(
            op, HF_ERR_UNAVAILABLE,
            "the store did not confirm the change; see lockctl ls --frozen");
}

/*
 * Answer FREEZE_LIST with the active freezes that the client may see. Takes
 * ownership of freezes->list.
 */
static void list(struct hf_op *op, struct hf_freezes *freezes)
{
    struct hf_request *request = op->request;

    for (size_t i = 0; i < freezes->count; i++) {
        const struct hf_freeze one = freezes->list[i];

        if (one.until_wall_ms > now_ms(op) && hf_access_shows(op, one.prefix) &&
            (!request->key[0] || hf_key_is_below(request->key, one.prefix)))
            freezes->list[request->out.freezes.count++] = one;
    }
    request->out.freezes.items = freezes->list;
    freezes->list = NULL;
    done(op);
}

static const char *author(const struct hf_request *request)
{
    if (request->caller.person)
        return request->caller.person;
    return request->caller.identity ? request->caller.identity
                                    : request->in.freeze.by;
}

static void describe(const struct hf_op *op, struct hf_freeze *freeze)
{
    const struct hf_request *request = op->request;

    *freeze =
        (struct hf_freeze){.since_wall_ms = now_ms(op),
                           .until_wall_ms = request->in.freeze.until_wall_ms,
                           .delays = request->in.freeze.delays};
    memcpy(freeze->prefix, request->key, sizeof(freeze->prefix));
    memcpy(freeze->why, request->in.freeze.why, sizeof(freeze->why));
    snprintf(freeze->by, sizeof(freeze->by), "%s", author(request));
}

/* Return whether the request replaces or lifts the freeze. That may seem to
 * have ended: our clock may be ahead, so other arbiters may still enforce it.
 */
static bool is_meant(const struct hf_request *request,
                     const struct hf_freeze *freeze)
{
    const struct hf_freeze_in *input = &request->in.freeze;

    return strcmp(freeze->prefix, request->key) == 0 &&
           (!input->why[0] || strcmp(freeze->why, input->why) == 0) &&
           (input->lifts_others || strcmp(freeze->by, author(request)) == 0);
}

static bool stays(const struct hf_op *op, const struct hf_freeze *freeze)
{
    return freeze->until_wall_ms > now_ms(op) && !is_meant(op->request, freeze);
}

static size_t count_meant(const struct hf_request *request,
                          const struct hf_freezes *freezes)
{
    size_t count = 0;

    for (size_t i = 0; i < freezes->count; i++)
        count += is_meant(request, &freezes->list[i]);
    return count;
}

/*
 * Apply the request to the list, and drop the freezes that have ended. The
 * answer gets the freezes that were set or lifted. Errors: NOMEM, NOT_HELD
 * (there is nothing to lift).
 */
static enum hf_err apply(struct hf_op *op, struct hf_freezes *freezes)
{
    struct hf_request *request = op->request;
    struct hf_freeze_out *out = &request->out.freezes;
    bool is_thaw = request->kind == HF_REQUEST_THAW;
    struct hf_freeze *all;
    size_t count = 0;

    /* After an unknown outcome, the answer has what that attempt has lifted. */
    if (is_thaw && !count_meant(request, freezes))
        return HF_ERR_NOT_HELD;
    all = calloc(freezes->count + 1, sizeof(*all));
    free(out->items);
    *out = (struct hf_freeze_out){
        .items = calloc(freezes->count + 1, sizeof(*out->items))};
    if (!all || !out->items) {
        free(all);
        return HF_ERR_NOMEM;
    }
    for (size_t i = 0; i < freezes->count; i++) {
        const struct hf_freeze *one = &freezes->list[i];

        if (stays(op, one))
            all[count++] = *one;
        else if (is_thaw && one->until_wall_ms > now_ms(op))
            out->items[out->count++] = *one;
    }
    if (!is_thaw) {
        describe(op, &all[count]);
        out->items[out->count++] = all[count++];
    }
    free(freezes->list);
    freezes->list = all;
    freezes->count = count;
    return HF_ERR_OK;
}

/* Add to `past` the freezes that apply() will take off the list. Errors: NOMEM.
 */
static enum hf_err add_ended(const struct hf_op *op,
                             const struct hf_freezes *freezes,
                             struct hf_freezes *past)
{
    size_t capacity = past->count;

    for (size_t i = 0; i < freezes->count; i++) {
        struct hf_freeze one = freezes->list[i];

        if (stays(op, &one))
            continue;
        if (!HF_ARRAY_RESERVE(past->list, past->count, capacity))
            return HF_ERR_NOMEM;
        one.until_wall_ms = MIN(one.until_wall_ms, now_ms(op));
        one.by[0] = one.why[0] = '\0';
        past->list[past->count++] = one;
    }
    return HF_ERR_OK;
}

/* Encode as many of the latest past freezes as fit into a record. Errors:
 * NOMEM. */
static enum hf_err encode_past(struct hf_op *op,
                               const struct hf_freezes *freezes)
{
    struct hf_freezes past = {0}, latest;
    enum hf_err err =
        hf_freezes_decode_past(hf_txn_record(&op->txn, READ_PAST), &past, NULL);

    if (!err)
        err = add_ended(op, freezes, &past);
    latest = past;
    if (!err)
        err = hf_freezes_encode(&latest, &op->u.freeze.past);
    while (err == HF_ERR_USAGE && latest.count) {
        latest.list++;
        latest.count--;
        err = hf_freezes_encode(&latest, &op->u.freeze.past);
    }
    free(past.list);
    return err;
}

static void write_records(struct hf_op *op, bool is_empty)
{
    const struct hf_seal *seal = &op->core->seal;

    hf_txn_begin(&op->txn);
    op->txn.send.store.expect = seal->identity;
    hf_txn_if_unchanged(&op->txn, op->paths.epoch, seal->revision);
    hf_txn_put(&op->txn, HF_THEN, op->paths.epoch, op->u.freeze.epoch.text,
               op->u.freeze.epoch.size, 0);
    if (is_empty)
        hf_txn_delete(&op->txn, HF_THEN, HF_PATH_FREEZES);
    else
        hf_txn_put(&op->txn, HF_THEN, HF_PATH_FREEZES, op->u.freeze.value.text,
                   op->u.freeze.value.size, 0);
    hf_txn_put(&op->txn, HF_THEN, HF_PATH_PAST_FREEZES, op->u.freeze.past.text,
               op->u.freeze.past.size, 0);
    hf_txn_put(&op->txn, HF_THEN, HF_PATH_ACTION, op->u.freeze.action.text,
               op->u.freeze.action.size, 0);
    op->state = WRITE;
    hf_op_send(op, &op->txn.send);
}

/*
 * Return whether the new list is small enough for this client. The record of
 * the list has a size limit. The last quarter of that size is reserved for
 * root, so that other operators cannot fill the record and keep root from
 * adding a freeze.
 */
static bool leaves_room(const struct hf_op *op)
{
    return !op->core->options.in_arbiter || op->request->caller.sees_all ||
           op->request->kind == HF_REQUEST_THAW ||
           op->u.freeze.value.size <= HF_STORE_VALUE_BYTES_MAX / 4 * 3;
}

static enum hf_err encode_action(struct hf_op *op)
{
    bool is_thaw = op->request->kind == HF_REQUEST_THAW;

    return hf_action_encode(op, is_thaw ? HF_EVENT_THAWED : HF_EVENT_FROZEN,
                            op->request->in.freeze.why, &op->u.freeze.action);
}

static void change(struct hf_op *op, struct hf_freezes *freezes)
{
    const struct hf_record *found = hf_txn_record(&op->txn, READ_EPOCH);
    enum hf_err err = encode_past(op, freezes);
    struct hf_epoch_record epoch;

    if (!err)
        err = apply(op, freezes);
    if (!err)
        err = hf_freezes_encode(freezes, &op->u.freeze.value);
    if (err == HF_ERR_USAGE || (!err && !leaves_room(op)))
        hf_op_fail(op, HF_ERR_USAGE,
                   "there are too many freezes; lift some, or freeze a shorter "
                   "prefix in their place");
    else if (err == HF_ERR_NOT_HELD || (!err && !writes(op->request)))
        done(op);
    else if (!err && !hf_seal_agrees(op->core, found))
        start_again(op);
    else if (err || hf_record_decode_epoch(found->value, &epoch, NULL) ||
             hf_record_encode_epoch(&epoch, &op->u.freeze.epoch) ||
             encode_action(op))
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the freezes");
    else
        write_records(op, freezes->count == 0);
}

/* A deploy must not lift a freeze that the same user has set for an incident.
 */
static bool is_ambiguous(const struct hf_request *request,
                         const struct hf_freezes *freezes)
{
    return !request->in.freeze.lifts_others &&
           count_meant(request, freezes) > 1;
}

static void was_read(struct hf_op *op)
{
    struct hf_freezes freezes = {0};
    struct hf_error error;

    if (hf_freezes_decode(hf_txn_record(&op->txn, READ_FREEZES), &freezes,
                          &error))
        hf_op_fail_with(op, &error);
    else if (op->request->kind == HF_REQUEST_FREEZE_LIST)
        list(op, &freezes);
    else if (is_ambiguous(op->request, &freezes))
        hf_op_fail(op, HF_ERR_USAGE,
                   "you have several freezes of these keys; choose one with "
                   "--reason, as lockctl ls --frozen shows it");
    else
        change(op, &freezes);
    free(freezes.list);
}

/*
 * Update the cached freezes at once, because the store may become unavailable
 * before the core has read them again. During an outage, hf_freeze_stay_closed
 * uses the cached freezes to keep frozen jobs from starting without a lock.
 */
static void was_written(struct hf_op *op)
{
    struct hf_seal *seal = &op->core->seal;
    const struct hf_record record = {
        .value = {op->u.freeze.value.text, op->u.freeze.value.size}};

    hf_seal_forget(op->core);
    if (seal->revision < op->txn.send.store.revision)
        (void)hf_freezes_decode(&record, &seal->freezes, NULL);
    done(op);
}

static void freeze_answer(struct hf_op *op, struct hf_send *send)
{
    enum hf_outcome outcome = send->store.outcome;

    if (outcome == HF_OUTCOME_FAILED ||
        (outcome == HF_OUTCOME_UNKNOWN && !writes(op->request))) {
        hf_op_fail_with(op, &send->store.error);
    } else if (outcome != HF_OUTCOME_COMMITTED || !op->txn.branch.held) {
        start_again(op);
    } else if (op->state == READ) {
        was_read(op);
    } else {
        was_written(op);
    }
}

const struct hf_op_kind hf_op_freeze = {
    .name = "FREEZE",
    .size = sizeof(((struct hf_op *)0)->u.freeze),
    .start = freeze_start,
    .answer = freeze_answer,
    .timer = freeze_start,
    .gone = hf_op_end,
};
