/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which cluster gets a request. Safety does not rest on this: a cluster grants
 * only the keys that its own map record gives it.
 */
#ifndef ARBITER_DISPATCH_ROUTE_H
#define ARBITER_DISPATCH_ROUTE_H

#include "arbiter/shard/shard.h"

/* The shard for a request whose caller is set. NULL: `error` says why (USAGE,
 * UNAVAILABLE), and `is_misdirected` of the request is set if it applies. */
struct shard *route_request(struct shard_list *shards,
                            struct hf_request *request, struct hf_error *error);
/* Until a move has finished, the holder of a key is in the cluster that had the
 * key before. Returns that shard if `asked` has answered that it knows no
 * holder; otherwise NULL. */
struct shard *route_to_former_owner(struct shard_list *shards,
                                    const struct shard *asked,
                                    const struct hf_request *request);
/* Does the request go to one shard after the other, as a LIST does? */
bool route_is_joined(const struct hf_request *request);
/* `shard` has answered such a request. Returns the next shard to ask, or NULL
 * if the request now has the whole answer. *sum collects the parts. It starts
 * as NULL, and the caller clears and frees it. */
struct shard *route_to_next_shard(struct shard_list *shards,
                                  struct shard *shard,
                                  struct hf_request *request,
                                  struct hf_request **sum);

#endif
