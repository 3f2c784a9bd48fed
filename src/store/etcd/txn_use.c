/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a transaction means for the leases that this handle has granted. The
 * first transaction that puts a key on a lease also creates the record of the
 * lease, and the one that deletes its last key deletes the record. So the whole
 * life of a lease costs two transactions, and its backing lease is as good as
 * new.
 */
#include <stdlib.h>
#include <string.h>

#include "store/etcd/state.h"

/* One side of a branch. */
struct side {
    const struct hf_action *actions;
    size_t count;
    size_t branch;
    bool is_otherwise;
};

static struct side side_of(const struct hf_store_request *request, size_t index)
{
    const struct hf_branch *branch = &request->branches[index / 2];
    bool is_otherwise = index % 2;

    return (struct side){is_otherwise ? branch->otherwise : branch->then,
                         is_otherwise ? branch->otherwise_count
                                      : branch->then_count,
                         index / 2, is_otherwise};
}

static struct hf_etcd_use *find_use(const struct hf_task *task,
                                    hf_lease_id lease)
{
    for (size_t i = 0; i < task->use_count; i++) {
        if (task->uses[i].lease == lease)
            return &task->uses[i];
    }
    return NULL;
}

static void add_use(struct hf_task *task, const struct side *side,
                    hf_lease_id lease, enum hf_etcd_use_kind kind)
{
    task->uses[task->use_count++] =
        (struct hf_etcd_use){.lease = lease,
                             .branch = side->branch,
                             .is_otherwise = side->is_otherwise,
                             .kind = kind};
}

/* ---- puts ---------------------------------------------------------------- */

/* False: another transaction is creating or deleting its record. */
static bool use_for_put(struct hf_etcd *etcd, struct hf_task *task,
                        const struct side *side, hf_lease_id id)
{
    const struct hf_etcd_lease *lease = hf_etcd_lease_find(etcd, id);
    bool opens;

    if (!lease)
        return true;
    if (lease->is_moving)
        return false;
    opens = !lease->created && !lease->is_unsure;
    for (size_t i = 0; i < task->use_count; i++) {
        struct hf_etcd_use *use = &task->uses[i];

        if (use->lease != id)
            continue;
        if (!opens || use->branch == HF_USE_BY_MANY ||
            (use->branch == side->branch &&
             use->is_otherwise == side->is_otherwise))
            return true;
        if (use->branch != side->branch) {
            /* Two branches must not both create it. */
            use->branch = HF_USE_BY_MANY;
            for (size_t j = i + 1; j < task->use_count; j++) {
                if (task->uses[j].lease == id)
                    task->uses[j--] = task->uses[--task->use_count];
            }
            return true;
        }
    }
    add_use(task, side, id, opens ? HF_USE_OPEN : HF_USE_PUT);
    return true;
}

/* ---- deletes ------------------------------------------------------------- */

/* Does this side take the key off its lease? */
static bool removes(const struct side *side, const struct hf_etcd_key *key)
{
    for (size_t i = 0; i < side->count; i++) {
        const struct hf_action *action = &side->actions[i];

        if ((action->kind == HF_DO_DELETE || action->kind == HF_DO_PUT) &&
            action->key.size == key->size &&
            memcmp(action->key.data, key->key, key->size) == 0)
            return true;
    }
    return false;
}

static void use_for_delete(struct hf_etcd *etcd, struct hf_task *task,
                           const struct side *side,
                           const struct hf_action *action)
{
    const struct hf_etcd_key *key = hf_etcd_key_find(etcd, action->key);
    const struct hf_etcd_lease *lease = key ? key->lease : NULL;

    if (!lease || !lease->created || lease->is_unsure || lease->is_spoilt ||
        lease->is_moving || lease->flights || find_use(task, lease->id))
        return;
    for (key = lease->keys; key; key = key->next) {
        if (!removes(side, key))
            return;
    }
    add_use(task, side, lease->id, HF_USE_CLOSE);
}

/* ---- the whole ----------------------------------------------------------- */

static size_t count_writes(const struct hf_store_request *request)
{
    size_t count = 0;

    for (size_t i = 0; i < 2 * request->branch_count; i++)
        count += side_of(request, i).count;
    return count;
}

