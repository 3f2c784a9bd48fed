/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the conformance tests on a real etcd cluster, which tests/etcd/conform
 * starts. HF_ETCD lists its members. HF_ETCD_CA, HF_ETCD_CERTIFICATE and
 * HF_ETCD_KEY name the files for https, and HF_ETCD_GROUPED turns on group
 * commit.
 *
 * Each test's store has a key prefix of its own in the cluster. The handles
 * read a simulated clock, so a lease can expire within milliseconds of real
 * time. etcd's real clock matters only for the etcd leases with which the
 * handles show that they are alive; see end_heartbeats.
 */
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "store/batch/batch.h"
#include "store/etcd/lease/heartbeat.h"
#include "store/etcd/lease/lease.h"
#include "store/etcd/net/open.h"
#include "store/etcd/state.h"
#include "tests/store/kit.h"

enum { HANDLES_MAX = 8, STEP_MS = 100, PUMP_MAX = 5000 };

struct handle {
    struct hf_store store;
    struct bench *bench;
    struct hf_store *real;
    /* The etcd store itself: `real`, or the store that `real` wraps. */
    struct hf_etcd *etcd;
    /* Answered requests that the test has not collected, oldest first. */
    struct hf_store_request *answered[64];
    size_t count;
};

struct bench {
    struct hf_sys sys;
    struct hf_time now;
    char prefix[40];
    struct handle *handles[HANDLES_MAX];
    /*
     * The ids of the closed handles whose heartbeat leases have not been
     * revoked yet; see end_heartbeats.
     */
    uint64_t closed[64];
    size_t closed_count;
};

/* ---- a handle that keeps working while the test uses another one --------- */

static struct handle *handle_of(struct hf_store *store)
{
    return (struct handle *)store;
}

static void submit(struct hf_store *store, struct hf_store_request *request,
                   struct hf_time now)
{
    hf_store_submit(handle_of(store)->real, request, now);
}

static void forget(struct handle *handle, size_t place)
{
    handle->count--;
    for (size_t i = place; i < handle->count; i++)
        handle->answered[i] = handle->answered[i + 1];
}

static void cancel(struct hf_store *store, struct hf_store_request *request)
{
    struct handle *handle = handle_of(store);

    for (size_t i = 0; i < handle->count; i++) {
        if (handle->answered[i] == request) {
            forget(handle, i);
            return;
        }
    }
    handle->real->ops->cancel(handle->real, request);
}

static void collect(struct handle *handle, struct hf_time now)
{
    struct hf_store_request *request;

    while ((request = hf_store_next(handle->real, now))) {
        assert_true(handle->count < 64);
        handle->answered[handle->count++] = request;
    }
}

static int fd(struct hf_store *store)
{
    return handle_of(store)->real->ops->fd(handle_of(store)->real);
}

static struct hf_store_request *next(struct hf_store *store, struct hf_time now)
{
    struct handle *handle = handle_of(store);
    struct hf_store_request *request = handle->answered[0];

    if (handle->count) {
        forget(handle, 0);
        return request;
    }
    return hf_store_next(handle->real, now);
}

static bool is_busy(const struct handle *handle);

static struct hf_time wake_at(struct hf_store *store)
{
    /*
     * While etcd is still working, ask to be woken at once. Otherwise the test
     * would advance its simulated clock merely because etcd is slow.
     */
    if (is_busy(handle_of(store)))
        return handle_of(store)->bench->now;
    return handle_of(store)->real->ops->wake_at(handle_of(store)->real);
}

static void close_handle(struct hf_store *store)
{
    struct handle *handle = handle_of(store);
    struct bench *bench = handle->bench;

    for (size_t i = 0; i < HANDLES_MAX; i++) {
        if (bench->handles[i] == handle)
            bench->handles[i] = NULL;
    }
    assert_true(bench->closed_count < 64);
    bench->closed[bench->closed_count++] = handle->etcd->name;
    handle->real->ops->close(handle->real);
    free(handle);
}

static const struct hf_store_ops ops = {submit,  cancel,       next, fd,
                                        wake_at, close_handle, NULL};

static struct hf_store *open_handle(struct bench *bench)
{
    const struct hf_etcd_options options = {.endpoints = getenv("HF_ETCD"),
                                            .prefix = bench->prefix,
                                            .ca = getenv("HF_ETCD_CA"),
                                            .certificate =
                                                getenv("HF_ETCD_CERTIFICATE"),
                                            .key = getenv("HF_ETCD_KEY"),
                                            .allow_unsafe = true};
    struct handle *handle = calloc(1, sizeof(*handle));
    struct hf_error error;
    size_t place = 0;

