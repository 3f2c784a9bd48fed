/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl cluster move` makes all etcd clusters adopt the arbiter's shard map.
 * The command keeps no state of its own. In each round it reads all clusters,
 * and then takes one step in one cluster, on condition that this cluster has
 * not changed since it was read. So the command can be killed at any moment and
 * run again.
 *
 * Each cluster goes through three steps (docs/internals/shards.md). *Begin*
 * records the new map in the cluster. From then on, new requests for the keys
 * that move away are refused. *Drain* waits until those keys are free, and
 * then carries the records of their jobs to their new clusters. *Finish*
 * makes the new map the current one. If a cluster gains keys, it must advance
 * its epoch, so that the tokens of those keys keep rising. An advance ends all
 * holds. So in such a cluster, Begin and Drain apply to all keys.
 */
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/siphash.h"
#include "client/job/job_move.h"
#include "cmd/lockctl/cluster/epoch_advance.h"
#include "cmd/lockctl/cluster/witness.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/locks/freeze.h"
#include "cmd/lockctl/read/map.h"

/* This code in the epoch record marks the seal of a move. Never change it. */
#define WHY "cluster move"
#define KEY_BYTES                                                              \
    "%+-./0123456789:=@ABCDEFGHIJKLMNOPQRSTUVWXYZ_abcdefghijklmnopqrstuvwxyz"
/* PAGE is the number of records per list request. It is small enough that the
 * answer fits even if all keys and notes are long. */
enum { PAUSE_MS = 500, PAGE = 100 };

struct cluster {
    char name[HF_CLUSTER_NAME_SIZE];
    struct hf_map_record record;
    struct hf_epoch_info epoch;
    /* A key that must become free before this cluster is drained, or "". */
    char blocker[HF_KEY_SIZE];
    bool is_drained;
};

struct move {
    struct lockctl *ctl;
    struct hf_map_config config;
    struct cluster clusters[HF_CLUSTERS_MAX]; /* sorted by name */
    size_t count;
    struct hf_error error;
};

/* ---- reading ------------------------------------------------------------- */

static enum hf_err send_request(struct move *move,
                                const struct cluster *cluster,
                                struct hf_request *request)
{
    memcpy(request->cluster, cluster->name, sizeof(request->cluster));
    if (!lockctl_call(move->ctl, request, &move->error))
        return HF_ERR_OK;
    return hf_error_wrap(&move->error, "cluster %s", cluster->name);
}

static enum hf_err read_cluster(struct move *move, struct cluster *cluster)
{
    struct hf_map_info info;
    uint64_t before = cluster->epoch.revision;

    do {
        struct hf_request request = {.kind = HF_REQUEST_EPOCH_SHOW};

        if (send_request(move, cluster, &request) ||
            lockctl_map(move->ctl, cluster->name, &info, &move->error))
            return move->error.code;
        cluster->epoch = request.out.epoch;
        hf_request_clear(&request);
    } while (info.revision != cluster->epoch.revision);
    if (!hf_map_is_same(&info.config.map, &move->config.map))
        return hf_error_set(
            &move->error, HF_ERR_CONFIG,
            "the arbiter has changed its shard map; run this again");
    if (info.record.version && strcmp(info.record.name, cluster->name) != 0)
        return hf_map_check(&info.config, &info.record, &move->error);
    cluster->record = info.record;
    cluster->is_drained = cluster->is_drained && before == info.revision;
    return HF_ERR_OK;
}

static bool is_moving(const struct cluster *cluster)
{
    return !hf_map_is_empty(&cluster->record.next);
}

/*
 * Computes a digest of the store ids of the clusters that either of the two
 * maps uses. If one of those cluster names later points to a different store,
 * the digest changes.
 */
static void digest_ids(const struct move *move, const struct hf_map *a,
                       const struct hf_map *b, uint8_t to[8])
{
    uint8_t chain[HF_SIPHASH_KEY_SIZE] = {0};

    for (size_t i = 0; i < move->count; i++) {
        const struct cluster *cluster = &move->clusters[i];
        const char *id = cluster->epoch.store_id;
        uint64_t hash = hf_siphash(chain, id, strlen(id));

        if (hf_map_uses(a, cluster->name) || hf_map_uses(b, cluster->name))
            for (int byte = 0; byte < 8; byte++)
                chain[byte] = (uint8_t)(hash >> 8 * byte);
    }
    memcpy(to, chain, 8);
}

static bool has_same_ids(const struct move *move,
                         const struct hf_map_record *record)
{
    uint8_t ids[sizeof(record->ids)];

    digest_ids(move, &record->map, &record->next, ids);
    return memcmp(ids, record->ids, sizeof(ids)) == 0;
}

/*
 * Checks that the move is consistent with the map that `cluster` has recorded.
 * In particular, every cluster to which that recorded map assigns keys must
 * take part in the move.
 */
static enum hf_err check_record(struct move *move,
                                const struct cluster *cluster)
{
    const struct hf_map_record *record = &cluster->record;
    const char *lists[] = {record->map.coord, record->map.entity};
    char name[HF_CLUSTER_NAME_SIZE];

    if (is_moving(cluster) && !hf_map_is_same(&record->next, &move->config.map))
        return hf_error_set(
            &move->error, HF_ERR_CONFIG,
            "cluster %s is moving to another map; finish that move first "
            "(coord [%s], entity [%s], entity_keys [%s])",
            cluster->name, record->next.coord, record->next.entity,
            record->next.entity_keys);
    for (size_t i = 0; i < 2; i++)
        while (hf_map_next(&lists[i], name, sizeof(name)))
            if (!hf_map_list_contains(move->config.clusters, name))
                return hf_error_set(
                    &move->error, HF_ERR_CONFIG,
                    "cluster %s has keys by the map in cluster %s; keep it in "
                    "the setting \"clusters\" until they have moved",
                    name, cluster->name);
    if (!has_same_ids(move, record) && !move->ctl->options.is_rebuilt)
        return hf_error_set(
            &move->error, HF_ERR_CONFIG,
            "a name in \"clusters\" points to a different store from the one "
            "cluster %s knows; correct the addresses, or use --rebuilt if the "
            "old store is gone for good",
            cluster->name);
    return HF_ERR_OK;
}

static enum hf_err check_epoch(struct move *move, const struct cluster *cluster)
{
    const struct hf_epoch_info *epoch = &cluster->epoch;
    bool is_our_seal = cluster->record.gains && !epoch->checks.failed[0] &&
                       strcmp(epoch->why, WHY) == 0;

    if (!epoch->exists)
        return hf_error_set(&move->error, HF_ERR_SEALED,
                            "cluster %s is empty; " HF_EMPTY_CLUSTER_ADVICE
                            "%s",
                            cluster->name, cluster->name);
    if (epoch->sealed && !is_our_seal)
        return hf_error_set(
            &move->error, HF_ERR_SEALED,
            "cluster %s is sealed; see lockctl epoch show --cluster=%s",
            cluster->name, cluster->name);
    for (const struct cluster *other = move->clusters; other < cluster; other++)
        if (strcmp(other->epoch.store_id, epoch->store_id) == 0)
            return hf_error_set(
                &move->error, HF_ERR_CONFIG,
                "%s and %s are the same cluster, or copies of one", other->name,
                cluster->name);
    return HF_ERR_OK;
}

static enum hf_err read_all(struct move *move)
{
    for (size_t i = 0; i < move->count; i++)
        if (read_cluster(move, &move->clusters[i]) ||
            check_epoch(move, &move->clusters[i]))
            return move->error.code;
    for (size_t i = 0; i < move->count; i++)
        if (check_record(move, &move->clusters[i]))
            return move->error.code;
    return HF_ERR_OK;
}

static bool must_begin(const struct move *move, const struct cluster *cluster)
{
    return !has_same_ids(move, &cluster->record) ||
           (!is_moving(cluster) &&
            !hf_map_is_same(&cluster->record.map, &move->config.map));
}

static bool gains_keys(const struct move *move, const struct cluster *cluster)
{
    /*
     * If the cluster has recorded no map, we cannot know which keys the other
     * clusters have served. So if there are several clusters and the new map
     * uses this cluster, assume that this cluster gains keys.
     */
    if (hf_map_is_empty(&cluster->record.map))
        return move->count > 1 && hf_map_uses(&move->config.map, cluster->name);
    return hf_map_gains(&cluster->record.map, &move->config.map, cluster->name);
}

/* ---- draining ------------------------------------------------------------ */

/*
 * Reads the records (holds and waiters) of one key (SHOW) or of
 * a prefix (LIST). If one of them is for a key that the move must wait for,
 * puts that key into cluster->blocker. Sets *has_more if the answer was
 * truncated.
 */
static enum hf_err search_records(struct move *move, struct cluster *cluster,
                                  enum hf_request_kind kind, const char *key,
                                  bool *has_more)
{
    struct hf_request request = {.kind = kind, .in.list.limit = PAGE};
    bool must_be_empty = gains_keys(move, cluster);
    enum hf_err err;

    memcpy(request.key, key, strlen(key) + 1);
    err = send_request(move, cluster, &request);
    for (size_t i = 0;
         i < request.out.records.info_count && !cluster->blocker[0]; i++)
        if (must_be_empty || !hf_map_owns(&move->config.map, cluster->name,
                                          request.out.records.infos[i].key))
            memcpy(cluster->blocker, request.out.records.infos[i].key,
                   HF_KEY_SIZE);
    *has_more = request.out.records.more;
    hf_request_clear(&request);
    return err;
}

/*
 * Searches for a key that keeps the cluster from being drained, and puts it
 * into cluster->blocker. If the list for a prefix is longer than a page, the
 * search continues with each one-byte extension of that prefix. It does not
 * matter that these lists are read at different times, because the keys that we
 * wait for stay free once they are free: during a move they get no new holders.
 */
static enum hf_err find_blocker(struct move *move, struct cluster *cluster)
{
    char last_blocker[HF_KEY_SIZE];
    char prefix[HF_KEY_SIZE] = "";
    struct hf_error ignored;
    size_t size = 0;
    bool has_more;

    /* If the key that we waited for last time is still in use, no search is
     * needed. */
    memcpy(last_blocker, cluster->blocker, sizeof(last_blocker));
    cluster->blocker[0] = '\0';
    if (last_blocker[0] &&
        search_records(move, cluster, HF_REQUEST_SHOW, last_blocker, &has_more))
        return move->error.code;
    if (cluster->blocker[0] || move->count == 1 ||
        hf_map_is_same(&cluster->record.map, &move->config.map))
        return HF_ERR_OK;
    do {
        if (search_records(move, cluster, HF_REQUEST_LIST, prefix, &has_more))
            return move->error.code;
        if (has_more && size < HF_KEY_BYTES_MAX) {
            if (!hf_key_check(prefix, &ignored) &&
                search_records(move, cluster, HF_REQUEST_SHOW, prefix,
                               &has_more))
                return move->error.code;
            prefix[size++] = KEY_BYTES[0];
            continue;
        }
        for (; size; size--) {
            const char last[] = {prefix[size - 1], '\0'};

            prefix[size - 1] = KEY_BYTES[strcspn(KEY_BYTES, last) + 1];
            if (prefix[size - 1])
                break;
        }
    } while (size && !cluster->blocker[0]);
    return HF_ERR_OK;
}

static bool send_for_jobs(void *context, struct hf_request *request)
{
    struct move *move = context;

    if (!lockctl_call(move->ctl, request, &move->error))
        return true;
    (void)hf_error_wrap(&move->error, "the records of jobs in cluster %s",
                        request->cluster);
    return false;
}

static enum hf_err drain(struct move *move, struct cluster *cluster)
{
    char before[HF_KEY_SIZE];

    memcpy(before, cluster->blocker, sizeof(before));
    if (find_blocker(move, cluster))
        return move->error.code;
    cluster->is_drained = !cluster->blocker[0];
    if (cluster->is_drained)
        return hf_jobs_move_out(&move->config, cluster->name, send_for_jobs,
                                move)
                   ? HF_ERR_OK
                   : move->error.code;
    if (strcmp(before, cluster->blocker) != 0)
        lockctl_note("waiting until %s is free in cluster %s", cluster->blocker,
                     cluster->name);
    (void)poll(NULL, 0, PAUSE_MS);
    return HF_ERR_OK;
}

/* ---- steps --------------------------------------------------------------- */

/*
 * Records in the cluster that the move has begun or, with `finish`, that it has
 * finished. If somebody else has changed the cluster since we read it, nothing
 * is written, and the command's next pass over the clusters sees the new state.
 */
static enum hf_err write_record(struct move *move,
                                const struct cluster *cluster, bool finish)
{
    const struct hf_map *to = &move->config.map;
    struct hf_request request = {
        .kind = HF_REQUEST_MAP_MOVE,
        .in.step = {.revision = cluster->epoch.revision,
                    .finish = finish,
                    .gains = gains_keys(move, cluster)}};

    digest_ids(move, finish ? to : &cluster->record.map, to,
               request.in.step.ids);
    return send_request(move, cluster, &request);
}

/* Each cluster has recorded its epoch at the beginning of the move. Returns the
 * highest of those epochs, leaving out that of `cluster`. No key that moves to
 * `cluster` was granted in a higher epoch. */
static uint32_t epoch_of_others(const struct move *move,
                                const struct cluster *cluster)
{
    uint32_t most = 0;

    for (size_t i = 0; i < move->count; i++)
        if (&move->clusters[i] != cluster &&
            move->clusters[i].record.epoch > most)
            most = move->clusters[i].record.epoch;
    return most;
}

/*
 * Does nothing unless the cluster has witnesses. Otherwise chooses an unused
 * epoch greater than *above, and reserves it at the witnesses. Then sets *above
 * to that epoch minus 1. The caller asks for the next epoch after *above, and
 * so gets the reserved one.
 */
static enum hf_err reserve_epoch(struct move *move,
                                 const struct cluster *cluster, uint32_t *above)
{
    struct cluster_config config = {.name = NULL};
    struct witnesses witnesses;
    enum hf_err err =
        witnesses_read_config(&config, cluster->epoch.name, &move->error);

    if (!err && config.witness_count) {
        witnesses_read(&witnesses, &config, false);
        if (*above < witnesses.highest)
            *above = witnesses.highest;
        if (*above < cluster->epoch.next - 1)
            *above = cluster->epoch.next - 1;
        err = witnesses_reserve(&witnesses, *above + 1, &move->error);
    }
    cluster_config_clear(&config);
    return err;
}

static enum hf_err finish_cluster(struct move *move,
                                  const struct cluster *cluster)
{
    /* The epoch is advanced only in a cluster that gains keys. Such a cluster
     * has no holds left once it is drained, so the advance need not wait for
     * leases. */
    struct hf_request advance = {
        .kind = HF_REQUEST_EPOCH_ADVANCE,
        .in.advance = {.now = true,
                       .revision = cluster->epoch.revision,
                       .above = epoch_of_others(move, cluster),
                       .why = WHY}};

    if (!cluster->epoch.sealed &&
        (!gains_keys(move, cluster) ||
         cluster->epoch.epoch > advance.in.advance.above))
        return write_record(move, cluster, true);
    if (reserve_epoch(move, cluster, &advance.in.advance.above))
        return move->error.code;
    epoch_describe_operator(advance.in.advance.by);
    return send_request(move, cluster, &advance);
}

static enum hf_err take_step(struct move *move, bool *is_done)
{
    const struct cluster *end = move->clusters + move->count;
    struct cluster *cluster;

    /*
     * A cluster is sealed from the start of an epoch advance until the advance
     * is complete. If we find a sealed cluster, this move began an advance
     * there and was interrupted, so complete that advance first. A cluster that
     * was sealed for any other reason never gets here, because check_epoch has
     * failed for it.
     */
    for (cluster = move->clusters; cluster < end; cluster++)
        if (cluster->epoch.sealed)
            return finish_cluster(move, cluster);
    for (cluster = move->clusters; cluster < end; cluster++)
        if (must_begin(move, cluster))
            return write_record(move, cluster, false);
    for (cluster = move->clusters; cluster < end; cluster++)
        if (is_moving(cluster) && !cluster->is_drained)
            return drain(move, cluster);
    for (cluster = move->clusters; cluster < end; cluster++)
        if (is_moving(cluster))
            return finish_cluster(move, cluster);
    *is_done = true;
    return HF_ERR_OK;
}

/* ---- the command --------------------------------------------------------- */

static const char *state_of(const struct move *move,
                            const struct cluster *cluster)
{
    if (must_begin(move, cluster))
        return "not begun";
    return is_moving(cluster) ? "moving" : "done";
}

static void map_text(struct hf_buf *to, const struct hf_map *map)
{
    (void)hf_buf_printf(to, "  map %s", hf_map_digest(map).text);
    if (map->coord[0])
        (void)hf_buf_printf(to, ": coord %s", map->coord);
    if (map->entity[0])
        (void)hf_buf_printf(to, "; entity %s for %s", map->entity,
                            map->entity_keys);
    (void)hf_buf_add_str(to, "\n");
}

static void print_text(const struct move *move, struct hf_buf *to)
{
    (void)hf_buf_add_str(to, "the arbiter\n");
    map_text(to, &move->config.map);
    for (size_t i = 0; i < move->count; i++) {
        const struct cluster *cluster = &move->clusters[i];

        (void)hf_buf_printf(to, "cluster %s: %s, epoch %" PRIu32 "\n",
                            cluster->name, state_of(move, cluster),
                            cluster->epoch.epoch);
        if (!hf_map_is_same(&cluster->record.map, &move->config.map))
            map_text(to, &cluster->record.map);
        if (gains_keys(move, cluster))
            (void)hf_buf_add_str(
                to, "  it gains keys: it takes no new locks during the move, "
                    "and all its locks must end\n");
        if (cluster->blocker[0])
            (void)hf_buf_printf(
                to, "  the move must wait for %s, and perhaps for more keys\n",
                cluster->blocker);
    }
}

static void map_json(struct hf_json *json, const struct hf_map *map)
{
    hf_json_object(json, "map");
    hf_json_text(json, "digest", hf_map_digest(map).text);
    hf_json_text(json, "coord", map->coord);
    hf_json_text(json, "entity", map->entity);
    hf_json_text(json, "entity_keys", map->entity_keys);
    hf_json_object_end(json);
}

static void print_json(const struct move *move, struct hf_buf *to)
{
    struct hf_json json;

    hf_json_begin_line(&json, to);
    map_json(&json, &move->config.map);
    hf_json_array(&json, "clusters");
    for (size_t i = 0; i < move->count; i++) {
        const struct cluster *cluster = &move->clusters[i];

        hf_json_object(&json, NULL);
        hf_json_text(&json, "name", cluster->name);
        hf_json_text(&json, "state", state_of(move, cluster));
        hf_json_u64(&json, "epoch", cluster->epoch.epoch);
        hf_json_bool(&json, "gains", gains_keys(move, cluster));
        if (cluster->blocker[0])
            hf_json_text(&json, "waits_for", cluster->blocker);
        map_json(&json, &cluster->record.map);
        hf_json_object_end(&json);
    }
    hf_json_array_end(&json);
    hf_json_end_line(&json);
}

static enum hf_err plan(struct move *move)
{
    for (size_t i = 0; i < move->count; i++)
        if (find_blocker(move, &move->clusters[i]))
            return move->error.code;
    return HF_ERR_OK;
}

/* Returns the cluster that has the policy under `map`, or NULL. */
static const struct cluster *policy_cluster(const struct move *move,
                                            const struct hf_map *map)
{
    for (size_t i = 0; i < move->count; i++)
        if (hf_map_list_contains(map->coord, move->clusters[i].name))
            return &move->clusters[i];
    return NULL;
}

/* The policy follows a move, but the records of hosts and join tokens do not.
 * That is acceptable only if their cluster is leaving the coord tier. */
static enum hf_err check_host_records(struct move *move)
{
    const struct cluster *next = policy_cluster(move, &move->config.map);
    const struct cluster *present = NULL;

    for (size_t i = 0; i < move->count; i++) {
        const struct cluster *cluster = &move->clusters[i];

        if (is_moving(cluster))
            return HF_ERR_OK; /* A move that has begun must be finished. */
        if (cluster == policy_cluster(move, &cluster->record.map))
            present = cluster;
    }
    if (!present || !next || present == next || !must_begin(move, next) ||
        move->ctl->options.is_rebuilt)
        return HF_ERR_OK;
    if (hf_map_list_contains(move->config.map.coord, present->name))
        return hf_error_set(
            &move->error, HF_ERR_CONFIG,
            "cluster %s would take over the policy, without the records of "
            "hosts and join tokens in %s; nothing was changed. Put it into the "
            "entity tier, or use a cluster whose name comes after %s in the "
            "alphabet",
            next->name, present->name, present->name);
    lockctl_note("the records of hosts and join tokens stay behind in cluster "
                 "%s. After the move, run lockctl host renew on each host, and "
                 "only then create join tokens",
                 present->name);
    return HF_ERR_OK;
}

static enum hf_err confirm(struct move *move)
{
    char typed[16];

    if (!isatty(STDIN_FILENO))
        return hf_error_set(
            &move->error, HF_ERR_USAGE,
            "without a terminal cluster move needs --yes (--dry-run shows what "
            "it would do); nothing was changed");
    if (plan(move))
        return move->error.code;
    print_text(move, &move->ctl->out);
    lockctl_ask(move->ctl,
                "A move cannot be cancelled. To continue, type \"move\": ",
                typed, sizeof(typed));
    if (strcmp(typed, "move") == 0)
        return HF_ERR_OK;
    return hf_error_set(&move->error, HF_ERR_USAGE, "nothing was changed");
}

static enum hf_err run(struct move *move)
{
    struct lockctl *ctl = move->ctl;
    const char *names = move->config.clusters;
    struct hf_map_info info;
    bool is_done = false;

    if (ctl->options.cluster)
        return hf_error_set(
            &move->error, HF_ERR_USAGE,
            "a move concerns all clusters: leave out --cluster");
    if (lockctl_open(ctl, true, &move->error) ||
        lockctl_map(ctl, "", &info, &move->error))
        return move->error.code;
    if (hf_map_is_empty(&info.config.map))
        return hf_error_set(
            &move->error, HF_ERR_CONFIG,
            "the arbiter has no settings \"clusters\" and \"tiers\"; its "
            "cluster has coord [%s], entity [%s], entity_keys [%s]",
            info.record.map.coord, info.record.map.entity,
            info.record.map.entity_keys);
    move->config = info.config;
    while (move->count < HF_CLUSTERS_MAX &&
           hf_map_next(&names, move->clusters[move->count].name,
                       HF_CLUSTER_NAME_SIZE))
        move->count++;
    if (read_all(move) || check_host_records(move) ||
        freeze_check_clusters(ctl, &move->error))
        return move->error.code;
    if (ctl->options.is_dry_run)
        return plan(move);
    if (!ctl->options.is_yes && confirm(move))
        return move->error.code;
    while (!is_done)
        if (read_all(move) || take_step(move, &is_done))
            return hf_error_wrap(&move->error, "the move is not finished");
    return HF_ERR_OK;
}

int lockctl_cluster_move(struct lockctl *ctl)
{
    struct move move = {.ctl = ctl};

    if (run(&move))
        return lockctl_fail(&move.error);
    if (ctl->options.is_json)
        print_json(&move, &ctl->out);
    else
        print_text(&move, &ctl->out);
    return 0;
}
