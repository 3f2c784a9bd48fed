/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Translates a transaction of store.h into a transaction of etcd. A transaction
 * of store.h consists of branches, each with its own conditions, `then` actions
 * and `otherwise` actions.
 *
 * In etcd, an operation of a transaction can itself be a transaction, called a
 * child here. The conditions of all children see the state before the outermost
 * transaction, but a read sees the writes that precede it. So each branch
 * becomes a child in which the reads come first. If one branch may write a key
 * that another branch reads, the reads of all branches come first, in children
 * of their own:
 *
 *     if the store record is unchanged
 *         [if CONDITIONS: reads, else reads] ...
 *         [if CONDITIONS: writes, else writes] ...
 *     else read the store record
 *
 * store.h requires that a put on a missing lease makes the whole transaction
 * fail. So puts on a lease are nested one level deeper, in a child with the
 * condition that the lease record exists. (The condition is left out if this
 * transaction creates the record.) But a failed condition in a child does not
 * stop the rest of the transaction. So the else part of that child puts a key
 * on an etcd lease that cannot exist, which makes etcd reject the whole
 * transaction.
 *
 * Every grant of a lock has the condition that the epoch is unchanged. So
 * several branches often begin with the same condition. One such condition is
 * moved to the outermost transaction, where etcd checks it only once. If it
 * fails there, no branch is executed, not even its `otherwise` actions. So the
 * request is then sent again, with the condition left in the branches.
 *
 * etcd commits every transaction that has children, even if it only reads. So a
 * transaction that only reads is sent without children if its form allows that
 * (is_flat). It then has the conditions, the reads, and finally a read of the
 * store record.
 */
#include "store/etcd/txn/txn.h"

#include <stdio.h>
#include <string.h>

#include "base/hex.h"
#include "store/check.h"
#include "store/etcd/lease/lease.h"
#include "store/etcd/lease/timekeeper.h"
#include "store/etcd/pb.h"
#include "store/etcd/seal/seal.h"
#include "store/etcd/state.h"
#include "store/etcd/txn/txn_use.h"
#include "store/etcd/watch/sample.h"

/*
 * A LIST action reads the oldest keys with a prefix. It asks etcd for extra
 * keys, because etcd returns keys of the same age in no particular order (see
 * read_list in txn_read.c). The first try asks for SLACK extra keys, which is
 * the most that one of our transactions can add to the queue of a lock. The
 * second try asks for SLACK_WIDE.
 */
enum { SLACK = HF_STORE_BRANCHES_MAX, SLACK_WIDE = 2048 };
/*
 * If a transaction has more branches than this, all its branches are wrapped in
 * an extra child, to stay within etcd's limit of 128 operations. etcd applies
 * that limit to each child together with the transactions that enclose it: it
 * takes the longest list of each, and adds up the lengths.
 *
 * Without the extra child, the branches are operations of the outermost
 * transaction, so they count against the limit of every child. That includes
 * the child from add_touches, which can itself have one operation per branch.
 * Smaller transactions do without the extra child where they can, because etcd
 * checks all writes again at each level of nesting, which costs time.
 */
enum { UNWRAPPED_MAX = 48 };
/*
 * A lease id whose backing lease never exists. A put on it makes etcd reject
 * the transaction.
 */
#define NO_BACKING (UINT64_C(0x7fffffffffff) << 16)

struct plan {
    struct hf_etcd *etcd;
    struct hf_task *task;
    struct hf_build *build;
    /* The condition that was moved to the outermost transaction, or NULL. */
    const struct hf_condition *common;
};

/* ---- size ---------------------------------------------------------------- */

static size_t size_of_side(const struct hf_action *actions, size_t count)
{
    size_t size = 0;

    /* A put may also need a put of its lease record, and two compares. */
    for (size_t i = 0; i < count; i++)
        size +=
            6 * HF_BUILD_OP + 2 * actions[i].key.size + actions[i].value.size;
    return size;
}

/*
 * Return an upper bound for the memory that building the transaction needs. It
 * must be generous, because hf_build_take cannot fail.
 */
