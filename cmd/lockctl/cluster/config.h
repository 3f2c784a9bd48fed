/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A cluster configuration says where the members, snapshots and witnesses of
 * one etcd cluster are. It is an entry of clusters.yaml, see
 * lockctl-cluster(8).
 */
#ifndef LOCKCTL_CLUSTER_CONFIG_H
#define LOCKCTL_CLUSTER_CONFIG_H

#include "base/yaml.h"
#include "cmd/lockctl/cluster/child.h"
#include "cmd/lockctl/lockctl.h"

enum { CLUSTER_MEMBERS_MAX = 9, CLUSTER_WITNESSES_MAX = 5 };

struct cluster_config_member {
    const char *name;
    const char *client; /* URL */
    const char *peer;   /* URL */
    const char *data;   /* etcd's --data-dir */
    const char *ssh;    /* NULL: it is on this machine */
};

/* Start with zeros. The strings belong to `yaml`. */
struct cluster_config {
    struct hf_yaml yaml;
    const char *name;
    const char *snapshots; /* a blob store (blob.h), like the witnesses */
    size_t keep;           /* snapshots; 0 in S3, where none are removed */
    const char *witnesses[CLUSTER_WITNESSES_MAX];
    size_t witness_count;
    struct cluster_config_member members[CLUSTER_MEMBERS_MAX];
    size_t member_count;
    struct hf_span longest_ttl;
    const char *start; /* a shell command */
    const char *prefix;
    const char *ca; /* these three may be NULL */
    const char *certificate;
    const char *key;
    bool is_scratch; /* of a drill */
};

/* Has this machine got the file? */
bool cluster_config_file_exists(void);
/*
 * Read the entry `name`, or the only one if that is NULL. Clear the cluster
 * configuration afterwards in any case. Errors: CONFIG, NOMEM; USAGE: no such
 * entry.
 */
enum hf_err cluster_config_read(struct cluster_config *config, const char *name,
                                struct hf_error *error);
void cluster_config_clear(struct cluster_config *config);

/* Run etcdctl with up to 6 `words` against one member, or any if NULL.
 * Errors: UNAVAILABLE; CONFIG: etcd answers, but refuses the user. */
enum hf_err cluster_config_etcdctl(const struct cluster_config *config,
                                   const struct cluster_config_member *member,
                                   struct child *child,
                                   const char *const *words,
                                   struct hf_error *error);
/* Ask the arbiter for the epoch, on a new connection. CONFIG: it serves
 * something else. */
enum hf_err cluster_config_epoch(const struct cluster_config *config,
                                 struct lockctl *ctl,
                                 struct hf_epoch_info *info,
                                 struct hf_error *error);

#endif
