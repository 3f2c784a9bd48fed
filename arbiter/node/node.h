/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A node is the logic of one arbiter, from a parsed HTTP request to its answer.
 * This header is its only entry point. The node reaches the outside world
 * through interfaces: struct arbiter_platform, the stores, and the policy
 * files. So the daemon and the simulator run the same code.
 *
 * A request passes through these folders of arbiter/. Each folder calls only
 * those below it:
 *
 *   node        receives requests from the server, and serves the status pages
 *   dispatch    authorizes a request, chooses its shard, and keeps long polls
 *   admission   queues a request by priority and identity, or refuses it
 *   reply       counts, logs and sends answers
 *   identity    authenticates the client
 *   policy      holds the classes, the people and the revocations
 *   shard       a store with its lock service and its health probe
 *   trail       the history of who held which lock
 *
 * To start a node, call arbiter_node_new, then arbiter_node_add_shard for each
 * store, and then arbiter_node_start. Pass each event of the server to
 * arbiter_node_receive. Call arbiter_node_step after such events, whenever a
 * store or a worker thread wakes the loop, and at the time that the previous
 * step returned. All calls must come from one thread.
 */
#ifndef ARBITER_NODE_NODE_H
#define ARBITER_NODE_NODE_H

#include "arbiter/config/config.h"
#include "arbiter/policy/policy.h"

struct arbiter_node;

/* Create a node and read its policy. The node takes over `files`; `platform`
 * and `options` must outlive it. Call arbiter_node_close on *node even after an
 * error. The errors are those of policy_open. */
enum hf_err arbiter_node_new(struct arbiter_platform *platform,
                             const struct arbiter_options *options,
                             bool is_on_etcd, const struct policy_files *files,
                             struct arbiter_node **node,
                             struct hf_error *error);
/* Return the longest TTL that a running job may have. A store needs this value
 * when it is opened. */
int64_t arbiter_node_ttl_max_ms(const struct arbiter_node *node);
/* Return the issuers and proxies that are in force, valid until the next step
 * or reload. They change only if *at_ms, the time of the policy, changes. */
const struct arbiter_access *
arbiter_node_access(const struct arbiter_node *node, int64_t *at_ms);
/* Add a shard. Shards must be added in the order of their names. The errors are
 * those of shard_list_add. */
enum hf_err arbiter_node_add_shard(struct arbiter_node *node,
                                   const struct shard_setup *setup,
                                   struct hf_error *error);
/* Make the node ready to receive requests. `connections` is the server's limit
 * of connections. Error: NOMEM. */
enum hf_err arbiter_node_start(struct arbiter_node *node,
                               unsigned int connections,
                               struct hf_error *error);
/* Close the stores and free the node, which may be NULL. Close the server
 * first, because its connections point to counters in the node's memory. */
void arbiter_node_close(struct arbiter_node *node);

/* Handle an event of the server: a new request, or a client that has
 * disconnected. `now` is the time that was passed to the server. */
void arbiter_node_receive(struct arbiter_node *node,
                          struct hf_exchange *exchange, struct hf_time now);
/* Do all work that is possible now. Returns the time by which this function
 * must be called again. */
struct hf_time arbiter_node_step(struct arbiter_node *node);
/* Begin a graceful shutdown. From now on the node ends every long poll at
 * once. */
void arbiter_node_drain(struct arbiter_node *node);
/* Before this arbiter exits, tell the other arbiters how much time is left on
 * the leases whose expiry it tracks. Returns true when that is done. Begin to
 * call this function once the last client has been answered, and repeat the
 * call after each arbiter_node_step. */
bool arbiter_node_hand_over(struct arbiter_node *node);
/* Read the files of the lock classes again; see policy_reload. */
enum hf_err arbiter_node_reload_policy(struct arbiter_node *node,
                                       struct hf_error *error);

#endif
