/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests requests that overlap with an advance of the epoch, a freeze, a restore
 * or a failure of the store.
 *
 * Two cores, `a` and `b`, act as the arbiters of one simulated store that, like
 * etcd, does not raise its epoch by itself. Unlike a story (tests/story), a
 * test here can delay a single answer of the store. Time passes only where a
 * test sets `now`.
 */
#include <string.h>

#include "api/token.h"
#include "core/core.h"
#include "tests/lib/cmocka_all.h"
#include "tests/sim/store/sim.h"

enum { REQUESTS_MAX = 32 };

struct arbiter {
    struct hf_core *core;
    struct hf_store *store;
};

static struct hf_time now;
static struct hf_class class;
static struct hf_sim_world *world;
static struct arbiter a, b;
static struct hf_request requests[REQUESTS_MAX];
static bool is_answered[REQUESTS_MAX];
static uint8_t request_count;

/* ---- driving a core ------------------------------------------------------ */

static void step(struct arbiter *at, struct hf_input input)
{
    struct hf_output output;

    input.now = now;
    input.wall = (struct hf_wall){1000000000};
    assert_int_equal(hf_core_step(at->core, &input, &output), HF_ERR_OK);
    for (size_t i = 0; i < output.cancel_count; i++)
        at->store->ops->cancel(at->store, output.cancels[i]);
    for (size_t i = 0; i < output.send_count; i++)
        hf_store_submit(at->store, output.sends[i], now);
    for (size_t i = 0; i < output.reply_count; i++)
        is_answered[output.replies[i] - requests] = true;
}

/* Pass `answer` to the core, and return the store's next answer or NULL. */
static struct hf_store_request *deliver(struct arbiter *at,
                                        struct hf_store_request *answer)
{
    assert_non_null(answer);
    step(at, (struct hf_input){.kind = HF_INPUT_ANSWER, .answer = answer});
    return hf_store_next(at->store, now);
}

/* Submit a request, and return the store's first answer without delivering it.
 */
static struct hf_store_request *begin(struct arbiter *at,
                                      struct hf_request *request)
{
    step(at, (struct hf_input){.kind = HF_INPUT_REQUEST, .request = request});
    return hf_store_next(at->store, now);
}

/* Deliver `answer`, which may be NULL, and all that follow. */
static void finish(struct arbiter *at, struct hf_store_request *answer)
{
    while (answer)
        answer = deliver(at, answer);
}

static enum hf_answer answer_of(const struct hf_request *request)
{
    assert_true(is_answered[request - requests]);
    return request->answer;
}

static enum hf_answer ask(struct arbiter *at, struct hf_request *request)
{
    finish(at, begin(at, request));
    return answer_of(request);
}

/* ---- requests ------------------------------------------------------------ */

static struct hf_request *new_request(enum hf_request_kind kind)
{
    assert_true(request_count < REQUESTS_MAX);
    is_answered[request_count] = false;
    requests[request_count] = (struct hf_request){
        .kind = kind, .class_name = "default", .caller.identity = "cert:host"};
    return &requests[request_count++];
}

/* This makes the core read the epoch, if it has dropped the cached one. */
static struct hf_session_ref open_session(struct arbiter *at)
{
    struct hf_request *open = new_request(HF_REQUEST_SESSION_OPEN);

    open->in.open.random[0] = request_count;
    open->in.open.ttl_ms = 60000;
    assert_int_equal(ask(at, open), HF_ANSWER_DONE);
    return open->session;
}

/* Return an ACQUIRE in a new session. All tests use the same key. */
static struct hf_request *new_acquire(struct arbiter *at)
{
    struct hf_request *acquire = new_request(HF_REQUEST_ACQUIRE);

    memcpy(acquire->key, "t/n/k", sizeof("t/n/k"));
    acquire->session = open_session(at);
    acquire->in.acquire.grant[0] = request_count;
    return acquire;
}

static struct hf_request *new_release(const struct hf_request *acquire)
{
    struct hf_request *release = new_request(HF_REQUEST_RELEASE);

    memcpy(release->key, acquire->key, sizeof(release->key));
    release->session = acquire->session;
    release->in.hold.token = acquire->out.acquire.token;
    return release;
}

