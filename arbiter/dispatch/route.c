/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Routes requests to shards, and merges the answers of several shards; see
 * route.h and docs/internals/shards.md.
 *
 * The arbiter has a map in its settings ("our map"), and each cluster stores a
 * map too.
 */
#include "arbiter/dispatch/route.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/page.h"

/* Return whether the request must go to every cluster. This applies to the
 * requests about freezes, except for a read that names a key. A freeze blocks
 * grants below a key prefix. It is stored in all clusters, so that a key stays
 * frozen when it moves to another cluster. So are the lists of crontabs. */
static bool is_for_all(const struct hf_request *request)
{
    const struct hf_request_row *row = hf_request_row(request);

    return row->route == HF_ROUTE_ALL &&
           (row->effect == HF_EFFECT_WRITES || !request->key[0]);
}

bool route_is_merged(const struct hf_request *request)
{
    return hf_request_row(request)->route == HF_ROUTE_MERGE ||
           is_for_all(request);
}

/* Return the first shard, starting at `from`, that may own keys of the request,
 * or NULL. */
static struct shard *by_key(struct shard_list *shards, struct shard *from,
                            const struct hf_request *request)
{
    bool is_prefix = route_is_merged(request) ||
                     (!request->exact_key &&
                      (!request->key[0] ||
                       hf_request_row(request)->route == HF_ROUTE_PREFIX));

    for (; from < shards->at + shards->count; from++) {
        const struct hf_map_config *config = &from->config;

        if (hf_map_list_contains(request->missing, config->name))
            continue;
        if (is_for_all(request))
            return from;
        /* While keys are being moved between clusters, a request that merges
         * the answers of several shards, such as a LIST, must ask this shard
         * whatever our map says. The shard may still have holds on keys that
         * our map assigns to another shard. */
        if (route_is_merged(request) && !probe_report(from->probe)->is_settled)
            return from;
        if (is_prefix ? hf_map_may_own(&config->map, config->name, request->key)
                      : hf_map_owns(&config->map, config->name, request->key))
            return from;
    }
    return NULL;
}

/* Return the shard that has issued the request's session id, or NULL. Each
 * cluster signs its session ids with its own secret. */
static struct shard *by_session(struct shard_list *shards,
                                const struct hf_request *request)
{
    for (size_t i = 0; i < shards->count; i++)
        if (hf_service_has_session(shards->at[i].service, request))
            return &shards->at[i];
    return NULL;
}

static struct shard *by_name(struct shard_list *shards, const char *name,
                             struct hf_error *error)
{
    const char *all = shards->at->config.clusters;

    for (size_t i = 0; i < shards->count; i++)
        if (strcmp(shards->at[i].config.name, name) == 0)
            return &shards->at[i];
    (void)hf_error_set(error, HF_ERR_USAGE,
                       "the arbiter has no cluster \"%s\"; it has %s", name,
                       *all ? all : "only one store, so leave out the name");
    return NULL;
}

/*
 * Return true, and set `error`, if any cluster has a shard map that differs
 * from this arbiter's map. Our map may then be outdated, so we must grant
 * nothing. We must not even grant in a cluster whose map equals ours, because
 * that cluster may have been restored from a snapshot with the old map. The map
 * of a sealed cluster is not compared. (A cluster is sealed, and refuses all
 * grants, if it may have lost data.)
 */
static bool has_other_map(const struct shard_list *shards,
                          struct hf_error *error)
{
    for (size_t i = 0; i < shards->count; i++) {
        const struct probe_report *probe = probe_report(shards->at[i].probe);

        if (probe->has_map && probe->mismatch.code && !probe->is_sealed) {
            *error = probe->mismatch;
            return true;
        }
    }
    return false;
}

/*
 * No shard has recognized the session of a request. Return true if we can
 * conclude that the session does not exist. Otherwise set `error` and return
 * false. We cannot conclude that while a cluster is unreachable. Nor can we
 * while keys are being moved between clusters, because the new shard map may
 * have clusters that this arbiter does not know.
 */
static bool can_check_all_sessions(const struct shard_list *shards,
                                   struct hf_error *error)
{
    for (size_t i = 0; i < shards->count; i++) {
        const struct probe_report *probe = probe_report(shards->at[i].probe);

        if (!shard_is_connected(&shards->at[i])) {
            (void)hf_error_set(error, HF_ERR_UNAVAILABLE,
                               "%sthis arbiter cannot reach etcd to check the "
                               "session; ask another one",
                               shards->at[i].label);
            return false;
        }
        if (probe->has_map && !probe->is_settled) {
            (void)hf_error_set(
                error, HF_ERR_SUSPENDED,
                "this arbiter does not know the session, but its shard map may "
                "be outdated; ask another one");
            return false;
        }
    }
    return true;
}

