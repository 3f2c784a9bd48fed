/* SPDX-License-Identifier: Apache-2.0 */
#include "cmd/arbiter/probe.h"

#include <string.h>

#include "cmd/arbiter/arbiter.h"

#define EVERY hf_span_ms(2000)
/* A store that has not answered for this long is away. */
#define PATIENCE hf_span_ms(5000)

static void ask(struct arbiter *arbiter, enum hf_request_kind kind)
{
    struct arbiter_probe *probe = &arbiter->probe;

    memset(&probe->request, 0, sizeof(probe->request));
    probe->request.kind = kind;
    probe->request.identity = "arbiter";
    probe->request.state_fd = -1;
    probe->request.limit = 1; /* only the counts matter */
    probe->is_asked = true;
    probe->asked_at = arbiter->now;
    hf_service_submit(arbiter->service, &probe->request, arbiter->now,
                      arbiter->wall);
}

struct hf_time arbiter_probe_tick(struct arbiter *arbiter)
{
    struct arbiter_probe *probe = &arbiter->probe;

    if (!probe->is_asked && hf_time_reached(probe->next_at, arbiter->now)) {
        probe->next_at = hf_time_add(arbiter->now, EVERY);
        ask(arbiter, HF_REQUEST_EPOCH_SHOW);
    }
    return probe->is_asked ? HF_TIME_NEVER : probe->next_at;
}

/* Each change is worth one line in the log. */
static void note(struct arbiter_probe *probe, const struct hf_error *trouble,
                 bool is_sealed)
{
    if (trouble->code && !probe->trouble.code)
        arbiter_log(ARBITER_ERROR, "store: %s", trouble->text);
    else if (!trouble->code && probe->trouble.code)
        arbiter_log(ARBITER_NOTICE, "store: it works again");
    if (is_sealed && !probe->is_sealed)
        arbiter_log(ARBITER_ERROR,
                    "the store is sealed; see \"lockctl epoch show\"");
    probe->trouble = *trouble;
    probe->is_sealed = is_sealed;
}

bool arbiter_probe_answered(struct arbiter *arbiter,
                            const struct hf_request *request)
{
    struct arbiter_probe *probe = &arbiter->probe;
    struct hf_error trouble = {.code = HF_ERR_OK};

    if (request != &probe->request)
        return false;
    probe->is_asked = false;
    probe->has_answer = true;
    if (request->answer != HF_ANSWER_DONE)
        trouble = request->error;
    if (trouble.code || request->kind == HF_REQUEST_LIST) {
        note(probe, &trouble, !trouble.code && probe->is_sealed);
        probe->held = request->held;
        probe->waiting = request->waiting;
        hf_request_clear(&probe->request);
        return true;
    }
    probe->checks = request->epoch.checks;
    probe->epoch = request->epoch.epoch;
    note(probe, &trouble, request->epoch.sealed);
    hf_request_clear(&probe->request);
    ask(arbiter, HF_REQUEST_LIST);
    return true;
}

bool arbiter_is_ready(const struct arbiter *arbiter, struct hf_error *why)
{
    const struct arbiter_probe *probe = &arbiter->probe;

    if (arbiter->is_draining)
        (void)hf_error_set(why, HF_ERR_UNAVAILABLE, "the arbiter is stopping");
    else if (probe->is_asked &&
             hf_time_reached(hf_time_add(probe->asked_at, PATIENCE),
                             arbiter->now))
        (void)hf_error_set(why, HF_ERR_UNAVAILABLE,
                           "the store does not answer");
    else if (!probe->has_answer)
        (void)hf_error_set(why, HF_ERR_UNAVAILABLE,
                           "the store has not answered yet");
    else if (probe->trouble.code)
        *why = probe->trouble;
    else if (probe->is_sealed && probe->checks.failed[0])
        (void)hf_error_set(why, HF_ERR_SEALED, "sealed: failed check %s",
                           probe->checks.failed);
    else if (probe->is_sealed && !probe->epoch)
        (void)hf_error_set(why, HF_ERR_SEALED,
                           "sealed: the store has no epoch record");
    else if (probe->is_sealed)
        (void)hf_error_set(why, HF_ERR_SEALED,
                           "the store is sealed until its epoch is advanced");
    else
        return true;
    return false;
}
