/* SPDX-License-Identifier: Apache-2.0 */
/* Recognizes the steps of the protocol, and aims faults at them; see aim.h. */
#include "tests/sim/fleet/aim.h"

#include <sys/param.h>

#include "tests/sim/fleet/checker.h"
#include "tests/sim/fleet/paths.h"
#include "tests/sim/fleet/records.h"
#include "tests/sim/fleet/tap.h"
#include "tests/sim/fleet/task.h"

static const char *const step_names[STEPS] = {
    [STEP_EPOCH] = "a write of the epoch or the store record",
    [STEP_GRANT] = "a grant",
    [STEP_RELEASE] = "a release",
    [STEP_EXPIRY] = "the end of a lease",
    [STEP_REVOCATION] = "the revocation of a backing lease",
    [STEP_HAND_OVER] = "the hand-over of a lease",
    [STEP_NEW_TIMEKEEPER] = "an adoption, or a renewal that writes",
    [STEP_RENEWAL] = "a renewal that reads",
};

/* A task in aim_await_step. */
struct waiter {
    LIST_ENTRY(waiter) entry;
    struct task *task;
    enum step step;
    struct server *server; /* NULL until the step has been seen. */
};

static LIST_HEAD(, waiter) waiters = LIST_HEAD_INITIALIZER(waiters);

/* The state of the fault DELAY_STEPS. A plan has at most one. */
static struct {
    struct hf_sim_random random;
    int percent[STEPS]; /* How many steps of each kind have a mishap. */
    int64_t until;
    int64_t last_mishap_ends;
} delays;

/* The state of aim_begin_brief_mishaps. */
static struct {
    struct hf_sim_random random;
    int delayed_percent;
    int unknown_percent;
    /*
     * If the first write of a lease has an unknown outcome, the arbiter stops
     * all writes in flight. So late writes are common only without such cases.
     */
    bool spares_new_leases;
} brief;

/* ---- recognizing steps ---- */

static bool is_hold(ProtobufCBinaryData key)
{
    return has_prefix(key, RECORD_HOLD) || has_prefix(key, RECORD_SHARE);
}

static enum step step_of_put(const Hf__PutRequest *put)
{
    if (has_prefix(put->key, RECORD_EPOCH) ||
        has_prefix(put->key, RECORD_STORE))
        return STEP_EPOCH;
    if (is_hold(put->key))
        return STEP_GRANT;
    if (!has_prefix(put->key, RECORD_LEASE))
        return STEPS;
    if (put->value.len &&
        memmem(put->value.data, put->value.len, "left_ms", strlen("left_ms")))
        return STEP_HAND_OVER;
    return STEP_NEW_TIMEKEEPER;
}

static enum step step_of_txn(const Hf__TxnRequest *txn);

static enum step step_of_op(const Hf__Op *op)
{
    switch (op->is_case) {
    case HF__OP__IS_PUT:
        return step_of_put(op->put);
    case HF__OP__IS_DELETE:
        if (is_hold(op->delete_->key))
            return STEP_RELEASE;
        return has_prefix(op->delete_->key, RECORD_LEASE) ? STEP_EXPIRY : STEPS;
    case HF__OP__IS_RANGE:
        return has_prefix(op->range->key, RECORD_LEASE) ? STEP_RENEWAL : STEPS;
    case HF__OP__IS_TXN:
        return step_of_txn(op->txn);
    default:
        return STEPS;
    }
}

/*
 * A transaction can look like several steps: a grant also writes a lease
 * record, and an expiry compares one. The first in enum step counts.
 */
static enum step step_of_txn(const Hf__TxnRequest *txn)
{
    enum step first = STEPS;

    for (size_t i = 0; i < txn->n_compare; i++) {
        if (has_prefix(txn->compare[i]->key, RECORD_LEASE))
            first = STEP_RENEWAL;
    }
    for (size_t i = 0; i < txn->n_success; i++) {
        enum step step = step_of_op(txn->success[i]);

        first = MIN(first, step);
    }
    return first;
}

/* Return the step that the request belongs to, or STEPS if there is none. */
static enum step step_of(const struct etcd_request *request)
{
    if (request->method == ETCD_TXN)
        return step_of_txn((const void *)request->message);
    return request->method == ETCD_LEASE_REVOKE ? STEP_REVOCATION : STEPS;
}

/* ---- mishaps ---- */

/*
 * Tell the checker that etcd is not healthy. That suspends the checks of
 * progress for some seconds, but no check of safety.
 */
static void note_unhealthy_etcd(void)
{
    paths_changed(fleet.clusters[0].members[0].machine, NULL);
    checker_disturbance();
}

static int64_t draw_delay(void)
{
    static const int64_t longest[] = {30 * MS, SECOND, 2 * SECOND, 5 * SECOND};
    int64_t most = PICK(&delays.random, longest);

    return between(&delays.random, most / 4, most);
}

