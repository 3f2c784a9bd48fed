/* SPDX-License-Identifier: Apache-2.0 */
#include <stdlib.h>
#include <string.h>

#include "arbiter/arbiter.h"

#define EVERY hf_span_ms(2000)
/* A store that has not answered for this long is away. */
#define PATIENCE hf_span_ms(5000)

static void ask(struct arbiter *arbiter, struct arbiter_shard *shard,
                enum hf_request_kind kind)
{
    struct arbiter_probe *probe = &shard->probe;

    memset(&probe->request, 0, sizeof(probe->request));
    probe->request.kind = kind;
    probe->request.caller.identity = "arbiter";
    if (kind == HF_REQUEST_LIST)
        probe->request.in.list.limit = 1; /* only the counts matter */
    if (kind == HF_REQUEST_EPOCH_SHOW)
        probe->request.in.epoch_show.skip_leases = true;
    probe->request.caller.sees_all = true;
    probe->is_asked = true;
    probe->asked_at = arbiter->now;
    hf_service_submit(shard->service, &probe->request, arbiter->now,
                      arbiter->wall);
}

void arbiter_probe_tick(struct arbiter *arbiter, struct arbiter_shard *shard)
{
    struct arbiter_probe *probe = &shard->probe;

    if (!probe->is_asked && hf_time_reached(probe->next_at, arbiter->now)) {
        probe->next_at = hf_time_add(arbiter->now, EVERY);
        ask(arbiter, shard,
            arbiter->has_cluster ? HF_REQUEST_MAP_SHOW : HF_REQUEST_EPOCH_SHOW);
    }
}

/* Each change is worth one line in the log. */
static void note(struct arbiter_shard *shard, const struct hf_error *trouble,
                 bool is_sealed)
{
    struct arbiter_probe *probe = &shard->probe;

    if (trouble->code && !probe->trouble.code)
        arbiter_log(ARBITER_ERROR, "%sstore: %s", shard->label, trouble->text);
    else if (!trouble->code && probe->trouble.code)
        arbiter_log(ARBITER_NOTICE, "%sstore: it works again", shard->label);
    if (is_sealed && !probe->is_sealed)
        arbiter_log(ARBITER_ERROR,
                    "%sthe store is sealed; see \"lockctl epoch show\"",
                    shard->label);
    probe->trouble = *trouble;
    probe->is_sealed = is_sealed;
}

static void note_map(struct arbiter_shard *shard,
                     const struct hf_map_record *record)
{
    struct arbiter_probe *probe = &shard->probe;
    struct hf_error mismatch = {.code = HF_ERR_OK};

    if (hf_map_check(&shard->config, record, &mismatch) &&
        !probe->mismatch.code)
        arbiter_log(ARBITER_ERROR, "%sno new locks: %s", shard->label,
                    mismatch.text);
    else if (!mismatch.code && probe->mismatch.code)
        arbiter_log(ARBITER_NOTICE, "%sthe shard maps agree", shard->label);
    probe->mismatch = mismatch;
    probe->map = record->map;
    probe->has_map = record->version != 0;
    probe->is_settled = !mismatch.code && hf_map_is_empty(&record->next);
}

bool arbiter_probe_answered(struct arbiter *arbiter,
                            struct arbiter_shard *shard,
                            const struct hf_request *request)
{
    struct arbiter_probe *probe = &shard->probe;
    struct hf_error trouble = {.code = HF_ERR_OK};

    if (request != &probe->request)
        return false;
    if (request->kind == HF_REQUEST_MAP_SHOW && request->out.maps.count) {
        note_map(shard, &request->out.maps.items->record);
        hf_request_clear(&probe->request);
        ask(arbiter, shard, HF_REQUEST_EPOCH_SHOW);
        return true;
    }
    /* After an error the old list stays, and so its jobs become overdue. */
    if (request->kind == HF_REQUEST_EXPECT_LIST) {
        if (request->answer == HF_ANSWER_DONE) {
            free(probe->expected.items);
            probe->expected = request->out.expected;
            probe->request.out.expected.items = NULL;
        }
        hf_request_clear(&probe->request);
        probe->is_asked = false;
        return true;
    }
    if (request->kind == HF_REQUEST_FREEZE_LIST &&
        request->answer == HF_ANSWER_DONE) {
        probe->freezes = request->out.freezes.count;
        hf_request_clear(&probe->request);
        /* To count takes the store a millisecond for 10,000 keys. */
        probe->is_asked = false;
        if (probe->uncounted++ >= (probe->held + probe->waiting) / 10000) {
            probe->uncounted = 0;
            ask(arbiter, shard, HF_REQUEST_LIST);
        }
        return true;
    }
    probe->is_asked = false;
    probe->has_answer = true;
    if (request->answer != HF_ANSWER_DONE)
        trouble = request->error;
    if (trouble.code || request->kind == HF_REQUEST_LIST) {
        note(shard, &trouble, !trouble.code && probe->is_sealed);
        probe->held = request->out.records.held;
        probe->waiting = request->out.records.waiting;
        hf_request_clear(&probe->request);
        if (!trouble.code && probe->unlisted++ >= probe->expected.count / 100) {
            probe->unlisted = 0;
            ask(arbiter, shard, HF_REQUEST_EXPECT_LIST);
        }
        return true;
    }
    probe->checks = request->out.epoch.checks;
    probe->epoch = request->out.epoch.epoch;
    note(shard, &trouble, request->out.epoch.sealed);
    hf_request_clear(&probe->request);
    ask(arbiter, shard, HF_REQUEST_FREEZE_LIST);
    return true;
}

static bool is_ready(const struct arbiter *arbiter,
                     const struct arbiter_shard *shard, bool for_grants,
                     struct hf_error *why)
{
    const struct arbiter_probe *probe = &shard->probe;
    const struct hf_store_status *status =
        hf_service_store(shard->service)->traits.status;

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
                           "sealed: the store has no epoch record; "
                           "if it is new, run lockctl cluster init");
    else if (probe->is_sealed)
        (void)hf_error_set(why, HF_ERR_SEALED,
                           "the store is sealed until its epoch is advanced");
    else if (for_grants && probe->mismatch.code)
        *why = probe->mismatch;
    else if (for_grants && status && status->no_grants[0])
        (void)hf_error_set(why, HF_ERR_UNAVAILABLE, "%s", status->no_grants);
    else
        return true;
    return false;
}

bool arbiter_is_ready(const struct arbiter *arbiter, struct hf_error *why)
{
    for (size_t i = 0; i < arbiter->shard_count; i++) {
        const struct arbiter_shard *shard = &arbiter->shards[i];

        if (is_ready(arbiter, shard, true, why))
            continue;
        if (shard->config.name[0])
            (void)hf_error_wrap(why, "cluster %s", shard->config.name);
        return false;
    }
    return !arbiter_policy_need(arbiter, why) &&
           !admission_check_load(arbiter, arbiter->work_count + 1, why);
}

/* A cluster that is away is so for all arbiters, most likely, and the jobs of
 * the others need one. */
bool arbiter_can_renew(const struct arbiter *arbiter, struct hf_error *why)
{
    for (size_t i = 0; i < arbiter->shard_count; i++) {
        if (is_ready(arbiter, &arbiter->shards[i], false, why))
            return true;
    }
    return false;
}