static size_t size_of(const struct hf_etcd *etcd, const struct hf_task *task)
{
    const struct hf_store_request *request = task->request;
    size_t ops = 16;
    size_t size = 0;

    for (size_t i = 0; i < request->branch_count; i++) {
        const struct hf_branch *branch = &request->branches[i];

        ops += 16 + 6 * (branch->then_count + branch->otherwise_count) +
               2 * branch->condition_count;
        for (size_t j = 0; j < branch->condition_count; j++)
            size += 2 * (HF_BUILD_OP + 2 * branch->conditions[j].key.size);
        size += size_of_side(branch->then, branch->then_count) +
                size_of_side(branch->otherwise, branch->otherwise_count);
    }
    return size + ops * (HF_BUILD_OP + 2 * strlen(etcd->prefix));
}

/* ---- conditions ---------------------------------------------------------- */

static void add_condition(struct plan *plan, Hf__TxnRequest *txn,
                          const struct hf_condition *condition)
{
    struct hf_build *build = plan->build;
    ProtobufCBinaryData key = hf_build_key(build, "kv/", condition->key);

    switch (condition->kind) {
    case HF_IF_UNCHANGED:
        /* For etcd a missing key has the modification revision 0, but this
         * condition must fail for a missing key. So revision 0 gets a compare
         * that is never true. */
        hf_build_if(build, txn, key, HF__COMPARE_TARGET__COMPARE_MOD,
                    condition->revision ? HF__COMPARE_RESULT__COMPARE_EQUAL
                                        : HF__COMPARE_RESULT__COMPARE_LESS,
                    condition->revision);
        return;
    case HF_IF_ABSENT:
    case HF_IF_PREFIX_ABSENT:
        hf_build_if(build, txn, key, HF__COMPARE_TARGET__COMPARE_CREATE,
                    HF__COMPARE_RESULT__COMPARE_EQUAL, 0);
        if (condition->kind == HF_IF_PREFIX_ABSENT)
            txn->compare[txn->n_compare - 1]->range_end =
                hf_build_end(build, key);
        return;
    }
}

static bool begins_with(const struct hf_branch *branch,
                        const struct hf_condition *condition)
{
    const struct hf_condition *first = branch->conditions;

    return condition && branch->condition_count &&
           first->kind == condition->kind &&
           first->revision == condition->revision &&
           hf_bytes_compare(first->key, condition->key) == 0;
}

/* Return a condition with which two adjacent branches begin, or NULL. */
static const struct hf_condition *
common_condition(const struct hf_store_request *request)
{
    for (size_t i = 1; i < request->branch_count; i++) {
        const struct hf_branch *branch = &request->branches[i];

        if (branch->condition_count &&
            begins_with(branch - 1, branch->conditions))
            return branch->conditions;
    }
    return NULL;
}

static void add_conditions(struct plan *plan, Hf__TxnRequest *txn,
                           const struct hf_branch *branch)
{
    for (size_t i = begins_with(branch, plan->common);
         i < branch->condition_count; i++)
        add_condition(plan, txn, &branch->conditions[i]);
}

/* ---- reads --------------------------------------------------------------- */

static Hf__Op *read_of(struct plan *plan, const struct hf_action *action)
{
    struct hf_build *build = plan->build;
    Hf__Op *op = hf_build_range(build, hf_build_key(build, "kv/", action->key));

    if (action->kind == HF_DO_GET)
        return op;
    op->range->range_end = hf_build_end(build, op->range->key);
    op->range->count_only = action->kind == HF_DO_COUNT;
    if (action->kind == HF_DO_RANGE) {
        op->range->limit = action->limit;
        if (hf_bytes_compare(action->value, action->key) >= 0) {
            op->range->key = hf_build_key(build, "kv/", action->value);
            /* Including the terminating NUL gives the next possible key, so the
             * range starts after `value`. */
            op->range->key.len++;
        }
    }
    if (action->kind != HF_DO_LIST)
        return op;
    op->range->limit =
        (int64_t)action->limit + (plan->task->is_wide ? SLACK_WIDE : SLACK);
    op->range->sort_order = HF__SORT_ORDER__SORT_ASCEND;
    op->range->sort_target = HF__SORT_TARGET__SORT_CREATE;
    return op;
}

static void add_reads(struct plan *plan, Hf__Op **ops, size_t *count,
                      const struct hf_action *actions, size_t action_count)
{
    for (size_t i = 0; i < action_count; i++) {
        if (hf_action_reads(&actions[i]))
            ops[(*count)++] = read_of(plan, &actions[i]);
    }
}