static struct mishap draw_mishap(const struct machine *sender, enum step step)
{
    struct mishap mishap = {.is_outcome_unknown = one_in(&delays.random, 8)};
    int64_t longest;

    if (one_in(&delays.random, 4))
        mishap.answer_delay = draw_delay();
    else
        mishap.request_delay = draw_delay();
    if (one_in(&delays.random, 3))
        mishap.watch_delay = mishap.request_delay + draw_delay();
    longest =
        MAX(mishap.request_delay + mishap.answer_delay, mishap.watch_delay);
    delays.last_mishap_ends = MAX(delays.last_mishap_ends, world.now + longest);
    world_log(
        DETAIL_STORY, "FAULT",
        "%s sends %s%s; delays: request %.3f s, answer %.3f s, watches %.3f s",
        sender->name, step_names[step],
        mishap.is_outcome_unknown ? ", which seems to fail" : "",
        seconds(mishap.request_delay), seconds(mishap.answer_delay),
        seconds(mishap.watch_delay));
    note_unhealthy_etcd();
    return mishap;
}

void aim_delay_steps(struct fault *fault)
{
    static const int percents[] = {0, 10, 30, 80};

    for (enum step step = 0; step < STEPS; step++)
        delays.percent[step] = PICK(&fault->random, percents);
    delays.random = fault->random;
    delays.until = world.now + fault->duration;
    while (world.now < MAX(delays.until, delays.last_mishap_ends) &&
           !task_is_killed()) {
        task_sleep(SECOND);
        if (world.now <= delays.last_mishap_ends + SECOND)
            note_unhealthy_etcd();
    }
}

void aim_begin_brief_mishaps(struct hf_sim_random *random)
{
    static const int percents[] = {2, 10, 25};

    brief.delayed_percent = PICK(random, percents);
    brief.unknown_percent = PICK(random, percents);
    brief.spares_new_leases = one_in(random, 2);
    brief.random.state = hf_sim_random_next(random);
}

static bool begins_lease(const Hf__TxnRequest *txn)
{
    for (size_t i = 0; i < txn->n_success; i++) {
        const Hf__Op *op = txn->success[i];

        if (op->is_case == HF__OP__IS_TXN && begins_lease(op->txn))
            return true;
        if (op->is_case == HF__OP__IS_PUT && op->put->value.len &&
            has_prefix(op->put->key, RECORD_LEASE))
            return true;
    }
    return false;
}

static struct mishap draw_brief_mishap(enum step step,
                                       const struct etcd_request *request)
{
    int64_t delay = between(&brief.random, 0, TAP_DELAY_MAX);
    bool is_rare = step == STEP_EXPIRY || step == STEP_HAND_OVER;

    if ((step == STEP_GRANT || step == STEP_RELEASE) &&
        !(brief.spares_new_leases &&
          begins_lease((const void *)request->message)) &&
        between(&brief.random, 1, 100) <= brief.unknown_percent)
        return (struct mishap){.is_outcome_unknown = true,
                               .request_delay =
                                   between(&brief.random, 0, 3) * delay,
                               .lingers_until = world.now + 2 * SECOND};
    if (!is_rare && between(&brief.random, 1, 100) > brief.delayed_percent)
        return (struct mishap){0};
    if (one_in(&brief.random, 2))
        return (struct mishap){.answer_delay = delay};
    return (struct mishap){.request_delay = delay,
                           .watch_delay =
                               one_in(&brief.random, 4) ? 2 * delay : 0};
}

/* ---- waiting for a step ---- */

static void wake_waiters(const struct machine *sender, enum step step)
{
    struct server *server = fleet.servers;
    struct waiter *waiter;

    while (server->machine != sender)
        server++;
    LIST_FOREACH(waiter, &waiters, entry)
    {
        if (waiter->step != step || waiter->server)
            continue;
        world_log(DETAIL_STORY, sender->name, "sends %s", step_names[step]);
        waiter->server = server;
        task_wake(waiter->task);
    }
}

struct server *aim_await_step(enum step step, int64_t until)
{
    struct waiter waiter = {.task = task_current(), .step = step};

    LIST_INSERT_HEAD(&waiters, &waiter, entry);
    while (!waiter.server && world.now < until && !task_is_killed())
        task_wait(until);
    LIST_REMOVE(&waiter, entry);
    return task_is_killed() ? NULL : waiter.server;
}

struct mishap aim_at_request(const struct machine *sender,
                             const struct etcd_request *request)
{
    enum step step = step_of(request);

    if (step == STEPS)
        return (struct mishap){0};
    wake_waiters(sender, step);
    if (brief.delayed_percent && !taps_are_suspended())
        return draw_brief_mishap(step, request);
    if (world.now < delays.until &&
        between(&delays.random, 1, 100) <= delays.percent[step])
        return draw_mishap(sender, step);
    return (struct mishap){0};
}
