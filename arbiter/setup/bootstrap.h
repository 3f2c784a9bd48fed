/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The command "arbiter bootstrap", the first step in setting up servers that
 * each run etcd and an arbiter. It writes a join file for each server, from
 * which "arbiter join" (join.h) then configures that server. See
 * docs/operations.md.
 */
#ifndef ARBITER_SETUP_BOOTSTRAP_H
#define ARBITER_SETUP_BOOTSTRAP_H

#include "arbiter/setup/join_file.h"

#define ARBITER_ETCD_FOLDER "/etc/holdfast/etcd"
#define ARBITER_ETCD_AUTHORITY ARBITER_ETCD_FOLDER "/authority.pem"
#define ARBITER_ETCD_ENV ARBITER_ETCD_FOLDER "/etcd.env"
/* In that file, this text precedes the name of the cluster. */
#define ARBITER_CLUSTER_TOKEN "ETCD_INITIAL_CLUSTER_TOKEN=holdfast-"

/*
 * Write a join file for each of the `count` servers into the current directory,
 * unless it already exists. The CAs are taken from existing join files, or else
 * from this machine, or else are created. If this machine has a shard map, the
 * cluster becomes part of its installation (inherit.h). Errors: USAGE, CONFIG
 * (an existing file is for other servers), UNAVAILABLE, NOMEM.
 */
enum hf_err arbiter_bootstrap(const struct arbiter_options *options,
                              const char *cluster, const char *const *servers,
                              size_t count, struct hf_error *error);

#endif
