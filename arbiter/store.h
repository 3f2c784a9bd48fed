/* SPDX-License-Identifier: Apache-2.0 */
/* The store that the arbiter serves: its own database, or an etcd cluster. */
#ifndef ARBITER_STORE_H
#define ARBITER_STORE_H

#include "arbiter/config.h"
#include "base/sys.h"
#include "core/core.h"
#include "store/store.h"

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
                                 struct hf_sys *sys, struct hf_core_options *to,
                                 struct hf_error *error);
/* False: the session key may be outdated. */
bool arbiter_store_is_connected(bool is_cluster, const struct hf_store *store);
/* How many commits have written something since the store was opened. */
uint64_t arbiter_store_commits(bool is_cluster, const struct hf_store *store);

/* For a store on etcd: hf_etcd_reload and hf_etcd_certificate_expires. */
enum hf_err arbiter_cluster_reload(struct hf_store *store,
                                   struct hf_error *error);
int64_t arbiter_cluster_certificate_expires(const struct hf_store *store);

#endif
