/* SPDX-License-Identifier: Apache-2.0 */
/* Puts this server's settings into a join file; see inherit.h. */
#include "arbiter/setup/inherit.h"

#include <errno.h>
#include <string.h>

#include "arbiter/config/paths.h"
#include "arbiter/config/servers.h"
#include "arbiter/net/tls_ca.h"
#include "arbiter/setup/policy_files.h"
#include "base/file.h"
#include "base/words.h"

enum part { SETTINGS, CLASSES, MAP, PAGE, AUDIT_ENV, AUDIT_NETRC, PARTS };

/* The plan's own cluster gets the plan's servers, because our settings lack the
 * new one. Each setting is one line, on which docs/scaling.md relies. */
static void print_clusters(const struct arbiter_options *options,
                           const struct arbiter_join_file *plan,
                           struct hf_buf *to)
{
    const char *names = options->shards.clusters;
    char name[HF_CLUSTER_NAME_SIZE];

    (void)hf_buf_add_str(to, "clusters: {");
    for (size_t i = 0; hf_map_next(&names, name, sizeof(name)); i++) {
        bool is_own = strcmp(name, plan->cluster) == 0;

        (void)hf_buf_printf(to, "%s: \"%s", name,
                            is_own ? "etcd:" : options->stores[i]);
        for (size_t j = 0; is_own && j < plan->server_count; j++)
            (void)hf_buf_printf(to, "%shttps://%s:2379", j ? "," : "",
                                plan->servers[j]);
        (void)hf_buf_add_str(to, *names ? "\", " : "\"}\n");
    }
}

static void print_list(const char *before, const char *list, struct hf_buf *to)
{
    char item[HF_MAP_LIST_SIZE];

    if (*list)
        (void)hf_buf_printf(to, "%s[", before);
    while (hf_map_next(&list, item, sizeof(item)))
        (void)hf_buf_printf(to, "\"%s\"%s", item, *list ? ", " : "]");
}

static enum hf_err print_map(const struct arbiter_options *options,
                             const struct arbiter_join_file *plan,
                             struct hf_buf *to, struct hf_error *error)
{
    const struct hf_map *map = &options->shards.map;

    if (hf_map_is_empty(map))
        return HF_ERR_OK;
    if (!hf_map_list_contains(options->shards.clusters, plan->cluster))
        return hf_error_set(error, HF_ERR_CONFIG,
                            "this server's shard map has no cluster %s; see "
                            "\"Add a cluster\" in scaling.md",
                            plan->cluster);
    print_clusters(options, plan, to);
    print_list("tiers: {coord: ", map->coord, to);
    print_list(", entity: ", map->entity, to);
    print_list(", entity_keys: ", map->entity_keys, to);
    (void)hf_buf_add_str(to, "}\n");
    return HF_ERR_OK;
}

/* An http address is a loopback address, and so is valid on any server. */
static void print_page(const char *listen, struct hf_buf *to)
{
    char address[ARBITER_ADDRESS_SIZE];

    while (listen && hf_map_next(&listen, address, sizeof(address))) {
        if (hf_begins_with(address, "http:"))
            (void)hf_buf_printf(to, "- %s\n", address);
    }
}

static enum hf_err read_if_present(const char *path, struct hf_buf *to,
                                   struct hf_error *error)
{
    int errnum = hf_file_read(AT_FDCWD, path, to);

    if (!errnum || errnum == ENOENT)
        return HF_ERR_OK;
    return hf_error_set_errno(error, HF_ERR_CONFIG, errnum, "cannot read %s",
                              path);
}

static enum hf_err compose(const struct arbiter_options *options,
                           const struct arbiter_join_file *plan,
                           struct hf_buf parts[PARTS], struct hf_buf *to,
                           struct hf_error *error)
{
    struct arbiter_join_file file = *plan;

    if (servers_are_fixed(options))
        (void)hf_buf_printf(&parts[SETTINGS], "arbiters: \"%s\"\n",
                            options->arbiters);
    print_page(options->listen, &parts[PAGE]);
    if (print_map(options, plan, &parts[MAP], error) ||
        policy_files_print(options, &parts[SETTINGS], &parts[CLASSES], error) ||
        read_if_present(ARBITER_AUDIT_ENV, &parts[AUDIT_ENV], error) ||
        read_if_present(ARBITER_AUDIT_NETRC, &parts[AUDIT_NETRC], error))
        return error->code;
    file.settings = parts[SETTINGS].data;
    file.map = parts[MAP].data;
    file.page = parts[PAGE].data;
    file.audit_env = parts[AUDIT_ENV].data;
    file.audit_netrc = parts[AUDIT_NETRC].data;
    arbiter_join_file_print(&file, parts[CLASSES].data, to);
    for (size_t i = 0; i < PARTS; i++) {
        if (parts[i].failed || to->failed)
            return hf_error_set(
                error, HF_ERR_CONFIG,
                "the policy does not fit into a join file of 64 KB; "
                "remove classes or persons that are not needed");
    }
    return HF_ERR_OK;
}

enum hf_err inherit_print_join_file(const struct arbiter_options *options,
                                    const struct arbiter_join_file *plan,
                                    struct hf_buf *to, struct hf_error *error)
{
    struct hf_buf parts[PARTS];
    enum hf_err err;

    for (size_t i = 0; i < PARTS; i++)
        hf_buf_init(&parts[i], HF_YAML_BYTES_MAX);
    err = compose(options, plan, parts, to, error);
    for (size_t i = 0; i < PARTS; i++)
        hf_tls_pem_clear(&parts[i]);
    return err;
}
