/* SPDX-License-Identifier: Apache-2.0 */
/* Creates and runs the shards of an arbiter; see shard.h. */
#include "arbiter/shard/shard.h"

#include <stdio.h>
#include <string.h>

/* The maximum number of requests in progress in one lock service. This limit is
 * above the highest allowed value of --operations, so that there is always room
 * for renewals and releases. */
enum { OPS_MAX = 1000000 };
/* How long etcd may be unreachable before clients are sent to other arbiters.
 * This leaves time for a leader election, and for switching to another
 * member. */
#define CONTACT_LIMIT hf_duration_ms(3000)
#define SILENCE_LIMIT hf_duration_ms(2000)
#define ANSWER_LIMIT hf_duration_ms(10000)
/* A renewal may wait as long as a call to etcd can take, because even a late
 * answer can keep a job from being killed. */
#define RENEW_LIMIT hf_duration_ms(30000)

void shard_label(const struct hf_map_config *config, char to[SHARD_LABEL_SIZE])
{
    to[0] = '\0';
    if (config->name[0])
        (void)snprintf(to, SHARD_LABEL_SIZE, "cluster %s: ", config->name);
}

enum hf_err shard_list_add(struct shard_list *shards,
                           const struct arbiter_context *context,
                           const struct hf_core_classes *classes,
                           const struct shard_setup *setup,
                           struct hf_error *error)
{
    struct shard *shard = &shards->at[shards->count];
    struct hf_core_options options = {
        .traits = setup->store->traits,
        .answer_limit = ANSWER_LIMIT,
        .renew_limit = RENEW_LIMIT,
        .ops_max = OPS_MAX,
        .in_arbiter = true,
        .session_key_at = setup->session_key_at,
        .map = context->is_on_etcd ? &shard->config : NULL,
    };

    hf_assert(shards->count < HF_CLUSTERS_MAX);
    memcpy(options.session_key, setup->session_key,
           sizeof(options.session_key));
    shard->config = setup->config;
    shard->connected_at =
        context->platform->sys->steady(context->platform->sys);
    shard_label(&setup->config, shard->label);
    shard->service = hf_service_new(setup->store, classes, &options);
    if (!shard->service) {
        setup->store->ops->close(setup->store);
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    }
    shards->count++;
    shard->probe =
        probe_new(context, shard->service, &shard->config, shard->label);
    if (!shard->probe)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    return trail_open(context, shard->service, &shard->config, shard->label,
                      setup->trail_path, &shard->trail, error);
}

void shard_list_close(struct shard_list *shards)
{
    for (size_t i = 0; i < shards->count; i++) {
        hf_service_close(shards->at[i].service);
        probe_free(shards->at[i].probe);
        job_poll_clear(&shards->at[i].jobs);
        trail_close(shards->at[i].trail);
    }
    shards->count = 0;
}

/*
 * Is the store reachable? Being connected is not enough: the etcd client can
 * stay connected for a long time to a member that does not answer, if it finds
 * no better member to switch to. So the health probe must be getting answers
 * too.
 */
static bool has_contact(const struct shard *shard)
{
    return shard_is_connected(shard) && (!shard_traits(shard)->is_connected ||
                                         !probe_is_unanswered(shard->probe));
}

struct hf_request *shard_next_answer(struct shard *shard,
                                     const struct arbiter_context *context)
{
    struct hf_request *request;

    if (has_contact(shard))
        shard->connected_at = context->now;
    do {
        request = hf_service_next(shard->service, context->now, context->wall);
    } while (request && (probe_handle_answer(shard->probe, request) ||
                         job_poll_handle_answer(&shard->jobs, request)));
    return request;
}

struct hf_time shard_wake_at(const struct shard *shard)
{
    return hf_time_min(
        hf_time_min(hf_service_wake_at(shard->service),
                    job_poll_wake_at(&shard->jobs)),
        hf_time_min(probe_wake_at(shard->probe), trail_wake_at(shard->trail)));
}

const struct hf_store_traits *shard_traits(const struct shard *shard)
{
    return &hf_service_store(shard->service)->traits;
}

bool shard_is_connected(const struct shard *shard)
{
    const struct hf_store_traits *traits = shard_traits(shard);

    return !traits->is_connected || traits->is_connected(traits->context);
}

bool shard_is_silent(const struct shard *shard)
{
    const struct hf_store_status *status = shard_traits(shard)->status;

    /* A new connection ends the silence, even if it leads to no quorum. */
    return !shard_is_connected(shard) ||
           (status && status->silence.ns >= SILENCE_LIMIT.ns);
}

enum hf_err shard_check_contact(const struct shard *shard, struct hf_time now,
                                struct hf_error *error)
{
    const struct hf_error *trouble = &probe_report(shard->probe)->trouble;

    if (has_contact(shard) ||
        !hf_time_reached(hf_time_add(shard->connected_at, CONTACT_LIMIT), now))
        return HF_ERR_OK;
    /*
     * NOSPACE and SUSPENDED mean that etcd answers but must not be used. Report
     * these errors unchanged. If we reported UNAVAILABLE, clients would assume
     * an outage, and would run jobs without a lock if their class allows that
     * during an outage ("quorum_loss: open").
     */
    if (trouble->code == HF_ERR_NOSPACE || trouble->code == HF_ERR_SUSPENDED)
        return hf_error_set(error, trouble->code, "%s%s", shard->label,
                            trouble->text);
    return hf_error_set(error, HF_ERR_UNAVAILABLE,
                        "%sthis arbiter cannot reach etcd%s%s", shard->label,
                        trouble->code ? ": " : "",
                        trouble->code ? trouble->text : "");
}

enum hf_err shard_check_speed(const struct shard *shard, struct hf_error *error)
{
    if (!shard_traits(shard)->is_connected || !probe_is_slow(shard->probe))
        return HF_ERR_OK;
    return hf_error_set(error, HF_ERR_SUSPENDED,
                        "%setcd is slow to answer this arbiter; ask another "
                        "one, or ask again to wait here",
                        shard->label);
}
