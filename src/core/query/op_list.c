/* SPDX-License-Identifier: Apache-2.0 */
/*
 * LIST reads the records of all keys with a prefix, and SHOW those of one key.
 * Both then ask the store for the lease of each record, one after another.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/page.h"
#include "api/refusals.h"
#include "core/access/access.h"
#include "core/admin/force.h"
#include "core/age.h"
#include "core/epoch/seal.h"
#include "core/op.h"
#include "core/query/list.h"

enum { START, READ, LEASES };
enum { READ_HOLDS, READ_SHARES, READ_WAITS, READ_COUNTS };
enum { SHOW_MAX = HF_STORE_LIST_MAX };

static void read_begin(struct hf_op *op)
{
    hf_txn_begin(&op->txn);
    op->state = READ;
}

static void read_send(struct hf_op *op)
{
    if (op->core->options.in_arbiter)
        hf_txn_list(&op->txn, HF_THEN, HF_PATH_REVOKED, SHOW_MAX);
    hf_op_send(op, &op->txn.send);
}

/*
 * Add a read of the next page of one kind of record. `prefix` is the path
 * prefix of that kind, followed by the requested key prefix.
 */
static void add_page(struct hf_op *op, const char *prefix)
{
    char *after = op->u.listing.after[op->txn.branch.then_count];
    const struct hf_list_in *in = &op->request->in.list;
    /*
     * If the previous page had only keys that the client may not see, our
     * cursor has moved past the client's. Then read the largest pages possible,
     * whatever limit the client has set, to get past the hidden keys quickly.
     */
    bool skips = strcmp(op->u.listing.cursor, in->after) != 0;

    snprintf(after, HF_PATH_SIZE, "%.*s%s",
             (int)(strlen(prefix) - strlen(op->request->key)), prefix,
             op->u.listing.cursor);
    hf_txn_range(&op->txn, HF_THEN, prefix, after,
                 skips ? HF_STORE_LIST_MAX : in->limit);
}

static void read_page(struct hf_op *op)
{
    const struct hf_request *request = op->request;

    hf_op_prefixes(op, request->key);
    read_begin(op);
    if (request->in.list.ended) {
        add_page(op, op->paths.job);
    } else {
        add_page(op, op->paths.hold);
        add_page(op, op->paths.shares);
        add_page(op, op->paths.waits);
    }
    if (!request->in.list.ended && !request->in.list.after[0]) {
        hf_txn_count(&op->txn, HF_THEN, op->paths.hold);
        hf_txn_count(&op->txn, HF_THEN, op->paths.shares);
        hf_txn_count(&op->txn, HF_THEN, op->paths.waits);
    }
    read_send(op);
}

void hf_list_count_refusal(const struct hf_op *op)
{
    struct hf_core *core = op->core;
    const char *key = op->request->key;

    /* Outside an arbiter the core ends with its one client, so counts in memory
     * would be useless. */
    if (!core->options.in_arbiter || op->request->in.acquire.wait_ms)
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
    struct hf_records *out = &request->out.records;
    size_t shown = 0;

    for (size_t i = 0; op->core->refusals && i < HF_REFUSALS_SETS; i++) {
        if (hf_refusals_list(&op->core->refusals[i], op->core->wall, request)) {
            hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the list");
            return;
        }
    }
    for (size_t i = 0; i < out->info_count; i++) {
        char cursor[HF_CURSOR_SIZE];

        /*
         * Build the record's page cursor (api/page.h), to test whether the
         * record comes after the client's cursor. A count of refusals is
         * returned as a record of the kind "waiter", so its cursor is the key
         * followed by "//". Comparing the bare key would give another order:
         * "a-b" sorts after "a", but "a-b//" sorts before "a//".
         */
        snprintf(cursor, sizeof(cursor), "%s//", out->infos[i].key);
        if (hf_access_shows(op, out->infos[i].key) &&
            strcmp(cursor, request->in.list.after) > 0)
            out->infos[shown++] = out->infos[i];
    }
    out->info_count = shown;
    hf_page_cut(out, &request->in.list);
    hf_op_finish(op, HF_ANSWER_DONE);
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
    memcpy(op->u.listing.cursor, request->in.list.after, HF_CURSOR_SIZE);
    if (hf_seal_require_known(op))
        read_page(op);
}

