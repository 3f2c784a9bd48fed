/* SPDX-License-Identifier: Apache-2.0 */
/* Delays the requests to a store, and its answers; see tap.h. */
#include "tests/sim/fleet/tap.h"

#include <stdlib.h>
#include <sys/queue.h>

#include "base/fnv.h"
#include "core/op.h"
#include "service/service.h"
#include "tests/sim/fleet/answer.h"
#include "tests/sim/fleet/fleet.h"
#include "tests/sim/fleet/task.h"

/* Each kind of step causes a suspension about once in SUSPEND_EVERY steps. */
enum { STEP_KINDS = 1021, SUSPEND_EVERY = 4000 };
/* A kind of step is rare if fewer than one in this many steps are of it. */
enum { RARE = 30 };

struct tap {
    struct hf_store store; /* Must be the first member. */
    struct hf_store *inner;
    struct machine *machine;
    struct task *task;
    struct hf_sim_random random;
};

enum stage { REQUEST_DELAYED, IN_STORE, ANSWER_DELAYED };

/* An outstanding request of an operation, other than a watch. */
struct passage {
    TAILQ_ENTRY(passage) entry;
    struct tap *tap;
    struct hf_store_request *request;
    struct submission submission;
    enum stage stage;
    int64_t due_at; /* NEVER while in the store, or during a suspension. */
};

static TAILQ_HEAD(, passage) passages = TAILQ_HEAD_INITIALIZER(passages);
static struct task *suspender; /* The task in taps_suspend_at_a_step. */
static bool is_suspended = true;
/* A request that is being submitted, and belongs to no operation. */
static const struct hf_store_request *direct;

/* ---- suspensions ---- */

static void suspend(void)
{
    struct passage *passage;

    is_suspended = true;
    TAILQ_FOREACH(passage, &passages, entry)
    {
        passage->due_at = NEVER;
    }
}

static void end_delays(enum stage stage)
{
    struct passage *passage;

    TAILQ_FOREACH(passage, &passages, entry)
    {
        if (passage->stage != stage || passage->due_at != NEVER)
            continue;
        passage->due_at =
            world.now + between(&passage->tap->random, 0, 30 * MS);
        task_wake(passage->tap->task);
    }
}

void taps_suspend_at_a_step(int64_t until)
{
    suspender = task_current();
    while (!is_suspended && world.now < until && !task_is_killed())
        task_wait(until);
    suspender = NULL;
    suspend();
}

bool taps_are_suspended(void)
{
    return is_suspended;
}

void taps_deliver_answers(void)
{
    end_delays(ANSWER_DELAYED);
}

void taps_resume(void)
{
    is_suspended = false;
    end_delays(REQUEST_DELAYED);
    end_delays(ANSWER_DELAYED);
}

/* ---- delays ---- */

/* Count this step, and return how many steps there are for each of its kind. */
static int64_t rarity_of(const struct hf_op *op, enum stage stage)
{
    static int64_t counts[STEP_KINDS], total;
    const int traits[] = {op->state, (int)stage,
                          op->txn.branch.condition_count != 0};
    uint64_t kind =
        hf_fnv(HF_FNV_START, op->kind->name, strlen(op->kind->name));

    return ++total /
           ++counts[hf_fnv(kind, traits, sizeof(traits)) % STEP_KINDS];
}

static bool is_delayed(struct hf_sim_random *random, enum stage stage,
                       int64_t rarity)
{
    if (stage == ANSWER_DELAYED)
        return one_in(random, 10);
    return one_in(random, rarity > RARE ? 2 : 5);
}

/* Decide whether to delay the request or its answer. Returns true if so. */
static bool delay(struct passage *passage, enum stage stage)
{
    const struct hf_op *op = ((struct hf_send *)passage->request)->op;
    struct hf_sim_random *random = &passage->tap->random;
    int64_t rarity;

    if (is_suspended ||
        (op->kind != &hf_op_acquire && op->kind != &hf_op_release &&
         op->kind != &hf_op_renew && op->kind != &hf_op_session_close &&
         op->kind != &hf_op_withdraw && op->kind != &hf_op_epoch_advance))
        return false;
    rarity = rarity_of(op, stage);
    if (suspender && between(random, 1, SUSPEND_EVERY) <= rarity) {
        suspend();
        task_wake(suspender);
    } else if (is_delayed(random, stage, rarity)) {
        passage->due_at = world.now + between(random, 0, TAP_DELAY_MAX);
    } else {
        return false;
    }
    passage->stage = stage;
    world_log(DETAIL_VERBOSE, passage->tap->machine->name,
              "the %s of %s %s in state %d is delayed",
              stage == ANSWER_DELAYED ? "answer" : "request", op->kind->name,
              op->request ? op->request->key : "", op->state);
    return true;
}

/* ---- the store ---- */

static struct passage *passage_of(const struct hf_store_request *request)
{
    struct passage *passage = TAILQ_FIRST(&passages);

