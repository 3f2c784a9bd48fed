/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The settings of the arbiter. A value from the command line overrides one from
 * the configuration file, which overrides the default in config.c.
 */
#ifndef ARBITER_CONFIG_H
#define ARBITER_CONFIG_H

#include "api/request.h"
#include "arbiter/config/access.h"
#include "base/yaml.h"
#include "cli/opts.h"

#define ARBITER_CONFIG "/etc/holdfast/arbiter.yaml"
#define ARBITER_DEFAULT_LISTEN "unix:/run/holdfast-arbiter/socket"
#define ARBITER_DATABASE "/var/lib/holdfast-arbiter/lock.db"

/* All settings. options.def describes those of the command line, and the table
 * in config.c those of the file. */
struct arbiter_options {
    const char *config;
    const char *store;
    const char *listen; /* addresses, separated by commas */
    const char *address;
    /* The addresses of all arbiters, separated by commas. Only the file can set
     * them. */
    const char *arbiters;
    const char *classes;
    const char *certificate;
    const char *key;
    const char *client_ca;
    const char *proxies; /* only from the command line; see `access` */
    const char *etcd_prefix;
    const char *etcd_state;
    const char *etcd_ca;
    const char *etcd_certificate;
    const char *etcd_key;
    const char *etcd_user;
    const char *etcd_password_file;
    const struct hf_yaml_node *persons; /* set only in the file; may be NULL */
    const struct hf_yaml_node *readers; /* set only in the file; may be NULL */
    struct hf_webhooks *webhooks;       /* the setting "notify", or NULL */
    /* Where the trail is copied and archived: a URL, "" for "off", or NULL if
     * the setting is missing. */
    const char *audit;
    const char *archive;
    /* What this arbiter's own settings say. The policy overrides it; see
     * policy_access. */
    struct arbiter_access *access;
    struct hf_opt_number connections;
    struct hf_opt_number operations;
    struct hf_opt_number identity_connections;
    struct hf_opt_number identity_requests;
    struct hf_opt_number identity_sessions;
    struct hf_opt_number identity_records;
    struct hf_opt_number etcd_quota; /* MiB */
    struct hf_opt_number trail_days;
    struct hf_opt_number trail_size; /* MiB */
    struct hf_opt_duration etcd_compact_every;
    /* The shard map, which assigns each lock key to one of several etcd
     * clusters. It comes from the settings "clusters" and "tiers". If those
     * settings are present, the member `store` equals stores[0]. */
    struct hf_map_config shards;
    const char *stores[HF_CLUSTERS_MAX]; /* in the order of shards.clusters */
    /* A hash of the configuration file's contents, to detect a later change. */
    uint64_t file_hash;
    bool is_check;
    bool is_dry_run;
    bool is_verbose;
    bool is_unsafe_allowed;
};

/* Owns the memory of the settings that came from the configuration file. */
struct arbiter_config {
    struct hf_yaml yaml;
    struct hf_buf store;
    struct hf_buf arbiters;
    struct hf_buf listen;
    struct arbiter_access access;
    struct hf_webhooks webhooks;
};

/*
 * Fill in every member of `options` that the command line has not set, from the
 * configuration file or with its default. The file may be missing, unless
 * --config names it. Errors: CONFIG (with file, line and column), DENIED,
 * NOMEM.
 *
 * The options point into `config`. Call arbiter_config_clear when they are no
 * longer needed, also after an error.
 */
enum hf_err arbiter_config_read(struct arbiter_config *config,
                                struct arbiter_options *options,
                                struct hf_error *error);
/* Like arbiter_config_read, for the text of a file that may have only the
 * settings in `allowed`, which are separated by ", ". It sets no defaults. The
 * text may be NULL or have only comments. `name` must outlive `config`. */
enum hf_err arbiter_config_parse(struct arbiter_config *config,
                                 const char *name, const char *text,
                                 const char *allowed,
                                 struct arbiter_options *options,
                                 struct hf_error *error);
/* Free the memory that arbiter_config_read has allocated. */
void arbiter_config_clear(struct arbiter_config *config);
/* Return the path of the configuration file if all users may read it, or else
 * NULL. */
const char *arbiter_config_if_public(const struct arbiter_options *options);

/* Return the path of the configuration file if its contents have changed since
 * arbiter_config_read, and NULL otherwise. */
const char *arbiter_config_changed(const struct arbiter_options *options);

#endif