/*
 * Return how many waiters SHOW reads. A local client can set a limit, because
 * each waiter costs one more request for its lease.
 */
static uint32_t waiters_to_show(const struct hf_op *op)
{
    uint32_t limit =
        op->core->options.in_arbiter ? 0 : op->request->in.list.limit;

    return limit && limit < SHOW_MAX ? limit : SHOW_MAX;
}

static void show_start(struct hf_op *op)
{
    if (!hf_access_has_valid_key(op) || !hf_access_allows_read(op) ||
        !hf_seal_require_known(op))
        return;
    hf_op_paths(op, op->request->key, NULL, NULL);
    read_begin(op);
    (void)hf_txn_get(&op->txn, HF_THEN, op->paths.hold);
    hf_txn_list(&op->txn, HF_THEN, op->paths.shares, SHOW_MAX);
    hf_txn_list(&op->txn, HF_THEN, op->paths.waits, waiters_to_show(op));
    read_send(op);
}

/* Read the lease of the next record that has one; finish if there is none. */
static void next_lease(struct hf_op *op)
{
    struct hf_request *request = op->request;
    struct hf_store_request *store = &op->txn.send.store;
    size_t *next = &op->u.listing.next;

    while (*next < request->out.records.info_count &&
           request->out.records.infos[*next].lease == 0)
        (*next)++;
    if (*next == request->out.records.info_count) {
        hf_op_finish(op, HF_ANSWER_DONE);
        return;
    }
    hf_store_request_clear(store);
    store->kind = HF_STORE_LEASE_SHOW;
    store->lease = request->out.records.infos[*next].lease;
    store->may_lag = true;
    op->state = LEASES;
    hf_op_send(op, &op->txn.send);
}

static size_t list_count(const struct hf_op *op)
{
    return op->request->in.list.ended ? 1 : READ_COUNTS;
}

/* Errors: NOMEM, DAMAGED, and NOT_HELD if no run of the job has an outcome. */
static enum hf_err decode_last_run(const struct hf_record *record,
                                   struct hf_hold_info *info)
{
    struct hf_job job;
    enum hf_err err = hf_job_decode(record, &job);

    *info = job.last;
    return err || info->result.ending ? err : HF_ERR_NOT_HELD;
}

/*
 * Add one record to the answer, unless the client may not see it. A record that
 * cannot be parsed is left out, since Holdfast did not write it. Returns false
 * if the operation has failed.
 */
static bool add_record(struct hf_op *op, const struct hf_record *record)
{
    struct hf_records *out = &op->request->out.records;
    struct hf_hold_info *info = &out->infos[out->info_count];
    struct hf_error error = {.code = HF_ERR_NOMEM,
                             .text = "out of memory for the list"};
    bool ended = op->request->in.list.ended;
    enum hf_err err = ended ? decode_last_run(record, info)
                            : hf_record_info(record, info, &error);

    /* Fail if memory has run out, or if a newer version wrote the record: a
     * list must not silently omit a valid record. */
    if (err == HF_ERR_NOMEM ||
        (err && hf_record_check_version(record, &error))) {
        hf_op_fail_with(op, &error);
        return false;
    }
    if (err || !hf_access_shows(op, info->key))
        return true;
    hf_since_age(op->core, info);
    info->revoked = op->core->options.in_arbiter && !ended &&
                    hf_force_has_revoked(
                        hf_txn_list_of(&op->txn, op->txn.branch.then_count - 1),
                        info->who.session);
    out->info_count++;
    return true;
}

static void set_counts(struct hf_op *op, size_t at)
{
    struct hf_records *out = &op->request->out.records;

    out->held = hf_txn_list_of(&op->txn, at + READ_HOLDS)->count +
                hf_txn_list_of(&op->txn, at + READ_SHARES)->count;
    out->waiting = hf_txn_list_of(&op->txn, at + READ_WAITS)->count;
}

