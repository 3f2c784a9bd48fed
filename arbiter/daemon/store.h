/* SPDX-License-Identifier: Apache-2.0 */
/* The store that the arbiter serves: its own database, or an etcd cluster. */
#ifndef ARBITER_STORE_H
#define ARBITER_STORE_H

#include <limits.h>

#include "arbiter/config/config.h"
#include "arbiter/policy/policy.h"

/*
 * An arbiter stays with its store. Fail if it has state files of etcd clusters,
 * and none of them is for a cluster in `options`. Whether a cluster is still
 * the one that its state file describes is checked by the etcd store. Changes
 * nothing. Errors: CONFIG, which names the file to remove; USAGE.
 */
enum hf_err arbiter_store_check_unchanged(const struct arbiter_options *options,
                                          struct hf_error *error);
/* `ttl_max_ms` is as in hf_owner_options. Errors: those of hf_owner_open and
 * hf_etcd_open, and CONFIG. */
enum hf_err arbiter_store_open(struct hf_sys *sys,
                               const struct arbiter_options *options,
                               int64_t ttl_max_ms, struct hf_store **store,
                               struct hf_error *error);
/* Leave signs of the arbiter's own database, so that its loss is noticed. Call
 * this once the database and the CA exist. A failure is only logged. */
void arbiter_store_mark_used(const struct arbiter_options *options);
/* Log what the store has to say, after `label`. `is_cluster`: it is on etcd. */
void arbiter_store_notice(bool is_cluster, const char *label,
                          struct hf_store *store);
/* Set the session key in `to`. Blocks for some seconds at most. A cluster that
 * is only away is no error. Errors: those of hf_secret_need. */
enum hf_err arbiter_store_secret(bool is_cluster, struct hf_store *store,
                                 struct hf_sys *sys, struct shard_setup *to,
                                 struct hf_error *error);
/* How many commits have written something since the store was opened. */
uint64_t arbiter_store_commits(bool is_cluster, const struct hf_store *store);

/* Open the files in which the arbiter keeps its copy of the policy, beside its
 * database or its state files. Errors: USAGE, CONFIG. */
enum hf_err arbiter_policy_files(const struct arbiter_options *options,
                                 struct policy_files *files,
                                 struct hf_error *error);
/* Where the trail of the store is kept. */
enum { ARBITER_TRAIL_PATH_SIZE = PATH_MAX + 64 };
void arbiter_trail_path(const struct arbiter_options *options,
                        char to[ARBITER_TRAIL_PATH_SIZE]);

/* For a store on etcd: hf_etcd_reload and hf_etcd_certificate_expires. */
enum hf_err arbiter_cluster_reload(struct hf_store *store,
                                   struct hf_error *error);
int64_t arbiter_cluster_certificate_expires(const struct hf_store *store);

#endif
