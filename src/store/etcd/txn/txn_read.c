/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads etcd's answer to a transaction; see txn_read.h. txn.c describes the
 * form of the transaction.
 *
 * A request consists of branches, each with its own conditions and actions.
 * etcd executes a write only if the store record is unchanged.
 */
#include "store/etcd/txn/txn_read.h"

#include <stdlib.h>
#include <string.h>

#include "base/hex.h"
#include "store/check.h"
#include "store/etcd/lease/lease.h"
#include "store/etcd/pb.h"
#include "store/etcd/seal/cluster.h"
#include "store/etcd/seal/last_seen.h"
#include "store/etcd/seal/seal.h"
#include "store/etcd/state.h"
#include "store/etcd/task.h"
#include "store/etcd/txn/txn_use.h"
#include "store/etcd/watch/cache.h"

/* ---- the form of the answer ---------------------------------------------- */

const Hf__TxnResponse *hf_etcd_txn_at(const Hf__TxnResponse *answer,
                                      size_t index)
{
    const Hf__OpResponse *response =
        answer && index < answer->n_responses ? answer->responses[index] : NULL;

    return response && response->is_case == HF__OP_RESPONSE__IS_TXN
               ? response->txn
               : NULL;
}

const Hf__TxnResponse *hf_etcd_branch_of(const struct hf_task *task,
                                         const Hf__TxnResponse *answer,
                                         size_t branch, bool is_last)
{
    if (task->is_flat)
        return answer;
    if (!task->is_wrapped)
        return hf_etcd_txn_at(answer, branch);
    return hf_etcd_txn_at(hf_etcd_txn_at(answer, is_last && task->is_split),
                          branch);
}

/* Returns whether the answer has all the parts that the code below accesses. */
static bool is_complete(const struct hf_task *task,
                        const Hf__TxnResponse *answer)
{
    if (!answer->header || (task->is_flat && !answer->n_responses))
        return false;
    for (size_t i = 0;
         !task->is_flat && answer->succeeded && i < task->branch_count; i++) {
        if (!hf_etcd_branch_of(task, answer, i, false) ||
            !hf_etcd_branch_of(task, answer, i, true))
            return false;
    }
    return true;
}

const Hf__RangeResponse *hf_etcd_range_at(const Hf__TxnResponse *answer,
                                          size_t index)
{
    const Hf__OpResponse *response =
        index < answer->n_responses ? answer->responses[index] : NULL;

    return response && response->is_case == HF__OP_RESPONSE__IS_RANGE
               ? response->range
               : NULL;
}

bool hf_etcd_has_deleted(const Hf__TxnResponse *answer, size_t index)
{
    const Hf__OpResponse *response =
        answer && index < answer->n_responses ? answer->responses[index] : NULL;

    if (response && response->is_case == HF__OP_RESPONSE__IS_TXN)
        return hf_etcd_has_deleted(response->txn, 0);
    return response && response->is_case == HF__OP_RESPONSE__IS_DELETE &&
           response->delete_->deleted > 0;
}

/* ---- records ------------------------------------------------------------- */

bool hf_etcd_record(const struct hf_etcd *etcd, const Hf__KeyValue *from,
                    struct hf_record *to)
{
    size_t skip = strlen(etcd->prefix) + 3;
    size_t size = from->value.len;
    const char *value = from->value.len ? (const char *)from->value.data : "";
    unsigned int use = 0;

    if (from->key.len < skip ||
        memcmp(from->key.data, etcd->prefix, skip - 3) != 0 ||
        memcmp(from->key.data + skip - 3, "kv/", 3) != 0)
        return false;
    /* If the key is on a lease, the last line of its value has the low 16 bits
     * of the lease id. Remove that line. See value_of in txn.c. */
    if (from->lease && size >= 5 && value[size - 5] == '\n') {
        for (size_t i = size - 4; i < size; i++)
            use = use * 16 + ((unsigned int)hf_hex_digit(value[i]) & 15);
        size -= 5;
    }
    *to = (struct hf_record){
        .key = {(const char *)from->key.data + skip, from->key.len - skip},
        .value = {value, size},
        .created = (uint64_t)from->create_revision,
        .changed = (uint64_t)from->mod_revision,
        .lease = from->lease ? (uint64_t)from->lease << 16 | use : 0,
    };
    return true;
}

static int by_age(const void *left, const void *right)
{
    const struct hf_record *a = left;
    const struct hf_record *b = right;

    if (a->created != b->created)
        return a->created < b->created ? -1 : 1;
    return hf_bytes_compare(a->key, b->key);
}

/*
 * Sort the result of a list by age, and cut it to `limit`. Keys that were
 * created in the same revision are sorted by name. etcd returns such keys in no
 * particular order, so we need all of them to tell which come first. That is
 * why txn.c asks for more than `limit` keys.
 *
 * Returns false if even the extra keys may be too few. That is so if etcd has
 * left keys out, and all the extra keys were created in the same revision as
 * the last key within `limit`. A key that was left out may then be from that
 * revision too, and may belong within `limit`.
 */
