/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Group commit: decides when transactions are sent, and which are sent
 * together. If nothing is in flight, a transaction is sent at once. Otherwise
 * transactions are queued, and the queued reads and the queued writes are sent
 * in alternating turns. Most reads are followed by a write, so clients that
 * read together then also share a commit. merge.c builds the combined
 * transaction.
 *
 * A group is the set of requests that are sent as one transaction, and each of
 * these requests is a member of the group. Groups go to the inner store, the
 * store that this module wraps. A request consists of branches. Each branch has
 * conditions, `then` actions and `otherwise` actions, like a whole transaction
 * of etcd.
 */
#include "store/batch/batch.h"

#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "store/batch/merge.h"
#include "store/check.h"

enum {
    /* The most commits in flight. More would add latency, but no throughput. */
    COMMITS_MAX = 2,
    /* Half the size of a full group. A group of this size is large enough to be
     * worth a commit of its own. */
    HALF = HF_STORE_BRANCHES_MAX / 2,
    /* The most reads in one group. A transaction with more reads would cost a
     * commit in etcd, although it writes nothing. */
    READS_MAX = 100,
    /* Filling a group stops after this many queued requests did not fit. */
    SKIPPED_MAX = 64
};

/*
 * Queued reads and queued writes are sent in alternating turns. A turn waits at
 * most this long for the answers of the previous turn.
 */
#define TURN_MAX hf_duration_ms(20)
/*
 * If a group has had no answer for this long, the answer may be lost. Other
 * requests then stop waiting for that group.
 */
#define STALL hf_duration_ms(1000)
/*
 * The `tag` of a request that this store has queued. The `link` of such a
 * request points to its struct member.
 */
#define TAG_QUEUED UINT32_MAX

static const struct hf_time at_once = {0};

TAILQ_HEAD(members, member);

/*
 * An outstanding request that can be part of a group. It is always in exactly
 * one list.
 */
struct member {
    TAILQ_ENTRY(member) entry;
    struct members *list;
    struct hf_store_request *request;
    struct group *group; /* the group in flight that contains it, or NULL */
    size_t place;        /* the index of its first branch in that group */
    bool may_dry_run;
};

/*
 * What a group is sent for. If a write conflicts with a commit in flight, that
 * commit will probably make the conditions of the write fail. So after the
 * commit the write gets a dry run: it is sent without its `then` actions, which
 * makes it a read. If the conditions fail in the dry run, the request is
 * answered with that result, and has cost no commit. If they hold, the request
 * is queued again as a write.
 */
enum purpose { READ, WRITE, DRY_RUN };

struct group {
    TAILQ_ENTRY(group) entry;
    enum purpose purpose;
    struct members members;
    /* Writing requests that conflict with this group. After the group's commit,
     * each of them is first sent without its writes, to see whether its
     * conditions still hold (a dry run; see enum purpose). */
    struct members rivals;
    size_t count; /* the number of members, including cancelled ones */
    size_t reads;
    struct hf_time sent_at;
    struct hf_merged merged;
};

struct batch {
    struct hf_store store; /* must be the first member */
    struct hf_store *inner;
    struct members reads;
    struct members writes;
    struct members dry_runs;
    struct members answered;
    TAILQ_HEAD(groups, group) in_flight; /* groups in flight, oldest first */
    size_t commits;                      /* how many of those groups write */
    bool has_read;                       /* the last turn sent reads */
};

static struct batch *batch_of(struct hf_store *store)
{
    return (struct batch *)store;
}

/* ---- members ------------------------------------------------------------- */

static void move_member(struct member *member, struct members *to)
{
    if (member->list)
        TAILQ_REMOVE(member->list, member, entry);
    TAILQ_INSERT_TAIL(to, member, entry);
    member->list = to;
    member->group = NULL;
}

/* Remove the member from its list and free it. Returns its request. */
static struct hf_store_request *remove_member(struct member *member)
{
    struct hf_store_request *request = member->request;

    TAILQ_REMOVE(member->list, member, entry);
    free(member);
    request->link = NULL;
    request->tag = 0;
    return request;
}

static void send_alone(struct batch *batch, struct member *member,
                       struct hf_time now)
{
    hf_store_submit(batch->inner, remove_member(member), now);
}

static size_t count_of(const struct hf_action *actions, size_t count,
                       enum hf_action_kind kind)
{
    size_t found = 0;

    for (size_t i = 0; i < count; i++)
        found += actions[i].kind == kind;
    return found;
}

/*
 * Returns whether a dry run can answer the request: it has one branch with
 * conditions, and that branch only reads if the conditions fail.
 */
