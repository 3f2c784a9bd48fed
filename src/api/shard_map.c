/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Assigns keys to clusters by the shard map; see api/shard_map.h.
 *
 * The map divides the etcd clusters into two groups, called tiers. Keys that
 * begin with one of the map's entity prefixes go to the entity tier, and all
 * other keys go to the coord tier.
 */
#include "api/shard_map.h"

#include <stdio.h>
#include <string.h>

#include "api/key.h"
#include "base/siphash.h"
#include "base/words.h"

/*
 * This SipHash key must never change, because the hash decides which cluster
 * serves each lock key.
 */
static const uint8_t hash_key[HF_SIPHASH_KEY_SIZE] = {0};

bool hf_map_next(const char **list, char *to, size_t room)
{
    size_t size = strcspn(*list, ",");

    if (!**list)
        return false;
    (void)snprintf(to, room, "%.*s", (int)size, *list);
    *list += size + ((*list)[size] == ',');
    return true;
}

bool hf_map_list_contains(const char *list, const char *item)
{
    return hf_word_index(list, ",", item) >= 0;
}

bool hf_map_is_empty(const struct hf_map *map)
{
    return !map->coord[0];
}

bool hf_map_is_same(const struct hf_map *a, const struct hf_map *b)
{
    return strcmp(a->coord, b->coord) == 0 &&
           strcmp(a->entity, b->entity) == 0 &&
           strcmp(a->entity_keys, b->entity_keys) == 0;
}

struct hf_map_digest hf_map_digest(const struct hf_map *map)
{
    struct hf_map_digest digest = {"none"};
    char text[sizeof(*map)];

    (void)snprintf(text, sizeof(text), "%s %s %s", map->coord, map->entity,
                   map->entity_keys);
    if (!hf_map_is_empty(map))
        (void)snprintf(digest.text, sizeof(digest.text), "%08x",
                       (unsigned)hf_siphash(hash_key, text, strlen(text)));
    return digest;
}

bool hf_map_uses(const struct hf_map *map, const char *cluster)
{
    return hf_map_list_contains(map->coord, cluster) ||
           hf_map_list_contains(map->entity, cluster);
}

bool hf_map_is_entity(const struct hf_map *map, const char *key)
{
    const char *list = map->entity_keys;
    char prefix[HF_MAP_LIST_SIZE];

    while (hf_map_next(&list, prefix, sizeof(prefix)))
        if (hf_begins_with(key, prefix))
            return true;
    return false;
}

static const char *tier_of(const struct hf_map *map, const char *key)
{
    return hf_map_is_entity(map, key) ? map->entity : map->coord;
}

/*
 * This is rendezvous hashing (Thaler and Ravishankar, 1998): the cluster with
 * the highest score for the key owns it. So when a cluster is added, some keys
 * move to it, but no key moves from one existing cluster to another.
 */
bool hf_map_owns(const struct hf_map *map, const char *cluster, const char *key)
{
    const char *list = tier_of(map, key);
    char name[HF_CLUSTER_NAME_SIZE];
    uint64_t best = 0;
    bool owns = true;

    while (hf_map_next(&list, name, sizeof(name))) {
        char text[HF_CLUSTER_NAME_SIZE + HF_KEY_SIZE];
        uint64_t score;

        (void)snprintf(text, sizeof(text), "%s %.*s", name, HF_KEY_BYTES_MAX,
                       key);
        score = hf_siphash(hash_key, text, strlen(text));
        if (score >= best) {
            best = score;
            owns = strcmp(name, cluster) == 0;
        }
    }
    return owns;
}

bool hf_map_may_own(const struct hf_map *map, const char *cluster,
                    const char *prefix)
{
    const char *list = map->entity_keys;
    char longer[HF_MAP_LIST_SIZE];

    if (hf_map_is_empty(map) ||
        hf_map_list_contains(tier_of(map, prefix), cluster))
        return true;
    while (hf_map_next(&list, longer, sizeof(longer)))
        if (hf_begins_with(longer, prefix))
            return hf_map_list_contains(map->entity, cluster);
    return false;
}

/*
 * Return whether the cluster gets new keys with this prefix when the map
 * changes from `from` to `to`. That is the case if the cluster is new in the
 * tier that serves those keys. It is also the case if the cluster stays in that
 * tier while another cluster leaves the tier.
 */
static bool gains_at(const struct hf_map *from, const struct hf_map *to,
                     const char *cluster, const char *prefix)
{
    const char *before = tier_of(from, prefix);
    const char *after = tier_of(to, prefix);
    char name[HF_CLUSTER_NAME_SIZE];

    if (!hf_map_list_contains(after, cluster))
        return false;
    if (!hf_map_list_contains(before, cluster))
        return true;
    while (hf_map_next(&before, name, sizeof(name)))
        if (!hf_map_list_contains(after, name))
            return true;
    return false;
}

bool hf_map_gains(const struct hf_map *from, const struct hf_map *to,
                  const char *cluster)
{
    const char *lists[] = {from->entity_keys, to->entity_keys};
    char prefix[HF_MAP_LIST_SIZE];

    /* Instead of every possible key, it is enough to check "" and the entity
     * prefixes of both maps. For any key, take the longest of these prefixes
     * that the key begins with: in each map, the key is in the same tier as
     * that prefix. */
    for (size_t i = 0; i < 2; i++)
        while (hf_map_next(&lists[i], prefix, sizeof(prefix)))
            if (gains_at(from, to, cluster, prefix))
                return true;
    return gains_at(from, to, cluster, "");
}

bool hf_map_admits(const struct hf_map_record *record, const char *key)
{
    return !record->gains && hf_map_owns(&record->map, record->name, key) &&
           hf_map_owns(&record->next, record->name, key);
}

enum hf_err hf_map_check(const struct hf_map_config *config,
                         const struct hf_map_record *record,
                         struct hf_error *error)
{
    if (config->name[0] && record->name[0] &&
        strcmp(config->name, record->name) != 0)
        return hf_error_set(error, HF_ERR_SUSPENDED,
                            "the addresses of cluster %s lead to cluster %s; "
                            "correct the setting \"clusters\" of the arbiter",
                            config->name, record->name);
    if (hf_map_is_same(&config->map, &record->map) ||
        (!hf_map_is_empty(&record->next) &&
         hf_map_is_same(&config->map, &record->next)))
        return HF_ERR_OK;
    return hf_error_set(
        error, HF_ERR_SUSPENDED,
        "this arbiter has another shard map (%s) than the cluster (%s); "
        "compare them with lockctl cluster move --dry-run",
        hf_map_digest(&config->map).text, hf_map_digest(&record->map).text);
}
