/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The health probe of a shard; see probe.h. Every two seconds the probe sends a
 * series of requests, called a round. Each answer triggers the next request of
 * the round: MAP_SHOW (only on etcd), EPOCH_SHOW, FREEZE_LIST and LIST. If the
 * store has many locks, some rounds end before LIST.
 */
#include "arbiter/shard/probe.h"

#include <stdlib.h>
#include <string.h>

#define ROUND_EVERY hf_duration_ms(2000)
/* A store that has not answered for this long counts as unreachable. */
#define UNREACHABLE_AFTER hf_duration_ms(5000)
/* A store that needs this long for one answer counts as slow. A grant needs up
 * to four answers from the store. */
#define SLOW_ANSWER hf_duration_ms(2500)

struct probe {
    const struct arbiter_context *context;
    struct hf_service *service;
    const struct hf_map_config *config;
    const char *label;

    struct hf_request request;
    bool is_submitted; /* `request` has been submitted and not yet answered */
    struct hf_time submitted_at;
    bool was_slow; /* the last answer took SLOW_ANSWER or longer */
    struct hf_time next_at;
    uint64_t uncounted; /* rounds since holds and waiters were counted */
    struct probe_report report;
};

struct probe *probe_new(const struct arbiter_context *context,
                        struct hf_service *service,
                        const struct hf_map_config *config, const char *label)
{
    struct probe *probe = calloc(1, sizeof(*probe));

    if (!probe)
        return NULL;
    probe->context = context;
    probe->service = service;
    probe->config = config;
    probe->label = label;
    return probe;
}

void probe_free(struct probe *probe)
{
    if (!probe)
        return;
    hf_request_clear(&probe->request);
    free(probe);
}

const struct probe_report *probe_report(const struct probe *probe)
{
    return &probe->report;
}

struct hf_time probe_wake_at(const struct probe *probe)
{
    return probe->is_submitted ? HF_TIME_NEVER : probe->next_at;
}

void probe_refresh(struct probe *probe)
{
    probe->next_at = probe->context->now;
}

static void submit_request(struct probe *probe, enum hf_request_kind kind)
{
    memset(&probe->request, 0, sizeof(probe->request));
    probe->request.kind = kind;
    probe->request.caller.identity = "arbiter";
    if (kind == HF_REQUEST_LIST)
        probe->request.in.list.limit = 1; /* we need only the totals */
    if (kind == HF_REQUEST_EPOCH_SHOW)
        probe->request.in.epoch_show.skip_leases = true;
    probe->request.caller.sees_all = true;
    probe->is_submitted = true;
    probe->submitted_at = probe->context->now;
    hf_service_submit(probe->service, &probe->request, probe->context->now,
                      probe->context->wall);
}

void probe_tick(struct probe *probe)
{
    if (!probe->is_submitted &&
        hf_time_reached(probe->next_at, probe->context->now)) {
        probe->next_at = hf_time_add(probe->context->now, ROUND_EVERY);
        submit_request(probe, probe->context->is_on_etcd
                                  ? HF_REQUEST_MAP_SHOW
                                  : HF_REQUEST_EPOCH_SHOW);
    }
}

/* Record the state of the store, and log a line if the state has changed. */
static void record_health(struct probe *probe, const struct hf_error *trouble,
                          bool is_sealed)
{
    if (trouble->code && !probe->report.trouble.code)
        context_log(probe->context, ARBITER_ERROR, "%sstore: %s", probe->label,
                    trouble->text);
    else if (!trouble->code && probe->report.trouble.code)
        context_log(probe->context, ARBITER_NOTICE, "%sstore: it works again",
                    probe->label);
    if (is_sealed && !probe->report.is_sealed)
        context_log(probe->context, ARBITER_ERROR,
                    "%sthe store is sealed; see \"lockctl epoch show\"",
                    probe->label);
    probe->report.trouble = *trouble;
    probe->report.is_sealed = is_sealed;
}

static void record_map(struct probe *probe, const struct hf_map_record *record)
{
    struct hf_error mismatch = {.code = HF_ERR_OK};

    if (hf_map_check(probe->config, record, &mismatch) &&
        !probe->report.mismatch.code)
        context_log(probe->context, ARBITER_ERROR, "%sno new locks: %s",
                    probe->label, mismatch.text);
    else if (!mismatch.code && probe->report.mismatch.code)
        context_log(probe->context, ARBITER_NOTICE, "%sthe shard maps agree",
                    probe->label);
    if (!probe->report.is_moving)
        probe->report.moving_since = probe->context->now;
    probe->report.is_moving = !hf_map_is_empty(&record->next);
    probe->report.mismatch = mismatch;
    probe->report.map = record->map;
    probe->report.has_map = record->version != 0;
    probe->report.is_settled = !mismatch.code && hf_map_is_empty(&record->next);
}

/* Has the current request been waiting for its answer for at least `duration`?
 */
