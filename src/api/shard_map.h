/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The shard map: which of several clusters serves a key. The key alone decides.
 * See docs/internals/shards.md. Pure. Clients may use this header.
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

/* Sorted lists, separated by commas. All empty: no map, one cluster has all
 * keys. */
struct hf_map {
    char coord[HF_MAP_LIST_SIZE]; /* the clusters of this tier */
    char entity[HF_MAP_LIST_SIZE];
    char entity_keys[HF_MAP_LIST_SIZE]; /* prefixes; other keys are coord */
};

/* What a cluster knows about itself. All zero: it has never had a map. */
struct hf_map_record {
    uint32_t version;
    char name[HF_CLUSTER_NAME_SIZE];
    struct hf_map map;
    struct hf_map next; /* during a move; otherwise empty */
    bool gains;     /* the move brings it keys, so it needs a higher epoch */
    uint32_t epoch; /* its own, when the last move began */
    uint8_t ids[8]; /* digest of the store ids of the clusters in both maps */
};

/* What the configuration of an arbiter says about a cluster. All zero: it is
 * the only one. */
struct hf_map_config {
    char name[HF_CLUSTER_NAME_SIZE];
    char clusters[HF_MAP_LIST_SIZE]; /* all, also those without keys */
    struct hf_map map;
};

/* The answer to MAP_SHOW. */
struct hf_map_info {
    struct hf_map_config config;
    struct hf_map_record record;
    uint64_t revision; /* of the epoch record */
};

/* The input of MAP_MOVE, whose target is the map of the arbiter. */
struct hf_map_step {
    uint64_t revision; /* as MAP_SHOW gave it */
    bool finish;       /* false: begin */
    bool gains;        /* these two go into the record */
    uint8_t ids[8];
};

/* Rows for base/field.h. `at` is where the struct is within `type`. */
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

/* Copy the first item of a list, cut to `room`, and go past it. False at the
 * end. */
bool hf_map_next(const char **list, char *to, size_t room);
bool hf_map_lists(const char *list, const char *item);

bool hf_map_is_empty(const struct hf_map *map);
bool hf_map_is_same(const struct hf_map *a, const struct hf_map *b);
/* A short name of the map for messages: eight hex digits, or "none". */
struct hf_map_digest {
    char text[9];
};
struct hf_map_digest hf_map_digest(const struct hf_map *map);

bool hf_map_uses(const struct hf_map *map, const char *cluster);
bool hf_map_is_entity(const struct hf_map *map, const char *key);
/* Is this the cluster of the key? Always true with an empty map. */
bool hf_map_owns(const struct hf_map *map, const char *cluster,
                 const char *key);
/* Can the cluster have keys that begin with `prefix`? */
bool hf_map_may_own(const struct hf_map *map, const char *cluster,
                    const char *prefix);
/* Does the cluster get any key by a change between two maps, neither of them
 * empty? */
bool hf_map_gains(const struct hf_map *from, const struct hf_map *to,
                  const char *cluster);

/* May the key get new holders and waiters in the cluster with this record? */
bool hf_map_admits(const struct hf_map_record *record, const char *key);
/* May an arbiter with `config` serve the cluster? Errors: SUSPENDED. */
enum hf_err hf_map_check(const struct hf_map_config *config,
                         const struct hf_map_record *record,
                         struct hf_error *error);

#endif