/* Whether the cluster does not answer, or answers with errors, as it does if
 * our credentials are wrong. */
static bool is_down(const struct shard *shard)
{
    enum hf_err trouble = probe_report(shard->probe)->trouble.code;

    return probe_lacks_majority(shard->probe) ||
           (trouble && trouble != HF_ERR_OVERLOADED);
}

/* How well a shard suits any_shard, the worst first. A sealed cluster is only
 * UP, because it gets no lists of crontabs. */
enum fitness { DOWN, UP, SERVING, SERVING_COORD };

static enum fitness fitness_of(const struct shard *shard)
{
    struct hf_error why;

    if (is_down(shard))
        return DOWN;
    if (probe_check(shard->probe, false, &why))
        return UP;
    return hf_map_list_contains(shard->config.map.coord, shard->config.name)
               ? SERVING_COORD
               : SERVING;
}

/* Choose a shard for a request that any can answer. It should be up. Prefer the
 * coord tier, because a cluster that was just added has no crontabs yet. */
static struct shard *any_shard(struct shard_list *shards)
{
    struct shard *chosen = shards->at;

    for (size_t i = 0; i < shards->count; i++) {
        struct shard *shard = &shards->at[i];

        if (fitness_of(shard) > fitness_of(chosen))
            chosen = shard;
    }
    return chosen;
}

static void add_name(char list[HF_MAP_LIST_SIZE], const struct shard *shard)
{
    size_t size = strlen(list);

    snprintf(list + size, HF_MAP_LIST_SIZE - size, "%s%s", size ? "," : "",
             shard->config.name);
}

/* If only some of a list's clusters are down, put those into request->missing.
 * Error: UNAVAILABLE, if the request does not accept that. */
static enum hf_err leave_out_missing(struct shard_list *shards,
                                     struct hf_request *request,
                                     struct hf_error *error)
{
    char missing[HF_MAP_LIST_SIZE] = "";
    struct hf_error why = {.code = HF_ERR_OK};
    bool is_any_up = false;

    for (struct shard *shard = shards->at;
         (shard = by_key(shards, shard, request)); shard++) {
        if (is_down(shard) && probe_check(shard->probe, false, &why))
            add_name(missing, shard);
        else
            is_any_up = true;
    }
    if (!is_any_up || !*missing)
        return HF_ERR_OK;
    if (!request->is_partial)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "the list would lack cluster %s: %s", missing,
                            why.text);
    memcpy(request->missing, missing, sizeof(missing));
    return HF_ERR_OK;
}

/* A cluster that is down or sealed must not keep the lists of the hosts from
 * the others, which would call all hosts silent. Nor is that an error of each
 * host: the cluster calls none silent meanwhile, and gets the next list. */
static void leave_out_unserving(struct shard_list *shards,
                                struct hf_request *request)
{
    bool is_any_serving = false;
    struct hf_error why;

    for (size_t i = 0; i < shards->count; i++) {
        if (probe_check(shards->at[i].probe, false, &why))
            add_name(request->missing, &shards->at[i]);
        else
            is_any_serving = true;
    }
    if (!is_any_serving)
        request->missing[0] = '\0';
}

struct shard *route_request(struct shard_list *shards,
                            struct hf_request *request, struct hf_error *error)
{
    enum hf_request_kind kind = request->kind;
    struct shard *of_session;
    struct shard *shard;

    if (request->cluster[0])
        return by_name(shards, request->cluster, error);
    /* Do not report an unknown session as gone if we might be wrong. The client
     * would stop its job, although an arbiter with the current map could renew
     * the session. */
    of_session = by_session(shards, request);
    request->is_foreign = request->session.id[0] && !of_session;
    if (request->is_foreign && !can_check_all_sessions(shards, error))
        return NULL;
    if (shards->count == 1)
        return shards->at;
    if (hf_request_row(request)->route == HF_ROUTE_ANY)
        return any_shard(shards);
    if (route_is_merged(request) &&
        hf_request_row(request)->effect != HF_EFFECT_WRITES &&
        leave_out_missing(shards, request, error))
        return NULL;
    if (kind == HF_REQUEST_CRON_SYNC)
        leave_out_unserving(shards, request);
    if (kind == HF_REQUEST_ACQUIRE && has_other_map(shards, error))
        return NULL;
    shard = by_key(shards, shards->at, request);
    hf_assert(shard);
    if (kind == HF_REQUEST_ACQUIRE && of_session && of_session != shard) {
        request->is_misdirected = true;
        (void)hf_error_set(error, HF_ERR_USAGE,
                           "the key is in cluster %s, but the session is in "
                           "cluster %s; use another session for this key",
                           shard->config.name, of_session->config.name);
        return NULL;
    }
    if (of_session)
        return of_session;
    if (request->session.id[0] || route_is_merged(request) ||
        (kind != HF_REQUEST_EPOCH_ADVANCE &&
         !by_key(shards, shard + 1, request)))
        return shard;
    (void)hf_error_set(error, HF_ERR_USAGE,
                       "this concerns several clusters (%s); %s",
                       shard->config.clusters,
                       kind == HF_REQUEST_SESSION_OPEN
                           ? "give the key of the session as \"for_key\""
                           : "choose one with --cluster");
    return NULL;
}

