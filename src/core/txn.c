/* SPDX-License-Identifier: Apache-2.0 */
/* Builds transactions for the store, and gets their results; see core/txn.h. */
#include "core/txn.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "core/record.h"

/*
 * Extra reads go into further branches. The store needs all branches in one
 * array, so txn->branch is copied to branches[0]. The store then writes the
 * results into that copy, not into txn->branch.
 */
struct hf_txn_extra {
    struct hf_branch
        branches[1 + howmany(HF_TXN_EXTRA_MAX, HF_STORE_ACTIONS_MAX)];
    struct hf_action gets[HF_TXN_EXTRA_MAX];
    char keys[HF_TXN_EXTRA_MAX][HF_PATH_SIZE];
};

void hf_txn_begin(struct hf_txn *txn)
{
    struct hf_store_request *store = &txn->send.store;

    hf_assert(!txn->send.out);
    hf_store_request_clear(store);
    txn->branch = (struct hf_branch){
        .conditions = txn->conditions,
        .then = txn->then,
        .otherwise = txn->otherwise,
    };
    txn->extra_count = 0;
    store->kind = HF_STORE_TXN;
    store->branches = &txn->branch;
    store->branch_count = 1;
    store->epoch = 0;
    store->more = false;
    store->is_durable = false;
    store->block_until = (struct hf_time){0};
    store->expect = (struct hf_store_identity){.epoch_min = 0};
}

static void condition(struct hf_txn *txn, enum hf_condition_kind kind,
                      const char *key, uint64_t revision)
{
    hf_assert(txn->branch.condition_count < HF_STORE_CONDITIONS_MAX);
    txn->conditions[txn->branch.condition_count++] = (struct hf_condition){
        .kind = kind, .key = hf_bytes_of(key), .revision = revision};
}

void hf_txn_if_absent(struct hf_txn *txn, const char *key)
{
    condition(txn, HF_IF_ABSENT, key, 0);
}

void hf_txn_if_unchanged(struct hf_txn *txn, const char *key, uint64_t revision)
{
    condition(txn, HF_IF_UNCHANGED, key, revision);
}

void hf_txn_if_prefix_absent(struct hf_txn *txn, const char *prefix)
{
    condition(txn, HF_IF_PREFIX_ABSENT, prefix, 0);
}

static struct hf_action *action(struct hf_txn *txn, enum hf_side side,
                                enum hf_action_kind kind, const char *key)
{
    size_t *count = side == HF_THEN ? &txn->branch.then_count
                                    : &txn->branch.otherwise_count;
    struct hf_action *list = side == HF_THEN ? txn->then : txn->otherwise;

    hf_assert(*count < HF_STORE_ACTIONS_MAX);
    list[*count] = (struct hf_action){.kind = kind, .key = hf_bytes_of(key)};
    return &list[(*count)++];
}

void hf_txn_put(struct hf_txn *txn, enum hf_side side, const char *key,
                const char *value, size_t size, hf_lease_id lease)
{
    struct hf_action *put = action(txn, side, HF_DO_PUT, key);

    put->value = (struct hf_bytes){value, size};
    put->lease = lease;
}

void hf_txn_delete(struct hf_txn *txn, enum hf_side side, const char *key)
{
    (void)action(txn, side, HF_DO_DELETE, key);
}

void hf_txn_delete_prefix(struct hf_txn *txn, enum hf_side side,
                          const char *prefix)
{
    (void)action(txn, side, HF_DO_DELETE_PREFIX, prefix);
}

size_t hf_txn_get(struct hf_txn *txn, enum hf_side side, const char *key)
{
    return (size_t)(action(txn, side, HF_DO_GET, key) -
                    (side == HF_THEN ? txn->then : txn->otherwise));
}

void hf_txn_list(struct hf_txn *txn, enum hf_side side, const char *prefix,
                 uint32_t limit)
{
    action(txn, side, HF_DO_LIST, prefix)->limit = limit;
}

const struct hf_action_result *hf_txn_list_of(const struct hf_txn *txn,
                                              size_t index)
{
    const struct hf_branch *branch =
        txn->extra_count ? &txn->extra->branches[0] : &txn->branch;

    hf_assert(txn->send.store.outcome == HF_OUTCOME_COMMITTED);
    hf_assert(index <
              (branch->held ? branch->then_count : branch->otherwise_count));
    return &branch->results[index];
}

const struct hf_record *hf_txn_record(const struct hf_txn *txn, size_t index)
{
    const struct hf_action_result *result = hf_txn_list_of(txn, index);

    return result->record_count > 0 ? &result->records[0] : NULL;
}

void hf_txn_range(struct hf_txn *txn, enum hf_side side, const char *prefix,
                  const char *after, uint32_t limit)
{
    struct hf_action *range = action(txn, side, HF_DO_RANGE, prefix);

    range->limit = limit;
    range->value = hf_bytes_of(after);
}

void hf_txn_count(struct hf_txn *txn, enum hf_side side, const char *prefix)
{
    (void)action(txn, side, HF_DO_COUNT, prefix);
}

bool hf_range_goes_on(const struct hf_action_result *range, char *after,
                      size_t size)
{
    struct hf_bytes last;

    if (!range->record_count || range->count <= range->record_count)
        return false;
    last = range->records[range->record_count - 1].key;
    snprintf(after, size, "%.*s", (int)last.size, last.data);
    return true;
}

bool hf_txn_get_extra(struct hf_txn *txn, const char *key)
{
    struct hf_store_request *store = &txn->send.store;
    size_t index = txn->extra_count;
    struct hf_txn_extra *extra;

    hf_assert(index < HF_TXN_EXTRA_MAX && strlen(key) < HF_PATH_SIZE);
    hf_assert(txn->branch.condition_count == 0);
    if (!txn->extra)
        txn->extra = malloc(sizeof(*txn->extra));
    extra = txn->extra;
    if (!extra)
        return false;
    if (index == 0) {
        extra->branches[0] = txn->branch;
        store->branches = extra->branches;
    }
    if (index % HF_STORE_ACTIONS_MAX == 0)
        extra->branches[store->branch_count++] =
            (struct hf_branch){.then = &extra->gets[index]};
    memcpy(extra->keys[index], key, strlen(key) + 1);
    extra->gets[index] = (struct hf_action){
        .kind = HF_DO_GET, .key = hf_bytes_of(extra->keys[index])};
    extra->branches[store->branch_count - 1].then_count++;
    txn->extra_count++;
    return true;
}

const struct hf_record *hf_txn_extra_record(const struct hf_txn *txn,
                                            size_t index)
{
    const struct hf_branch *branch;
    const struct hf_action_result *result;

    hf_assert(txn->send.store.outcome == HF_OUTCOME_COMMITTED);
    hf_assert(index < txn->extra_count);
    branch = &txn->extra->branches[1 + index / HF_STORE_ACTIONS_MAX];
    result = &branch->results[index % HF_STORE_ACTIONS_MAX];
    return result->record_count > 0 ? &result->records[0] : NULL;
}

void hf_txn_free_extra(struct hf_txn *txn)
{
    free(txn->extra);
    txn->extra = NULL;
    txn->extra_count = 0;
}