/*
 * Cut the page to its final size and set its counts. Returns false if the page
 * has nothing that the client may see and more records follow; the caller then
 * reads on.
 */
static bool finish_page(struct hf_op *op)
{
    const struct hf_list_in *in = &op->request->in.list;
    struct hf_records *out = &op->request->out.records;

    /* Holds, waiters and the other kinds of record were read separately, and
     * each read may have stopped at its limit. Beyond the key at which a read
     * stopped, records of that kind are missing. So end the page at the lowest
     * such key. */
    out->next[0] = '\0';
    for (size_t i = 0; i < list_count(op); i++) {
        char last[HF_PATH_SIZE];

        if (hf_range_goes_on(hf_txn_list_of(&op->txn, i), last, sizeof(last)))
            hf_page_end_at(out, last + op->txn.then[i].key.size -
                                    strlen(op->request->key));
    }
    hf_page_cut(out, in);
    if (out->more && !out->info_count) {
        memcpy(op->u.listing.cursor, out->next, HF_CURSOR_SIZE);
        out->next[0] = '\0';
        return false;
    }
    /* Use the store's totals only if the client may see all keys. Otherwise
     * they would reveal that hidden keys exist. */
    if (!in->ended && !in->after[0] && hf_access_shows(op, NULL))
        set_counts(op, READ_COUNTS);
    else if (!in->ended)
        hf_page_count(out);
    return true;
}

static void collect_records(struct hf_op *op)
{
    struct hf_records *out = &op->request->out.records;
    size_t total = 0;

    for (size_t i = 0; i < list_count(op); i++) {
        const struct hf_action_result *list = hf_txn_list_of(&op->txn, i);

        total += list->record_count;
        out->more |= list->count > list->record_count;
    }
    free(out->infos);
    out->infos = total ? calloc(total, sizeof(*out->infos)) : NULL;
    if (total && !out->infos) {
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the list");
        return;
    }
    for (size_t i = 0; total && i < list_count(op); i++) {
        const struct hf_action_result *list = hf_txn_list_of(&op->txn, i);

        for (size_t j = 0; j < list->record_count; j++) {
            if (!add_record(op, &list->records[j]))
                return;
        }
    }
    if (op->kind == &hf_op_show) {
        set_counts(op, 0);
        if (op->core->options.in_arbiter)
            hf_page_fit(out);
    } else if (!finish_page(op)) {
        hf_op_wake_at(op, hf_time_add(op->core->now, hf_duration_ms(1)));
        return;
    }
    next_lease(op);
}

static void list_answer(struct hf_op *op, struct hf_send *send)
{
    struct hf_store_request *store = &send->store;

    if (op->state == LEASES) {
        size_t at = op->u.listing.next++;
        struct hf_hold_info *info = &op->request->out.records.infos[at];

        if (store->outcome == HF_OUTCOME_COMMITTED) {
            info->lease_known = true;
            info->lease_ttl_ms = store->ttl_ms;
            info->lease_remaining_ms = store->remaining_ms;
            info->is_upper_bound = store->is_upper_bound;
            info->proof = store->proof;
            info->phase = store->phase;
            info->left = store->left;
        }
        next_lease(op);
        return;
    }
    if (store->outcome == HF_OUTCOME_COMMITTED)
        collect_records(op);
    else if (store->outcome == HF_OUTCOME_REFUSED)
        hf_op_fail(op, HF_ERR_UNAVAILABLE, "the store refused the read");
    else
        hf_op_fail_with(op, &store->error);
}

const struct hf_op_kind hf_op_list = {
    .name = "LIST",
    .size = sizeof(struct hf_list_state),
    .start = list_start,
    .timer = read_page,
    .answer = list_answer,
    .gone = hf_op_end,
};

const struct hf_op_kind hf_op_show = {
    .name = "SHOW",
    .size = sizeof(struct hf_list_state),
    .start = show_start,
    .answer = list_answer,
    .gone = hf_op_end,
};
