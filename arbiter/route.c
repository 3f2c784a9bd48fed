/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which cluster gets a request. Safety does not rest on this: a cluster grants
 * only the keys that its own map record gives it.
 */
#include <stdlib.h>
#include <string.h>

#include "api/page.h"
#include "arbiter/arbiter.h"
#include "arbiter/store.h"

/* Every cluster has every freeze, so that keys stay frozen when they move. */
static bool is_for_all(const struct hf_request *request)
{
    const struct hf_request_row *row = hf_request_row(request);

    return row->route == HF_ROUTE_ALL &&
           (row->effect == HF_EFFECT_WRITES || !request->key[0]);
}

bool arbiter_is_joined(const struct hf_request *request)
{
    return hf_request_row(request)->route == HF_ROUTE_MERGE ||
           is_for_all(request);
}

/* The first shard from `from` on that may have keys of the request, or NULL. */
static struct arbiter_shard *by_key(const struct arbiter *arbiter,
                                    struct arbiter_shard *from,
                                    const struct hf_request *request)
{
    bool is_prefix =
        !request->whole && (!request->key[0] || arbiter_is_joined(request) ||
                            hf_request_row(request)->route == HF_ROUTE_PREFIX);

    for (; from < arbiter->shards + arbiter->shard_count; from++) {
        const struct hf_map_config *config = &from->config;

        if (is_for_all(request))
            return from;
        /* A list must also show what has not been drained yet. */
        if (arbiter_is_joined(request) && !from->probe.is_settled)
            return from;
        if (is_prefix ? hf_map_may_own(&config->map, config->name, request->key)
                      : hf_map_owns(&config->map, config->name, request->key))
            return from;
    }
    return NULL;
}

/* Each cluster signs the ids of its sessions with a secret of its own. */
static struct arbiter_shard *by_session(const struct arbiter *arbiter,
                                        const struct hf_request *request)
{
    for (size_t i = 0; i < arbiter->shard_count; i++)
        if (hf_service_has_session(arbiter->shards[i].service, request))
            return &arbiter->shards[i];
    return NULL;
}

static struct arbiter_shard *by_name(const struct arbiter *arbiter,
                                     const char *name, struct hf_error *error)
{
    const char *all = arbiter->shards->config.clusters;

    for (size_t i = 0; i < arbiter->shard_count; i++)
        if (strcmp(arbiter->shards[i].config.name, name) == 0)
            return &arbiter->shards[i];
    (void)hf_error_set(error, HF_ERR_USAGE,
                       "the arbiter has no cluster \"%s\"; it has %s", name,
                       *all ? all : "only one store, so leave out the name");
    return NULL;
}

/* An arbiter with an old map must not serve even a cluster that was restored to
 * that map. */
static bool has_other_map(const struct arbiter *arbiter, struct hf_error *error)
{
    for (size_t i = 0; i < arbiter->shard_count; i++) {
        const struct arbiter_probe *probe = &arbiter->shards[i].probe;

        if (probe->has_map && probe->mismatch.code && !probe->is_sealed) {
            *error = probe->mismatch;
            return true;
        }
    }
    return false;
}

/* During and after a move there may be clusters that we do not have. */
static bool knows_all(const struct arbiter *arbiter, struct hf_error *error)
{
    for (size_t i = 0; i < arbiter->shard_count; i++) {
        const struct arbiter_probe *probe = &arbiter->shards[i].probe;

        if (!arbiter_store_is_connected(
                arbiter->has_cluster,
                hf_service_store(arbiter->shards[i].service))) {
            (void)hf_error_set(error, HF_ERR_UNAVAILABLE,
                               "%sthis arbiter cannot reach etcd to check the "
                               "session; ask another one",
                               arbiter->shards[i].label);
            return false;
        }
        if (probe->has_map && !probe->is_settled) {
            (void)hf_error_set(
                error, HF_ERR_UNAVAILABLE,
                "this arbiter does not know the session, but its shard map may "
                "be outdated; ask another one");
            return false;
        }
    }
    return true;
}

struct arbiter_shard *arbiter_route(const struct arbiter *arbiter,
                                    const struct hf_request *request,
                                    struct hf_error *error)
{
    enum hf_request_kind kind = request->kind;
    struct arbiter_shard *of_session;
    struct arbiter_shard *shard;