static void advance(struct arbiter *at)
{
    struct hf_request *show = new_request(HF_REQUEST_EPOCH_SHOW);
    struct hf_request *request = new_request(HF_REQUEST_EPOCH_ADVANCE);

    assert_int_equal(ask(at, show), HF_ANSWER_DONE);
    request->in.advance.revision = show->out.epoch.revision;
    request->in.advance.now = true;
    assert_int_equal(ask(at, request), HF_ANSWER_DONE);
}

static struct hf_request *new_freeze(const char *prefix)
{
    struct hf_request *freeze = new_request(HF_REQUEST_FREEZE);

    memcpy(freeze->key, prefix, strlen(prefix) + 1);
    freeze->caller.sees_all = true;
    freeze->in.freeze =
        (struct hf_freeze_in){.until_wall_ms = 60000, .why = "repair"};
    return freeze;
}

/* This rewrites the epoch record without changing the epoch. */
static void freeze_other_keys(struct arbiter *at)
{
    assert_int_equal(ask(at, new_freeze("t/other/")), HF_ANSWER_DONE);
}

/* Restore and free the snapshot. The revisions since then are used again. */
static void restore(struct hf_sim_snapshot *snapshot)
{
    while (hf_sim_world_committed(world))
        continue;
    hf_sim_snapshot_restore(world, snapshot, HF_SIM_RESTORE_EPOCH);
    hf_sim_snapshot_free(snapshot);
}

static int set_up(void **state)
{
    static const struct hf_class *const list[] = {&class};
    static const struct hf_core_classes classes = {.list = list, .count = 1};
    const struct hf_sim_options store = {
        .seed = 1, .traits.shows_all_leases = true, .expires_by_itself = true};
    const struct hf_core_options options = {.traits = store.traits,
                                            .answer_limit =
                                                hf_duration_ms(5000),
                                            .ops_max = REQUESTS_MAX,
                                            .in_arbiter = true};

    (void)state;
    class = hf_class_default;
    now = (struct hf_time){1};
    world = hf_sim_world_new(&store);
    hf_sim_world_advance(world, now);
    a = (struct arbiter){hf_core_new(&options, &classes), hf_sim_open(world)};
    b = (struct arbiter){hf_core_new(&options, &classes), hf_sim_open(world)};
    advance(&a);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    a.store->ops->close(a.store);
    b.store->ops->close(b.store);
    hf_core_free(a.core);
    hf_core_free(b.core);
    hf_sim_world_free(world);
    while (request_count > 0)
        hf_request_clear(&requests[--request_count]);
    return 0;
}

/* ---- tests --------------------------------------------------------------- */

/* The advance has deleted the hold, and its token would have the new epoch. */
static void a_grant_that_an_advance_overtakes_is_not_reported(void **state)
{
    struct hf_request *acquire = new_acquire(&a);
    struct hf_store_request *grant = deliver(&a, begin(&a, acquire));

    (void)state;
    assert_int_equal(ask(&b, new_acquire(&b)), HF_ANSWER_BUSY);
    advance(&a);
    (void)open_session(&a);
    finish(&a, grant);
    assert_int_equal(answer_of(acquire), HF_ANSWER_LOST);
}

/* The key has gone to another client since the snapshot, who may still run. */
static void a_hold_in_restored_data_is_not_granted_again(void **state)
{
    struct hf_request *acquire = new_acquire(&a);
    struct hf_request *copy = new_request(HF_REQUEST_ACQUIRE);
    struct hf_sim_snapshot *snapshot;

    (void)state;
    *copy = *acquire;
    assert_int_equal(ask(&a, acquire), HF_ANSWER_GRANTED);
    snapshot = hf_sim_snapshot_take(world);
    assert_int_equal(ask(&b, new_release(acquire)), HF_ANSWER_DONE);
    assert_int_equal(ask(&b, new_acquire(&b)), HF_ANSWER_GRANTED);
    restore(snapshot);
    assert_int_equal(ask(&a, copy), HF_ANSWER_LOST);
}

/* A hold cannot be released if its record has another epoch than its token. */
static void a_hand_off_with_an_outdated_cache_writes_the_new_epoch(void **state)
{
    struct hf_request *holder, *waiter;

    (void)state;
    (void)open_session(&a);
    advance(&b);
    holder = new_acquire(&b);
    waiter = new_acquire(&b);
    waiter->in.acquire.wait_ms = 10000;
    assert_int_equal(ask(&b, holder), HF_ANSWER_GRANTED);
    finish(&b, begin(&b, waiter));
    assert_int_equal(ask(&a, new_release(holder)), HF_ANSWER_DONE);
    finish(&b, hf_store_next(b.store, now));
    assert_int_equal(answer_of(waiter), HF_ANSWER_GRANTED);
    assert_int_equal(ask(&b, new_release(waiter)), HF_ANSWER_DONE);
}

