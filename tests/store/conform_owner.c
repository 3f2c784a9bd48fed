/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the conformance tests on the store that an arbiter keeps in a file of
 * its own. That store allows only one handle, in one process. So each handle of
 * a test is a client that forwards its requests to the one real handle, as the
 * sessions of an arbiter do.
 */
#include <stdio.h>
#include <stdlib.h>

#include "store/sqlite/sqlite.h"
#include "tests/lib/folder.h"
#include "tests/lib/sys_fake.h"
#include "tests/store/kit.h"

struct client {
    struct hf_store store;
    struct bench *bench;
    struct hf_store_request *ready; /* The answered requests, oldest first. */
    struct client *behind;
};

enum { ASKED_MAX = 64 };

struct bench {
    struct sys_fake fake;
    char *folder;
    struct hf_store *owner;
    struct client *clients;
    /* Maps each outstanding request to the client that has submitted it. */
    struct asked {
        struct hf_store_request *request;
        struct client *client;
    } asked[ASKED_MAX];
};

/*
 * Counts the stores that make() has created, to give each one a different
 * random seed.
 */
static uint64_t benches;

static struct bench *make(void)
{
    struct bench *bench = calloc(1, sizeof(*bench));
    struct hf_owner_options options = {0};
    struct hf_error error;
    char path[256];

    assert_non_null(bench);
    sys_fake_init(&bench->fake);
    bench->fake.seed += ++benches;
    bench->folder = folder_new();
    snprintf(path, sizeof(path), "%s/arbiter.db", bench->folder);
    options.path = path;
    if (hf_owner_open(&bench->fake.sys, &options, &bench->owner, &error))
        fail_msg("%s", error.text);
    return bench;
}

static void drop(struct bench *bench)
{
    bench->owner->ops->close(bench->owner);
    folder_free(bench->folder);
    free(bench);
}

static struct asked *find_asked(struct bench *bench,
                                const struct hf_store_request *request)
{
    for (size_t i = 0; i < ASKED_MAX; i++) {
        if (bench->asked[i].request == request)
            return &bench->asked[i];
    }
    abort(); /* The table is full, or the request is unknown. */
}

/*
 * Hand each answer of the real store to its client, as an arbiter's loop does.
 */
static void turn(struct bench *bench)
{
    struct hf_store_request *request;

    while ((request = hf_store_next(bench->owner, bench->fake.steady))) {
        struct asked *asked = find_asked(bench, request);
        struct hf_store_request **end = &asked->client->ready;

        while (*end)
            end = &(*end)->link;
        *end = request;
        request->link = NULL;
        asked->request = NULL;
    }
}

/* ---- a client ---- */

static void submit(struct hf_store *store, struct hf_store_request *request,
                   struct hf_time now)
{
    struct client *client = (struct client *)store;
    struct asked *asked = find_asked(client->bench, NULL);

    *asked = (struct asked){request, client};
    hf_store_submit(client->bench->owner, request, now);
}

static void cancel(struct hf_store *store, struct hf_store_request *request)
{
    struct client *client = (struct client *)store;
    struct hf_store_request **link = &client->ready;

    while (*link && *link != request)
        link = &(*link)->link;
    if (*link)
        *link = request->link;
    for (size_t i = 0; i < ASKED_MAX; i++) {
        if (client->bench->asked[i].request == request)
            client->bench->asked[i].request = NULL;
    }
    client->bench->owner->ops->cancel(client->bench->owner, request);
}

static struct hf_store_request *next(struct hf_store *store, struct hf_time now)
{
    struct client *client = (struct client *)store;
    struct hf_store_request *request;

    (void)now;
    turn(client->bench);
    request = client->ready;
    if (request) {
        client->ready = request->link;
        request->link = NULL;
    }
    return request;
}

static int no_fd(struct hf_store *store)
{
    (void)store;
    return -1;
}

static struct hf_time wake_at(struct hf_store *store)
{
    struct client *client = (struct client *)store;

    if (client->ready)
        return (struct hf_time){INT64_MIN};
    return client->bench->owner->ops->wake_at(client->bench->owner);
}

static void close_client(struct hf_store *store)
{
    struct client *client = (struct client *)store;
    struct bench *bench = client->bench;

    for (size_t i = 0; i < ASKED_MAX; i++) {
        if (bench->asked[i].request && bench->asked[i].client == client)
            cancel(store, bench->asked[i].request);
    }
    free(client);
}

static struct hf_store *open_client(struct bench *bench)
{
    static const struct hf_store_ops ops = {.submit = submit,
                                            .cancel = cancel,
                                            .next = next,
                                            .fd = no_fd,
                                            .wake_at = wake_at,
                                            .close = close_client};
    struct client *client = calloc(1, sizeof(*client));

    assert_non_null(client);
    client->store.ops = &ops;
    client->store.traits = bench->owner->traits;
    client->bench = bench;
    return &client->store;
}

/* ---- the adapter ---- */

static struct hf_time now(struct bench *bench)
{
    return bench->fake.steady;
}

static struct hf_wall wall(struct bench *bench)
{
    return bench->fake.wall;
}

/*
 * Advance the clock in small steps, and call turn() after each step. After a
 * large jump the store would conclude that its process had been suspended.
 */
static void pass(struct bench *bench, struct hf_duration duration)
{
    const int64_t step = 200 * INT64_C(1000000);

    turn(bench);
    while (duration.ns > 0) {
        sys_fake_pass(
            &bench->fake,
            (struct hf_duration){duration.ns < step ? duration.ns : step});
        duration.ns -= step;
        turn(bench);
    }
}

static void die(struct bench *bench, victim_fn *script, void *shared,
                size_t bytes);

static const struct adapter owner = {.name = "an arbiter's own store",
                                     .removal_max = {250 * INT64_C(1000000)},
                                     .compacts = true,
                                     .make = make,
                                     .drop = drop,
                                     .open = open_client,
                                     .now = now,
                                     .wall = wall,
                                     .pass = pass,
                                     .die = die};

/* Simulate the death of a client, which simply sends no more requests. */
static void die(struct bench *bench, victim_fn *script, void *shared,
                size_t bytes)
{
    struct hf_store *store = open_client(bench);

    (void)bytes;
    script(&owner, bench, store, shared);
    store->ops->close(store);
}

int main(void)
{
    return kit_main(&owner);
}
