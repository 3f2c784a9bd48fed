/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Simulated operators, who send the same requests as lockctl. Each function
 * that takes a struct fault implements one kind of fault in fault.def, and runs
 * in the task of that fault. An operator retries an epoch advance, a restore or
 * a move of keys until it succeeds.
 */
#ifndef TESTS_SIM_FLEET_OPERATOR_H
#define TESTS_SIM_FLEET_OPERATOR_H

#include "tests/sim/fleet/plan.h"

/*
 * Start a task that gives each cluster its first epoch. If there are two
 * clusters, the task also writes the shard map to both.
 */
void operator_set_up(void);
/* Return whether the task of operator_set_up has finished. */
bool operator_has_set_up(void);

/* Apply a policy in which a key template or a quota has changed. */
void operator_apply(struct fault *fault);
/* Revoke the certificate of a random host. */
void operator_revoke(struct fault *fault);
/*
 * Freeze the key of a random command line (plan.h) for the duration of the
 * fault.
 */
void operator_freeze(struct fault *fault);
/* Force the release of a random hold, with a second operator's approval. */
void operator_force(struct fault *fault);
/* Advance the epoch of a random cluster, sometimes with --now. */
void operator_advance(struct fault *fault);
/* Restore a random cluster from a snapshot, and advance its epoch. */
void operator_restore(struct fault *fault);
/* Replace a random cluster with an empty one, and advance its epoch. */
void operator_rebuild(struct fault *fault);
/* Raise etcd's alarm CORRUPT, clear it later, and advance the epoch. */
void operator_repair(struct fault *fault);
/*
 * Change the shard map, and move the keys. Does nothing with only one cluster.
 */
void operator_move(struct fault *fault);

#endif
