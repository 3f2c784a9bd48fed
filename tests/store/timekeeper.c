/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests how the etcd store expires leases. The store does not leave that to
 * etcd. It keeps a record of each lease in etcd, and uses a long-lived etcd
 * lease (the backing lease) only to delete the lease's keys with one
 * revocation. The handle that last wrote a lease's record is the timekeeper of
 * that lease: it runs the lease's timer, and deletes the record when the timer
 * fires.
 *
 * The tests use three handles on the real etcd at HF_ETCD. The clock advances
 * only when a test says so, and a handle that the test does not run behaves
 * like a paused arbiter. tests/etcd/timekeeper.bats also runs this program with
 * each rule of the timekeeper removed, to show that a test then fails.
 */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "store/etcd/lease/lease.h"
#include "store/etcd/lease/timekeeper.h"
#include "store/etcd/net/open.h"
#include "store/etcd/state.h"
#include "store/etcd/task.h"
#include "store/etcd/txn/txn.h"
#include "store/etcd/watch/cache.h"
#include "tests/lib/cmocka_all.h"

enum { TTL_MS = 1000, HALF_MS = 600 /* Two of these exceed the TTL. */ };

static struct hf_sys sys;
static struct hf_time now = {1000000000};
static struct hf_store *a, *b, *reader;
static hf_lease_id lease;

static struct hf_time steady(struct hf_sys *unused)
{
    (void)unused;
    return now;
}

static void pass(int64_t ms)
{
    now = hf_time_add(now, hf_duration_ms(ms));
}

/*
 * Run the handle until it has answered `request`. If `request` is NULL, run it
 * until it is idle.
 */
static void run(struct hf_store *store, const struct hf_store_request *request)
{
    const struct hf_etcd *etcd = (struct hf_etcd *)store;
    struct pollfd ready = {.fd = store->ops->fd(store), .events = POLLIN};
    time_t limit = time(NULL) + 120;

    while (hf_store_next(store, now) != request ||
           (!request && (etcd->calls || etcd->sweep.fills_cache))) {
        assert_true(time(NULL) < limit);
        (void)poll(&ready, 1, 5);
    }
}

static bool ask(struct hf_store *store, struct hf_store_request *request)
{
    hf_store_submit(store, request, now);
    run(store, request);
    hf_store_request_clear(request);
    assert_in_range(request->outcome, HF_OUTCOME_COMMITTED, HF_OUTCOME_REFUSED);
    return request->outcome == HF_OUTCOME_COMMITTED;
}

static bool renews(struct hf_store *store)
{
    return ask(store, &(struct hf_store_request){.kind = HF_STORE_LEASE_RENEW,
                                                 .lease = lease});
}

static bool has_record(struct hf_store *store)
{
    return ask(store, &(struct hf_store_request){.kind = HF_STORE_LEASE_SHOW,
                                                 .lease = lease});
}

/* Let the handle act on its timers, and return whether the key still exists. */
static bool has_key_after(struct hf_store *store)
{
    struct hf_condition absent = {HF_IF_ABSENT, {"k", 1}, 0};
    struct hf_branch branch = {.conditions = &absent, .condition_count = 1};

    run(store, NULL);
    assert_true(ask(store, &(struct hf_store_request){.branches = &branch,
                                                      .branch_count = 1}));
    return !branch.held;
}

static void put_key_on_new_lease(void)
{
    struct hf_store_request grant = {.kind = HF_STORE_LEASE_GRANT,
                                     .ttl_ms = TTL_MS};
    struct hf_action put = {.kind = HF_DO_PUT, .key = {"k", 1}};
    struct hf_branch branch = {.then = &put, .then_count = 1};

    assert_true(ask(a, &grant));
    put.lease = lease = grant.lease;
    assert_true(ask(
        a, &(struct hf_store_request){.branches = &branch, .branch_count = 1}));
}

/*
 * Create a lease with one key. `a` is the lease's timekeeper, and `b` has read
 * the lease's record.
 */