    if (request->cluster[0])
        return by_name(arbiter, request->cluster, error);
    /* "Gone" would stop a job that an arbiter with the right map can renew. */
    of_session = by_session(arbiter, request);
    if (request->session.id[0] && !of_session && !knows_all(arbiter, error))
        return NULL;
    if (arbiter->shard_count == 1 ||
        hf_request_row(request)->route == HF_ROUTE_ANY)
        return arbiter->shards;
    if (kind == HF_REQUEST_ACQUIRE && has_other_map(arbiter, error))
        return NULL;
    shard = by_key(arbiter, arbiter->shards, request);
    hf_assert(shard);
    if (kind == HF_REQUEST_ACQUIRE && of_session && of_session != shard) {
        (void)hf_error_set(error, HF_ERR_USAGE,
                           "the key is in cluster %s, but the session is in "
                           "cluster %s; use another session for this key",
                           shard->config.name, of_session->config.name);
        return NULL;
    }
    if (of_session)
        return of_session;
    if (request->session.id[0] || arbiter_is_joined(request) ||
        !by_key(arbiter, shard + 1, request))
        return shard;
    (void)hf_error_set(error, HF_ERR_USAGE,
                       "this concerns several clusters (%s); %s",
                       shard->config.clusters,
                       kind == HF_REQUEST_SESSION_OPEN
                           ? "give the key of the session as \"for_key\""
                           : "choose one with --cluster");
    return NULL;
}

/* Did a request about the holder of one key find none? */
static bool has_missed(const struct hf_request *request)
{
    enum hf_err code = request->error.code;

    switch (request->kind) {
    case HF_REQUEST_SHOW:
        return request->answer == HF_ANSWER_DONE &&
               !request->out.records.info_count;
    case HF_REQUEST_RELEASE:
        return request->answer == HF_ANSWER_NOT_HELD;
    case HF_REQUEST_FORCE:
    case HF_REQUEST_APPROVE:
        return request->answer == HF_ANSWER_FAILED &&
               (code == HF_ERR_NOT_HELD || code == HF_ERR_SEALED);
    default:
        return false;
    }
}

struct arbiter_shard *arbiter_former_owner(const struct arbiter *arbiter,
                                           const struct arbiter_shard *asked,
                                           const struct hf_request *request)
{
    if (request->cluster[0] || request->session.id[0] || !has_missed(request) ||
        !hf_map_owns(&asked->config.map, asked->config.name, request->key))
        return NULL;
    for (size_t i = 0; i < arbiter->shard_count; i++) {
        struct arbiter_shard *shard = &arbiter->shards[i];
        const struct hf_map *map = &shard->probe.map;

        if (shard != asked && !hf_map_is_empty(map) &&
            hf_map_owns(map, shard->config.name, request->key))
            return shard;
    }
    return NULL;
}

/* The same freeze in several clusters is listed once. */
static bool add_freezes(struct hf_request *sum, const struct hf_request *part,
                        size_t clusters)
{
    struct hf_freeze *all = reallocarray(
        sum->out.freezes.items,
        sum->out.freezes.count + part->out.freezes.count + 1, sizeof(*all));

    if (!all)
        return false;
    sum->out.freezes.items = all;
    for (size_t i = 0; i < part->out.freezes.count; i++) {
        const struct hf_freeze *one = &part->out.freezes.items[i];
        size_t at = 0;

        while (at < sum->out.freezes.count &&
               (strcmp(all[at].prefix, one->prefix) != 0 ||
                all[at].until_wall_ms != one->until_wall_ms))
            at++;
        if (at == sum->out.freezes.count) {
            all[sum->out.freezes.count++] = *one;
            all[at].clusters_without = (uint32_t)clusters;
        }
        all[at].clusters_without--;
    }
    return true;
}

static bool add_list(struct hf_request *sum, const struct hf_request *part)
{
    struct hf_records *all = &sum->out.records;

    if (!hf_request_merge(sum, part))
        return false;
    all->held += part->out.records.held;
    all->waiting += part->out.records.waiting;
    hf_page_end_at(all, part->out.records.next);
    hf_page_cut(all, &part->in.list);
    return true;
}

static bool merge(struct hf_request *sum, const struct hf_request *part,
                  size_t clusters)
{
    sum->kind = part->kind;
    if (part->kind == HF_REQUEST_LIST)
        return add_list(sum, part);
    if (is_for_all(part))
        return add_freezes(sum, part, clusters);
    return hf_request_merge(sum, part);
}

struct arbiter_shard *arbiter_list_on(const struct arbiter *arbiter,
                                      struct arbiter_shard *shard,
                                      struct hf_request *request,
                                      struct hf_request **sum)
{
    if (arbiter->shard_count == 1 || request->cluster[0])
        return NULL;
    if (request->answer != HF_ANSWER_DONE) {
        (void)hf_error_wrap(&request->error, "cluster %s", shard->config.name);
        return NULL;
    }
    if (!*sum)
        *sum = calloc(1, sizeof(**sum));
    if (!*sum || !merge(*sum, request, arbiter->shard_count)) {
        request->answer = HF_ANSWER_FAILED;
        (void)hf_error_set(&request->error, HF_ERR_NOMEM,
                           "out of memory for the list");
        return NULL;
    }
    hf_request_clear(request);
    shard = by_key(arbiter, shard + 1, request);
    if (shard)
        return shard;
    request->out = (*sum)->out;
    memset(&(*sum)->out, 0, sizeof((*sum)->out));
    return NULL;
}
