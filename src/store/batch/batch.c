/* SPDX-License-Identifier: Apache-2.0 */
/*
 * When transactions are sent. If nothing is in flight, at once. Otherwise they
 * collect, and reads and writes take turns: most reads are followed by a write,
 * and these writes then share a commit.
 */
#include "store/batch/batch.h"

#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "store/batch/merge.h"
#include "store/check.h"

enum {
    COMMITS_MAX = 2, /* in flight; more add latency, but no throughput */
    HALF = HF_STORE_BRANCHES_MAX / 2, /* enough to be worth a commit */
    READS_MAX = 100, /* in one group; etcd would commit a longer one */
    SKIPPED_MAX = 64 /* bounds the search for members that fit */
};

/* The next turn waits no longer than this for the answers of the last one. */
#define TURN_MAX hf_span_ms(20)
/* After this the answer may be lost, and nothing is held back for it. */
#define STALL hf_span_ms(1000)
/* The `tag` of a request whose `link` points to its member. */
#define OURS UINT32_MAX

static const struct hf_time at_once = {0};

TAILQ_HEAD(members, member);

/* An outstanding request. It is always in exactly one list. */
struct member {
    TAILQ_ENTRY(member) entry;
    struct members *list;
    struct hf_store_request *request;
    struct group *group; /* that has its branches, */
    size_t place;        /* from this one on */
    bool may_rehearse;
};

/*
 * A write that conflicts with a commit has probably lost a race. So after that
 * commit it is rehearsed: sent without its `then` side, which makes it a read.
 * If its conditions fail, that is its answer, and it has cost no commit.
 */
enum purpose { READ, WRITE, REHEARSE };

struct group {
    TAILQ_ENTRY(group) entry;
    enum purpose purpose;
    struct members members;
    struct members rivals; /* to be rehearsed after this commit */
    size_t count;          /* of members, with those that were cancelled */
    size_t reads;
    struct hf_time sent_at;
    struct hf_merged merged;
};

struct batch {
    struct hf_store store; /* first */
    struct hf_store *inner;
    struct members reads;
    struct members writes;
    struct members rehearsals;
    struct members answered;
    TAILQ_HEAD(groups, group) flights; /* the oldest first */
    size_t commits;                    /* among them */
    bool has_read;                     /* in the last turn */
};

static struct batch *batch_of(struct hf_store *store)
{
    return (struct batch *)store;
}

/* ---- members ------------------------------------------------------------- */

static void move(struct member *member, struct members *to)
{
    if (member->list)
        TAILQ_REMOVE(member->list, member, entry);
    TAILQ_INSERT_TAIL(to, member, entry);
    member->list = to;
    member->group = NULL;
}

/* Free the member, and return its request. */
static struct hf_store_request *dismiss(struct member *member)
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
    hf_store_submit(batch->inner, dismiss(member), now);
}

static size_t count_of(const struct hf_action *actions, size_t count,
                       enum hf_action_kind kind)
{
    size_t found = 0;

    for (size_t i = 0; i < count; i++)
        found += actions[i].kind == kind;
    return found;
}

/* Does it only read if its conditions fail? */
static bool can_lose(const struct hf_store_request *request)
{
    const struct hf_branch *branch = request->branches;
    size_t count = branch->otherwise_count;

    return request->branch_count == 1 && branch->condition_count &&
           count == count_of(branch->otherwise, count, HF_DO_GET) +
                        count_of(branch->otherwise, count, HF_DO_RANGE) +
                        count_of(branch->otherwise, count, HF_DO_LIST);
}

/* Where the request waits for others; NULL if it goes alone. */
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
    /* etcd would commit a group of reads with conditions. And a request that
     * is mostly lists, would keep the others waiting. */
    if (request->branch_count != 1 || branch->condition_count ||
        2 * count_of(branch->then, branch->then_count, HF_DO_GET) <
            branch->then_count)
        return NULL;
    return &batch->reads;
}

/* ---- groups -------------------------------------------------------------- */

static bool fits(const struct group *group,
                 const struct hf_store_request *request)
{
    const struct hf_store_request *all = &group->merged.request;

    return all->branch_count + request->branch_count <= HF_STORE_BRANCHES_MAX &&
           (group->purpose == WRITE ||
            group->reads + request->branches->then_count <= READS_MAX) &&
           all->expect.epoch_min == request->expect.epoch_min &&
           !memcmp(all->expect.id, request->expect.id, sizeof(all->expect.id));
}

/* Does it conflict with the group? If so it may become one of its rivals. */
static bool yields(struct member *member, struct group *group)
{
    if (group->purpose != WRITE ||
        !hf_merge_conflicts(&group->merged.request, member->request))
        return false;
    if (member->may_rehearse)
        move(member, &group->rivals);
    return true;
}

static bool has_at_least(const struct members *queue, size_t count)
{
    for (const struct member *member = TAILQ_FIRST(queue); member && count;
         member = TAILQ_NEXT(member, entry))
        count--;
    return !count;
}

static void fill(struct group *group, struct members *queue)
{
    size_t most = group->purpose == WRITE &&
                          has_at_least(queue, 3 * HALF / 2) &&
                          !has_at_least(queue, 3 * HALF)
                      ? HALF
                      : SIZE_MAX;
    struct member *next = TAILQ_FIRST(queue);
    size_t skipped = 0;

    while (next && group->count < most && skipped < SKIPPED_MAX) {
        struct member *member = next;

        next = TAILQ_NEXT(member, entry);
        if (group->count &&
            (!fits(group, member->request) || yields(member, group))) {
            skipped += member->list == queue;
            continue;
        }
        member->place = group->merged.request.branch_count;
        if (!hf_merge_add(&group->merged, member->request))
            return;
        move(member, &group->members);
        member->group = group;
        group->count++;
        group->reads += member->request->branches->then_count;
        if (group->purpose == REHEARSE) {
            group->merged.branches[0].then_count = 0;
            member->may_rehearse = false;
            return;
        }
    }
}

