/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Enforces the quotas of namespaces; see core/access/quota.h. To find out how
 * much of a quota is used, the core asks the store to count the namespace's
 * records, and adds the writes that the core has admitted but that the count
 * may not include yet.
 */
#include "core/op.h"

#include <stdlib.h>
#include <string.h>

#include "core/access/quota.h"
#include "core/lock/acquire.h"
#include "core/trace.h"

#define SECOND hf_duration_ms(1000)
/*
 * How many times a request counts the namespace's records again before the
 * request is refused. The pauses double from 4 ms and add up to 8 s, which is
 * longer than an election in etcd.
 */
enum { RECOUNTS_MAX = 11 };

/* If a namespace has at least this many records, its count is reused for a
 * while. */
enum { LARGE = 1000 };

struct hf_space *hf_space_use(struct hf_core *core, const char *key,
                              const struct hf_class *class)
{
    struct hf_space **at = &core->spaces;
    struct hf_space **idle = NULL;
    struct hf_space *space;
    char name[HF_NAMESPACE_SIZE] = "";
    size_t count = 0;

    memcpy(name, key, hf_key_namespace_size(key) + 1);
    for (; *at && strcmp((*at)->name, name) != 0; at = &(*at)->next) {
        count++;
        if (!(*at)->users)
            idle = at;
    }
    if (*at) {
        space = *at;
        *at = space->next;
    } else if (idle && count >= HF_SPACES_MAX) {
        space = *idle;
        *idle = space->next;
        memset(space, 0, sizeof(*space));
    } else {
        space = calloc(1, sizeof(*space));
        if (!space)
            return NULL;
    }
    memcpy(space->name, name, sizeof(name));
    memcpy(space->class_name, class->name, sizeof(class->name));
    space->next = core->spaces;
    core->spaces = space;
    return space;
}

void hf_spaces_clear(struct hf_core *core)
{
    while (core->spaces) {
        struct hf_space *space = core->spaces;

        core->spaces = space->next;
        free(space);
    }
}

size_t hf_space_add_count(struct hf_txn *txn, const char *name,
                          char paths[HF_COUNT_READS][HF_COUNT_PATH_SIZE])
{
    static const char *const nouns[] = {"hold", "share", "wait"};
    size_t at = txn->branch.then_count;

    for (size_t i = 0; i < HF_COUNT_READS; i++) {
        char path[HF_PATH_SIZE];

        hf_path_of(path, nouns[i], name);
        memcpy(paths[i], path, strlen(path) + 1);
        hf_txn_count(txn, HF_THEN, paths[i]);
    }
    return at;
}

void hf_space_get_count(const struct hf_txn *txn, size_t at, uint64_t used[2])
{
    used[HF_QUOTA_HOLDS] =
        hf_txn_list_of(txn, at)->count + hf_txn_list_of(txn, at + 1)->count;
    used[HF_QUOTA_WAITERS] = hf_txn_list_of(txn, at + 2)->count;
}

static bool refuse_in(struct hf_op *op, struct hf_space *space,
                      enum hf_quota_kind kind, int64_t limit)
{
    space->refused++;
    op->request->over = (uint8_t)kind;
    hf_op_fail(op, HF_ERR_QUOTA,
               "namespace %s has reached the quota of class %s (%s: %u%s); try "
               "again later, or see lockctl quota",
               space->name, op->request->class_name, hf_quota_names[kind],
               (unsigned)limit, kind == HF_QUOTA_RATE ? " per second" : "");
    return false;
}

/*
 * Charge one request to the rate limit, or return false if the limit is
 * reached. This is a token bucket that holds the requests of one second.
 */
static bool charge_rate(struct hf_space *space, int64_t rate,
                        struct hf_time now)
{
    struct hf_time until = space->paid_until;

    if (hf_time_reached(until, now))
        until = now;
    until.ns += SECOND.ns / rate;
    if (hf_time_since(until, now).ns > SECOND.ns)
        return false;
    space->paid_until = until;
    return true;
}

bool hf_quota_pay(struct hf_op *op, const struct hf_class *class)
{
    int64_t rate = class->quota[HF_QUOTA_RATE];
    struct hf_space *space;

    if (!rate)
        return true;
    space = hf_space_use(op->core, op->request->key, class);
    if (!space) {
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the quota");
        return false;
    }
    return charge_rate(space, rate, op->core->now) ||
           refuse_in(op, space, HF_QUOTA_RATE, rate);
}

/* ---- ACQUIRE ------------------------------------------------------------ */

bool hf_quota_begin(struct hf_op *op, const struct hf_class *class)
{
    struct hf_admission *quota = &op->u.acquire.quota;

    if (!hf_class_has_quota(class))
        return true;
    quota->space = hf_space_use(op->core, op->request->key, class);
    if (!quota->space) {
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the quota");
        return false;
    }
    quota->space->users++;
    memcpy(quota->limits, class->quota, sizeof(quota->limits));
    return true;
}

