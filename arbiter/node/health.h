/* SPDX-License-Identifier: Apache-2.0 */
/* The health checks of the arbiter, for /readyz, /renewz and the metrics. */
#ifndef ARBITER_NODE_HEALTH_H
#define ARBITER_NODE_HEALTH_H

#include "api/health.h"
#include "arbiter/node/state.h"

/* Can the arbiter grant locks now? It can if each of its stores is able to
 * grant, a policy is in force, and the arbiter is not overloaded. If it cannot,
 * `why` is set to the reason. */
bool health_can_grant(const struct arbiter_node *node, struct hf_error *why);
/* Can at least one of the arbiter's stores renew sessions now? If not, `why` is
 * set to the reason. */
bool health_can_renew(const struct arbiter_node *node, struct hf_error *why);
/* Check whether a new grant would be refused because of the load. Error:
 * OVERLOADED. */
enum hf_err health_check_load(const struct arbiter_node *node,
                              struct hf_error *error);
/* Set `to` like `stores` of struct hf_health. */
void health_store_ids(const struct arbiter_node *node,
                      char to[HF_STORE_IDS_SIZE]);

#endif
