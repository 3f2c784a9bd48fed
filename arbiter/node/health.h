/* SPDX-License-Identifier: Apache-2.0 */
/* Is the arbiter fit for its work? For /readyz, /renewz and the metrics. */
#ifndef ARBITER_NODE_HEALTH_H
#define ARBITER_NODE_HEALTH_H

#include "arbiter/node/state.h"

/* Would a grant succeed now, in every shard? If not, `why` says why. */
bool health_can_grant(const struct arbiter_node *node, struct hf_error *why);
/* The same for a renewal, in at least one shard. */
bool health_can_renew(const struct arbiter_node *node, struct hf_error *why);
/* Would one more grant be refused because of the load? Error: OVERLOADED. */
enum hf_err health_check_load(const struct arbiter_node *node,
                              struct hf_error *error);

#endif