/*
 * Call this when the write that the quota has admitted for this operation is
 * over. Does nothing if there is no such write. While a write is in progress,
 * the core adds it to the store's count of the namespace, because the count may
 * miss it. Counts that are requested from now on need no such correction.
 */
static void end_pending_write(struct hf_admission *quota)
{
    if (quota->pending)
        ++*quota->pending;
    quota->pending = NULL;
}

void hf_quota_end(struct hf_op *op)
{
    struct hf_admission *quota = &op->u.acquire.quota;

    end_pending_write(quota);
    if (quota->space)
        quota->space->users--;
}

static bool needs_count(const struct hf_admission *quota)
{
    return quota->limits[HF_QUOTA_HOLDS] || quota->limits[HF_QUOTA_WAITERS];
}

/*
 * Return whether the last count is still good enough. Counting a large
 * namespace takes the store milliseconds. So such a count is reused for up to a
 * second, as long as the requests since that count have used less than half of
 * the quota that was then left.
 */
static bool may_skip_count(struct hf_op *op)
{
    const struct hf_admission *quota = &op->u.acquire.quota;
    struct hf_space *space = quota->space;

    if (space->counted[0] + space->counted[1] < LARGE ||
        hf_time_reached(hf_time_add(space->counted_at, SECOND), op->core->now))
        return false;
    for (int kind = 0; kind < 2; kind++) {
        uint64_t since =
            space->admitted[kind] - space->in_count[kind] + space->users;

        if (quota->limits[kind] &&
            space->counted[kind] + 2 * since >= (uint64_t)quota->limits[kind])
            op->request->is_near_quota = true;
    }
    return !op->request->is_near_quota;
}

void hf_quota_count(struct hf_op *op)
{
    struct hf_admission *quota = &op->u.acquire.quota;

    end_pending_write(quota);
    if (!needs_count(quota))
        return;
    quota->counts_at = 0;
    if (may_skip_count(op))
        return;
    memcpy(quota->answered, quota->space->answered, sizeof(quota->answered));
    quota->counts_at =
        hf_space_add_count(&op->txn, quota->space->name, quota->space->paths);
}

static bool refuse(struct hf_op *op, enum hf_quota_kind kind)
{
    const struct hf_admission *quota = &op->u.acquire.quota;

    op->request->session = op->u.acquire.session;
    return refuse_in(op, quota->space, kind, quota->limits[kind]);
}

/*
 * Use the count that was just read to decide whether there is room for another
 * record. If this returns false, the operation has failed or will count again.
 */
static bool has_room(struct hf_op *op, enum hf_quota_kind kind)
{
    struct hf_admission *quota = &op->u.acquire.quota;
    uint64_t holds = (uint64_t)quota->limits[HF_QUOTA_HOLDS];
    uint64_t limit = (uint64_t)quota->limits[kind];
    uint64_t unseen = quota->space->admitted[kind] - quota->answered[kind];
    uint64_t used[2];

    hf_space_get_count(&op->txn, quota->counts_at, used);
    memcpy(quota->space->counted, used, sizeof(used));
    memcpy(quota->space->in_count, quota->answered, sizeof(used));
    quota->space->counted_at = op->core->now;
    /* If the holds and shares exceed the quota of holds, refuse new
     * waiters too. A waiter later becomes a holder without another check, so
     * the queue would be a way around the quota. */
    if (holds && used[HF_QUOTA_HOLDS] > holds)
        return refuse(op, HF_QUOTA_HOLDS);
    if (!limit || used[kind] + unseen < limit)
        return true;
    if (used[kind] >= limit || quota->recounts == RECOUNTS_MAX)
        return refuse(op, kind);
    /* The count is below the limit, and reaches it only together with the
     * writes that are in progress. Those writes may fail, or be included in the
     * count already, so count again after a pause. */
    hf_trace(op, "counts again: other requests may use up the quota");
    hf_acquire_set_state(op, HF_ACQUIRE_START);
    hf_op_wake_at(
        op, hf_time_add(op->core->now, hf_duration_ms(4 << quota->recounts++)));
    return false;
}

static bool pay(struct hf_op *op)
{
    struct hf_admission *quota = &op->u.acquire.quota;

    if (!quota->limits[HF_QUOTA_RATE] || quota->has_paid)
        return true;
    quota->has_paid =
        charge_rate(quota->space, quota->limits[HF_QUOTA_RATE], op->core->now);
    return quota->has_paid || refuse(op, HF_QUOTA_RATE);
}

bool hf_quota_admits(struct hf_op *op, enum hf_quota_kind kind)
{
    struct hf_admission *quota = &op->u.acquire.quota;

    if (!quota->space)
        return true;
    if (op->state != HF_ACQUIRE_READ) {
        /* We have tried to put the hold, but another client got the key first.
         * That transaction did not count the namespace, so start again with a
         * read that does. */
        hf_acquire_next_step(op);
        return false;
    }
    if ((quota->counts_at && !has_room(op, kind)) || !pay(op))
        return false;
    quota->space->admitted[kind]++;
    quota->pending = &quota->space->answered[kind];
    return true;
}