bool hf_etcd_uses_find(struct hf_etcd *etcd, struct hf_task *task)
{
    const struct hf_store_request *request = task->request;

    free(task->uses);
    task->use_count = 0;
    task->uses = calloc(count_writes(request) + 1, sizeof(*task->uses));
    if (!task->uses)
        return false;
    for (size_t i = 0; i < 2 * request->branch_count; i++) {
        struct side side = side_of(request, i);

        for (size_t j = 0; j < side.count; j++) {
            if (side.actions[j].kind == HF_DO_PUT && side.actions[j].lease &&
                !use_for_put(etcd, task, &side, side.actions[j].lease)) {
                task->use_count = 0; /* none has begun, so none may be ended */
                return false;
            }
        }
    }
    for (size_t i = 0; i < 2 * request->branch_count; i++) {
        struct side side = side_of(request, i);

        for (size_t j = 0; j < side.count; j++) {
            if (side.actions[j].kind == HF_DO_DELETE)
                use_for_delete(etcd, task, &side, &side.actions[j]);
        }
    }
    return true;
}

void hf_etcd_uses_begin(struct hf_etcd *etcd, struct hf_task *task)
{
    for (size_t i = 0; i < task->use_count; i++) {
        struct hf_etcd_lease *lease =
            hf_etcd_lease_find(etcd, task->uses[i].lease);

        lease->flights++;
        if (task->uses[i].kind != HF_USE_PUT)
            lease->is_moving = true;
    }
}

/* ---- after the answer ---------------------------------------------------- */

static bool was_executed(const struct hf_task *task,
                         const Hf__TxnResponse *answer, size_t branch,
                         bool is_otherwise)
{
    return branch == HF_USE_BY_MANY ||
           !hf_etcd_branch_of(task, answer, branch, true)->succeeded ==
               is_otherwise;
}

/* Did the child transaction delete the record? */
static bool has_closed(const struct hf_task *task,
                       const Hf__TxnResponse *answer,
                       const struct hf_etcd_use *use)
{
    const Hf__TxnResponse *branch =
        hf_etcd_branch_of(task, answer, use->branch, true);
    const Hf__OpResponse *child =
        use->index < branch->n_responses ? branch->responses[use->index] : NULL;

    return child && child->is_case == HF__OP_RESPONSE__IS_TXN &&
           child->txn->succeeded;
}

static void end_use(const struct hf_task *task, const Hf__TxnResponse *answer,
                    const struct hf_etcd_use *use, struct hf_etcd_lease *lease)
{
    if (!was_executed(task, answer, use->branch, use->is_otherwise))
        return;
    if (use->kind == HF_USE_OPEN)
        lease->created = (uint64_t)answer->header->revision;
    if (use->kind == HF_USE_CLOSE && has_closed(task, answer, use))
        lease->created = 0;
    else if (use->kind == HF_USE_CLOSE)
        lease->is_spoilt = true; /* another handle has put something on it */
}

/* Which keys are on which leases now? */
static void note_keys(struct hf_etcd *etcd, const struct hf_task *task,
                      const Hf__TxnResponse *answer)
{
    uint64_t revision = (uint64_t)answer->header->revision;

    for (size_t i = 0; i < 2 * task->request->branch_count; i++) {
        struct side side = side_of(task->request, i);

        if (!side.count ||
            !was_executed(task, answer, side.branch, side.is_otherwise))
            continue;
        for (size_t j = 0; j < side.count; j++) {
            const struct hf_action *action = &side.actions[j];

            if (action->kind == HF_DO_PUT)
                hf_etcd_key_put(etcd, action->key,
                                hf_etcd_lease_find(etcd, action->lease),
                                revision);
            else if (action->kind == HF_DO_DELETE)
                hf_etcd_key_delete(etcd, action->key, revision);
        }
    }
}

void hf_etcd_uses_end(struct hf_etcd *etcd, struct hf_task *task,
                      const Hf__TxnResponse *answer, bool is_unsure)
{
    for (size_t i = 0; i < task->use_count; i++) {
        const struct hf_etcd_use *use = &task->uses[i];
        struct hf_etcd_lease *lease = hf_etcd_lease_find(etcd, use->lease);

        if (!lease)
            continue;
        lease->flights--;
        if (use->kind != HF_USE_PUT)
            lease->is_moving = false;
        if (answer)
            end_use(task, answer, use, lease);
        if (is_unsure && use->kind != HF_USE_PUT)
            lease->is_unsure = true;
        /* Without the request nobody knows any more what it put. */
        if (is_unsure || (answer && !task->request))
            lease->is_spoilt = true;
    }
    if (answer && task->request)
        note_keys(etcd, task, answer);
    task->use_count = 0;
    etcd->has_news = true;
}
