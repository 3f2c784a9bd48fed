/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One arbiter, from a parsed HTTP request to its answer. This is the only
 * entrance to the arbiter's decisions. They do no I/O of their own: all of that
 * goes through a struct arbiter_platform and through the stores. So the daemon
 * and the simulator run the same code.
 *
 * A request passes these folders of arbiter/, and calls go only downwards:
 *
 *   node        takes it from the server, and answers the status pages
 *   dispatch    checks who sends it, chooses its shard, keeps long polls
 *   admission   queues it by priority and identity, or refuses it
 *   reply       counts, logs and sends its answer
 *   identity    says who the client is
 *   policy      has the classes, persons and revocations
 *   shard       a store with the lock service on it, and its health
 *   trail       who held what
 *
 * To start: arbiter_node_new, arbiter_node_add_shard for each store, and
 * arbiter_node_start. Then pass on what the server reports, and call
 * arbiter_node_step after that, when a store or a worker has something, and at
 * the time that the last step has returned. All calls come from one thread.
 */
#ifndef ARBITER_NODE_NODE_H
#define ARBITER_NODE_NODE_H

#include "arbiter/config/config.h"
#include "arbiter/policy/policy.h"

struct arbiter_node;

/* Read the policy. Takes over `files`. `platform` and `options` must outlive
 * the node. Close *node also after an error. Errors: those of policy_open. */
enum hf_err arbiter_node_new(struct arbiter_platform *platform,
                             const struct arbiter_options *options,
                             bool is_on_etcd, const struct policy_files *files,
                             struct arbiter_node **node,
                             struct hf_error *error);
/* The longest TTL that a running job may have, for opening a store. */
int64_t arbiter_node_ttl_max_ms(const struct arbiter_node *node);
/* In the order of their names. Errors: those of shard_list_add. */
enum hf_err arbiter_node_add_shard(struct arbiter_node *node,
                                   const struct shard_setup *setup,
                                   struct hf_error *error);
/* `connections` is the most that the server accepts. Error: NOMEM. */
enum hf_err arbiter_node_start(struct arbiter_node *node,
                               unsigned int connections,
                               struct hf_error *error);
/* Close the server first, since it counts connections in the node's memory.
 * `node` may be NULL. */
void arbiter_node_close(struct arbiter_node *node);

/* The server has a new request, or the client of an exchange has gone. `now` is
 * the time that the server was given. */
void arbiter_node_receive(struct arbiter_node *node,
                          struct hf_exchange *exchange, struct hf_time now);
/* Do what can be done now. Returns when to call this again at the latest. */
struct hf_time arbiter_node_step(struct arbiter_node *node);
/* The arbiter is about to stop: from now on it ends all long polls. */
void arbiter_node_drain(struct arbiter_node *node);
/* When the last client has been answered: tell the other arbiters how much time
 * the leases have left. Call this after each step, until it returns true. */
bool arbiter_node_hand_over(struct arbiter_node *node);
/* See policy_reload. */
enum hf_err arbiter_node_reload_policy(struct arbiter_node *node,
                                       struct hf_error *error);

#endif