    assert_non_null(handle);
    if (hf_etcd_open(&bench->sys, &options, &handle->real, &error))
        fail_msg("%s", error.text);
    handle->etcd = (struct hf_etcd *)handle->real;
    if (getenv("HF_ETCD_GROUPED"))
        handle->real = hf_batch_wrap(handle->real);
    assert_non_null(handle->real);
    handle->store =
        (struct hf_store){.ops = &ops, .traits = handle->real->traits};
    handle->bench = bench;
    while (bench->handles[place])
        place++;
    assert_true(place < HANDLES_MAX);
    bench->handles[place] = handle;
    return &handle->store;
}

/* ---- the adapter --------------------------------------------------------- */

static struct hf_time steady(struct hf_sys *sys)
{
    return ((struct bench *)sys)->now;
}

static struct bench *make(void)
{
    struct bench *bench = calloc(1, sizeof(*bench));
    uint64_t random;

    assert_non_null(bench);
    hf_sys_init_real(&bench->sys);
    bench->sys.steady = steady;
    assert_int_equal(bench->sys.random(&bench->sys, &random, sizeof(random)),
                     0);
    snprintf(bench->prefix, sizeof(bench->prefix), "/test/%016llx/",
             (unsigned long long)random);
    bench->now = hf_time_add(bench->now, hf_duration_ms(1000000));
    return bench;
}

static void drop(struct bench *bench)
{
    free(bench);
}

static struct hf_time now(struct bench *bench)
{
    return bench->now;
}

static bool is_busy(const struct handle *handle)
{
    const struct hf_etcd *etcd = handle->etcd;

    return !etcd->is_ready || etcd->calls || etcd->waiting.first;
}

/*
 * Revoke the heartbeat leases of closed handles. A heartbeat is an etcd lease
 * that a handle renews to show that it is alive. That lease expires by etcd's
 * real clock, which is much slower than the simulated clock. Without the
 * revocation, the other handles would still consider a closed handle alive.
 */
static void end_heartbeats(struct handle *by)
{
    struct bench *bench = by->bench;

    while (bench->closed_count && by->etcd->is_ready) {
        uint64_t name = bench->closed[--bench->closed_count];

        hf_etcd_revoke_send(
            by->etcd, (hf_lease_id)hf_etcd_heartbeat_id(name) << 16, NULL);
    }
}

/* Run all handles until etcd has answered all their calls. */
static void pump(struct bench *bench)
{
    for (size_t i = 0; i < HANDLES_MAX; i++) {
        struct handle *handle = bench->handles[i];
        int rounds = 0;

        if (!handle)
            continue;
        collect(handle, bench->now);
        end_heartbeats(handle);
        while (is_busy(handle) && rounds++ < PUMP_MAX) {
            struct pollfd ready = {.fd = fd(&handle->store), .events = POLLIN};

            (void)poll(&ready, 1, 1);
            collect(handle, bench->now);
        }
    }
}

static void pass(struct bench *bench, struct hf_duration duration)
{
    const int64_t step = hf_duration_ms(STEP_MS).ns;

    pump(bench);
    while (duration.ns > 0) {
        bench->now = hf_time_add(
            bench->now,
            (struct hf_duration){duration.ns < step ? duration.ns : step});
        duration.ns -= step;
        pump(bench);
    }
}

static void die(struct bench *bench, victim_fn *script, void *shared,
                size_t bytes);

/*
 * The store keeps a record of each lease in etcd, and may notice an expiry only
 * at its next periodic read of those records. `removal_max` covers the wait for
 * that read, and two more round trips.
 */
static const struct adapter etcd = {.name = "etcd",
                                    .removal_max = {2500 * INT64_C(1000000)},
                                    .renewals_write = true,
                                    .make = make,
                                    .drop = drop,
                                    .open = open_handle,
                                    .now = now,
                                    .pass = pass,
                                    .die = die};

/*
 * Simulate the death of an arbiter by closing its handle. Its records stay in
 * etcd, and the other handles continue to work.
 */
static void die(struct bench *bench, victim_fn *script, void *shared,
                size_t bytes)
{
    struct hf_store *store = open_handle(bench);

    (void)bytes;
    script(&etcd, bench, store, shared);
    store->ops->close(store);
}

int main(void)
{
    if (!getenv("HF_ETCD")) {
        fprintf(stderr, "conform_etcd: HF_ETCD has no endpoints\n");
        return 1;
    }
    (void)signal(SIGPIPE, SIG_IGN);
    return kit_main(&etcd);
}