/* ---- puts on leases ------------------------------------------------------ */

/*
 * Build the value that is stored for a put. A key on a lease gets an extra last
 * line with the low 16 bits of the lease id in hex. Several of our leases use
 * the same backing lease, one after another, and etcd stores only the id of the
 * backing lease with a key. These bits say which of our leases the key belongs
 * to.
 */
static ProtobufCBinaryData value_of(struct plan *plan,
                                    const struct hf_action *action)
{
    size_t size = action->value.size;
    char *value;

    if (!action->lease)
        return (ProtobufCBinaryData){size,
                                     (uint8_t *)(uintptr_t)action->value.data};
    value = hf_build_take(plan->build, size + 6);
    if (size)
        memcpy(value, action->value.data, size);
    value[size] = '\n';
    hf_hex_number(action->lease, 4, value + size + 1);
    return (ProtobufCBinaryData){size + 5, (uint8_t *)value};
}

static Hf__Op *put_record(struct plan *plan, hf_lease_id id)
{
    return hf_build_lease_put(plan->build, hf_etcd_lease_find(plan->etcd, id));
}

/*
 * Add to `txn` the condition that the record of the lease exists, unless this
 * handle is about to create that record.
 */
static void require_lease_record(struct plan *plan, Hf__TxnRequest *txn,
                                 hf_lease_id id, size_t branch)
{
    struct hf_build *build = plan->build;
    const struct hf_etcd_lease *lease = hf_etcd_lease_own(plan->etcd, id);
    ProtobufCBinaryData key = hf_build_lease_key(build, "lease/", id);
    char name[32];

    /* If this handle has granted the lease and the lease has no record, this
     * transaction creates the record. It needs no condition that the record is
     * still absent. No other handle can create the record, and this handle
     * never repeats a transaction that etcd may have executed. */
    if (hf_etcd_is_private(lease))
        return;
    hf_build_if(build, txn, key, HF__COMPARE_TARGET__COMPARE_CREATE,
                HF__COMPARE_RESULT__COMPARE_GREATER, 0);
    if (lease)
        return;
    /* Another handle has granted this lease. Put a marker, an empty key under
     * PREFIX/more/ID. The marker tells the granting handle that other handles
     * have put keys on the backing lease, so the backing lease must not be
     * reused. */
    snprintf(name, sizeof(name), "%016llx/%zu", (unsigned long long)id, branch);
    txn->success[txn->n_success++] = hf_build_put(
        build,
        hf_build_key(build, "more/", (struct hf_bytes){name, strlen(name)}),
        (ProtobufCBinaryData){0, NULL}, id);
}

/*
 * Build a child with all puts among `actions` that attach their key to a lease.
 * Returns NULL if there is no such put.
 */
static Hf__Op *leased_puts(struct plan *plan, const struct hf_action *actions,
                           size_t count, size_t branch, bool is_otherwise)
{
    struct hf_build *build = plan->build;
    Hf__TxnRequest *txn = hf_build_txn(build, count, 3 * count, 1);
    char name[24];

    for (size_t i = 0; i < count; i++) {
        size_t j = 0;

        if (actions[i].kind != HF_DO_PUT || !actions[i].lease)
            continue;
        txn->success[txn->n_success++] =
            hf_build_put(build, hf_build_key(build, "kv/", actions[i].key),
                         value_of(plan, &actions[i]), actions[i].lease);
        while (actions[j].kind != HF_DO_PUT ||
               actions[j].lease != actions[i].lease)
            j++;
        if (j == i) /* this is the first put on this lease */
            require_lease_record(plan, txn, actions[i].lease, branch);
    }
    if (!txn->n_success)
        return NULL;
    for (size_t i = 0; i < plan->task->use_count; i++) {
        const struct hf_etcd_use *use = &plan->task->uses[i];

        if (use->kind == HF_USE_OPEN && use->branch == branch &&
            use->is_otherwise == is_otherwise)
            txn->success[txn->n_success++] = put_record(plan, use->lease);
    }
    if (!txn->n_compare)
        return hf_build_txn_op(build, txn);
    snprintf(name, sizeof(name), "%zu", branch);
    txn->failure[txn->n_failure++] = hf_build_put(
        build,
        hf_build_key(build, "refuse/", (struct hf_bytes){name, strlen(name)}),
        (ProtobufCBinaryData){0, NULL}, NO_BACKING);
    return hf_build_txn_op(build, txn);
}