/* Was this a request about the holder of one key, and did the shard find no
 * holder? */
static bool found_no_holder(const struct hf_request *request)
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

struct shard *route_to_former_owner(struct shard_list *shards,
                                    const struct shard *asked,
                                    const struct hf_request *request)
{
    if (request->cluster[0] || request->session.id[0] ||
        !found_no_holder(request) ||
        !hf_map_owns(&asked->config.map, asked->config.name, request->key))
        return NULL;
    for (size_t i = 0; i < shards->count; i++) {
        struct shard *shard = &shards->at[i];
        const struct hf_map *map = &probe_report(shard->probe)->map;

        if (shard != asked && !hf_map_is_empty(map) &&
            hf_map_owns(map, shard->config.name, request->key))
            return shard;
    }
    return NULL;
}

/* Merge one cluster's freezes into `sum`. A freeze that several clusters have
 * is listed once, with the number of clusters that lack it. */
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
               (!hf_freeze_is_same(&all[at], one) ||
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

static int compare_jobs(const void *left, const void *right)
{
    const struct hf_job_info *a = left, *b = right;

    return strcmp(a->last.key, b->last.key);
}

/* Each cluster has sent its first jobs, so the first of all those are the page.
 */
static bool add_jobs(struct hf_request *sum, const struct hf_request *part)
{
    struct hf_jobs_out *all = &sum->out.jobs;

    if (!hf_request_merge(sum, part))
        return false;
    all->now_ms = part->out.jobs.now_ms;
    all->hidden_problems += part->out.jobs.hidden_problems;
    for (int state = 0; state < HF_JOB_STATES; state++)
        all->totals[state] += part->out.jobs.totals[state];
    if (all->count)
        qsort(all->items, all->count, sizeof(*all->items), compare_jobs);
    if (all->count > HF_JOBS_PAGE) {
        all->count = HF_JOBS_PAGE;
        all->more = true;
    }
    return true;
}

static bool merge_answer(struct hf_request *sum, const struct hf_request *part,
                         size_t clusters)
{
    sum->kind = part->kind;
    if (part->kind == HF_REQUEST_LIST)
        return add_list(sum, part);
    if (part->kind == HF_REQUEST_JOB_LIST)
        return add_jobs(sum, part);
    if (is_for_all(part) && part->kind != HF_REQUEST_CRON_SYNC)
        return add_freezes(sum, part, clusters);
    return hf_request_merge(sum, part);
}

static size_t count_asked(const struct shard_list *shards,
                          const struct hf_request *request)
{
    size_t count = 0;

    for (size_t i = 0; i < shards->count; i++)
        count +=
            !hf_map_list_contains(request->missing, shards->at[i].config.name);
    return count;
}

struct shard *route_to_next_shard(struct shard_list *shards,
                                  struct shard *shard,
                                  struct hf_request *request,
                                  struct hf_request **sum)
{
    if (shards->count == 1 || request->cluster[0])
        return NULL;
    if (request->answer != HF_ANSWER_DONE) {
        (void)hf_error_wrap(&request->error, "cluster %s", shard->config.name);
        return NULL;
    }
    if (!*sum)
        *sum = calloc(1, sizeof(**sum));
    if (!*sum || !merge_answer(*sum, request, count_asked(shards, request))) {
        request->answer = HF_ANSWER_FAILED;
        (void)hf_error_set(&request->error, HF_ERR_NOMEM,
                           "out of memory for the list");
        return NULL;
    }
    hf_request_clear(request);
    shard = by_key(shards, shard + 1, request);
    if (shard)
        return shard;
    request->out = (*sum)->out;
    memset(&(*sum)->out, 0, sizeof((*sum)->out));
    return NULL;
}
