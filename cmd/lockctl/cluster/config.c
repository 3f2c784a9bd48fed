/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads clusters.yaml, and contacts the cluster that it describes; see
 * config.h.
 */
#include "cmd/lockctl/cluster/config.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/enrollment.h"
#include "base/duration.h"
#include "client/open.h"
#include "cmd/lockctl/cluster/blob.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/output.h"

#define DEFAULT_FILE "/etc/holdfast/clusters.yaml"
#define SERVER_DATA "/var/lib/holdfast-etcd"
/* The limits for the setting `keep`. At least two snapshots must be kept: with
 * one, two concurrent runs could remove each other's snapshot. */
enum { KEEP_LEAST = 2, KEEP_MOST = 1000000 };

struct setting {
    const char *name; /* NULL ends a list */
    /* Where to store the text, or NULL if the setting is not a text and the
     * caller parses it. */
    const char **to;
    bool is_required;
};

static const char *given_file(void)
{
    const char *file = getenv("HOLDFAST_CLUSTERS");

    return file && *file ? file : NULL;
}

bool cluster_config_file_exists(void)
{
    return given_file() || access(DEFAULT_FILE, F_OK) == 0 || errno != ENOENT;
}

static enum hf_err parse_file(struct hf_yaml *yaml, struct hf_error *error)
{
    const char *path = given_file();
    char text[HF_YAML_BYTES_MAX + 1];
    struct stat status;
    bool has_failed;
    size_t size;
    FILE *file;

    if (!path)
        path = DEFAULT_FILE;
    file = fopen(path, "re");
    if (!file)
        return hf_error_set_errno(
            error, HF_ERR_CONFIG, errno,
            "cannot read %s, which lockctl-cluster(8) describes", path);
    size = fread(text, 1, sizeof(text), file);
    has_failed = fstat(fileno(file), &status) || ferror(file);
    (void)fclose(file);
    if (has_failed)
        return hf_error_set(error, HF_ERR_CONFIG, "cannot read %s", path);
    if (status.st_mode & (S_IWGRP | S_IWOTH))
        return hf_error_set(error, HF_ERR_CONFIG,
                            "others can write to %s; run chmod go-w on it",
                            path);
    return hf_yaml_parse(yaml, path, text, size, error);
}

static bool is_text(const struct hf_yaml_node *node)
{
    return node->kind == HF_YAML_SCALAR && node->size &&
           node->size <= BLOB_URL_MAX;
}

static enum hf_err read_settings(const struct hf_yaml *yaml,
                                 const struct hf_yaml_node *map,
                                 const struct setting *settings,
                                 struct hf_error *error)
{
    size_t size = strspn(map->name, "abcdefghijklmnopqrstuvwxyz"
                                    "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_");
    const struct setting *setting;

    if (map->kind != HF_YAML_MAP || !size || size > 63 || map->name[size] ||
        map->name[0] == '.')
        return hf_yaml_error(yaml, map->name_mark, error,
                             "expected a name with settings below it; see "
                             "lockctl-cluster(8)");
    for (const struct hf_yaml_node *node = map->first; node;
         node = node->next) {
        setting = settings;
        while (setting->name && strcmp(setting->name, node->name) != 0)
            setting++;
        if (!setting->name)
            return hf_yaml_error(yaml, node->name_mark, error,
                                 "unknown setting %s; see lockctl-cluster(8)",
                                 node->name);
        if (setting->to && !is_text(node))
            return hf_yaml_error(yaml, node->mark, error,
                                 "%s takes a text of 1 to %d bytes", node->name,
                                 BLOB_URL_MAX);
        if (setting->to)
            *setting->to = node->text;
    }
    for (setting = settings; setting->name; setting++) {
        if (setting->is_required && !hf_yaml_find(map, setting->name))
            return hf_yaml_error(yaml, map->name_mark, error,
                                 "%s needs the setting %s", map->name,
                                 setting->name);
    }
    return HF_ERR_OK;
}

static enum hf_err read_members(struct cluster_config *config,
                                const struct hf_yaml_node *map,
                                struct hf_error *error)
{
    if (map->kind != HF_YAML_MAP || !map->count ||
        map->count > CLUSTER_MEMBERS_MAX)
        return hf_yaml_error(&config->yaml, map->mark, error,
                             "members takes 1 to %d names with their settings",
                             CLUSTER_MEMBERS_MAX);
    for (const struct hf_yaml_node *node = map->first; node;
         node = node->next) {
        struct cluster_config_member *member =
            &config->members[config->member_count++];
        const struct setting settings[] = {
            {"client", &member->client, true},
            {"peer", &member->peer, true},
            {"data", &member->data, true},
            {"ssh", &member->ssh, false},
            {NULL, NULL, false},
        };

        member->name = node->name;
        if (read_settings(&config->yaml, node, settings, error))
            return error->code;
        if (member->data[0] != '/')
            return hf_yaml_error(&config->yaml, node->mark, error,
                                 "data takes an absolute path");
    }
    return HF_ERR_OK;
}

