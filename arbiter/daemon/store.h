/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Opens the store that the arbiter serves, which is its own SQLite database or
 * an etcd cluster, and hides the differences between the two from the daemon.
 * It also chooses the paths of the files that belong to a store.
 */
#ifndef ARBITER_STORE_H
#define ARBITER_STORE_H

#include <limits.h>

#include "arbiter/config/config.h"
#include "arbiter/policy/policy.h"

/*
 * Check that the settings have not switched the arbiter to another store by
 * accident. The arbiter keeps a state file for each etcd cluster that it has
 * served. The check fails if there are such files, and none of them belongs to
 * a cluster in `options`. (The etcd store itself checks that a cluster matches
 * its state file.) The check also fails if `options` name a SQLite database
 * other than the one that is recorded in the state directory. Nothing is
 * modified. Errors: CONFIG, whose message names the file to remove; USAGE.
 */
enum hf_err arbiter_store_check_unchanged(const struct arbiter_options *options,
                                          struct hf_error *error);
/* If the arbiter has got its first shard map, rename its state file and its
 * trail after the cluster that it has served so far. Error: CONFIG. */
enum hf_err arbiter_store_name_state(const struct arbiter_options *options,
                                     struct hf_error *error);
/* Open the store that `options` name. `ttl_max_ms` is the longest TTL that a
 * job may have; see struct hf_owner_options. Errors: CONFIG, and those of
 * hf_owner_open and hf_etcd_open. */
enum hf_err arbiter_store_open(struct hf_sys *sys,
                               const struct arbiter_options *options,
                               int64_t ttl_max_ms, struct hf_store **store,
                               struct hf_error *error);
/* Create marker files which show that the arbiter's database has existed, so
 * that a later start notices if the database is lost or exchanged. Call this
 * once the database and the CA exist. A failure is only logged. */
void arbiter_store_mark_used(const struct arbiter_options *options);
/* Log the store's next warning, if it has one, with the prefix `label`.
 * `is_cluster` says whether the store is on etcd. */
void arbiter_store_notice(bool is_cluster, const char *label,
                          struct hf_store *store);
/* Read from the store the key with which session ids are signed, and put the
 * key into `to`. This blocks for a few seconds at most. An etcd cluster that is
 * merely unreachable is not an error. The errors are those of
 * hf_secret_need. */
enum hf_err arbiter_store_secret(bool is_cluster, struct hf_store *store,
                                 struct hf_sys *sys, struct shard_setup *to,
                                 struct hf_error *error);
/* Return when holdfast-snapshot.service last saved a "snapshot" or sent a
 * "backup" on this machine, in seconds since 1970, or 0 if it never has. */
uint64_t arbiter_stamp_time(const struct arbiter_options *options,
                            const char *what);
/* Return how many commits have written to the store since it was opened. */
uint64_t arbiter_store_commits(bool is_cluster, const struct hf_store *store);

/* Open the files that hold the arbiter's copy of the policy. The files are next
 * to its database, or next to its etcd state files. Errors: USAGE, CONFIG. */
enum hf_err arbiter_policy_files(const struct arbiter_options *options,
                                 struct policy_files *files,
                                 struct hf_error *error);
enum { ARBITER_TRAIL_PATH_SIZE = PATH_MAX + 64 };

/* Write the path of the store's trail to `to`. */
void arbiter_trail_path(const struct arbiter_options *options,
                        char to[ARBITER_TRAIL_PATH_SIZE]);

/* The first function reads the arbiter's credentials for etcd again
 * (hf_etcd_reload). The second returns when the arbiter's certificate for etcd
 * expires (hf_etcd_certificate_expires). For both, the store must be on
 * etcd. */
enum hf_err arbiter_cluster_reload(struct hf_store *store,
                                   struct hf_error *error);
int64_t arbiter_cluster_certificate_expires(const struct hf_store *store);

#endif
