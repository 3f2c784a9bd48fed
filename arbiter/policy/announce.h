/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The steps that "lockctl policy apply" takes before it writes a policy whose
 * classes have changed:
 *
 * 1. It writes a "barrier", which lists the changed classes, into the epoch
 *    record of every cluster (core/epoch/policy_barrier.h). Every grant is
 * conditional on that record, so from then on no arbiter grants a key by the
 * old rules of those classes.
 * 2. If a class will derive the lock key of a job differently, it checks that
 *    the class is not in use. The same job could otherwise run twice, under the
 *    old key and the new key. It makes the same check if a class is removed.
 *
 * Only policy.c uses this module. policy.c must have no store request of its
 * own in flight while an announcement runs.
 */
#ifndef ARBITER_POLICY_ANNOUNCE_H
#define ARBITER_POLICY_ANNOUNCE_H

#include "arbiter/policy/document.h"
#include "arbiter/shard/shard.h"

struct announcement;

/* Does the change from `before` to `after` need the check of step 2? */
bool announcement_needs_check(const struct policy_document *before,
                              const struct policy_document *after);

/* Create an announcement of the change from `before` to `after`. All arguments
 * must outlive it. With `is_dry` it only checks, and writes no barrier. Returns
 * NULL if out of memory. */
struct announcement *announcement_new(const struct arbiter_context *context,
                                      const struct shard_list *shards,
                                      const struct policy_document *before,
                                      const struct policy_document *after,
                                      bool is_dry);
/* Free an announcement, which may be NULL. Either announcement_step must have
 * returned true, or the shards must have been closed. */
void announcement_free(struct announcement *announcement);

/*
 * Advance the announcement. Returns false while it waits for a store; call it
 * again when a store has answered. Returns true when it has finished. `error`
 * then has the code OK, BUSY (a class that would be removed, or whose keys
 * would get different names, is in use), or the error of a store.
 */
bool announcement_step(struct announcement *announcement,
                       struct hf_error *error);
/* Has a barrier been sent to any cluster, so that it may have been written? */
bool announcement_has_barrier(const struct announcement *announcement);

#endif