/*
 * The transaction changes the keys of a lease in a way that the lease's client
 * must learn of (rule 6 in etcd-store.md). The client learns of it at its next
 * renewal, from the timekeeper. So build an operation that notifies the
 * timekeeper. It puts the lease record again with the same value, and the
 * timekeeper then finds a new revision.
 *
 * If this handle is the timekeeper, it knows of the change anyway. So the put
 * has the condition that the record is newer than this handle's own write
 * (use->own_revision, which is 0 if this handle is not the timekeeper).
 */
static Hf__Op *touch_lease_record(struct hf_build *build,
                                  const struct hf_etcd_use *use)
{
    ProtobufCBinaryData key = hf_build_lease_key(build, "lease/", use->lease);
    Hf__Op *put = hf_build_put(build, key, (ProtobufCBinaryData){0, NULL}, 0);
    Hf__TxnRequest *txn = hf_build_txn(build, 1, 1, 0);

    put->put->ignore_value = put->put->ignore_lease = true;
    hf_build_if(build, txn, key, HF__COMPARE_TARGET__COMPARE_MOD,
                HF__COMPARE_RESULT__COMPARE_GREATER, use->own_revision);
    /* Leave the put out if etcd is full. A full etcd refuses every transaction
     * that has a put, and releases of locks must still work then.
     *
     * The lease's client is then not told of the change, but that does no harm.
     * A full etcd executes only transactions without a put. The only such
     * transactions that get here are releases under the identity of that same
     * client. */
    if (!build->etcd->has_alarm)
        txn->success[txn->n_success++] = put;
    return hf_build_txn_op(build, txn);
}

static void add_touches(struct plan *plan, Hf__TxnRequest *to)
{
    const struct hf_task *task = plan->task;
    Hf__TxnRequest *txn = hf_build_txn(plan->build, 0, task->use_count, 0);

    for (size_t i = 0; i < task->use_count; i++) {
        if (task->uses[i].kind == HF_USE_DISTURB)
            txn->success[txn->n_success++] =
                touch_lease_record(plan->build, &task->uses[i]);
    }
    if (txn->n_success)
        to->success[to->n_success++] = hf_build_txn_op(plan->build, txn);
}

/*
 * Build the operation that deletes the lease record. The record must stay if
 * another handle has put a key on the lease, which leaves a marker under more/
 * (see require_lease_record). So the delete has the condition that there is no
 * such marker.
 *
 * Normally the delete and its condition form a child of their own, so that a
 * marker does not stop the rest of the branch. If there is a marker, that child
 * runs the operation from touch_lease_record instead of the delete.
 *
 * For a branch with `is_weak`, the condition is added to the branch itself
 * (`parent`), which saves etcd two nested transactions. A marker then makes the
 * whole branch fail. store.h allows that, and the caller submits the branch
 * again without `is_weak`. This shortcut is not taken if the reads and the
 * writes of the branch are in separate children, because both children must
 * have the same conditions.
 */
static Hf__Op *close_lease(struct plan *plan, Hf__TxnRequest *parent,
                           const struct hf_etcd_use *use)
{
    struct hf_build *build = plan->build;
    ProtobufCBinaryData more = hf_build_lease_key(build, "more/", use->lease);
    Hf__Op *delete =
        hf_build_delete(build, hf_build_lease_key(build, "lease/", use->lease));
    bool is_weak = plan->task->request->branches[use->branch].is_weak &&
                   !plan->task->is_split;
    Hf__TxnRequest *txn = is_weak ? parent : hf_build_txn(build, 1, 1, 1);

    hf_build_if(build, txn, more, HF__COMPARE_TARGET__COMPARE_CREATE,
                HF__COMPARE_RESULT__COMPARE_EQUAL, 0);
    txn->compare[txn->n_compare - 1]->range_end = hf_build_end(build, more);
    if (is_weak)
        return delete;
    txn->success[txn->n_success++] = delete;
    txn->failure[txn->n_failure++] = touch_lease_record(build, use);
    return hf_build_txn_op(build, txn);
}

/* ---- branches ------------------------------------------------------------ */