static int set_up(void **state)
{
    static int count;
    struct hf_store **stores[] = {&a, &b, &reader};
    char prefix[64];
    struct hf_etcd_options options = {.endpoints = getenv("HF_ETCD"),
                                      .prefix = prefix};
    struct hf_error error;

    (void)state;
    snprintf(prefix, sizeof(prefix), "/%d-%d/", (int)getpid(), count++);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(hf_etcd_open(&sys, &options, stores[i], &error), 0);
        run(*stores[i], NULL);
    }
    put_key_on_new_lease();
    assert_true(has_record(b));
    run(b, NULL);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    a->ops->close(a);
    b->ops->close(b);
    reader->ops->close(reader);
    return 0;
}

static void a_transaction_that_is_too_long_for_etcd_fails(void **state)
{
    enum { BRANCHES = 16 };
    static char value[HF_STORE_VALUE_BYTES_MAX];
    static char keys[BRANCHES][HF_STORE_ACTIONS_MAX][2];
    static struct hf_action puts[BRANCHES][HF_STORE_ACTIONS_MAX];
    struct hf_branch branches[BRANCHES];
    struct hf_store_request request = {.branches = branches,
                                       .branch_count = BRANCHES};

    (void)state;
    for (int i = 0; i < BRANCHES; i++) {
        for (int j = 0; j < HF_STORE_ACTIONS_MAX; j++) {
            keys[i][j][0] = (char)('a' + i);
            keys[i][j][1] = (char)('a' + j);
            puts[i][j] = (struct hf_action){.kind = HF_DO_PUT,
                                            .key = {keys[i][j], 2},
                                            .value = {value, sizeof(value)}};
        }
        branches[i] = (struct hf_branch){.then = puts[i],
                                         .then_count = HF_STORE_ACTIONS_MAX};
    }
    hf_store_submit(a, &request, now);
    run(a, &request);
    assert_int_equal(request.outcome, HF_OUTCOME_FAILED);
    hf_store_request_clear(&request);
    assert_true(renews(a));
}

static void a_renewal_restarts_the_timer(void **state)
{
    (void)state;
    pass(HALF_MS);
    assert_true(renews(a));
    pass(TTL_MS + TTL_MS / 100 - 1);
    assert_true(has_key_after(a));
    pass(1);
    assert_false(has_key_after(a));
}

static void who_has_only_read_the_record_ends_nothing(void **state)
{
    (void)state;
    pass(HALF_MS);
    assert_true(renews(a));
    pass(HALF_MS);
    assert_true(has_key_after(b));
}

static void an_old_timer_ends_nothing(void **state)
{
    (void)state;
    pass(HALF_MS);
    assert_true(renews(b));
    pass(HALF_MS);
    assert_true(has_key_after(a));
}

static void a_former_timekeeper_has_to_write(void **state)
{
    (void)state;
    assert_true(renews(b));
    pass(HALF_MS);
    assert_true(renews(a));
    pass(HALF_MS);
    assert_true(has_key_after(b));
}

static void a_lease_that_ended_elsewhere_is_not_renewed(void **state)
{
    (void)state;
    assert_true(renews(b));
    pass(2 * HALF_MS);
    assert_false(has_key_after(b));
    assert_false(renews(a));
}

/* Let the handle send the calls that are due, but not read any answer. */
static void send_only(struct hf_store *store)
{
    struct hf_etcd *etcd = (struct hf_etcd *)store;

    etcd->now = now;
    (void)hf_etcd_timers_tick(etcd);
}

/*
 * The timekeeper can normally confirm a renewal just by reading the lease's
 * record. But once it has sent the deletion of that record, it must confirm
 * renewals with a write. A read might reach etcd before the deletion, and still
 * find the record.
 */
