/* SPDX-License-Identifier: Apache-2.0 */
#include "store/batch/merge.h"

#include <string.h>

/* ---- conflicts ----------------------------------------------------------- */

/* The actions of both sides, numbered in one row. */
static const struct hf_action *action_at(const struct hf_branch *branch,
                                         size_t place)
{
    return place < branch->then_count
               ? &branch->then[place]
               : &branch->otherwise[place - branch->then_count];
}

/* Can `write` change this key, or a key with this prefix? */
static bool touches(const struct hf_action *write, struct hf_bytes key,
                    bool is_prefix)
{
    size_t size = key.size < write->key.size ? key.size : write->key.size;

    if ((key.size > size && !hf_action_has_prefix(write)) ||
        (write->key.size > size && !is_prefix))
        return false;
    /* Most keys begin alike. */
    return !size || (write->key.data[size - 1] == key.data[size - 1] &&
                     memcmp(write->key.data, key.data, size) == 0);
}

static bool is_named(const struct hf_action *write,
                     const struct hf_store_request *by)
{
    for (size_t i = 0; i < by->branch_count; i++) {
        const struct hf_branch *of = &by->branches[i];

        for (size_t j = 0; j < of->condition_count; j++) {
            if (touches(write, of->conditions[j].key,
                        of->conditions[j].kind == HF_IF_PREFIX_ABSENT))
                return true;
        }
        for (size_t j = 0; j < of->then_count + of->otherwise_count; j++) {
            const struct hf_action *action = action_at(of, j);

            if (touches(write, action->key, hf_action_has_prefix(action)))
                return true;
        }
    }
    return false;
}

static bool disturbs(const struct hf_store_request *writer,
                     const struct hf_store_request *other)
{
    for (size_t i = 0; i < writer->branch_count; i++) {
        const struct hf_branch *of = &writer->branches[i];

        for (size_t j = 0; j < of->then_count + of->otherwise_count; j++) {
            const struct hf_action *action = action_at(of, j);

            if (!hf_action_reads(action) && is_named(action, other))
                return true;
        }
    }
    return false;
}

/*
 * All branches see the state before the transaction. So it is not enough that
 * they write different keys: an exclusive and a shared grant of one lock do,
 * and each would find the other one absent.
 */
bool hf_merge_conflicts(const struct hf_store_request *a,
                        const struct hf_store_request *b)
{
    return disturbs(a, b) || disturbs(b, a);
}

/* ---- copies -------------------------------------------------------------- */

struct copier {
    struct hf_store_request *owner;
    bool has_failed;
};

/* NULL if `size` is 0, or memory ran out. */
static void *copy(struct copier *copier, const void *from, size_t size)
{
    void *to = size ? hf_store_copy(copier->owner, from, size) : NULL;

    copier->has_failed |= size && !to;
    return to;
}

static void own(struct copier *copier, struct hf_bytes *bytes)
{
    bytes->data = bytes->size ? copy(copier, bytes->data, bytes->size) : "";
}

static const struct hf_action *
copy_actions(struct copier *copier, const struct hf_action *from, size_t count)
{
    struct hf_action *to = copy(copier, from, count * sizeof(*to));

    for (size_t i = 0; to && i < count; i++) {
        own(copier, &to[i].key);
        if (to[i].kind == HF_DO_PUT || to[i].kind == HF_DO_RANGE)
            own(copier, &to[i].value);
    }
    return to;
}

static void own_branch(struct copier *copier, struct hf_branch *branch)
{
    struct hf_condition *conditions =
        copy(copier, branch->conditions,
             branch->condition_count * sizeof(*conditions));

    for (size_t i = 0; conditions && i < branch->condition_count; i++)
        own(copier, &conditions[i].key);
    branch->conditions = conditions;
    branch->then = copy_actions(copier, branch->then, branch->then_count);
    branch->otherwise =
        copy_actions(copier, branch->otherwise, branch->otherwise_count);
}

bool hf_merge_add(struct hf_merged *merged, const struct hf_store_request *from)
{
    struct copier copier = {.owner = &merged->copies};
    struct hf_store_request *all = &merged->request;

    hf_assert(all->branch_count + from->branch_count <= HF_STORE_BRANCHES_MAX);
    all->kind = HF_STORE_TXN;
    all->are_independent =
        from->branch_count == 1 && (!all->branch_count || all->are_independent);
    all->expect = from->expect;
    all->branches = merged->branches;
    for (size_t i = 0; i < from->branch_count; i++) {
        all->branches[all->branch_count + i] = from->branches[i];
        own_branch(&copier, &all->branches[all->branch_count + i]);
    }
    if (copier.has_failed)
        return false;
    all->branch_count += from->branch_count;
    return true;
}

static const struct hf_action_result *copy_results(struct copier *copier,
                                                   const struct hf_branch *from)
{
    size_t count = from->held ? from->then_count : from->otherwise_count;
    struct hf_action_result *to =
        copy(copier, from->results, count * sizeof(*to));

    for (size_t i = 0; to && i < count; i++) {
        struct hf_record *records =
            copy(copier, to[i].records, to[i].record_count * sizeof(*records));

        for (size_t j = 0; records && j < to[i].record_count; j++) {
            own(copier, &records[j].key);
            own(copier, &records[j].value);
        }
        to[i].records = records;
    }
    return to;
}

void hf_merge_answer(const struct hf_merged *merged, size_t place,
                     struct hf_store_request *to)
{
    const struct hf_store_request *all = &merged->request;
    struct copier copier = {.owner = to};

    to->outcome = all->outcome;
    to->refusal = all->refusal;
    to->error = all->error;
    to->revision = all->revision;
    to->identity = all->identity;
    if (all->outcome != HF_OUTCOME_COMMITTED)
        return;
    for (size_t i = 0; i < to->branch_count; i++) {
        const struct hf_branch *from = &merged->branches[place + i];

        to->branches[i].held = from->held;
        to->branches[i].results = copy_results(&copier, from);
    }
    if (!copier.has_failed)
        return;
    to->outcome = HF_OUTCOME_UNKNOWN;
    to->revision = 0;
    to->identity = (struct hf_store_identity){.epoch_min = 0};
    (void)hf_error_set(&to->error, HF_ERR_NOMEM,
                       "out of memory for the answer of the store");
}

void hf_merge_clear(struct hf_merged *merged)
{
    hf_store_request_clear(&merged->request);
    hf_store_request_clear(&merged->copies);
}