static Hf__Op *put_identity(struct plan *plan)
{
    struct hf_build *build = plan->build;

    return hf_build_put(
        build, hf_build_key(build, "store", (struct hf_bytes){0}),
        hf_etcd_identity_value(build, plan->task->request->epoch), 0);
}

static bool raises_epoch(const struct plan *plan)
{
    return hf_etcd_is_new_epoch(plan->etcd, plan->task->request->epoch);
}

static void add_writes(struct plan *plan, Hf__TxnRequest *txn, size_t branch,
                       bool is_otherwise)
{
    Hf__Op **ops = is_otherwise ? txn->failure : txn->success;
    size_t *count = is_otherwise ? &txn->n_failure : &txn->n_success;
    const struct hf_branch *of = &plan->task->request->branches[branch];
    const struct hf_action *actions = is_otherwise ? of->otherwise : of->then;
    size_t action_count = is_otherwise ? of->otherwise_count : of->then_count;
    struct hf_build *build = plan->build;
    size_t writes = 0;
    Hf__Op *leased =
        leased_puts(plan, actions, action_count, branch, is_otherwise);

    for (size_t i = 0; i < action_count; i++) {
        const struct hf_action *action = &actions[i];
        ProtobufCBinaryData key;

        if (hf_action_reads(action))
            continue;
        writes++;
        if (action->kind == HF_DO_PUT && action->lease)
            continue;
        key = hf_build_key(build, "kv/", action->key);
        ops[*count] = action->kind == HF_DO_PUT
                          ? hf_build_put(build, key, value_of(plan, action), 0)
                          : hf_build_delete(build, key);
        if (action->kind == HF_DO_DELETE_PREFIX)
            ops[*count]->delete_->range_end = hf_build_end(build, key);
        ++*count;
    }
    for (size_t i = 0;
         leased && !leased->txn->n_compare && i < leased->txn->n_success; i++)
        ops[(*count)++] = leased->txn->success[i];
    if (leased && leased->txn->n_compare)
        ops[(*count)++] = leased;
    for (size_t i = 0; i < plan->task->use_count; i++) {
        struct hf_etcd_use *use = &plan->task->uses[i];

        if (use->kind != HF_USE_CLOSE || use->branch != branch ||
            use->is_otherwise != is_otherwise)
            continue;
        use->index = *count;
        ops[(*count)++] = close_lease(plan, txn, use);
    }
    if (writes && plan->task->request->branch_count == 1 && raises_epoch(plan))
        ops[(*count)++] = put_identity(plan);
}

/* Build the child for one branch, with its reads, its writes, or both. */
static Hf__Op *build_branch(struct plan *plan, size_t branch, bool reads,
                            bool writes)
{
    const struct hf_branch *of = &plan->task->request->branches[branch];
    Hf__TxnRequest *txn =
        hf_build_txn(plan->build, of->condition_count + 1,
                     2 * of->then_count + 2, 2 * of->otherwise_count + 2);

    add_conditions(plan, txn, of);
    if (reads) {
        add_reads(plan, txn->success, &txn->n_success, of->then,
                  of->then_count);
        add_reads(plan, txn->failure, &txn->n_failure, of->otherwise,
                  of->otherwise_count);
    }
    if (writes) {
        add_writes(plan, txn, branch, false);
        add_writes(plan, txn, branch, true);
    }
    return hf_build_txn_op(plan->build, txn);
}

static void add_children(struct plan *plan, Hf__TxnRequest *to, bool reads,
                         bool writes)
{
    size_t count = plan->task->request->branch_count;
    Hf__TxnRequest *txn = to;

    if (plan->task->is_wrapped) {
        txn = hf_build_txn(plan->build, 0, count, 0);
        to->success[to->n_success++] = hf_build_txn_op(plan->build, txn);
    }
    for (size_t i = 0; i < count; i++)
        txn->success[txn->n_success++] = build_branch(plan, i, reads, writes);
}

static Hf__Op *read_identity(struct hf_build *build)
{
    return hf_build_range(build,
                          hf_build_key(build, "store", (struct hf_bytes){0}));
}

