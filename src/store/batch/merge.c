/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Combining transactions for group commit. See merge.h.
 *
 * A transaction consists of branches. Each branch has its own conditions,
 * `then` actions and `otherwise` actions. The combined transaction has the
 * branches of all its parts.
 */
#include "store/batch/merge.h"

#include <string.h>

#include "base/quick_hash.h"

/* ---- conflicts ----------------------------------------------------------- */

/*
 * Return an action of the branch by its index. The actions of `then` are
 * numbered first, followed by those of `otherwise`.
 */
static const struct hf_action *action_at(const struct hf_branch *branch,
                                         size_t place)
{
    return place < branch->then_count
               ? &branch->then[place]
               : &branch->otherwise[place - branch->then_count];
}

/*
 * Returns whether `write` can change `key` or, with `is_prefix`, any key that
 * begins with `key`.
 */
static bool touches(const struct hf_action *write, struct hf_bytes key,
                    bool is_prefix)
{
    size_t size = key.size < write->key.size ? key.size : write->key.size;

    if ((key.size > size && !hf_action_has_prefix(write)) ||
        (write->key.size > size && !is_prefix))
        return false;
    /* Most keys share a long prefix, so compare the last byte first. */
    return !size || (write->key.data[size - 1] == key.data[size - 1] &&
                     memcmp(write->key.data, key.data, size) == 0);
}

static bool is_named_by(const struct hf_action *write,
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

static bool writes_what_other_names(const struct hf_store_request *writer,
                                    const struct hf_store_request *other)
{
    for (size_t i = 0; i < writer->branch_count; i++) {
        const struct hf_branch *of = &writer->branches[i];

        for (size_t j = 0; j < of->then_count + of->otherwise_count; j++) {
            const struct hf_action *action = action_at(of, j);

            if (!hf_action_reads(action) && is_named_by(action, other))
                return true;
        }
    }
    return false;
}

/*
 * Comparing each key with all keys of a group takes quadratic time, and nearly
 * always finds nothing. So filters first rule out most conflicts.
 *
 * A key's bit depends only on its start, up to its first "//". So a prefix that
 * contains "//", as that of a queue does, has the same bit as all its keys. Any
 * other prefix has ANY_BIT, and may match every key.
 */
enum { ANY_BIT = 64 * HF_KEY_FILTER_WORDS };

static size_t bit_of(struct hf_bytes key, bool is_prefix)
{
    for (size_t i = 1; i < key.size; i++) {
        if (key.data[i] == '/' && key.data[i - 1] == '/')
            return hf_quick_hash(key.data, i + 1) % ANY_BIT;
    }
    return is_prefix ? ANY_BIT : hf_quick_hash(key.data, key.size) % ANY_BIT;
}

static void filter_add(struct hf_key_filter *filter, size_t bit)
{
    if (bit == ANY_BIT)
        filter->has_all = true;
    else
        filter->bits[bit / 64] |= UINT64_C(1) << bit % 64;
}

static bool filter_may_have(const struct hf_key_filter *filter, size_t bit)
{
    return bit == ANY_BIT || filter->has_all ||
           (filter->bits[bit / 64] >> bit % 64 & 1);
}

static size_t bit_of_condition(const struct hf_condition *condition)
{
    return bit_of(condition->key, condition->kind == HF_IF_PREFIX_ABSENT);
}

static void add_to_filters(struct hf_merged *merged, const struct hf_branch *of)
{
    for (size_t i = 0; i < of->condition_count; i++)
        filter_add(&merged->named, bit_of_condition(&of->conditions[i]));
    for (size_t i = 0; i < of->then_count + of->otherwise_count; i++) {
        const struct hf_action *action = action_at(of, i);
        size_t bit = bit_of(action->key, hf_action_has_prefix(action));

        filter_add(&merged->named, bit);
        if (!hf_action_reads(action))
            filter_add(&merged->written, bit);
    }
}

static bool may_conflict(const struct hf_merged *merged,
                         const struct hf_branch *of)
{
    for (size_t i = 0; i < of->condition_count; i++) {
        if (filter_may_have(&merged->written,
                            bit_of_condition(&of->conditions[i])))
            return true;
    }
    for (size_t i = 0; i < of->then_count + of->otherwise_count; i++) {
        const struct hf_action *action = action_at(of, i);

        if (filter_may_have(hf_action_reads(action) ? &merged->written
                                                    : &merged->named,
                            bit_of(action->key, hf_action_has_prefix(action))))
            return true;
    }
    return false;
}

/*
 * All branches see the state before the transaction. So it is not enough that
 * two transactions write different keys. For example, an exclusive and a shared
 * grant of one lock write different keys, but in one commit each would find the
 * lock free, and both would succeed.
 */
bool hf_merge_conflicts(const struct hf_merged *merged,
                        const struct hf_store_request *other)
{
    for (size_t i = 0; i < other->branch_count; i++) {
        if (may_conflict(merged, &other->branches[i]))
            return writes_what_other_names(&merged->request, other) ||
                   writes_what_other_names(other, &merged->request);
    }
    return false;
}

/* ---- copies -------------------------------------------------------------- */

struct copier {
    struct hf_store_request *owner;
    bool has_failed;
};

/*
 * Copy bytes into the arena of the copier. Returns NULL if `size` is 0 or
 * memory ran out.
 */
static void *copy(struct copier *copier, const void *from, size_t size)
{
    void *to = size ? hf_store_copy(copier->owner, from, size) : NULL;

    copier->has_failed |= size && !to;
    return to;
}

static void copy_bytes(struct copier *copier, struct hf_bytes *bytes)
{
    bytes->data = bytes->size ? copy(copier, bytes->data, bytes->size) : "";
}

static const struct hf_action *
copy_actions(struct copier *copier, const struct hf_action *from, size_t count)
{
    struct hf_action *to = copy(copier, from, count * sizeof(*to));

    for (size_t i = 0; to && i < count; i++) {
        copy_bytes(copier, &to[i].key);
        if (to[i].kind == HF_DO_PUT || to[i].kind == HF_DO_RANGE)
            copy_bytes(copier, &to[i].value);
    }
    return to;
}

static void copy_branch_input(struct copier *copier, struct hf_branch *branch)
{
    struct hf_condition *conditions =
        copy(copier, branch->conditions,
             branch->condition_count * sizeof(*conditions));

    for (size_t i = 0; conditions && i < branch->condition_count; i++)
        copy_bytes(copier, &conditions[i].key);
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
        copy_branch_input(&copier, &all->branches[all->branch_count + i]);
        add_to_filters(merged, &from->branches[i]);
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
            copy_bytes(copier, &records[j].key);
            copy_bytes(copier, &records[j].value);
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
