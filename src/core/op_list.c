/* SPDX-License-Identifier: Apache-2.0 */
/*
 * LIST and SHOW: read the records of all keys with a prefix, or of one key. The
 * lease of each record is then read one by one.
 */
#include <stdlib.h>
#include <string.h>

#include "api/refusals.h"
#include "core/force.h"
#include "core/last_run.h"
#include "core/op.h"

enum { START, READ, LEASES };
enum { READ_HOLDS, READ_SHARES, READ_WAITS, READ_MIN_HOLDS, READ_REVOKED };
enum { SHOW_MAX = HF_STORE_LIST_MAX };

static void read_begin(struct hf_op *op)
{
    hf_txn_begin(&op->txn);
    op->state = READ;
}

static void read_send(struct hf_op *op)
{
    if (op->core->options.is_shared)
        (void)hf_txn_list(&op->txn, HF_THEN, HF_PATH_REVOKED, SHOW_MAX);
    hf_op_send(op, &op->txn.send);
}

static void list_ended(struct hf_op *op)
{
    static const enum hf_period periods[] = {HF_PERIOD_PREVIOUS,
                                             HF_PERIOD_CURRENT};

    read_begin(op);
    for (size_t i = 0; i < 2; i++) {
        char *prefix = op->u.looking.ran[i];

        hf_last_run_path(prefix, op->core->wall, periods[i], op->request->key);
        (void)hf_txn_list(&op->txn, HF_THEN, prefix,
                          op->request->in.list.limit);
    }
    hf_op_send(op, &op->txn.send);
}

void hf_list_count_refusal(const struct hf_op *op)
{
    struct hf_core *core = op->core;
    const char *key = op->request->key;

    /* A service that is not shared ends with its one client. */
    if (!core->options.is_shared || op->request->in.acquire.wait_ms)
        return;
    if (!core->refusals)
        core->refusals = calloc(HF_REFUSALS_SETS, sizeof(*core->refusals));
    if (core->refusals)
        hf_refusals_add(&core->refusals[hf_refusals_set_of(key)], key,
                        core->wall);
}

static void list_refused(struct hf_op *op)
{
    struct hf_request *request = op->request;
    size_t shown = 0;

    for (size_t i = 0; op->core->refusals && i < HF_REFUSALS_SETS; i++) {
        if (hf_refusals_list(&op->core->refusals[i], op->core->wall, request)) {
            hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the list");
            return;
        }
    }
    for (size_t i = 0; i < request->out.records.info_count; i++) {
        if (hf_policy_shows(op, request->out.records.infos[i].key))
            request->out.records.infos[shown++] = request->out.records.infos[i];
    }
    request->out.records.more = shown > request->in.list.limit;
    request->out.records.info_count =
        request->out.records.more ? request->in.list.limit : shown;
    /* An empty list, unlike none, would tell of hidden keys. */
    if (!shown) {
        free(request->out.records.infos);
        request->out.records.infos = NULL;
    }
    hf_op_reply(op, HF_ANSWER_DONE);
    hf_op_end(op);
}

static void list_start(struct hf_op *op)
{
    const struct hf_request *request = op->request;
    uint32_t limit = request->in.list.limit;

    if (limit < 1 || limit > HF_STORE_LIST_MAX) {
        hf_op_fail(op, HF_ERR_USAGE, "the limit of a list must be from 1 to %d",
                   HF_STORE_LIST_MAX);
        return;
    }
    if (request->in.list.refused_ms) {
        list_refused(op);
        return;
    }
    if (!hf_seal_known(op))
        return;
    if (request->in.list.ended) {
        list_ended(op);
        return;
    }
    hf_op_prefixes(op, request->key);
    read_begin(op);
    (void)hf_txn_list(&op->txn, HF_THEN, op->paths.hold, limit);
    (void)hf_txn_list(&op->txn, HF_THEN, op->paths.shares, limit);
    (void)hf_txn_list(&op->txn, HF_THEN, op->paths.waits, limit);
    (void)hf_txn_list(&op->txn, HF_THEN, op->paths.min_hold, limit);
    read_send(op);
}

/* Each waiter that is shown costs a request for its lease. */
static uint32_t waiters_to_show(const struct hf_op *op)
{
    uint32_t limit =
        op->core->options.is_shared ? 0 : op->request->in.list.limit;

    return limit && limit < SHOW_MAX ? limit : SHOW_MAX;
}

static void show_start(struct hf_op *op)
{
    struct hf_error error;

    if (hf_key_check(op->request->key, &error)) {
        hf_op_fail_with(op, &error);
        return;
    }
    if (!hf_policy_allows_look(op) || !hf_seal_known(op))
        return;
    hf_op_paths(op, op->request->key, NULL, NULL);
    read_begin(op);
    (void)hf_txn_get(&op->txn, HF_THEN, op->paths.hold);
    (void)hf_txn_list(&op->txn, HF_THEN, op->paths.shares, SHOW_MAX);
    (void)hf_txn_list(&op->txn, HF_THEN, op->paths.waits, waiters_to_show(op));
    (void)hf_txn_get(&op->txn, HF_THEN, op->paths.min_hold);
    read_send(op);
}

static void finish(struct hf_op *op)
{
    hf_op_reply(op, HF_ANSWER_DONE);
    hf_op_end(op);
}