static void no_read_renews_a_lease_whose_end_was_sent(void **state)
{
    const struct hf_etcd_renewals *reads = ((struct hf_etcd *)a)->renewals;

    (void)state;
    pass(2 * HALF_MS);
    send_only(a);
    if (renews(a))
        assert_true(has_key_after(a));
    assert_int_equal(reads->sent_at.ns, 0);
}

static void a_write_brings_no_record_back(void **state)
{
    (void)state;
    /*
     * Let `a` delete the lease's record, but not revoke the backing etcd lease.
     */
    pass(2 * HALF_MS);
    send_only(a);
    while (has_record(reader)) {
        struct hf_rpc *call = hf_grpc_next(((struct hf_etcd *)a)->grpc, now);

        if (call && call->end != HF_RPC_OPEN)
            /* Drop the answer, as if it had been lost. */
            hf_task_free((struct hf_task *)call);
    }
    assert_false(renews(b));
}

static void the_timer_starts_with_the_answer(void **state)
{
    struct hf_store_request renew = {.kind = HF_STORE_LEASE_RENEW,
                                     .lease = lease};

    (void)state;
    /* This renewal is answered only after the one through `a` below. */
    hf_store_submit(b, &renew, now);
    pass(HALF_MS);
    assert_true(renews(a));
    run(b, &renew);
    hf_store_request_clear(&renew);
    pass(HALF_MS);
    assert_true(has_key_after(b));
}

static void revocations_by_clients_hold_up_no_expiry(void **state)
{
    struct hf_etcd *etcd = (struct hf_etcd *)a;

    (void)state;
    for (hf_lease_id other = 1; other <= 100; other++)
        hf_etcd_revoke_send(etcd, other << 16,
                            hf_task_new(etcd, HF_TASK_END, ""));
    pass(2 * HALF_MS);
    send_only(a);
    assert_true(etcd->has_timers_in_flight);
    assert_false(has_key_after(a));
}

/*
 * The store keeps at most 4,096 unused etcd leases for reuse, and revokes the
 * others one at a time. Unused leases accumulate when one client identity
 * closes many sessions that hold no keys.
 */
static void many_unused_leases_are_revoked_one_by_one(void **state)
{
    struct hf_etcd *etcd = (struct hf_etcd *)a;

    (void)state;
    for (hf_lease_id other = 1; other <= 4200; other++)
        hf_etcd_lease_recycle(etcd, hf_etcd_lease_add(etcd, other << 16));
    (void)hf_etcd_leases_tick(etcd);
    assert_int_equal(etcd->revokes, 1);
    run(a, NULL);
    assert_int_equal(etcd->backing_count, 4096);
}

/*
 * The store sends only a limited number of revocations at a time, so that they
 * cannot delay renewals in etcd for long.
 */
static void revocations_beyond_a_page_wait_for_their_turn(void **state)
{
    struct hf_etcd *etcd = (struct hf_etcd *)a;

    (void)state;
    for (hf_lease_id other = 1; other <= 400; other++)
        hf_etcd_revoke_send(etcd, other << 16, NULL);
    assert_in_range(etcd->calls, 100, 200);
    run(a, NULL);
    assert_null(etcd->revoke_queues[0].waiting.first);
}

/*
 * The store limits the revocations in flight by the number of keys that they
 * delete. While its cache of keys is being refilled, the store does not know
 * how many keys a lease has, and assumes 100 (KEYS_UNKNOWN in lease.c). So it
 * may send only a few revocations at a time.
 */
static void few_leases_of_unknown_size_are_revoked_at_once(void **state)
{
    struct hf_etcd *etcd = (struct hf_etcd *)a;
    size_t calls = etcd->calls;

    (void)state;
    etcd->sweep.fills_cache = true;
    for (hf_lease_id other = 1; other <= 200; other++)
        hf_etcd_revoke_send(etcd, other << 16, NULL);
    etcd->sweep.fills_cache = false;
    assert_in_range(etcd->calls - calls, 1, 4);
    run(a, NULL);
    assert_null(etcd->revoke_queues[1].waiting.first);
}