    while (passage && passage->request != request)
        passage = TAILQ_NEXT(passage, entry);
    return passage;
}

/* Return the tap's passage that is due first, or NULL if it has none. */
static struct passage *first_of(const struct tap *tap)
{
    struct passage *passage, *first = NULL;

    TAILQ_FOREACH(passage, &passages, entry)
    {
        if (passage->tap == tap && (!first || passage->due_at < first->due_at))
            first = passage;
    }
    return first;
}

static void forget(struct passage *passage)
{
    TAILQ_REMOVE(&passages, passage, entry);
    free(passage);
}

static void pass_request(struct passage *passage, struct hf_time now)
{
    passage->stage = IN_STORE;
    passage->due_at = NEVER;
    passage->submission.at = world.now;
    passage->submission.revision = etcd_data_revision(fleet.clusters[0].data);
    hf_store_submit(passage->tap->inner, passage->request, now);
}

static struct hf_store_request *pass_answer(struct passage *passage)
{
    struct hf_store_request *request = passage->request;

    answer_check(passage->tap->inner, request, passage->submission);
    forget(passage);
    return request;
}

__typeof__(hf_service_submit_direct) __real_hf_service_submit_direct,
    __wrap_hf_service_submit_direct;

/* The linker puts this in the place of hf_service_submit_direct (local.mk). */
void __wrap_hf_service_submit_direct(struct hf_service *service,
                                     struct hf_store_request *request,
                                     struct hf_time now)
{
    direct = request;
    __real_hf_service_submit_direct(service, request, now);
    direct = NULL;
}

static void tap_submit(struct hf_store *store, struct hf_store_request *request,
                       struct hf_time now)
{
    struct tap *tap = (struct tap *)store;
    struct passage *passage;

    if (request->kind == HF_STORE_WATCH || request == direct) {
        hf_store_submit(tap->inner, request, now);
        return;
    }
    passage = world_alloc(sizeof(*passage));
    *passage = (struct passage){.tap = tap,
                                .request = request,
                                .submission.decided_at = world.now,
                                .submission.decided_revision =
                                    etcd_data_revision(fleet.clusters[0].data),
                                .due_at = NEVER};
    TAILQ_INSERT_TAIL(&passages, passage, entry);
    if (!delay(passage, REQUEST_DELAYED))
        pass_request(passage, now);
}

static void tap_cancel(struct hf_store *store, struct hf_store_request *request)
{
    struct tap *tap = (struct tap *)store;
    struct passage *passage = passage_of(request);

    if (!passage || passage->stage == IN_STORE)
        tap->inner->ops->cancel(tap->inner, request);
    if (passage)
        forget(passage);
}

static struct hf_store_request *tap_next(struct hf_store *store,
                                         struct hf_time now)
{
    struct tap *tap = (struct tap *)store;
    struct hf_store_request *request;
    struct passage *passage;

    while ((passage = first_of(tap)) && passage->due_at <= world.now) {
        if (passage->stage == ANSWER_DELAYED)
            return pass_answer(passage);
        pass_request(passage, now);
    }
    while ((request = hf_store_next(tap->inner, now))) {
        passage = passage_of(request);
        if (!passage)
            return request;
        if (!delay(passage, ANSWER_DELAYED))
            return pass_answer(passage);
    }
    return NULL;
}

static int tap_fd(struct hf_store *store)
{
    struct tap *tap = (struct tap *)store;

    return tap->inner->ops->fd(tap->inner);
}

static struct hf_time tap_wake_at(struct hf_store *store)
{
    struct tap *tap = (struct tap *)store;
    const struct passage *first = first_of(tap);
    struct hf_time at = tap->inner->ops->wake_at(tap->inner);

    if (!first || first->due_at == NEVER)
        return at;
    /* Wake a little later, because the conversions between clocks round. */
    return hf_time_min(at,
                       hf_sim_clock_read(tap->machine->clock,
                                         (struct hf_time){first->due_at + MS}));
}

static void tap_close(struct hf_store *store)
{
    struct tap *tap = (struct tap *)store;
    struct passage *passage;

    while ((passage = first_of(tap)))
        forget(passage);
    tap->inner->ops->close(tap->inner);
    free(tap);
}

struct hf_store *tap_wrap(struct hf_store *inner, struct machine *machine)
{
    static const struct hf_store_ops ops = {.submit = tap_submit,
                                            .cancel = tap_cancel,
                                            .next = tap_next,
                                            .fd = tap_fd,
                                            .wake_at = tap_wake_at,
                                            .close = tap_close};
    struct tap *tap = world_alloc(sizeof(*tap));

    *tap = (struct tap){.store = {&ops, inner->traits},
                        .inner = inner,
                        .machine = machine,
                        .task = task_current(),
                        .random.state = hf_sim_random_next(&machine->random)};
    /* The lock service then writes without reading first, so that only the
     * conditions of its transactions protect the holders. */
    tap->store.traits.cheap_conflict = one_in(&tap->random, 3);
    return &tap->store;
}