static bool allows_dry_run(const struct hf_store_request *request)
{
    const struct hf_branch *branch = request->branches;
    size_t count = branch->otherwise_count;

    return request->branch_count == 1 && branch->condition_count &&
           count == count_of(branch->otherwise, count, HF_DO_GET) +
                        count_of(branch->otherwise, count, HF_DO_RANGE) +
                        count_of(branch->otherwise, count, HF_DO_LIST);
}

/*
 * Return the queue in which the request waits for a group, or NULL if the
 * request must be passed to the inner store on its own.
 */
static struct members *queue_for(struct batch *batch,
                                 const struct hf_store_request *request)
{
    const struct hf_branch *branch = request->branches;
    struct hf_error ignored;

    if (request->kind != HF_STORE_TXN || request->epoch ||
        request->by_operator || hf_store_request_check(request, &ignored))
        return NULL;
    if (hf_store_txn_writes(request))
        return &batch->writes;
    /* A read is not grouped if it has conditions, because a group of such reads
     * needs nested transactions, which cost a commit in etcd. A read is not
     * grouped either if fewer than half of its actions are GETs of a single
     * key, because reading ranges of keys would delay the rest of the group. */
    if (request->branch_count != 1 || branch->condition_count ||
        2 * count_of(branch->then, branch->then_count, HF_DO_GET) <
            branch->then_count)
        return NULL;
    return &batch->reads;
}

/* ---- groups -------------------------------------------------------------- */

static bool fits_in_group(const struct group *group,
                          const struct hf_store_request *request)
{
    const struct hf_store_request *all = &group->merged.request;

    return all->branch_count + request->branch_count <= HF_STORE_BRANCHES_MAX &&
           (group->purpose == WRITE ||
            group->reads + request->branches->then_count <= READS_MAX) &&
           all->expect.epoch_min == request->expect.epoch_min &&
           !memcmp(all->expect.id, request->expect.id, sizeof(all->expect.id));
}

/*
 * Returns whether `group` is a group of writes and `member` conflicts with it.
 * A conflicting member that has `may_dry_run` set is also moved to
 * group->rivals. It waits there for the commit of the group, and is then sent
 * without its writes to test its conditions.
 */
static bool defer_if_conflicting(struct member *member, struct group *group)
{
    if (group->purpose != WRITE ||
        !hf_merge_conflicts(&group->merged, member->request))
        return false;
    if (member->may_dry_run)
        move_member(member, &group->rivals);
    return true;
}

static bool has_at_least(const struct members *queue, size_t count)
{
    for (const struct member *member = TAILQ_FIRST(queue); member && count;
         member = TAILQ_NEXT(member, entry))
        count--;
    return !count;
}

/*
 * Move requests from the queue into the group, skipping those that do not fit
 * or that conflict with the group. A group for a dry run takes only one
 * request. A group of writes is limited to HALF requests while the queue holds
 * at least 1.5 * HALF but fewer than 3 * HALF. That limit splits the clients
 * into two halves, so that the store can commit for one half while this process
 * serves the other half (see turn_at).
 */
static void fill_group(struct group *group, struct members *queue)
{
    bool splits_queue = group->purpose == WRITE &&
                        has_at_least(queue, 3 * HALF / 2) &&
                        !has_at_least(queue, 3 * HALF);
    size_t most = splits_queue ? HALF : SIZE_MAX;
    struct member *next = TAILQ_FIRST(queue);
    size_t skipped = 0;

    while (next && group->count < most && skipped < SKIPPED_MAX) {
        struct member *member = next;

        next = TAILQ_NEXT(member, entry);
        if (group->count && (!fits_in_group(group, member->request) ||
                             defer_if_conflicting(member, group))) {
            skipped += member->list == queue;
            continue;
        }
        member->place = group->merged.request.branch_count;
        if (!hf_merge_add(&group->merged, member->request))
            return;
        move_member(member, &group->members);
        member->group = group;
        group->count++;
        group->reads += member->request->branches->then_count;
        if (group->purpose == DRY_RUN) {
            group->merged.branches[0].then_count = 0;
            member->may_dry_run = false;
            return;
        }
    }
}

static void group_end(struct batch *batch, struct group *group)
{
    while (!TAILQ_EMPTY(&group->rivals))
        move_member(TAILQ_FIRST(&group->rivals), &batch->dry_runs);
    TAILQ_REMOVE(&batch->in_flight, group, entry);
    batch->commits -= group->purpose == WRITE;
    hf_merge_clear(&group->merged);
    free(group);
}