/* Describes the member that `arbiter join` sets up on the server `name`. The
 * result points into `texts`. */
static struct cluster_config_member
describe_server(const char *name, bool is_local,
                struct cluster_config_server *texts)
{
    snprintf(texts->name, sizeof(texts->name), "%s", name);
    snprintf(texts->client, sizeof(texts->client), "https://%s:2379", name);
    snprintf(texts->peer, sizeof(texts->peer), "https://%s:2380", name);
    snprintf(texts->ssh, sizeof(texts->ssh), "root@%s", name);
    return (struct cluster_config_member){
        .name = texts->name,
        .client = texts->client,
        .peer = texts->peer,
        .data = SERVER_DATA,
        .ssh = is_local ? NULL : texts->ssh,
    };
}

static enum hf_err read_server_or_members(struct cluster_config *config,
                                          const struct hf_yaml_node *map,
                                          struct hf_error *error)
{
    const struct hf_yaml_node *members = hf_yaml_find(map, "members");

    if (!members == !config->server)
        return hf_yaml_error(&config->yaml, map->name_mark, error,
                             "%s needs either the setting members or server",
                             map->name);
    if (members) {
        if (read_members(config, members, error))
            return error->code;
    } else if (cluster_config_choose(config, &config->server, 1, error)) {
        return hf_yaml_error(&config->yaml, hf_yaml_find(map, "server")->mark,
                             error, "server takes the name of this machine");
    }
    return HF_ERR_OK;
}

static enum hf_err check_blob_url(const struct cluster_config *config,
                                  const struct hf_yaml_node *node,
                                  struct hf_error *error)
{
    if (is_text(node) && (node->text[0] == '/' || hf_blob_is_s3(node->text)))
        return HF_ERR_OK;
    return hf_yaml_error(&config->yaml, node->mark, error,
                         "expected an absolute path or s3://BUCKET/PREFIX");
}

static enum hf_err read_witnesses(struct cluster_config *config,
                                  const struct hf_yaml_node *list,
                                  struct hf_error *error)
{
    if (!list) {
        config->has_default_witnesses = true;
        config->witnesses[config->witness_count++] = config->snapshots;
        return HF_ERR_OK;
    }
    if (list->kind != HF_YAML_LIST || !list->count ||
        list->count > CLUSTER_WITNESSES_MAX)
        return hf_yaml_error(
            &config->yaml, list->mark, error,
            "witnesses takes a list of 1 to %d folders or buckets",
            CLUSTER_WITNESSES_MAX);
    for (const struct hf_yaml_node *node = list->first; node;
         node = node->next) {
        if (check_blob_url(config, node, error))
            return error->code;
        config->witnesses[config->witness_count++] = node->text;
    }
    return HF_ERR_OK;
}

static enum hf_err read_keep(struct cluster_config *config,
                             const struct hf_yaml_node *node,
                             struct hf_error *error)
{
    config->keep = config->snapshots[0] == '/' ? CLUSTER_KEEP_DEFAULT : 0;
    if (!node)
        return HF_ERR_OK;
    if (!config->keep)
        return hf_yaml_error(
            &config->yaml, node->name_mark, error,
            "keep is for a folder; in S3, use a lifecycle rule");
    if (is_text(node) && !node->text[strspn(node->text, "0123456789")]) {
        config->keep = strtoul(node->text, NULL, 10);
        if (config->keep >= KEEP_LEAST && config->keep <= KEEP_MOST)
            return HF_ERR_OK;
    }
    return hf_yaml_error(&config->yaml, node->mark, error,
                         "keep takes a number from %d to %d", KEEP_LEAST,
                         KEEP_MOST);
}

static enum hf_err read_entry(struct cluster_config *config,
                              const struct hf_yaml_node *map,
                              struct hf_error *error)
{
    const char *ttl = "";
    const struct setting settings[] = {
        {"snapshots", &config->snapshots, true},
        {"longest_ttl", &ttl, true},
        {"server", &config->server, false},
        {"members", NULL, false},
        {"witnesses", NULL, false},
        {"keep", NULL, false},
        {"start", &config->start, false},
        {"prefix", &config->prefix, false},
        {"ca", &config->ca, false},
        {"certificate", &config->certificate, false},
        {"key", &config->key, false},
        {NULL, NULL, false},
    };

