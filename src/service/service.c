/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Passes requests and answers between the core, which has the locking logic,
 * and a store; see service/service.h.
 */
#include "service/service.h"

#include <stdlib.h>

struct hf_service {
    struct hf_core *core;
    struct hf_store *store;
    /* The request from hf_service_submit_direct, which bypasses the core, while
     * it is outstanding; otherwise NULL. */
    const struct hf_store_request *aside;
    /* when the core's next timer is due */
    struct hf_time wake_at;
    struct hf_request_queue answered;
};

struct hf_service *hf_service_new(struct hf_store *store,
                                  const struct hf_core_classes *classes,
                                  const struct hf_core_options *options)
{
    struct hf_service *service = calloc(1, sizeof(*service));

    if (!service)
        return NULL;
    service->core = hf_core_new(options, classes);
    if (!service->core) {
        free(service);
        return NULL;
    }
    service->store = store;
    service->wake_at = HF_TIME_NEVER;
    return service;
}

static void step(struct hf_service *service, const struct hf_input *input)
{
    const struct hf_store_ops *ops = service->store->ops;
    struct hf_request *request = input->request;
    struct hf_output output;

    if (hf_core_step(service->core, input, &output) && request) {
        (void)hf_error_set(&request->error, HF_ERR_NOMEM,
                           "out of memory for another request");
        request->answer = HF_ANSWER_FAILED;
        hf_request_push(&service->answered, request);
    }
    service->wake_at = output.wake_at;
    for (size_t i = 0; i < output.cancel_count; i++)
        ops->cancel(service->store, output.cancels[i]);
    for (size_t i = 0; i < output.send_count; i++)
        ops->submit(service->store, output.sends[i], input->now);
    for (size_t i = 0; i < output.reply_count; i++)
        hf_request_push(&service->answered, output.replies[i]);
}

/* Handle store answers and timers until there are none left. */
static void pump(struct hf_service *service, struct hf_time now,
                 struct hf_wall wall)
{
    struct hf_input input = {.now = now, .wall = wall};

    for (;;) {
        input.answer = service->store->ops->next(service->store, now);
        if (input.answer && input.answer == service->aside) {
            service->aside = NULL;
            continue;
        }
        if (input.answer)
            input.kind = HF_INPUT_ANSWER;
        else if (hf_time_reached(service->wake_at, now))
            input.kind = HF_INPUT_TIMER;
        else
            return;
        step(service, &input);
    }
}

void hf_service_submit(struct hf_service *service, struct hf_request *request,
                       struct hf_time now, struct hf_wall wall)
{
    struct hf_input input = {
        .kind = HF_INPUT_REQUEST, .now = now, .wall = wall, .request = request};

    step(service, &input);
}

void hf_service_cancel(struct hf_service *service, struct hf_request *request,
                       struct hf_time now, struct hf_wall wall)
{
    struct hf_input input = {
        .kind = HF_INPUT_GONE, .now = now, .wall = wall, .request = request};

    if (!hf_request_remove(&service->answered, request))
        step(service, &input);
}

struct hf_request *hf_service_next(struct hf_service *service,
                                   struct hf_time now, struct hf_wall wall)
{
    /* Process all available answers of the store before returning the first
     * answered request. The new store requests that these answers cause are
     * then submitted together, and can be batched. */
    if (!service->answered.first)
        pump(service, now, wall);
    return hf_request_remove(&service->answered, service->answered.first);
}

const char *hf_service_trace(struct hf_service *service)
{
    return hf_core_trace(service->core);
}

const struct hf_core *hf_service_core(const struct hf_service *service)
{
    return service->core;
}

struct hf_policy_barrier hf_service_barrier(const struct hf_service *service)
{
    return hf_core_barrier(service->core);
}

bool hf_service_has_session(const struct hf_service *service,
                            const struct hf_request *request)
{
    return hf_core_has_session(service->core, request);
}

void hf_service_submit_direct(struct hf_service *service,
                              struct hf_store_request *request,
                              struct hf_time now)
{
    hf_assert(!service->aside);
    service->aside = request;
    hf_store_submit(service->store, request, now);
}

bool hf_service_has_direct(const struct hf_service *service)
{
    return service->aside != NULL;
}

int hf_service_fd(const struct hf_service *service)
{
    return service->store->ops->fd(service->store);
}

struct hf_time hf_service_wake_at(const struct hf_service *service)
{
    if (service->answered.first)
        return (struct hf_time){INT64_MIN};
    return hf_time_min(service->wake_at,
                       service->store->ops->wake_at(service->store));
}

struct hf_store *hf_service_store(struct hf_service *service)
{
    return service->store;
}

void hf_service_close(struct hf_service *service)
{
    if (!service)
        return;
    service->store->ops->close(service->store);
    hf_core_free(service->core);
    free(service);
}

void hf_service_end(struct hf_service *service)
{
    if (service->store->ops->end)
        service->store->ops->end(service->store);
    else
        hf_service_close(service);
}