/*
 * Send the first request of the queue in a group with the others that
 * fill_group selects. If there is no memory for a group, send the first request
 * alone.
 */
static void send_group(struct batch *batch, struct members *queue,
                       enum purpose purpose, struct hf_time now)
{
    struct group *group = calloc(1, sizeof(*group));

    if (group) {
        group->purpose = purpose;
        group->sent_at = now;
        TAILQ_INIT(&group->members);
        TAILQ_INIT(&group->rivals);
        TAILQ_INSERT_TAIL(&batch->in_flight, group, entry);
        batch->commits += purpose == WRITE;
        fill_group(group, queue);
        if (group->count) {
            hf_store_submit(batch->inner, &group->merged.request, now);
            return;
        }
        group_end(batch, group);
    }
    send_alone(batch, TAILQ_FIRST(queue), now);
}

/*
 * Returns whether the members of the group must be sent again one by one. That
 * is so if the store has rejected the whole group, and a single member may have
 * caused the rejection. For example, that member's lease may be gone, the store
 * may have no space for its write, or the member may have made the transaction
 * too large.
 */
static bool must_split(const struct group *group)
{
    const struct hf_store_request *all = &group->merged.request;

    if (group->count == 1)
        return false;
    if (all->outcome == HF_OUTCOME_REFUSED)
        return all->refusal == HF_REFUSED_LEASE;
    return all->outcome == HF_OUTCOME_FAILED &&
           all->error.code != HF_ERR_UNAVAILABLE;
}

static void take_answer(struct batch *batch, struct group *group,
                        struct hf_time now)
{
    struct member *next = TAILQ_FIRST(&group->members);

    while (next) {
        struct member *member = next;

        next = TAILQ_NEXT(member, entry);
        if (must_split(group)) {
            send_alone(batch, member, now);
        } else if (group->purpose == DRY_RUN &&
                   group->merged.request.outcome == HF_OUTCOME_COMMITTED &&
                   group->merged.branches[0].held) {
            move_member(member, &batch->writes);
        } else {
            hf_merge_answer(&group->merged, member->place, member->request);
            move_member(member, &batch->answered);
        }
    }
    group_end(batch, group);
}

static struct group *group_of(const struct batch *batch,
                              const struct hf_store_request *request)
{
    struct group *group =
        request->kind == HF_STORE_TXN ? TAILQ_FIRST(&batch->in_flight) : NULL;

    while (group && &group->merged.request != request)
        group = TAILQ_NEXT(group, entry);
    return group;
}

/* ---- turns --------------------------------------------------------------- */

static bool has_reads(const struct batch *batch)
{
    return !TAILQ_EMPTY(&batch->reads) || !TAILQ_EMPTY(&batch->dry_runs);
}

/*
 * Return the earliest time at which another group of writes may be sent, or
 * HF_TIME_NEVER if no write is queued.
 */
static struct hf_time commit_at(const struct batch *batch)
{
    const struct group *oldest = TAILQ_FIRST(&batch->in_flight);

    if (TAILQ_EMPTY(&batch->writes))
        return HF_TIME_NEVER;
    if (oldest && batch->commits >= COMMITS_MAX)
        return hf_time_add(oldest->sent_at, STALL);
    return at_once;
}

/* Return the time at which the next turn begins. */
static struct hf_time turn_at(const struct batch *batch)
{
    const struct group *newest = TAILQ_LAST(&batch->in_flight, groups);
    struct hf_time at = has_reads(batch) ? at_once : commit_at(batch);
    struct hf_time over = newest ? hf_time_add(newest->sent_at, TURN_MAX) : at;

    /* If many writes and no reads are queued, do not wait for the answers of
     * the previous turn. The store can then commit the writes of one half of
     * the clients while this process prepares those of the other half. */
    if (!has_reads(batch) && has_at_least(&batch->writes, HALF * 3 / 4))
        return at;
    return over.ns > at.ns ? over : at;
}

/*
 * Send either all queued reads and dry runs, or the queued writes. If both
 * kinds can be sent, choose the kind that the previous turn did not send.
 */
static void take_turn(struct batch *batch, struct hf_time now)
{
    batch->has_read = !hf_time_reached(commit_at(batch), now) ||
                      (has_reads(batch) && !batch->has_read);
    if (!batch->has_read) {
        while (hf_time_reached(commit_at(batch), now))
            send_group(batch, &batch->writes, WRITE, now);
        return;
    }
    while (!TAILQ_EMPTY(&batch->dry_runs))
        send_group(batch, &batch->dry_runs, DRY_RUN, now);
    while (!TAILQ_EMPTY(&batch->reads))
        send_group(batch, &batch->reads, READ, now);
}