    config->name = map->name;
    /*
     * The default command that starts an etcd member must not wait until the
     * member is ready, because a member becomes ready only after a majority of
     * the members has started.
     */
    config->start = "systemctl start --no-block etcd";
    config->prefix = "/holdfast/";
    if (read_settings(&config->yaml, map, settings, error) ||
        check_blob_url(config, hf_yaml_find(map, "snapshots"), error) ||
        read_keep(config, hf_yaml_find(map, "keep"), error) ||
        read_server_or_members(config, map, error))
        return error->code;
    if (hf_duration_parse(ttl, &config->longest_ttl, error))
        return hf_yaml_error(&config->yaml,
                             hf_yaml_find(map, "longest_ttl")->mark, error,
                             "longest_ttl takes a time such as 90s or 5m");
    return read_witnesses(config, hf_yaml_find(map, "witnesses"), error);
}

enum hf_err cluster_config_read(struct cluster_config *config, const char *name,
                                struct hf_error *error)
{
    enum hf_err err = parse_file(&config->yaml, error);
    const struct hf_yaml_node *root = config->yaml.root;
    const struct hf_yaml_node *entry;

    if (err)
        return err;
    if (root->kind != HF_YAML_MAP || !root->first)
        return hf_yaml_error(&config->yaml, root->mark, error,
                             "expected the name of a cluster; see "
                             "lockctl-cluster(8)");
    if (!name && root->count > 1)
        return hf_error_set(
            error, HF_ERR_USAGE,
            "%s has several clusters; choose one with --cluster",
            config->yaml.file);
    entry = name ? hf_yaml_find(root, name) : root->first;
    if (!entry)
        return hf_error_set(error, HF_ERR_USAGE, "%s has no cluster \"%s\"",
                            config->yaml.file, name);
    return read_entry(config, entry, error);
}

/* Names the arbiter's clusters that are not among the `entries` of the file. */
static void note_other_clusters(struct lockctl *ctl,
                                const struct hf_yaml_node *entries)
{
    struct hf_request show = {.kind = HF_REQUEST_MAP_SHOW};
    char name[HF_CLUSTER_NAME_SIZE];
    struct hf_error ignored;
    const char *names = "";

    if (!lockctl_ask_briefly(ctl, &show, &ignored) && show.out.maps.count)
        names = show.out.maps.items->config.clusters;
    while (hf_map_next(&names, name, sizeof(name))) {
        if (!hf_yaml_find(entries, name))
            lockctl_note("this leaves out cluster %s; run it on a server of "
                         "that cluster too",
                         name);
    }
    hf_request_clear(&show);
}

int cluster_config_for_each(struct lockctl *ctl, cluster_command *command)
{
    struct hf_yaml yaml = {.root = NULL};
    struct hf_error ignored;
    int status = 0;

    /* The command itself reports what is wrong with the file. */
    if (ctl->options.cluster || parse_file(&yaml, &ignored) ||
        yaml.root->kind != HF_YAML_MAP || !yaml.root->count) {
        hf_yaml_clear(&yaml);
        return command(ctl, true);
    }
    note_other_clusters(ctl, yaml.root);
    if (yaml.root->count == 1) {
        hf_yaml_clear(&yaml);
        return command(ctl, true);
    }
    for (const struct hf_yaml_node *at = yaml.root->first; at; at = at->next) {
        int result;

        ctl->options.cluster = at->name;
        result = command(ctl, !at->next && !status);
        if (result) {
            lockctl_note("this has failed for cluster %s", at->name);
            status = result;
        }
    }
    ctl->options.cluster = NULL;
    hf_yaml_clear(&yaml);
    return status;
}

const struct cluster_config_member *
cluster_config_member(const struct cluster_config *config, const char *name)
{
    for (size_t i = 0; i < config->member_count; i++) {
        if (strcmp(config->members[i].name, name) == 0)
            return &config->members[i];
    }
    return NULL;
}

enum hf_err cluster_config_choose(struct cluster_config *config,
                                  const char *const *names, size_t count,
                                  struct hf_error *error)
{
    struct cluster_config_member chosen[CLUSTER_MEMBERS_MAX];

