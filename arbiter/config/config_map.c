/* SPDX-License-Identifier: Apache-2.0 */
/* Parses and checks the settings for the shard map; see config_map.h. */
#include <stdio.h>
#include <string.h>

#include "arbiter/config/config_map.h"

#include "api/key.h"

/* Insert an item into a sorted, comma-separated list. Sorting makes the shard
 * map independent of the order in the file. Returns false if the list would
 * become too long. */
static bool insert_sorted(char list[HF_MAP_LIST_SIZE], const char *item)
{
    char sorted[HF_MAP_LIST_SIZE];
    char one[HF_MAP_LIST_SIZE];
    const char *rest = list;
    const char *at = list;
    int size;

    while (hf_map_next(&at, one, sizeof(one)) && strcmp(one, item) < 0)
        rest = at;
    size = snprintf(sorted, sizeof(sorted), "%.*s%s%s%s%s", (int)(rest - list),
                    list, *list && !*rest ? "," : "", item, *rest ? "," : "",
                    rest);
    if (size < 0 || size >= (int)sizeof(sorted))
        return false;
    memcpy(list, sorted, (size_t)size + 1);
    return true;
}

static enum hf_err read_clusters(const struct hf_yaml *yaml,
                                 const struct hf_yaml_node *map,
                                 struct arbiter_options *options,
                                 struct hf_error *error)
{
    const char *names = options->shards.clusters;
    char name[HF_CLUSTER_NAME_SIZE];

    if (map->kind != HF_YAML_MAP || !map->count || map->count > HF_CLUSTERS_MAX)
        return hf_yaml_error(
            yaml, map->mark, error,
            "clusters takes 1 to %d lines \"NAME: etcd:URL,...\"",
            HF_CLUSTERS_MAX);
    for (const struct hf_yaml_node *node = map->first; node;
         node = node->next) {
        size_t size =
            strspn(node->name, "abcdefghijklmnopqrstuvwxyz0123456789-");

        if (!size || size >= sizeof(name) || node->name[size])
            return hf_yaml_error(yaml, node->name_mark, error,
                                 "the name of a cluster has 1 to %zu "
                                 "lower-case letters, digits and hyphens",
                                 sizeof(name) - 1);
        if (node->kind != HF_YAML_SCALAR ||
            strncmp(node->text, "etcd:", strlen("etcd:")) != 0)
            return hf_yaml_error(yaml, node->mark, error,
                                 "clusters.%s takes etcd:URL,...", node->name);
        (void)insert_sorted(options->shards.clusters, node->name);
    }
    for (size_t i = 0; hf_map_next(&names, name, sizeof(name)); i++) {
        const struct hf_yaml_node *node = hf_yaml_find(map, name);

        hf_assert(node);
        options->stores[i] = node->text;
    }
    options->store = options->stores[0];
    return HF_ERR_OK;
}

static bool is_prefix(const struct hf_yaml_node *node)
{
    char key[2 * HF_KEY_SIZE];
    struct hf_error ignored;

    (void)snprintf(key, sizeof(key), "%sa/b", node->text);
    return node->size && node->text[node->size - 1] == '/' &&
           !hf_key_check(key, &ignored);
}

/* Read a YAML list into `to`. If `clusters` is not NULL, each item must be one
 * of those cluster names. Otherwise each item must be a key prefix. */
static enum hf_err read_list(const struct hf_yaml *yaml,
                             const struct hf_yaml_node *list,
                             const char *clusters, char to[HF_MAP_LIST_SIZE],
                             struct hf_error *error)
{
    const char *what = clusters ? "names from \"clusters\""
                                : "key prefixes that end with a slash";

    if (list->kind != HF_YAML_LIST)
        return hf_yaml_error(yaml, list->mark, error,
                             "tiers.%s takes a list of %s", list->name, what);
    for (const struct hf_yaml_node *node = list->first; node;
         node = node->next) {
        if (node->kind != HF_YAML_SCALAR ||
            !(clusters ? hf_map_list_contains(clusters, node->text)
                       : is_prefix(node)))
            return hf_yaml_error(yaml, node->mark, error,
                                 "tiers.%s takes only %s", list->name, what);
        if (hf_map_list_contains(to, node->text))
            return hf_yaml_error(yaml, node->mark, error,
                                 "tiers.%s has %s twice", list->name,
                                 node->text);
        if (!insert_sorted(to, node->text))
            return hf_yaml_error(yaml, node->mark, error,
                                 "tiers.%s has more than %d bytes", list->name,
                                 HF_MAP_LIST_SIZE - 1);
    }
    return HF_ERR_OK;
}

static enum hf_err read_tiers(const struct hf_yaml *yaml,
                              const struct hf_yaml_node *tiers,
                              struct hf_map_config *config,
                              struct hf_error *error)
{
    const struct hf_yaml_node *node =
        tiers->kind == HF_YAML_MAP ? tiers->first : NULL;
    struct hf_map *map = &config->map;
    enum hf_err err = HF_ERR_OK;

    for (; node && !err; node = node->next) {
        if (strcmp(node->name, "coord") == 0)
            err = read_list(yaml, node, config->clusters, map->coord, error);
        else if (strcmp(node->name, "entity") == 0)
            err = read_list(yaml, node, config->clusters, map->entity, error);
        else if (strcmp(node->name, "entity_keys") == 0)
            err = read_list(yaml, node, NULL, map->entity_keys, error);
        else
            err = hf_yaml_error(yaml, node->name_mark, error,
                                "tiers has only coord, entity and entity_keys");
    }
    if (!err && (!map->coord[0] || !map->entity[0] != !map->entity_keys[0]))
        err = hf_yaml_error(
            yaml, tiers->name_mark, error,
            "tiers needs coord, and both or neither of entity and entity_keys");
    return err;
}

enum hf_err arbiter_config_map(const struct hf_yaml *yaml,
                               struct arbiter_options *options,
                               struct hf_error *error)
{
    const struct hf_yaml_node *clusters = hf_yaml_find(yaml->root, "clusters");
    const struct hf_yaml_node *tiers = hf_yaml_find(yaml->root, "tiers");
    enum hf_err err;

    if (!clusters && !tiers)
        return HF_ERR_OK;
    if (!clusters || !tiers || options->store)
        return hf_yaml_error(
            yaml, (clusters ? clusters : tiers)->name_mark, error,
            "use either \"store\", or both \"clusters\" and \"tiers\"");
    err = read_clusters(yaml, clusters, options, error);
    return err ? err : read_tiers(yaml, tiers, &options->shards, error);
}
