/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the arbiter was told: by its options, else by its configuration file,
 * else by the defaults in config.c.
 */
#ifndef ARBITER_CONFIG_H
#define ARBITER_CONFIG_H

#include "api/shard_map.h"
#include "base/yaml.h"
#include "cli/opts.h"

#define ARBITER_CONFIG "/etc/holdfast/arbiter.yaml"
#define ARBITER_DEFAULT_LISTEN "unix:/run/holdfast-arbiter/socket"
#define ARBITER_DATABASE "/var/lib/holdfast-arbiter/lock.db"

enum { ARBITER_KUBERNETES_MAX = 16 };

/* Who signs tokens: the provider at which people log in, or a cluster of
 * Kubernetes. Only from the file. Without `issuer` there is none. */
struct arbiter_oidc_options {
    const char *issuer;
    const char *client; /* the audience of the tokens */
    const char *algorithm;
    /* Only for logins. */
    const char *claim; /* that has the name of the user */
    const char *scope;
    /* Only for a cluster. */
    const char *name;
    const char *keys; /* the URL of its key set; NULL: ask the issuer */
    const char *ca;   /* of that server; NULL: those of the system */
    const struct hf_yaml_node *namespaces; /* a list of those that it admits */
};

/* The members are those of options.def and of the table in config.c. */
struct arbiter_options {
    const char *config;
    const char *store;
    const char *listen; /* separated by commas */
    const char *address;
    const char *arbiters; /* only from the file; separated by commas */
    const char *classes;
    const char *certificate;
    const char *key;
    const char *client_ca;
    const char *proxies; /* separated by commas */
    const char *etcd_prefix;
    const char *etcd_state;
    const char *etcd_ca;
    const char *etcd_certificate;
    const char *etcd_key;
    const char *etcd_user;
    const char *etcd_password_file;
    const struct hf_yaml_node *persons; /* only from the file; may be NULL */
    const struct hf_yaml_node *readers; /* the same */
    struct arbiter_oidc_options oidc;
    struct arbiter_oidc_options kubernetes[ARBITER_KUBERNETES_MAX];
    size_t kubernetes_count;
    struct hf_opt_number connections;
    struct hf_opt_number operations;
    struct hf_opt_number identity_connections;
    struct hf_opt_number identity_requests;
    struct hf_opt_number identity_sessions;
    struct hf_opt_number identity_records;
    struct hf_opt_number etcd_quota; /* MiB */
    struct hf_opt_number trail_days;
    struct hf_opt_number trail_size; /* MiB */
    struct hf_opt_span etcd_compact_every;
    /* "clusters" and "tiers"; `store` is then the first of `stores`. */
    struct hf_map_config shards;
    const char *stores[HF_CLUSTERS_MAX]; /* in the order of shards.clusters */
    uint64_t file_hash; /* of the configuration file as it was read */
    bool is_check;
    bool is_dry_run;
    bool is_verbose;
    bool is_unsafe_allowed;
};

/* The memory behind the settings that came from the file. */
struct arbiter_config {
    struct hf_yaml yaml;
    struct hf_buf store;
    struct hf_buf arbiters;
    struct hf_buf listen;
    struct hf_buf proxies;
};

/*
 * Add to `options` what the command line has left open. The file may be missing
 * unless --config names it. Errors: CONFIG with file, line and column; DENIED,
 * NOMEM. Call arbiter_config_clear in any case, when the options are no longer
 * used.
 */
enum hf_err arbiter_config_read(struct arbiter_config *config,
                                struct arbiter_options *options,
                                struct hf_error *error);
void arbiter_config_clear(struct arbiter_config *config);
/* The path of the configuration file if it has changed since, else NULL. */
const char *arbiter_config_changed(const struct arbiter_options *options);
/* The part of arbiter_config_read that is in config_map.c. */
enum hf_err arbiter_config_map(const struct hf_yaml *yaml,
                               struct arbiter_options *options,
                               struct hf_error *error);

#endif
