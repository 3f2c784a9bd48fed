/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What policy apply does before it writes a policy with other classes. It
 * stamps the epoch record of every cluster (core/stamp.h), after which nobody
 * is granted a key by the old rules of those classes. Then it checks that no
 * class whose keys get other names is in use. Only for policy.c, which must
 * have no store request of its own meanwhile.
 */
#ifndef ARBITER_POLICY_ANNOUNCE_H
#define ARBITER_POLICY_ANNOUNCE_H

#include "arbiter/policy/document.h"
#include "arbiter/shard/shard.h"

struct announcement;

/* All arguments must outlive it. With `is_dry` it only checks. NULL: out of
 * memory. */
struct announcement *announcement_new(const struct arbiter_context *context,
                                      const struct shard_list *shards,
                                      const struct policy_document *before,
                                      const struct policy_document *after,
                                      bool is_dry);
/* Its last step must have returned true, or the shards must be closed. May be
 * NULL. */
void announcement_free(struct announcement *announcement);

/* Do what can be done now. False: call this again when a store has answered.
 * True: it is over, and `error` has the code OK, BUSY (a class is in use), or
 * that of a store. */
bool announcement_step(struct announcement *announcement,
                       struct hf_error *error);
/* May some cluster have its stamp? */
bool announcement_has_stamped(const struct announcement *announcement);

#endif
