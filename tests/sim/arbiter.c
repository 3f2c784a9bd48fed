/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/arbiter.h"

#include <stdlib.h>

#include "store/batch/batch.h"
#include "tests/sim/door.h"

/* A client has at most one request of each kind outstanding. */
enum { CALLS_MAX = SIM_CLIENTS_MAX * HF_REQUEST_COUNT };

struct call {
    const struct sim_transport *client; /* NULL: this place is free */
    struct hf_request *request;
    struct hf_time sent_at; /* on the client's clock */
    bool answered;
};

struct sim_arbiter {
    struct hf_service *service;
    struct call calls[CALLS_MAX];
};

static struct hf_time clock_now(const struct sim_run *run)
{
    return hf_sim_clock_read(run->plan.clocks[SIM_CLIENTS_MAX], run->now);
}

void sim_arbiter_init(struct sim_run *run)
{
    struct hf_store *store;

    if (!run->plan.has_arbiter)
        return;
    run->arbiter = calloc(1, sizeof(*run->arbiter));
    store = hf_sim_open(run->world);
    hf_assert(run->arbiter && store);
    hf_sim_set_clock(store, run->plan.clocks[SIM_CLIENTS_MAX]);
    store = sim_door_new(run, store, "arbiter", SIM_DOOR_OPEN);
    if (run->plan.has_groups)
        store = hf_batch_wrap(store);
    hf_assert(store);
    run->arbiter->service = hf_service_new(store, &run->classes, &run->core);
    hf_assert(run->arbiter->service);
}

void sim_arbiter_clear(struct sim_run *run)
{
    if (!run->arbiter)
        return;
    hf_service_close(run->arbiter->service);
    free(run->arbiter);
    run->arbiter = NULL;
}

struct hf_time sim_arbiter_wake_at(const struct sim_run *run)
{
    if (!run->arbiter)
        return HF_TIME_NEVER;
    return hf_sim_clock_when(run->plan.clocks[SIM_CLIENTS_MAX],
                             hf_service_wake_at(run->arbiter->service));
}

static struct call *call_of(struct sim_arbiter *arbiter,
                            const struct hf_request *request)
{
    for (size_t i = 0; i < CALLS_MAX; i++) {
        if (arbiter->calls[i].request == request)
            return &arbiter->calls[i];
    }
    return NULL;
}

void sim_arbiter_turn(struct sim_run *run)
{
    struct hf_request *request;

    if (!run->arbiter)
        return;
    while ((request = hf_service_next(run->arbiter->service, clock_now(run),
                                      sim_wall(run)))) {
        struct call *call = call_of(run->arbiter, request);

        hf_assert(call);
        call->answered = true;
        /* No clock crosses a host: the deadline counts from the call. */
        request->sent_at = call->sent_at;
    }
    sim_say_trace(run, run->arbiter->service);
    sim_oracle_drain(run);
}

void sim_arbiter_submit(struct sim_transport *client,
                        struct hf_request *request, struct hf_time now)
{
    struct sim_run *run = client->run;
    struct call *call = call_of(run->arbiter, NULL);

    hf_assert(call);
    *call = (struct call){client, request, now, false};
    hf_service_submit(run->arbiter->service, request, clock_now(run),
                      sim_wall(run));
}

void sim_arbiter_cancel(const struct sim_transport *client,
                        struct hf_request *request)
{
    struct sim_run *run = client->run;
    struct call *call = call_of(run->arbiter, request);

    if (!call)
        return;
    if (!call->answered)
        hf_service_cancel(run->arbiter->service, request, clock_now(run),
                          sim_wall(run));
    *call = (struct call){.client = NULL};
}

static struct call *answered(const struct sim_transport *client)
{
    struct sim_arbiter *arbiter = client->run->arbiter;

    for (size_t i = 0; i < CALLS_MAX; i++) {
        if (arbiter->calls[i].client == client && arbiter->calls[i].answered)
            return &arbiter->calls[i];
    }
    return NULL;
}

struct hf_request *sim_arbiter_next(const struct sim_transport *client)
{
    struct hf_request *request;
    struct call *call;

    sim_arbiter_turn(client->run);
    call = answered(client);
    if (!call)
        return NULL;
    request = call->request;
    *call = (struct call){.client = NULL};
    return request;
}

bool sim_arbiter_has_answer(const struct sim_transport *client)
{
    return answered(client) != NULL;
}

void sim_arbiter_hang_up(const struct sim_transport *client)
{
    struct sim_arbiter *arbiter = client->run->arbiter;

    for (size_t i = 0; i < CALLS_MAX; i++) {
        if (arbiter->calls[i].client == client)
            sim_arbiter_cancel(client, arbiter->calls[i].request);
    }
}
