/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The list of the servers that "arbiter join" has set up. It follows the
 * members of etcd, and the daemon keeps a copy in its state directory. A list
 * is a text of host names, separated by commas. See docs/internals/servers.md.
 */
#ifndef ARBITER_CONFIG_SERVERS_H
#define ARBITER_CONFIG_SERVERS_H

#include "arbiter/config/config.h"

#define ARBITER_STATE "/var/lib/holdfast-arbiter"

enum { ARBITER_LIST_MAX = 4096 }; /* bytes in a list of addresses */

/* Append the list `names`, with `prefix` before each name and :`port` after. */
void servers_print(const char *names, const char *prefix, unsigned int port,
                   struct hf_buf *to);
/* Return the index of the etcd cluster that has a member at the host of the
 * setting `address`, or -1. Without a shard map, the store has the index 0. */
int servers_own_cluster(const struct arbiter_options *options);
/* Can these settings be a server's? They are if they have such a cluster. */
bool servers_are_followed(const struct arbiter_options *options);
/* Has the operator fixed the addresses that hosts get? The setting "arbiters"
 * does that, unless it only repeats the hosts of the setting "store". */
bool servers_are_fixed(const struct arbiter_options *options);
/* Append the saved list to the empty `to`. Returns false if there is none. */
bool servers_load(const struct arbiter_options *options, struct hf_buf *to);
/* Save the list, without waiting for the disk. Returns 0 or an errno. */
int servers_save(const struct arbiter_options *options, const char *names);
/* Append the arbiter addresses that an enrolled host should use, as
 * "NAME:PORT,NAME:PORT". These are the first of: the fixed addresses, those of
 * the list `names` (NULL means the saved list), the setting "arbiters", and
 * this arbiter's own address. Error: CONFIG. */
enum hf_err servers_addresses(const struct arbiter_options *options,
                              const char *names, struct hf_buf *to,
                              struct hf_error *error);

#endif