/* ---- the store ----------------------------------------------------------- */

static void batch_submit(struct hf_store *store,
                         struct hf_store_request *request, struct hf_time now)
{
    struct batch *batch = batch_of(store);
    struct members *queue = queue_for(batch, request);
    struct member *member = queue ? calloc(1, sizeof(*member)) : NULL;
    struct group *group = TAILQ_FIRST(&batch->in_flight);

    if (!member) {
        hf_store_submit(batch->inner, request, now);
        return;
    }
    hf_store_request_clear(request);
    request->tag = TAG_QUEUED;
    request->link = (struct hf_store_request *)member;
    member->request = request;
    member->may_dry_run =
        !store->traits.cheap_conflict && allows_dry_run(request);
    move_member(member, queue);
    while (member->may_dry_run && group &&
           !hf_time_reached(hf_time_add(group->sent_at, STALL), now) &&
           !defer_if_conflicting(member, group))
        group = TAILQ_NEXT(group, entry);
}

static void batch_cancel(struct hf_store *store,
                         struct hf_store_request *request)
{
    struct batch *batch = batch_of(store);
    struct member *member = (struct member *)request->link;
    struct group *group;

    if (request->tag != TAG_QUEUED) {
        batch->inner->ops->cancel(batch->inner, request);
        return;
    }
    group = member->group;
    (void)remove_member(member);
    if (group && TAILQ_EMPTY(&group->members)) {
        batch->inner->ops->cancel(batch->inner, &group->merged.request);
        group_end(batch, group);
    }
}

/*
 * Groups are sent only after all ready answers have been returned. The new
 * requests that the caller submits in response to those answers can then share
 * one group.
 */
static struct hf_store_request *batch_next(struct hf_store *store,
                                           struct hf_time now)
{
    struct batch *batch = batch_of(store);

    while (TAILQ_EMPTY(&batch->answered)) {
        struct hf_store_request *request = hf_store_next(batch->inner, now);
        struct group *group = request ? group_of(batch, request) : NULL;

        if (group)
            take_answer(batch, group, now);
        else if (!request && hf_time_reached(turn_at(batch), now))
            take_turn(batch, now);
        else
            return request;
    }
    return remove_member(TAILQ_FIRST(&batch->answered));
}

static int batch_fd(struct hf_store *store)
{
    return batch_of(store)->inner->ops->fd(batch_of(store)->inner);
}

static struct hf_time batch_wake_at(struct hf_store *store)
{
    const struct batch *batch = batch_of(store);

    if (!TAILQ_EMPTY(&batch->answered))
        return at_once;
    return hf_time_min(turn_at(batch),
                       batch->inner->ops->wake_at(batch->inner));
}

/*
 * Free the members of a list without touching their requests, because the
 * caller may already have freed those.
 */
static void free_members(const struct members *list)
{
    struct member *next;

    for (struct member *member = TAILQ_FIRST(list); member; member = next) {
        next = TAILQ_NEXT(member, entry);
        free(member);
    }
}

static void batch_close(struct hf_store *store)
{
    struct batch *batch = batch_of(store);
    struct group *next;

    batch->inner->ops->close(batch->inner);
    for (struct group *group = TAILQ_FIRST(&batch->in_flight); group;
         group = next) {
        next = TAILQ_NEXT(group, entry);
        free_members(&group->members);
        group_end(batch, group);
    }
    free_members(&batch->reads);
    free_members(&batch->writes);
    free_members(&batch->dry_runs);
    free_members(&batch->answered);
    free(batch);
}

struct hf_store *hf_batch_wrap(struct hf_store *inner)
{
    static const struct hf_store_ops ops = {.submit = batch_submit,
                                            .cancel = batch_cancel,
                                            .next = batch_next,
                                            .fd = batch_fd,
                                            .wake_at = batch_wake_at,
                                            .close = batch_close};
    struct batch *batch = calloc(1, sizeof(*batch));

    if (!batch) {
        inner->ops->close(inner);
        return NULL;
    }
    batch->store = (struct hf_store){.ops = &ops, .traits = inner->traits};
    batch->inner = inner;
    TAILQ_INIT(&batch->reads);
    TAILQ_INIT(&batch->writes);
    TAILQ_INIT(&batch->dry_runs);
    TAILQ_INIT(&batch->answered);
    TAILQ_INIT(&batch->in_flight);
    return &batch->store;
}

struct hf_store *hf_batch_inner(const struct hf_store *store)
{
    return ((const struct batch *)store)->inner;
}
