/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks the rules that every commit of etcd must obey. Most of them are
 * enforced by a condition of a transaction. If that condition is missing, a job
 * suffers only after further coincidences, but these checks fail at once.
 *
 * The names of the checks, and when each fails:
 *
 * sealed: a key is granted while the store is sealed, or for another epoch than
 * the current one.
 *
 * conflict: a key has an exclusive and a shared hold, a shared hold is
 * overwritten, or an exclusive one is overwritten other than by a hand-off.
 *
 * queue: a grant passes an earlier waiter with which it conflicts.
 *
 * withdrawn: a request gets a key or joins a queue after its withdrawal.
 *
 * adopted: a session is adopted although its arbiter has abandoned it.
 *
 * leftover: a request stays in the queue although its hold is adopted.
 *
 * epoch: the epoch falls, or rises without a seal, or a seal ends without a new
 * epoch, or the store record does not rule out the earlier epochs.
 *
 * stray: a job without a record becomes expected in a cluster that does not
 * have its key, or is giving it up in a move.
 */
#ifndef TESTS_SIM_FLEET_INVARIANT_H
#define TESTS_SIM_FLEET_INVARIANT_H

#include "tests/sim/etcd/data.h"

/* Check the latest commit. Call this when `data` has got a new revision. */
void invariants_check_commit(const struct etcd_data *data);

#endif