    hf_assert(count >= 1 && count <= CLUSTER_MEMBERS_MAX);
    for (size_t i = 0; i < count; i++) {
        const char *name = names[i];
        const struct cluster_config_member *listed =
            cluster_config_member(config, name);

        for (size_t j = 0; j < i; j++) {
            if (strcmp(names[j], name) == 0)
                return hf_error_set(error, HF_ERR_USAGE, "%s is named twice",
                                    name);
        }
        if (config->server && !hf_is_host_name(name))
            return hf_error_set(error, HF_ERR_USAGE,
                                "\"%.80s\" cannot be the name of a server",
                                name);
        if (config->server)
            chosen[i] = describe_server(name, !strcmp(name, config->server),
                                        &config->servers[i]);
        else if (listed)
            chosen[i] = *listed;
        else
            return hf_error_set(error, HF_ERR_USAGE,
                                "%s has no member \"%.80s\"", config->yaml.file,
                                name);
    }
    memcpy(config->members, chosen, count * sizeof(*chosen));
    config->member_count = count;
    return HF_ERR_OK;
}

int64_t cluster_config_lease_wait_ms(const struct cluster_config *config)
{
    int64_t ttl_ms = config->longest_ttl.ns / 1000000;

    return ttl_ms + ttl_ms / 100;
}

void cluster_config_clear(struct cluster_config *config)
{
    hf_yaml_clear(&config->yaml);
}

enum { URLS_SIZE = CLUSTER_MEMBERS_MAX * (BLOB_URL_MAX + 1) };

static struct etcdctl etcdctl_for(const struct cluster_config *config,
                                  const struct cluster_config_member *member,
                                  char urls[URLS_SIZE])
{
    snprintf(urls, URLS_SIZE, "%s", member ? member->client : "");
    for (size_t i = 0; !member && i < config->member_count; i++) {
        size_t size = strlen(urls);

        snprintf(urls + size, URLS_SIZE - size, "%s%s", size ? "," : "",
                 config->members[i].client);
    }
    return (struct etcdctl){.endpoints = urls,
                            .ca = config->ca,
                            .certificate = config->certificate,
                            .key = config->key};
}

enum hf_err cluster_config_etcdctl(const struct cluster_config *config,
                                   const struct cluster_config_member *member,
                                   struct child *child,
                                   const char *const *words,
                                   struct hf_error *error)
{
    char urls[URLS_SIZE];
    const struct etcdctl etcdctl = etcdctl_for(config, member, urls);

    child->is_isolated = config->is_scratch;
    return etcdctl_run(&etcdctl, child, words, error);
}

enum hf_err cluster_config_list(const struct cluster_config *config,
                                const struct cluster_config_member *member,
                                struct etcdctl_members *to,
                                struct hf_error *error)
{
    char urls[URLS_SIZE];
    const struct etcdctl etcdctl = etcdctl_for(config, member, urls);

    to->child = (struct child){.is_isolated = config->is_scratch};
    return etcdctl_list(&etcdctl, to, error);
}

/* An arbiter with a shard map needs the name of the cluster, and any other
 * refuses it. */
static enum hf_err call_cluster(const struct cluster_config *config,
                                struct lockctl *ctl, struct hf_request *request,
                                struct hf_error *error)
{
    enum hf_err err;

    ctl->options.cluster = config->name;
    err = lockctl_call(ctl, request, error);
    if (err != HF_ERR_USAGE)
        return err;
    hf_request_clear(request);
    request->cluster[0] = '\0';
    ctl->options.cluster = NULL;
    return lockctl_call(ctl, request, error);
}

enum hf_err cluster_config_epoch(const struct cluster_config *config,
                                 struct lockctl *ctl,
                                 struct hf_epoch_info *info,
                                 struct hf_error *error)
{
    struct hf_request show = {.kind = HF_REQUEST_EPOCH_SHOW,
                              .in.epoch_show.skip_leases = true};
    enum hf_err err;

    lockctl_close(ctl);
    if (!hf_store_is_remote(&ctl->sys, ctl->options.store))
        return hf_error_set(error, HF_ERR_CONFIG,
                            "this command needs an arbiter; give its socket "
                            "with --store=unix:PATH");
    err = lockctl_open(ctl, true, error);
    if (!err)
        err = call_cluster(config, ctl, &show, error);
    *info = show.out.epoch;
    hf_request_clear(&show);
    if (!err && (!info->checks.members ||
                 (info->exists && strcmp(info->name, config->name) != 0)))
        return hf_error_set(error, HF_ERR_CONFIG,
                            "%s does not serve an etcd cluster named %s; see "
                            "lockctl epoch show",
                            ctl->transport->name, config->name);
    return err;
}