/* Read the lease of the next record that has one; finish if there is none. */
static void next_lease(struct hf_op *op)
{
    struct hf_request *request = op->request;
    struct hf_store_request *store = &op->txn.send.store;
    size_t *next = &op->u.looking.next;

    while (*next < request->out.records.info_count &&
           request->out.records.infos[*next].lease == 0)
        (*next)++;
    if (*next == request->out.records.info_count) {
        finish(op);
        return;
    }
    hf_store_request_clear(store);
    store->kind = HF_STORE_LEASE_SHOW;
    store->lease = request->out.records.infos[*next].lease;
    op->state = LEASES;
    hf_op_send(op, &op->txn.send);
}

/* The counts of the store would tell of keys that the client may not see. */
static void recount(const struct hf_op *op)
{
    struct hf_request *request = op->request;

    if (request->kind != HF_REQUEST_LIST || hf_policy_shows(op, NULL))
        return;
    request->out.records.more =
        request->out.records.more && hf_policy_shows(op, request->key);
    request->out.records.held = request->out.records.waiting = 0;
    if (!request->out.records.info_count) {
        free(request->out.records.infos);
        request->out.records.infos = NULL;
    }
    for (size_t i = 0;
         !request->in.list.ended && i < request->out.records.info_count; i++) {
        enum hf_hold_kind kind = request->out.records.infos[i].kind;

        request->out.records.held += kind == HF_HOLD || kind == HF_SHARE;
        request->out.records.waiting += kind == HF_WAITER;
    }
}

/* Leave out records that cannot be parsed: somebody else put them there. */
static void gather(struct hf_op *op)
{
    struct hf_request *request = op->request;
    size_t place;
    size_t total = 0;
    size_t lists = request->in.list.ended ? 2 : READ_REVOKED;

    for (place = READ_HOLDS; place < lists; place++) {
        const struct hf_action_result *list = hf_txn_list_of(&op->txn, place);

        total += list->record_count;
        request->out.records.more =
            request->out.records.more || list->count > list->record_count;
    }
    if (!request->in.list.ended) {
        request->out.records.waiting =
            hf_txn_list_of(&op->txn, READ_WAITS)->count;
        request->out.records.held =
            hf_txn_list_of(&op->txn, READ_HOLDS)->count +
            hf_txn_list_of(&op->txn, READ_SHARES)->count;
    }
    free(request->out.records.infos);
    request->out.records.infos =
        total ? calloc(total, sizeof(*request->out.records.infos)) : NULL;
    if (total && !request->out.records.infos) {
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the list");
        return;
    }
    for (place = READ_HOLDS; place < lists; place++) {
        const struct hf_action_result *list = hf_txn_list_of(&op->txn, place);
        size_t i;

        for (i = 0; i < list->record_count; i++) {
            struct hf_hold_info *info =
                &request->out.records.infos[request->out.records.info_count];
            struct hf_error error = {.code = HF_ERR_NOMEM,
                                     .text = "out of memory for the list"};
            enum hf_err err =
                request->in.list.ended
                    ? hf_last_run_info(&list->records[i], info)
                    : hf_record_info(&list->records[i], info, &error);

            /* Fail, because a list must not omit a valid record. */
            if (err == HF_ERR_NOMEM ||
                (err && hf_record_check_version(&list->records[i], &error))) {
                hf_op_fail_with(op, &error);
                return;
            }
            if (err || !hf_policy_shows(op, info->key))
                continue;
            hf_since_age(op->core, info);
            info->revoked =
                op->core->options.is_shared && !request->in.list.ended &&
                hf_force_has_revoked(hf_txn_list_of(&op->txn, READ_REVOKED),
                                     info->who.session);
            request->out.records.info_count++;
        }
    }
    recount(op);
    next_lease(op);
}

static void list_answer(struct hf_op *op, struct hf_send *send)
{
    struct hf_store_request *store = &send->store;

    if (!op->request) {
        hf_op_end(op);
        return;
    }
    if (op->state == LEASES) {
        size_t at = op->u.looking.next++;
        struct hf_hold_info *info = &op->request->out.records.infos[at];

        if (store->outcome == HF_OUTCOME_COMMITTED) {
            info->lease_known = true;
            info->lease_ttl_ms = store->ttl_ms;
            info->lease_remaining_ms = store->remaining_ms;
            info->proof = store->proof;
            info->phase = store->phase;
            info->left = store->left;
        }
        next_lease(op);
        return;
    }
    if (store->outcome == HF_OUTCOME_COMMITTED)
        gather(op);
    else if (store->outcome == HF_OUTCOME_REFUSED)
        hf_op_fail(op, HF_ERR_UNAVAILABLE, "the store refused the read");
    else
        hf_op_fail_with(op, &store->error);
}

static void list_nothing(struct hf_op *op)
{
    (void)op;
}

static void list_gone(struct hf_op *op)
{
    hf_op_end(op);
}

const struct hf_op_kind hf_op_list = {
    .name = "LIST",
    .size = sizeof(struct hf_looking),
    .start = list_start,
    .answer = list_answer,
    .timer = list_nothing,
    .gone = list_gone,
};

const struct hf_op_kind hf_op_show = {
    .name = "SHOW",
    .size = sizeof(struct hf_looking),
    .start = show_start,
    .answer = list_answer,
    .timer = list_nothing,
    .gone = list_gone,
};
