/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Chooses the shard that gets a request. Mutual exclusion does not depend on
 * the choice that is made here, because each cluster grants only the keys that
 * its own copy of the map assigns to it.
 */
#ifndef ARBITER_DISPATCH_ROUTE_H
#define ARBITER_DISPATCH_ROUTE_H

#include "arbiter/shard/shard.h"

/*
 * Return the shard for a request. request->caller must be set. On failure this
 * returns NULL and sets `error` (USAGE, UNAVAILABLE, SUSPENDED, or a mismatch
 * of the shard maps). It also sets request->is_misdirected if the key and the
 * session are in different clusters.
 */
struct shard *route_request(struct shard_list *shards,
                            struct hf_request *request, struct hf_error *error);
/* While a key is being moved to another cluster, its holder is still in the old
 * cluster. If the shard `asked` has answered that the key has no holder, return
 * the shard that owned the key before the move. Otherwise return NULL. */
struct shard *route_to_former_owner(struct shard_list *shards,
                                    const struct shard *asked,
                                    const struct hf_request *request);
/* Must the request visit several shards in turn, with their answers merged, as
 * a LIST does? */
bool route_is_merged(const struct hf_request *request);
/*
 * For a request for which route_is_merged is true, add the answer that `shard`
 * has given to the combined answer in *sum. Returns the next shard to ask, or
 * NULL if the request now contains its final answer. *sum must be NULL before
 * the first call, and the caller clears and frees it in the end.
 */
struct shard *route_to_next_shard(struct shard_list *shards,
                                  struct shard *shard,
                                  struct hf_request *request,
                                  struct hf_request **sum);

#endif
