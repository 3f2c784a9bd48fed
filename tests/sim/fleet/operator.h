/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Simulated operators, who send the same requests as lockctl. Each function
 * that takes a struct fault implements one kind of fault in fault.def, and runs
 * in the task of that fault. An operator retries an epoch advance, a restore or
 * a move of keys until it succeeds.
 *
 * Advancing the epoch ends all holds.
 */
#ifndef TESTS_SIM_FLEET_OPERATOR_H
#define TESTS_SIM_FLEET_OPERATOR_H

#include "api/request.h"
#include "tests/sim/fleet/fleet.h"

/*
 * Start a task that gives each cluster its first epoch. If there are two
 * clusters, the task also writes the shard map to both.
 */
void operator_set_up(void);
/* Return whether the task of operator_set_up has finished. */
bool operator_has_set_up(void);

/* Ask one arbiter for the epoch, once. Returns false on failure. */
bool operator_show_epoch(const struct server *server,
                         const struct cluster *cluster,
                         struct hf_epoch_info *epoch);
/* Try once to advance the epoch, with or without --now. True if it is done. */
bool operator_try_advance(const struct server *server,
                          const struct cluster *cluster, bool is_now);
/* The same without --now, by an operator who knows no earlier epoch. */
bool operator_try_unwitnessed_advance(const struct server *server,
                                      const struct cluster *cluster);

/*
 * Change the key template or a quota of one lock class, and tell the arbiters
 * to apply the new rules.
 */
void operator_apply(struct fault *fault);
/*
 * Apply the policy on a server that lacks the file of one class. After the
 * duration of the fault, put the file back and apply the policy again.
 */
void operator_omit_class(struct fault *fault);
/* Revoke the certificate of a random host. */
void operator_revoke(struct fault *fault);
/*
 * Pick one of the workload's jobs at random, and freeze its key for the
 * duration of the fault. A frozen key is not granted to anybody.
 */
void operator_freeze(struct fault *fault);
/* Force the release of a random hold, with a second operator's approval. */
void operator_force(struct fault *fault);
/*
 * Advance the epoch of a random cluster. Sometimes use --now, which does not
 * wait for running jobs to stop. Sometimes two operators do this at once.
 */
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
