/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the configuration of one etcd cluster, which says where its members,
 * its snapshots and its witnesses are. The configuration is an entry of
 * clusters.yaml, which lockctl-cluster(8) describes. This module also contacts
 * the configured cluster, through etcdctl and through the arbiter.
 */
#ifndef LOCKCTL_CLUSTER_CONFIG_H
#define LOCKCTL_CLUSTER_CONFIG_H

#include "base/yaml.h"
#include "cmd/lockctl/cluster/blob.h"
#include "cmd/lockctl/context/lockctl.h"
#include "subprocess/etcdctl.h"

enum {
    CLUSTER_MEMBERS_MAX = 9,
    CLUSTER_WITNESSES_MAX = 5,
    CLUSTER_KEEP_DEFAULT = 100
};

struct cluster_config_member {
    const char *name;
    const char *client; /* URL */
    const char *peer;   /* URL */
    const char *data;   /* etcd's --data-dir */
    /* The ssh destination of the member's machine, or NULL if the member is on
     * this machine. */
    const char *ssh;
};

/* The strings of a member that `arbiter join` has set up. They all follow from
 * its name. */
struct cluster_config_server {
    char name[HF_HOST_SIZE];
    char client[HF_HOST_SIZE + 16];
    char peer[HF_HOST_SIZE + 16];
    char ssh[HF_HOST_SIZE + 16];
};

/* Initialise this to all zero. The strings point into `yaml` or into the struct
 * itself, so it must not be moved. */
struct cluster_config {
    struct hf_yaml yaml;
    const char *name;
    /* The URL of the blob store (blob.h) for snapshots. */
    const char *snapshots;
    /* How many snapshots to keep. For S3 this is 0, because lockctl never
     * removes snapshots there. */
    size_t keep;
    const char *witnesses[CLUSTER_WITNESSES_MAX];
    size_t witness_count;
    bool has_default_witnesses; /* The file does not list any. */
    /* The place of the backups, if backup_setting_add_witness has found one. */
    char backups[BLOB_URL_MAX + 1];
    /*
     * The name of this machine, if `arbiter join` has set it up; otherwise
     * NULL. Such servers come and go without a change to the file, so call
     * cluster_config_choose before you use `members`.
     */
    const char *server;
    struct cluster_config_server servers[CLUSTER_MEMBERS_MAX];
    struct cluster_config_member members[CLUSTER_MEMBERS_MAX];
    size_t member_count;
    struct hf_duration longest_ttl;
    const char *start; /* the shell command that starts a member */
    const char *prefix;
    /* The files for TLS to etcd. Each of the three may be NULL. */
    const char *ca;
    const char *certificate;
    const char *key;
    bool is_scratch; /* This is the temporary cluster of a drill. */
};

/* Whether this machine has a clusters.yaml, or HOLDFAST_CLUSTERS names one. */
bool cluster_config_file_exists(void);
/*
 * Reads the entry `name` of clusters.yaml, or the only entry if `name` is NULL.
 * Call cluster_config_clear afterwards, even after an error. Errors: CONFIG,
 * NOMEM; USAGE if there is no such entry, or if there are several and `name` is
 * NULL.
 */
enum hf_err cluster_config_read(struct cluster_config *config, const char *name,
                                struct hf_error *error);
/* A command for the cluster ctl->options.cluster, which returns an exit status.
 * `completes` says that it has succeeded for all the other clusters. */
typedef int cluster_command(struct lockctl *ctl, bool completes);
/* Runs `command` for the cluster of --cluster, or else for each entry of
 * clusters.yaml, even after a failure. Returns 0, or the last other status. */
int cluster_config_for_each(struct lockctl *ctl, cluster_command *command);
/*
 * Makes the `count` names, 1 to CLUSTER_MEMBERS_MAX, the only members. If
 * `server` is set, any host name is allowed; otherwise each must be a member
 * already. The names are not kept. Errors: USAGE.
 */
enum hf_err cluster_config_choose(struct cluster_config *config,
                                  const char *const *names, size_t count,
                                  struct hf_error *error);
/* Returns the member with this name, or NULL. */
const struct cluster_config_member *
cluster_config_member(const struct cluster_config *config, const char *name);
/* After a loss of data, the old leases must expire before the cluster grants
 * locks again. Returns the minimum time to wait for that, in ms: `longest_ttl`,
 * plus 1 % for clock drift. */
int64_t cluster_config_lease_wait_ms(const struct cluster_config *config);
/* Frees the configuration. */
void cluster_config_clear(struct cluster_config *config);

/* These call etcdctl_run and etcdctl_list for `member`. If `member` is NULL,
 * etcdctl may use any member. */
enum hf_err cluster_config_etcdctl(const struct cluster_config *config,
                                   const struct cluster_config_member *member,
                                   struct child *child,
                                   const char *const *words,
                                   struct hf_error *error);
enum hf_err cluster_config_list(const struct cluster_config *config,
                                const struct cluster_config_member *member,
                                struct etcdctl_members *to,
                                struct hf_error *error);
/*
 * Asks the arbiter for the cluster's epoch, on a new connection. Later calls of
 * `ctl` go to that cluster too, and need `config` to exist. Errors: CONFIG if
 * the store is not an arbiter of this etcd cluster; those of lockctl_call.
 */
enum hf_err cluster_config_epoch(const struct cluster_config *config,
                                 struct lockctl *ctl,
                                 struct hf_epoch_info *info,
                                 struct hf_error *error);

#endif
