/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tracks what transactions do to leases; see txn_use.h. The first transaction
 * that puts a key on a lease of this handle also creates the lease record. If a
 * branch has `is_last` (store.h) and removes the last keys of the lease, that
 * branch also deletes the record. So a whole lease costs only two commits, and
 * its backing lease is then empty and can be reused.
 *
 * A transaction consists of branches, each with its own conditions. A branch
 * has two sides, the actions `then` and the actions `otherwise`.
 */
#include "store/etcd/txn/txn_use.h"

#include <stdlib.h>

#include "store/etcd/lease/lease.h"
#include "store/etcd/lease/timekeeper.h"
#include "store/etcd/seal/cluster.h"
#include "store/etcd/state.h"
#include "store/etcd/txn/txn_read.h"
#include "store/etcd/watch/cache.h"

/* The actions of `then` or of `otherwise` in one branch. */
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

/*
 * Record that `side` puts a key on the lease `id`. Returns false if the request
 * has to wait, because another transaction is creating or deleting the lease
 * record.
 */
static bool use_for_put(struct hf_etcd *etcd, struct hf_task *task,
                        const struct side *side, hf_lease_id id)
{
    const struct hf_etcd_lease *lease = hf_etcd_lease_own(etcd, id);
    bool opens;

    if (!lease)
        return true;
    if (lease->is_record_changing)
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
            /* Two branches of this transaction put keys on a lease that has no
             * lease record yet. They cannot both create the record, because
             * etcd rejects a transaction that puts one key twice. So neither
             * does, and the etcd transaction that encloses all branches creates
             * the record instead. */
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

/*
 * Returns whether the actions delete or overwrite the key that has this hash.
 */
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
    /* Deleting the lease record here would free the backing lease for reuse.
     * That is not allowed for a fixed-term lease. Any handle whose timer for
     * such a lease runs out revokes the backing lease without checking the
     * record. That would delete the keys of the lease that has reused the
     * backing lease. */
    if (!lease || !lease->has_record || lease->is_fixed ||
        lease->forbids_reuse || lease->in_flight || find_use(task, lease->id))
        return false;
    for (size_t i = 0; i < HF_ETCD_KEYS_KNOWN; i++) {
        if (lease->keys[i] && !removes(etcd, side, lease->keys[i]))
            return false;
    }
    return true;
}

/*
 * Record that the branch `index` changes a lease in a way that its client must
 * learn of (`disturbs` in store.h). This normally adds an entry to task->uses,
 * for which txn.c builds a put or a delete of the lease record.
 *
 * etcd allows only one write of a key in a transaction. So no entry is added if
 * an earlier entry already writes or deletes that record. If the earlier entry
 * would delete the record, it is changed to HF_USE_DISTURB, so that the record
 * stays.
 */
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
    task->uses[task->use_count - 1].own_revision =
        lease ? lease->own_revision : 0;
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
                /* The transaction is not sent now, so forget the entries in
                 * task->uses. Otherwise hf_etcd_uses_end would undo bookkeeping
                 * that hf_etcd_uses_begin has not done. */
                task->use_count = 0;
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

        if (task->uses[i].own_revision)
            lease->disturbed++;
        if (task->uses[i].kind == HF_USE_DISTURB)
            continue;
        lease->in_flight++;
        if (task->uses[i].kind != HF_USE_PUT)
            lease->is_record_changing = true;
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
        lease->own_revision = 0;
        hf_etcd_restart_timer(etcd, lease);
    } else {
        /* The lease record was not deleted. Another handle has put a key on the
         * lease, or is about to revoke it. */
        lease->forbids_reuse = true;
    }
}

/*
 * Remember the key that a put has attached to a lease of this handle. A backing
 * lease may be reused only if all its keys are known to be gone. So reuse is
 * forbidden if the lease has more keys than can be remembered, or if other
 * transactions on the lease are in flight, because the order in which etcd
 * executes them is unknown.
 */
static void note_put(struct hf_etcd *etcd, const struct side *side,
                     size_t index)
{
    const struct hf_action *put = &side->actions[index];
    struct hf_etcd_lease *lease = hf_etcd_lease_own(etcd, put->lease);
    uint64_t hash = hf_etcd_key_hash(etcd, put->key);

    if (!lease)
        return;
    for (size_t i = 0; !lease->in_flight && i < HF_ETCD_KEYS_KNOWN; i++) {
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
    lease->forbids_reuse = true;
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
                      const Hf__TxnResponse *answer, bool is_unknown)
{
    for (size_t i = 0; i < task->use_count; i++) {
        const struct hf_etcd_use *use = &task->uses[i];
        struct hf_etcd_lease *lease = hf_etcd_lease_find(etcd, use->lease);

        if (!lease)
            continue;
        /* lease->disturbed counts the unfinished transactions that change the
         * lease's keys in a way that its client must learn of. While the count
         * is not 0, answer_confirmed in renew.c returns no `lease_version`, so
         * the keys are read again after each renewal. A transaction with an
         * unknown outcome may still be executed at any later time, so it is
         * never taken out of the count. */
        if (use->own_revision && lease->disturbed && !is_unknown) {
            lease->disturbed--;
            lease->version = ++etcd->versions;
        }
        if (use->kind == HF_USE_DISTURB || !lease->is_own)
            continue;
        lease->in_flight--;
        if (use->kind != HF_USE_PUT)
            lease->is_record_changing = false;
        if (answer)
            end_use(etcd, task, answer, use, lease);
        if (is_unknown && use->kind != HF_USE_PUT) {
            lease->is_record_unknown = true;
            /* Start the periodic scan of all lease records (lease/sweep.h) now,
             * to find out whether this record exists. */
            etcd->sweep.leases_at = etcd->now;
        }
        /* If the transaction would create the lease record and its outcome is
         * unknown, make sure that etcd cannot execute it later. Otherwise the
         * lease could first be reported as absent and then appear, with a key
         * that nobody will release. */
        if (is_unknown && use->kind == HF_USE_OPEN)
            hf_etcd_bar_late_writes(etcd);
        /* Reuse requires that all keys on the backing lease are known. They are
         * not if the outcome is unknown. Nor are they if the request was
         * cancelled, because note_keys takes the keys from the request. */
        if (is_unknown || (answer && !task->request))
            lease->forbids_reuse = true;
    }
    if (answer && task->request)
        note_keys(etcd, task, answer);
    task->use_count = 0;
    etcd->recheck_waiting = true;
}
