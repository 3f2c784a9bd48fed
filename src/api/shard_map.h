/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The shard map says which of several etcd clusters serves a key. That depends
 * on the key alone. The clusters form two groups, called tiers: keys with
 * certain prefixes go to the *entity* tier, and all others to the *coord* tier.
 * Within a tier a hash chooses the cluster. A *move* is the change from one map
 * to another. See docs/internals/shards.md. This module does no I/O, and
 * clients may use it.
 */
#ifndef HF_API_SHARD_MAP_H
#define HF_API_SHARD_MAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

enum {
    HF_CLUSTERS_MAX = 16,
    HF_CLUSTER_NAME_SIZE = 32,
    HF_MAP_LIST_SIZE = HF_CLUSTERS_MAX * HF_CLUSTER_NAME_SIZE
};

/*
 * A shard map. Each member is a sorted list, separated by commas. If all are
 * empty there is no map, and a single cluster has all keys.
 */
struct hf_map {
    char coord[HF_MAP_LIST_SIZE];  /* the clusters of the coord tier */
    char entity[HF_MAP_LIST_SIZE]; /* the clusters of the entity tier */
    /* the key prefixes of the entity tier */
    char entity_keys[HF_MAP_LIST_SIZE];
};

/*
 * The record in which a cluster stores its own name and the shard map. The
 * record is all zero if the cluster has never had a map.
 */
struct hf_map_record {
    uint32_t version;
    char name[HF_CLUSTER_NAME_SIZE];
    struct hf_map map;
    /* During a move, the new map; otherwise empty. */
    struct hf_map next;
    /* The move in progress brings the cluster new keys. The cluster must then
     * raise its epoch, so that the fencing tokens of those keys keep rising. */
    bool gains;
    uint32_t epoch; /* The cluster's epoch when the last move began. */
    uint8_t ids[8]; /* A hash of the store ids of the clusters in both maps. */
};

/*
 * What an arbiter's configuration says about one cluster. It is all zero if the
 * arbiter has only this cluster.
 */
struct hf_map_config {
    char name[HF_CLUSTER_NAME_SIZE];
    /* All clusters of the arbiter, including those that get no keys. */
    char clusters[HF_MAP_LIST_SIZE];
    struct hf_map map;
};

/* The answer to MAP_SHOW. */
struct hf_map_info {
    struct hf_map_config config;
    struct hf_map_record record;
    uint64_t revision; /* the revision of the epoch record */
};

/*
 * The input of MAP_MOVE. The target of the move is the map in the arbiter's
 * configuration.
 */
struct hf_map_step {
    uint64_t revision; /* the revision that MAP_SHOW has returned */
    bool finish;       /* true finishes the move, false begins it */
    /* `gains` and `ids` are copied into the cluster's record. */
    bool gains;
    uint8_t ids[8];
};

/*
 * These macros expand to rows of a field table (base/field.h) for the struct
 * `type`. The first describes a struct hf_map, and the second a struct
 * hf_map_record. `at` is the path from `type` to the described struct, with a
 * final dot, such as `config.map.`. If `type` is itself the described struct,
 * `at` is empty. `word` is a prefix for the JSON names, such as "next_".
 */
#define HF_MAP_FIELDS(word, type, at)                                          \
    HF_FIELD_AS(word "coord", type, at coord, TEXT, OPTIONAL),                 \
        HF_FIELD_AS(word "entity", type, at entity, TEXT, OPTIONAL),           \
        HF_FIELD_AS(word "entity_keys", type, at entity_keys, TEXT, OPTIONAL)
#define HF_MAP_RECORD_FIELDS(type, at)                                         \
    HF_FIELD_AS("version", type, at version, U32, ALWAYS),                     \
        HF_FIELD_AS("name", type, at name, TEXT, OPTIONAL),                    \
        HF_MAP_FIELDS("", type, at map.),                                      \
        HF_MAP_FIELDS("next_", type, at next.),                                \
        HF_FIELD_AS("gains", type, at gains, BOOL, OPTIONAL),                  \
        HF_FIELD_AS("epoch", type, at epoch, U32, OPTIONAL),                   \
        HF_FIELD_AS("ids", type, at ids, HEX, OPTIONAL)

/*
 * Copy the first item of a comma-separated list to `to`, truncated to `room`
 * bytes, and advance *list past it. Returns false at the end of the list.
 */
bool hf_map_next(const char **list, char *to, size_t room);

/* Return whether the comma-separated `list` contains `item`. */
bool hf_map_list_contains(const char *list, const char *item);

/* Return whether there is no map. */
bool hf_map_is_empty(const struct hf_map *map);
/* Return whether two maps are equal. */
bool hf_map_is_same(const struct hf_map *a, const struct hf_map *b);

/* A short name of the map for messages: eight hex digits, or "none". */
struct hf_map_digest {
    char text[9];
};
/* Return the short name of the map. Equal maps have the same name. */
struct hf_map_digest hf_map_digest(const struct hf_map *map);

/* Return whether the cluster is in either tier of the map. */
bool hf_map_uses(const struct hf_map *map, const char *cluster);

/* Return whether the key belongs to the entity tier. */
bool hf_map_is_entity(const struct hf_map *map, const char *key);

/*
 * Return whether the map assigns the key to this cluster. Always true for an
 * empty map.
 */
bool hf_map_owns(const struct hf_map *map, const char *cluster,
                 const char *key);

/*
 * Return whether the map can assign any key that begins with `prefix` to this
 * cluster.
 */
bool hf_map_may_own(const struct hf_map *map, const char *cluster,
                    const char *prefix);

/*
 * Return whether the cluster gets any new key when the map changes from `from`
 * to `to`. Neither map may be empty.
 */
bool hf_map_gains(const struct hf_map *from, const struct hf_map *to,
                  const char *cluster);

/*
 * Return whether the key may get new holders and waiters in the cluster that
 * has this record. During a move, the key must belong to the cluster in both
 * maps, and the cluster must not be one that gets new keys in this move
 * (`gains`).
 */
bool hf_map_admits(const struct hf_map_record *record, const char *key);

/*
 * Check that an arbiter with `config` may serve the cluster that has this
 * record: the names must agree, and the arbiter's map must be the cluster's
 * current or next map. Errors: SUSPENDED.
 */
enum hf_err hf_map_check(const struct hf_map_config *config,
                         const struct hf_map_record *record,
                         struct hf_error *error);

#endif