static bool read_list(struct hf_action_result *result, uint32_t limit,
                      uint64_t count)
{
    struct hf_record *records = (struct hf_record *)(uintptr_t)result->records;
    size_t all = result->record_count;

    result->count = count;
    if (all > 1)
        qsort(records, all, sizeof(*records), by_age);
    if (all <= limit)
        return true;
    result->record_count = limit;
    return all == count ||
           records[limit - 1].created < records[all - 1].created;
}

/* ---- branches ------------------------------------------------------------ */

enum reading { READ_OK, READ_NO_MEMORY, READ_MORE };

static enum reading read_action(struct hf_etcd *etcd, struct hf_task *task,
                                const struct hf_action *action,
                                const Hf__RangeResponse *range,
                                struct hf_action_result *result)
{
    struct hf_record *records;
    size_t count = range ? range->n_kvs : 0;

    if (!count) {
        result->count = range ? (uint64_t)range->count : 0;
        if (!result->count)
            hf_etcd_cache_set(etcd, action->key, 0);
        return READ_OK;
    }
    records = hf_etcd_alloc(&task->memory, count * sizeof(*records));
    if (!records)
        return READ_NO_MEMORY;
    for (size_t i = 0; i < count; i++)
        result->record_count +=
            hf_etcd_record(etcd, range->kvs[i], &records[result->record_count]);
    result->records = records;
    hf_etcd_cache_set(etcd, records->key, records->lease);
    if (action->kind == HF_DO_RANGE)
        result->count = (uint64_t)range->count;
    if (action->kind != HF_DO_LIST)
        return READ_OK;
    return read_list(result, action->limit, (uint64_t)range->count) ? READ_OK
                                                                    : READ_MORE;
}

/*
 * Fill in the results of one branch. `*at` is the index of its first read in
 * `reads`, and is advanced past its last read.
 */
static enum reading read_branch(struct hf_etcd *etcd, struct hf_task *task,
                                struct hf_branch *branch,
                                const Hf__TxnResponse *reads, size_t *at)
{
    const struct hf_action *actions =
        branch->held ? branch->then : branch->otherwise;
    size_t count = branch->held ? branch->then_count : branch->otherwise_count;
    struct hf_action_result *results = NULL;
    enum reading worst = READ_OK;

    if (count) {
        results = hf_etcd_alloc(&task->memory, count * sizeof(*results));
        if (!results)
            return READ_NO_MEMORY;
    }
    for (size_t i = 0; i < count; i++) {
        enum reading one = READ_OK;

        if (hf_action_reads(&actions[i]))
            one = read_action(etcd, task, &actions[i],
                              hf_etcd_range_at(reads, (*at)++), &results[i]);
        if (one == READ_NO_MEMORY)
            return one;
        if ((task->narrowed & 1u << i) && results[i].count <= actions[i].limit)
            one = READ_MORE;
        if (one)
            worst = one;
    }
    branch->results = results;
    return worst;
}

static enum reading read_branches(struct hf_etcd *etcd, struct hf_task *task,
                                  const Hf__TxnResponse *answer)
{
    struct hf_store_request *request = task->request;
    enum reading worst = READ_OK;
    size_t at = 0;

    for (size_t i = 0; i < request->branch_count; i++) {
        struct hf_branch *branch = &request->branches[i];
        const Hf__TxnResponse *last = hf_etcd_branch_of(task, answer, i, true);
        enum reading one;

        branch->held = last && last->succeeded;
        if (!task->is_flat)
            at = 0;
        one = read_branch(etcd, task, branch,
                          hf_etcd_branch_of(task, answer, i, false), &at);
        if (one == READ_NO_MEMORY)
            return one;
        if (one)
            worst = one;
    }
    return worst;
}

/* ---- answers ------------------------------------------------------------- */

const Hf__KeyValue *hf_etcd_last_read(const Hf__TxnResponse *answer)
{
    const Hf__RangeResponse *range =
        answer->n_responses ? hf_etcd_range_at(answer, answer->n_responses - 1)
                            : NULL;

    return range && range->n_kvs ? range->kvs[0] : NULL;
}

static void finish_peek(struct hf_etcd *etcd, struct hf_task *task)
{
    enum hf_task_peek peek = task->peek;

    task->peek = HF_PEEK_NOT;
    if (!hf_task_is_expected(etcd, task))
        hf_task_refuse(etcd, task, HF_REFUSED_IDENTITY);
    else if (peek == HF_PEEK_AGAIN)
        hf_task_retry(etcd, task);
    else if (peek == HF_PEEK_REFUSE)
        hf_task_refuse(etcd, task, HF_REFUSED_LEASE);
    else
        hf_task_complete(etcd, task);
}

