/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a transaction means for leases. The first one that puts a key on a lease
 * of this handle also creates its record, and the one that is marked as the
 * last deletes it, if no key is left. So the whole life of a lease costs two
 * transactions, and its backing lease is as good as new.
 */
#include "store/etcd/txn/txn_use.h"

#include <stdlib.h>

#include "store/etcd/lease/lease.h"
#include "store/etcd/lease/timekeeper.h"
#include "store/etcd/seal/cluster.h"
#include "store/etcd/state.h"
#include "store/etcd/txn/txn_read.h"
#include "store/etcd/watch/cache.h"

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
    const struct hf_etcd_lease *lease = hf_etcd_lease_own(etcd, id);
    bool opens;

    if (!lease)
        return true;
    if (lease->is_moving)
        return false;
    opens = hf_etcd_is_private(lease);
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

/* Does this side take the key with this hash off its lease? */
static bool removes(const struct hf_etcd *etcd, const struct side *side,
                    uint64_t hash)
{
    for (size_t i = 0; i < side->count; i++) {
        const struct hf_action *action = &side->actions[i];

        if ((action->kind == HF_DO_DELETE || action->kind == HF_DO_PUT) &&
            hf_etcd_key_hash(etcd, action->key) == hash)
            return true;
    }
    return false;
}

static bool can_close(const struct hf_etcd *etcd, const struct hf_task *task,
                      const struct side *side,
                      const struct hf_etcd_lease *lease)
{
    /* Any handle may revoke what backs a fixed lease, however late. */
    if (!lease || !lease->has_record || lease->is_fixed || lease->is_spoilt ||
        lease->flights || find_use(task, lease->id))
        return false;
    for (size_t i = 0; i < HF_ETCD_KEYS_KNOWN; i++) {
        if (lease->keys[i] && !removes(etcd, side, lease->keys[i]))
            return false;
    }
    return true;
}

/* A transaction may write the record of a lease only once. */
static void use_for_disturb(struct hf_etcd *etcd, struct hf_task *task,
                            size_t index)
{
    const struct hf_branch *branch = &task->request->branches[index];
    const struct hf_etcd_lease *lease =
        hf_etcd_lease_find(etcd, branch->disturbs);
    struct side side = side_of(task->request, 2 * index);

    for (size_t i = 0; i < task->use_count; i++) {
        struct hf_etcd_use *use = &task->uses[i];

        if (use->lease != branch->disturbs || use->kind == HF_USE_PUT)
            continue;
        if (use->kind == HF_USE_CLOSE)
            use->kind = HF_USE_DISTURB;
        return;
    }
    add_use(task, &side, branch->disturbs,
            branch->is_last && can_close(etcd, task, &side, lease)
                ? HF_USE_CLOSE
                : HF_USE_DISTURB);
    task->uses[task->use_count - 1].kept = lease ? lease->kept : 0;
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
    task->uses = calloc(count_writes(request) + request->branch_count + 1,
                        sizeof(*task->uses));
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
    for (size_t i = 0; i < request->branch_count; i++) {
        if (request->branches[i].disturbs)
            use_for_disturb(etcd, task, i);
    }
    return true;
}

void hf_etcd_uses_begin(struct hf_etcd *etcd, struct hf_task *task)
{
    for (size_t i = 0; i < task->use_count; i++) {
        struct hf_etcd_lease *lease =
            hf_etcd_lease_find(etcd, task->uses[i].lease);

        if (task->uses[i].kept)
            lease->disturbed++;
        if (task->uses[i].kind == HF_USE_DISTURB)
            continue;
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

static void end_use(struct hf_etcd *etcd, const struct hf_task *task,
                    const Hf__TxnResponse *answer,
                    const struct hf_etcd_use *use, struct hf_etcd_lease *lease)
{
    if (use->kind == HF_USE_PUT ||
        !was_executed(task, answer, use->branch, use->is_otherwise))
        return;
    if (use->kind == HF_USE_OPEN) {
        bool is_new = !lease->version;

        lease->has_record = true;
        hf_etcd_lease_written(etcd, lease, task);
        if (is_new)
            lease->version = 1;
    } else if (hf_etcd_has_deleted(
                   hf_etcd_branch_of(task, answer, use->branch, true),
                   use->index)) {
        lease->has_record = lease->has_lapsed = false;
        lease->kept = 0;
        hf_etcd_restart_timer(etcd, lease);
    } else {
        /* Another handle has put something on it, or is about to revoke it. */
        lease->is_spoilt = true;
    }
}

/*
 * A key that is not known would stay in a backing lease that is used again. So
 * a lease with more keys than are remembered is spoilt, and so is one with
 * transactions whose order is not known.
 */
static void note_put(struct hf_etcd *etcd, const struct side *side,
                     size_t index)
{
    const struct hf_action *put = &side->actions[index];
    struct hf_etcd_lease *lease = hf_etcd_lease_own(etcd, put->lease);
    uint64_t hash = hf_etcd_key_hash(etcd, put->key);

    if (!lease)
        return;
    for (size_t i = 0; !lease->flights && i < HF_ETCD_KEYS_KNOWN; i++) {
        uint64_t *known = &lease->keys[i];

        for (size_t j = 0; *known && j < side->count; j++) {
            if (side->actions[j].kind == HF_DO_DELETE &&
                hf_etcd_key_hash(etcd, side->actions[j].key) == *known)
                *known = 0;
        }
        if (!*known || *known == hash) {
            *known = hash;
            return;
        }
    }
    lease->is_spoilt = true;
}

static void note_keys(struct hf_etcd *etcd, const struct hf_task *task,
                      const Hf__TxnResponse *answer)
{
    for (size_t i = 0; i < 2 * task->request->branch_count; i++) {
        struct side side = side_of(task->request, i);

        if (!side.count ||
            !was_executed(task, answer, side.branch, side.is_otherwise))
            continue;
        for (size_t j = 0; j < side.count; j++) {
            const struct hf_action *action = &side.actions[j];

            if (action->kind == HF_DO_DELETE)
                hf_etcd_cache_set(etcd, action->key, 0);
            if (action->kind == HF_DO_PUT && action->lease) {
                hf_etcd_cache_set(etcd, action->key, action->lease);
                note_put(etcd, &side, j);
            }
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
        /* One without an answer may still be executed, so it counts for ever.
         */
        if (use->kept && lease->disturbed && !is_unsure) {
            lease->disturbed--;
            lease->version = ++etcd->versions;
        }
        if (use->kind == HF_USE_DISTURB || !lease->is_own)
            continue;
        lease->flights--;
        if (use->kind != HF_USE_PUT)
            lease->is_moving = false;
        if (answer)
            end_use(etcd, task, answer, use, lease);
        if (is_unsure && use->kind != HF_USE_PUT) {
            lease->is_unsure = true;
            etcd->sweep.leases_at = etcd->now; /* has it a record now? */
        }
        /* Otherwise the lease could be found absent, and begin to exist later,
         * with a key that nobody will release. */
        if (is_unsure && use->kind == HF_USE_OPEN)
            hf_etcd_bar_late_writes(etcd);
        /* Without the request nobody knows any more what it put. */
        if (is_unsure || (answer && !task->request))
            lease->is_spoilt = true;
    }
    if (answer && task->request)
        note_keys(etcd, task, answer);
    task->use_count = 0;
    etcd->has_news = true;
}