static Hf__TxnRequest *build_nested(struct plan *plan)
{
    struct hf_build *build = plan->build;
    size_t count = plan->task->request->branch_count;
    Hf__TxnRequest *txn =
        hf_build_txn(build, 2, 4 + count + plan->task->use_count, 1);

    hf_build_if(build, txn, hf_build_key(build, "store", (struct hf_bytes){0}),
                HF__COMPARE_TARGET__COMPARE_MOD,
                HF__COMPARE_RESULT__COMPARE_EQUAL,
                plan->etcd->identity_revision);
    if (!plan->task->has_outer_failed)
        plan->common = common_condition(plan->task->request);
    if (plan->common)
        add_condition(plan, txn, plan->common);
    if (plan->task->is_split)
        add_children(plan, txn, true, false);
    add_children(plan, txn, !plan->task->is_split, true);
    add_touches(plan, txn);
    if (count != 1 && raises_epoch(plan))
        txn->success[txn->n_success++] = put_identity(plan);
    for (size_t i = 0; i < plan->task->use_count; i++) {
        if (plan->task->uses[i].branch == HF_USE_BY_MANY)
            txn->success[txn->n_success++] =
                put_record(plan, plan->task->uses[i].lease);
    }
    txn->failure[txn->n_failure++] = read_identity(build);
    return txn;
}

static Hf__TxnRequest *build_flat(struct plan *plan)
{
    const struct hf_store_request *request = plan->task->request;
    struct hf_build *build = plan->build;
    size_t count = plan->task->peek ? 0 : request->branch_count;
    Hf__TxnRequest *txn =
        hf_build_txn(build, HF_STORE_CONDITIONS_MAX, HF_ETCD_PAGE_OPS_MAX + 1,
                     HF_STORE_ACTIONS_MAX + 1);

    for (size_t i = 0; i < count; i++) {
        const struct hf_branch *branch = &request->branches[i];

        add_conditions(plan, txn, branch);
        add_reads(plan, txn->success, &txn->n_success, branch->then,
                  branch->then_count);
        if (branch->condition_count)
            add_reads(plan, txn->failure, &txn->n_failure, branch->otherwise,
                      branch->otherwise_count);
    }
    plan->task->narrowed = 0;
    for (size_t i = 0; count == 1 && !txn->n_compare && !plan->task->is_wide &&
                       i < txn->n_success;
         i++) {
        if (request->branches->then[i].kind == HF_DO_RANGE &&
            hf_etcd_narrow(plan->etcd, txn->success[i]->range))
            plan->task->narrowed |= 1u << i;
    }
    txn->success[txn->n_success++] = read_identity(build);
    txn->failure[txn->n_failure++] = read_identity(build);
    return txn;
}

/* ---- sending ------------------------------------------------------------- */

/*
 * Returns whether a transaction that only reads can be sent without children.
 */
static bool is_flat(const struct hf_store_request *request)
{
    size_t reads = 0;

    if (request->branch_count <= 1)
        return true;
    for (size_t i = 0; i < request->branch_count; i++) {
        if (request->branches[i].condition_count)
            return false;
        reads += request->branches[i].then_count;
    }
    return reads <= HF_ETCD_PAGE_OPS_MAX;
}

static void send_txn(struct hf_etcd *etcd, struct hf_task *task)
{
    struct hf_build build;
    struct plan plan = {.etcd = etcd, .task = task, .build = &build};
    const Hf__TxnRequest *txn = NULL;

    if (hf_build_begin(etcd, &build, size_of(etcd, task) + 4096))
        txn = task->is_flat ? build_flat(&plan) : build_nested(&plan);
    task->kind = HF_TASK_TXN;
    hf_task_send_txn(etcd, task, txn);
}

bool hf_etcd_txn_send(struct hf_etcd *etcd, struct hf_task *task)
{
    task->branch_count = task->request->branch_count;
    task->is_reading = !hf_store_txn_writes(task->request);
    task->is_split = task->branch_count != 1 && !task->request->are_independent;
    task->is_wrapped = task->is_split || task->branch_count > UNWRAPPED_MAX;
    task->is_flat = task->is_reading && is_flat(task->request);
    if (!task->is_reading) {
        if (!hf_etcd_uses_find(etcd, task))
            return false;
        hf_etcd_uses_begin(etcd, task);
    }
    send_txn(etcd, task);
    return true;
}

void hf_etcd_peek(struct hf_etcd *etcd, struct hf_task *task,
                  enum hf_task_peek peek)
{
    task->is_reading = task->is_flat = true;
    task->peek = peek;
    send_txn(etcd, task);
}