static void
a_withdrawal_spares_another_hold_with_the_same_revision(void **state)
{
    struct hf_sim_snapshot *snapshot = hf_sim_snapshot_take(world);
    struct hf_request *withdraw = new_request(HF_REQUEST_WITHDRAW);
    struct hf_request *stray, *other;
    struct hf_store_request *read;

    (void)state;
    /* The same steps follow the restore, so that the revisions are equal. */
    advance(&a);
    stray = new_acquire(&a);
    assert_int_equal(ask(&a, stray), HF_ANSWER_GRANTED);
    memcpy(withdraw->key, stray->key, sizeof(withdraw->key));
    memcpy(withdraw->in.hold.grant, stray->in.acquire.grant, HF_GRANT_ID_SIZE);
    read = deliver(&a, begin(&a, withdraw));

    restore(snapshot);
    advance(&b);
    other = new_acquire(&b);
    assert_int_equal(ask(&b, other), HF_ANSWER_GRANTED);
    assert_int_equal(hf_token_revision(other->out.acquire.token),
                     hf_token_revision(stray->out.acquire.token));
    finish(&a, read);
    assert_int_equal(ask(&b, new_acquire(&b)), HF_ANSWER_BUSY);
}

/*
 * An advance deletes the session's record, but the settlement of a grant with
 * an unknown outcome creates it again. A client that lists no holds would take
 * a successful renewal to mean that it still has all of them.
 */
static void a_renewal_that_spans_an_advance_is_refused(void **state)
{
    struct hf_request *acquire = new_acquire(&a);
    struct hf_request *renew = new_request(HF_REQUEST_RENEW);
    struct hf_store_request *grant = deliver(&a, begin(&a, acquire));
    struct hf_store_request *keepalive;

    (void)state;
    renew->session = acquire->session;
    keepalive = begin(&a, renew);
    advance(&b);
    grant->outcome = HF_OUTCOME_UNKNOWN;
    finish(&a, grant);
    (void)open_session(&a);
    finish(&a, keepalive);
    assert_int_equal(answer_of(renew), HF_ANSWER_LOST);
}

/*
 * Hand the key to a waiter at `a` just as its wait runs out. Return its answer
 * if `event` happens before `a` learns of that from the store.
 */
static enum hf_answer
answer_at_the_last_moment(void (*event)(struct arbiter *at))
{
    struct hf_request *holder = new_acquire(&b);
    struct hf_request *waiter = new_acquire(&a);
    struct hf_store_request *leave;

    waiter->in.acquire.wait_ms = 10;
    assert_int_equal(ask(&b, holder), HF_ANSWER_GRANTED);
    finish(&a, begin(&a, waiter));
    assert_int_equal(ask(&b, new_release(holder)), HF_ANSWER_DONE);
    now = hf_time_add(now, hf_duration_ms(10));
    leave = deliver(&a, hf_store_next(a.store, now));
    assert_non_null(leave);
    event(&a);
    (void)open_session(&a);
    finish(&a, leave);
    return answer_of(waiter);
}

static void a_hand_off_that_a_freeze_overtakes_is_reported(void **state)
{
    (void)state;
    assert_int_equal(answer_at_the_last_moment(freeze_other_keys),
                     HF_ANSWER_GRANTED);
}

/* The error "sealed" would be final, although the store is open again. */
static void a_hand_off_that_an_advance_overtakes_is_not_reported(void **state)
{
    (void)state;
    assert_int_equal(answer_at_the_last_moment(advance), HF_ANSWER_LOST);
}

/* A false LOST would make the client kill all other jobs of its session. */
static void a_freeze_does_not_spoil_the_settlement_of_a_grant(void **state)
{
    struct hf_request *acquire = new_acquire(&a);
    struct hf_store_request *grant = deliver(&a, begin(&a, acquire));

    (void)state;
    freeze_other_keys(&b);
    grant->outcome = HF_OUTCOME_UNKNOWN;
    finish(&a, grant);
    assert_int_equal(answer_of(acquire), HF_ANSWER_GRANTED);
}