static void a_small_session_does_not_wait_for_all_large_ones(void **state)
{
    struct hf_etcd *etcd = (struct hf_etcd *)a;
    struct hf_store_request end = {.kind = HF_STORE_LEASE_REVOKE,
                                   .lease = lease};

    (void)state;
    for (hf_lease_id other = 1; other <= 300; other++) {
        assert_true(hf_table_add(&etcd->key_counts, other << 16, (void *)500));
        hf_etcd_revoke_send(etcd, other << 16, NULL);
    }
    assert_true(ask(a, &end));
    assert_true(etcd->revoke_queues[1].sent >= 500);
    assert_false(has_key_after(a));
}

/*
 * The record of a withdrawn request uses a
 * fixed-term lease. One client identity may have 100,000 such leases. Their
 * expiry must not delay the expiry of a session.
 */
static void fixed_leases_that_ran_out_before_hold_up_no_session(void **state)
{
    struct hf_etcd *etcd = (struct hf_etcd *)a;

    (void)state;
    for (hf_lease_id id = 1; id <= 2 * HF_ETCD_PAGE_OPS_MAX; id++) {
        struct hf_etcd_lease *other = hf_etcd_lease_add(etcd, id << 16);

        other->is_fixed = true;
        other->changed = 1;
        hf_etcd_restart_timer(etcd, other);
    }
    pass(2 * HALF_MS);
    send_only(a);
    assert_true(hf_etcd_lease_find(etcd, lease)->has_lapsed);
    assert_false(has_key_after(a));
}

/*
 * A request to show all leases may start a sweep. Any client may send such
 * requests as often as it likes, so they must not restart a sweep that is in
 * progress, or it might never finish.
 */
static void showing_all_leases_does_not_restart_the_first_sweep(void **state)
{
    struct hf_etcd_sweep *sweep = &((struct hf_etcd *)b)->sweep;
    unsigned int before = sweep->number;

    (void)state;
    sweep->fills_cache = true;
    sweep->keys_at = now;
    for (int i = 0; i < 3; i++)
        assert_true(
            ask(b, &(struct hf_store_request){.kind = HF_STORE_LEASE_SHOW,
                                              .lease = HF_LEASE_ALL,
                                              .may_lag = true}));
    assert_int_equal(sweep->number, before + 1);
}

/* Run a sweep of `b` until it has read the lease records, but not the keys. */
static void sweep_leases(void)
{
    struct hf_etcd_sweep *sweep = &((struct hf_etcd *)b)->sweep;

    sweep->keys_at = now;
    (void)hf_etcd_sweep_tick((struct hf_etcd *)b);
    /* The first page takes some time, so the sweep pauses after it. */
    pass(1);
    run(b, NULL);
    assert_int_equal(sweep->step, HF_SWEEP_KEYS);
}

/* Run the rest of that sweep. */
static void sweep_keys(void)
{
    struct hf_etcd_sweep *sweep = &((struct hf_etcd *)b)->sweep;

    now = sweep->page_at;
    run(b, NULL);
    assert_int_equal(sweep->step, HF_SWEEP_IDLE);
    /* An aborted sweep would be repeated within a second. */
    assert_true(hf_time_reached(sweep->leases_at, sweep->keys_at));
}

static void a_sweep_spares_a_lease_that_began_after_it(void **state)
{
    (void)state;
    sweep_leases();
    put_key_on_new_lease();
    sweep_keys();
    assert_true(has_key_after(b));
}

/* Run the handle until its watch has reported the key of the newest lease. */
static void await_watch(struct hf_store *store)
{
    const struct hf_etcd *etcd = (struct hf_etcd *)store;
    time_t limit = time(NULL) + 120;

    while (!hf_table_find(&etcd->key_counts, lease)) {
        assert_true(time(NULL) < limit);
        (void)poll(NULL, 0, 5);
        run(store, NULL);
    }
}