static bool is_unanswered_for(const struct probe *probe,
                              struct hf_duration duration)
{
    return probe->is_submitted &&
           hf_time_reached(hf_time_add(probe->submitted_at, duration),
                           probe->context->now);
}

bool probe_handle_answer(struct probe *probe, const struct hf_request *request)
{
    struct hf_error trouble = {.code = HF_ERR_OK};

    if (request != &probe->request)
        return false;
    probe->was_slow = is_unanswered_for(probe, SLOW_ANSWER);
    if (request->kind == HF_REQUEST_MAP_SHOW && request->out.maps.count) {
        record_map(probe, &request->out.maps.items->record);
        hf_request_clear(&probe->request);
        submit_request(probe, HF_REQUEST_EPOCH_SHOW);
        return true;
    }
    if (request->kind == HF_REQUEST_FREEZE_LIST &&
        request->answer == HF_ANSWER_DONE) {
        probe->report.freezes = request->out.freezes.count;
        hf_request_clear(&probe->request);
        /* The LIST request counts the holds and waiters, which takes the store
         * 1 ms for every 10,000 keys. So count less often in a large store: if
         * the last count found N times 10,000 holds and waiters, the next N
         * rounds leave out LIST. */
        probe->is_submitted = false;
        if (probe->uncounted++ >=
            (probe->report.held + probe->report.waiting) / 10000) {
            probe->uncounted = 0;
            submit_request(probe, HF_REQUEST_LIST);
        }
        return true;
    }
    probe->is_submitted = false;
    probe->report.has_answer = true;
    if (request->answer != HF_ANSWER_DONE)
        trouble = request->error;
    if (trouble.code || request->kind == HF_REQUEST_LIST) {
        record_health(probe, &trouble,
                      !trouble.code && probe->report.is_sealed);
        probe->report.held = request->out.records.held;
        probe->report.waiting = request->out.records.waiting;
        hf_request_clear(&probe->request);
        return true;
    }
    probe->report.checks = request->out.epoch.checks;
    probe->report.epoch = request->out.epoch.epoch;
    memcpy(probe->report.store_id, request->out.epoch.store_id,
           sizeof(probe->report.store_id));
    record_health(probe, &trouble, request->out.epoch.sealed);
    hf_request_clear(&probe->request);
    submit_request(probe, HF_REQUEST_FREEZE_LIST);
    return true;
}

bool probe_is_slow(const struct probe *probe)
{
    return probe->was_slow || is_unanswered_for(probe, SLOW_ANSWER);
}

bool probe_is_unanswered(const struct probe *probe)
{
    return is_unanswered_for(probe, UNREACHABLE_AFTER) ||
           probe->report.trouble.code == HF_ERR_UNAVAILABLE;
}

bool probe_lacks_majority(const struct probe *probe)
{
    enum hf_err last = probe->report.trouble.code;

    /* Any other error comes from an etcd that answers but must not be used. */
    return probe->context->is_on_etcd && probe_is_unanswered(probe) &&
           (!last || last == HF_ERR_UNAVAILABLE);
}

enum hf_err probe_check(const struct probe *probe, bool for_grants,
                        struct hf_error *why)
{
    const struct hf_store_status *status =
        hf_service_store(probe->service)->traits.status;

    if (probe->context->is_draining)
        (void)hf_error_set(why, HF_ERR_UNAVAILABLE, "the arbiter is stopping");
    else if (probe_lacks_majority(probe))
        (void)hf_error_set(why, HF_ERR_UNAVAILABLE, PROBE_NO_MAJORITY " (%s)",
                           probe->report.trouble.code
                               ? probe->report.trouble.text
                               : "no answer in time");
    else if (is_unanswered_for(probe, UNREACHABLE_AFTER))
        (void)hf_error_set(why, HF_ERR_UNAVAILABLE,
                           "the store does not answer");
    else if (!probe->report.has_answer)
        (void)hf_error_set(why, HF_ERR_UNAVAILABLE,
                           "the store has not answered yet");
    else if (probe->report.trouble.code)
        *why = probe->report.trouble;
    else if (probe->report.is_sealed && probe->report.checks.failed[0])
        (void)hf_error_set(why, HF_ERR_SEALED, "sealed: failed check %s",
                           probe->report.checks.failed);
    else if (probe->report.is_sealed && !probe->report.epoch)
        (void)hf_error_set(
            why, HF_ERR_SEALED,
            "sealed: the store has no epoch record; " HF_EMPTY_CLUSTER_ADVICE
            "NAME");
    else if (probe->report.is_sealed)
        (void)hf_error_set(why, HF_ERR_SEALED,
                           "the store is sealed until its epoch is advanced");
    else if (for_grants && probe->report.mismatch.code)
        *why = probe->report.mismatch;
    else if (for_grants && status && status->no_grants[0])
        (void)hf_error_set(why, HF_ERR_UNAVAILABLE, "%s", status->no_grants);
    else
        return HF_ERR_OK;
    return why->code;
}