static void group_end(struct batch *batch, struct group *group)
{
    while (!TAILQ_EMPTY(&group->rivals))
        move(TAILQ_FIRST(&group->rivals), &batch->rehearsals);
    TAILQ_REMOVE(&batch->flights, group, entry);
    batch->commits -= group->purpose == WRITE;
    hf_merge_clear(&group->merged);
    free(group);
}

/* Send the first of the queue, and what fits with it if there is memory. */
static void send_group(struct batch *batch, struct members *queue,
                       enum purpose purpose, struct hf_time now)
{
    struct group *group = calloc(1, sizeof(*group));

    if (group) {
        group->purpose = purpose;
        group->sent_at = now;
        TAILQ_INIT(&group->members);
        TAILQ_INIT(&group->rivals);
        TAILQ_INSERT_TAIL(&batch->flights, group, entry);
        batch->commits += purpose == WRITE;
        fill(group, queue);
        if (group->count) {
            hf_store_submit(batch->inner, &group->merged.request, now);
            return;
        }
        group_end(batch, group);
    }
    send_alone(batch, TAILQ_FIRST(queue), now);
}

/* Nothing was executed, perhaps because of a single member: its lease is gone,
 * it needs space, or it made the whole too large. */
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
        } else if (group->purpose == REHEARSE &&
                   group->merged.request.outcome == HF_OUTCOME_COMMITTED &&
                   group->merged.branches[0].held) {
            move(member, &batch->writes);
        } else {
            hf_merge_answer(&group->merged, member->place, member->request);
            move(member, &batch->answered);
        }
    }
    group_end(batch, group);
}

static struct group *group_of(const struct batch *batch,
                              const struct hf_store_request *request)
{
    struct group *group =
        request->kind == HF_STORE_TXN ? TAILQ_FIRST(&batch->flights) : NULL;

    while (group && &group->merged.request != request)
        group = TAILQ_NEXT(group, entry);
    return group;
}

/* ---- turns --------------------------------------------------------------- */

static bool has_reads(const struct batch *batch)
{
    return !TAILQ_EMPTY(&batch->reads) || !TAILQ_EMPTY(&batch->rehearsals);
}

/* From when on another commit may be sent. */
static struct hf_time commit_at(const struct batch *batch)
{
    const struct group *oldest = TAILQ_FIRST(&batch->flights);

    if (TAILQ_EMPTY(&batch->writes))
        return HF_TIME_NEVER;
    if (oldest && batch->commits >= COMMITS_MAX)
        return hf_time_add(oldest->sent_at, STALL);
    return at_once;
}

static struct hf_time turn_at(const struct batch *batch)
{
    const struct group *newest = TAILQ_LAST(&batch->flights, groups);
    struct hf_time at = has_reads(batch) ? at_once : commit_at(batch);
    struct hf_time over = newest ? hf_time_add(newest->sent_at, TURN_MAX) : at;

    /* While the store works on one half of many clients, we serve the other. */
    if (!has_reads(batch) && has_at_least(&batch->writes, HALF * 3 / 4))
        return at;
    return over.ns > at.ns ? over : at;
}

static void take_turn(struct batch *batch, struct hf_time now)
{
    batch->has_read = !hf_time_reached(commit_at(batch), now) ||
                      (has_reads(batch) && !batch->has_read);
    if (!batch->has_read) {
        while (hf_time_reached(commit_at(batch), now))
            send_group(batch, &batch->writes, WRITE, now);
        return;
    }
    while (!TAILQ_EMPTY(&batch->rehearsals))
        send_group(batch, &batch->rehearsals, REHEARSE, now);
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
    struct group *group = TAILQ_FIRST(&batch->flights);

    if (!member) {
        hf_store_submit(batch->inner, request, now);
        return;
    }
    hf_store_request_clear(request);
    request->tag = OURS;
    request->link = (struct hf_store_request *)member;
    member->request = request;
    member->may_rehearse = !store->traits.cheap_conflict && can_lose(request);
    move(member, queue);
    while (member->may_rehearse && group &&
           !hf_time_reached(hf_time_add(group->sent_at, STALL), now) &&
           !yields(member, group))
        group = TAILQ_NEXT(group, entry);
}

static void batch_cancel(struct hf_store *store,
                         struct hf_store_request *request)
{
    struct batch *batch = batch_of(store);
    struct member *member = (struct member *)request->link;
    struct group *group;

    if (request->tag != OURS) {
        batch->inner->ops->cancel(batch->inner, request);
        return;
    }
    group = member->group;
    (void)dismiss(member);
    if (group && TAILQ_EMPTY(&group->members)) {
        batch->inner->ops->cancel(batch->inner, &group->merged.request);
        group_end(batch, group);
    }
}

/* Sends only when all answers are out: what they lead to can then join in. */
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
    return dismiss(TAILQ_FIRST(&batch->answered));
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

/* Leaves the requests alone: their memory may be gone. */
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
    for (struct group *group = TAILQ_FIRST(&batch->flights); group;
         group = next) {
        next = TAILQ_NEXT(group, entry);
        free_members(&group->members);
        group_end(batch, group);
    }
    free_members(&batch->reads);
    free_members(&batch->writes);
    free_members(&batch->rehearsals);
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
    TAILQ_INIT(&batch->rehearsals);
    TAILQ_INIT(&batch->answered);
    TAILQ_INIT(&batch->flights);
    return &batch->store;
}

struct hf_store *hf_batch_inner(const struct hf_store *store)
{
    return ((const struct batch *)store)->inner;
}