static void a_sweep_goes_on_after_a_compaction(void **state)
{
    struct hf_etcd *etcd = (struct hf_etcd *)a;
    struct hf_task *task;
    Hf__CompactRequest compact;

    (void)state;
    sweep_leases();
    put_key_on_new_lease();
    /* The compaction would cancel a watch that lags, and so abort the sweep. */
    await_watch(a);
    await_watch(b);
    hf__compact_request__init(&compact);
    compact.revision = (int64_t)etcd->revision;
    task = hf_task_new(etcd, HF_TASK_COMPACT, "/etcdserverpb.KV/Compact");
    assert_true(hf_task_send_message(etcd, task, &compact.base));
    run(a, NULL);
    sweep_keys();
}

/* An arbiter charges a lease to its client for as long as it counts keys on it.
 */
static void a_sweep_stops_counting_a_key_whose_delete_was_lost(void **state)
{
    struct hf_etcd *etcd = (struct hf_etcd *)b;
    const struct hf_record gone = {.key = {"gone", 4}, .lease = 1 << 16};

    (void)state;
    hf_etcd_cache_fill(etcd, &gone);
    assert_int_equal(hf_etcd_count_keys(etcd, gone.lease), 1);
    sweep_leases();
    sweep_keys();
    assert_int_equal(hf_etcd_count_keys(etcd, gone.lease), 0);
}

/*
 * After a loss of data, the store grants nothing until an operator has advanced
 * its epoch. The advance first waits for the longest TTL that any lease may
 * have. A write that has not been answered yet may already have been committed,
 * so the TTL of that write's lease must count too.
 */
static void an_advance_waits_for_a_grant_without_an_answer(void **state)
{
    struct hf_store_request grant = {.kind = HF_STORE_LEASE_GRANT,
                                     .ttl_ms = 5 * TTL_MS};
    struct hf_action put = {.kind = HF_DO_PUT, .key = {"l", 1}};
    struct hf_branch branch = {.then = &put, .then_count = 1};
    struct hf_store_request txn = {.branches = &branch, .branch_count = 1};
    struct hf_etcd *etcd = (struct hf_etcd *)a;

    (void)state;
    assert_true(ask(a, &grant));
    put.lease = grant.lease;
    hf_store_submit(a, &txn, now);
    assert_true(hf_etcd_txn_send(etcd, hf_task_take(&etcd->waiting)));
    assert_int_equal(hf_etcd_longest_ttl_ms(etcd), 5 * TTL_MS);
    run(a, &txn);
    hf_store_request_clear(&txn);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_transaction_that_is_too_long_for_etcd_fails),
        TEST(a_renewal_restarts_the_timer),
        TEST(who_has_only_read_the_record_ends_nothing),
        TEST(an_old_timer_ends_nothing),
        TEST(a_former_timekeeper_has_to_write),
        TEST(a_lease_that_ended_elsewhere_is_not_renewed),
        TEST(no_read_renews_a_lease_whose_end_was_sent),
        TEST(a_write_brings_no_record_back),
        TEST(the_timer_starts_with_the_answer),
        TEST(revocations_by_clients_hold_up_no_expiry),
        TEST(many_unused_leases_are_revoked_one_by_one),
        TEST(revocations_beyond_a_page_wait_for_their_turn),
        TEST(few_leases_of_unknown_size_are_revoked_at_once),
        TEST(a_small_session_does_not_wait_for_all_large_ones),
        TEST(fixed_leases_that_ran_out_before_hold_up_no_session),
        TEST(showing_all_leases_does_not_restart_the_first_sweep),
        TEST(a_sweep_spares_a_lease_that_began_after_it),
        TEST(a_sweep_stops_counting_a_key_whose_delete_was_lost),
        TEST(an_advance_waits_for_a_grant_without_an_answer),
        TEST(a_sweep_goes_on_after_a_compaction),
    };

    hf_sys_init_real(&sys);
    sys.steady = steady;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