/*
 * If the transaction has written a new epoch into the store record, update the
 * handle's copy of that record (etcd->identity). In a transaction with a single
 * branch, txn.c adds that write only to the branch's other writes. So if the
 * actions that were executed only read, the store record is unchanged.
 */
static void note_epoch(struct hf_etcd *etcd, const struct hf_task *task,
                       const Hf__TxnResponse *answer)
{
    const struct hf_store_request *request = task->request;
    const struct hf_branch *branch = request->branches;
    const struct hf_action *actions;
    size_t count;
    size_t writes = 0;

    if (!hf_etcd_is_new_epoch(etcd, request->epoch))
        return;
    actions = branch->held ? branch->then : branch->otherwise;
    count = branch->held ? branch->then_count : branch->otherwise_count;
    for (size_t i = 0; i < count; i++)
        writes += !hf_action_reads(&actions[i]);
    if (!writes && request->branch_count == 1)
        return;
    etcd->identity.epoch_min = request->epoch;
    etcd->identity_revision = (uint64_t)answer->header->revision;
    /* Force a new check of the cluster (seal/cluster.c), which saves the new
     * epoch in the local state file before any request uses it. */
    hf_etcd_require_round(etcd);
}

static void finish_executed(struct hf_etcd *etcd, struct hf_task *task,
                            const Hf__TxnResponse *answer)
{
    enum reading reading = READ_OK;

    if (task->request)
        reading = read_branches(etcd, task, answer);
    if (!task->is_reading)
        hf_etcd_uses_end(etcd, task, answer, false);
    if (task->request && !task->is_reading && reading != READ_NO_MEMORY) {
        hf_etcd_last_seen_txn(etcd, task->request, task->revision);
        note_epoch(etcd, task, answer);
    }
    if (reading == READ_NO_MEMORY) {
        struct hf_rpc call = {.end = HF_RPC_LOST,
                              .why = "no memory for what was read"};

        hf_task_fail(etcd, task, &call);
    } else if (reading == READ_MORE && task->is_reading && !task->is_wide) {
        task->is_wide = true;
        hf_task_retry(etcd, task);
    } else {
        hf_task_complete(etcd, task);
    }
}

static void handle_complete_answer(struct hf_etcd *etcd, struct hf_task *task,
                                   const Hf__TxnResponse *answer)
{
    bool is_same = true;

    hf_etcd_note_header(etcd, task, answer->header);
    if (task->is_flat || !answer->succeeded)
        is_same = hf_etcd_check_identity(etcd, hf_etcd_last_read(answer));
    if (!is_same || (!task->is_flat && !answer->succeeded)) {
        /* Nothing was executed: the store record has changed, or the condition
         * that the branches have in common has failed. */
        task->has_outer_failed = true;
        hf_etcd_uses_end(etcd, task, NULL, false);
        hf_task_retry(etcd, task);
    } else if (task->peek) {
        finish_peek(etcd, task);
    } else if (task->is_flat && !hf_task_is_expected(etcd, task)) {
        hf_task_refuse(etcd, task, HF_REFUSED_IDENTITY);
    } else {
        finish_executed(etcd, task, answer);
    }
}

void hf_etcd_txn_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    const struct hf_rpc *call = &task->call;
    const Hf__TxnResponse *answer = NULL;

    if (call->end == HF_RPC_ANSWERED && call->status == HF_RPC_OK)
        answer = hf_etcd_unpack(&task->call, &hf__txn_response__descriptor,
                                &task->memory);
    if (answer && is_complete(task, answer)) {
        handle_complete_answer(etcd, task, answer);
        return;
    }
    /* Repeat a call that was never sent, or a read whose answer was lost. But
     * do not repeat a request that could not be packed, because it would fail
     * again in the same way. */
    if ((call->end == HF_RPC_UNSENT && !call->out.failed) ||
        (task->is_reading && call->end == HF_RPC_LOST)) {
        hf_etcd_uses_end(etcd, task, NULL, false);
        hf_task_retry(etcd, task);
        return;
    }
    if (call->end == HF_RPC_ANSWERED && call->status == HF_RPC_NOT_FOUND) {
        /* etcd has rejected the transaction, because a put named a lease that
         * no longer exists. Either our record of the lease is missing, or the
         * etcd lease to which its keys are attached. etcd does not say which
         * lease it was, so none of the etcd leases in this transaction may be
         * reused.
         *
         * The transaction is not sent again. With HF_PEEK_REFUSE, the retry
         * below only reads the store record and the current revision, and then
         * refuses the request. */
        for (size_t i = 0; i < task->use_count; i++) {
            struct hf_etcd_lease *lease =
                hf_etcd_lease_find(etcd, task->uses[i].lease);

            if (lease)
                lease->forbids_reuse = true;
        }
        hf_etcd_uses_end(etcd, task, NULL, false);
        task->peek = HF_PEEK_REFUSE;
        hf_task_retry(etcd, task);
        return;
    }
    hf_task_fail(etcd, task, call);
}