static void a_read_without_an_answer_is_no_change_of_the_epoch(void **state)
{
    struct hf_request *acquire = new_acquire(&a);
    struct hf_store_request *read = begin(&a, acquire);

    (void)state;
    read->outcome = HF_OUTCOME_UNKNOWN;
    finish(&a, read);
    assert_int_equal(answer_of(acquire), HF_ANSWER_GRANTED);
}

/* The arbiter can then close the session without a write, for which a full
 * store would have no room. */
static void a_grant_that_the_store_rejects_counts_as_no_write(void **state)
{
    struct hf_request *acquire = new_acquire(&a);
    struct hf_store_request *grant = deliver(&a, begin(&a, acquire));

    (void)state;
    assert_int_equal(acquire->out.acquire.possible_writes, 1);
    grant->outcome = HF_OUTCOME_FAILED;
    (void)hf_error_set(&grant->error, HF_ERR_NOSPACE, "the store is full");
    finish(&a, grant);
    assert_int_equal(answer_of(acquire), HF_ANSWER_FAILED);
    assert_int_equal(acquire->out.acquire.possible_writes, 0);
}

/* Return the error of an ACQUIRE for which the store is unavailable. Keys are
 * frozen while it waits. */
static enum hf_err error_in_outage(const char *key)
{
    struct hf_request *acquire = new_acquire(&a);
    struct hf_store_request *answer;

    memcpy(acquire->key, key, strlen(key) + 1);
    answer = begin(&a, acquire);
    freeze_other_keys(&a);
    (void)open_session(&a);
    while (answer) {
        answer->outcome = HF_OUTCOME_FAILED;
        (void)hf_error_set(&answer->error, HF_ERR_UNAVAILABLE, "no majority");
        answer = deliver(&a, answer);
    }
    assert_int_equal(answer_of(acquire), HF_ANSWER_FAILED);
    return acquire->error.code;
}

/* After UNAVAILABLE, the job of an open class would run without its lock. */
static void a_frozen_key_stays_closed_in_an_outage(void **state)
{
    (void)state;
    class.fails_open = true;
    assert_int_equal(error_in_outage("t/other/k"), HF_ERR_FROZEN);
    assert_int_equal(error_in_outage("t/n/k"), HF_ERR_UNAVAILABLE);
}

static void assert_frozen(const char *key)
{
    struct hf_request *acquire = new_acquire(&b);

    memcpy(acquire->key, key, strlen(key) + 1);
    assert_int_equal(ask(&b, acquire), HF_ANSWER_FAILED);
    assert_int_equal(acquire->error.code, HF_ERR_FROZEN);
}

static void a_freeze_keeps_another_that_has_overtaken_it(void **state)
{
    struct hf_store_request *read;

    (void)state;
    (void)open_session(&a);
    read = begin(&a, new_freeze("t/n/"));
    freeze_other_keys(&b);
    finish(&a, read);
    assert_frozen("t/n/k");
    assert_frozen("t/other/k");
}

static void a_freeze_keeps_another_with_the_same_revision(void **state)
{
    struct hf_sim_snapshot *snapshot = hf_sim_snapshot_take(world);
    struct hf_store_request *read;

    (void)state;
    /* The same steps follow the restore, so that the revisions are equal. */
    advance(&a);
    assert_int_equal(ask(&a, new_freeze("t/lost/")), HF_ANSWER_DONE);
    (void)open_session(&a);
    read = begin(&a, new_freeze("t/n/"));

    restore(snapshot);
    advance(&b);
    freeze_other_keys(&b);
    finish(&a, read);
    assert_frozen("t/n/k");
    assert_frozen("t/other/k");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_grant_that_an_advance_overtakes_is_not_reported),
        TEST(a_hold_in_restored_data_is_not_granted_again),
        TEST(a_hand_off_with_an_outdated_cache_writes_the_new_epoch),
        TEST(a_withdrawal_spares_another_hold_with_the_same_revision),
        TEST(a_renewal_that_spans_an_advance_is_refused),
        TEST(a_hand_off_that_a_freeze_overtakes_is_reported),
        TEST(a_hand_off_that_an_advance_overtakes_is_not_reported),
        TEST(a_freeze_does_not_spoil_the_settlement_of_a_grant),
        TEST(a_read_without_an_answer_is_no_change_of_the_epoch),
        TEST(a_grant_that_the_store_rejects_counts_as_no_write),
        TEST(a_frozen_key_stays_closed_in_an_outage),
        TEST(a_freeze_keeps_another_that_has_overtaken_it),
        TEST(a_freeze_keeps_another_with_the_same_revision),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
