/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Contention is a plan of its own, without lines or other faults. It spends all
 * its time on races. Some threads share a few acquisitions of one key. Each
 * thread keeps picking one of them, and repeats, renews, releases or withdraws
 * it at any arbiter, whatever the other threads are doing with it. Meanwhile
 * the steps of those operations are delayed (tap.h, aim.h), and an operator
 * acts between two steps (intervention.h).
 *
 * The checks of answer.h, promise.h and invariant.h apply, and these:
 *
 * late: a request gets a key or joins a queue after its final answer.
 *
 * rejected: a valid request is called invalid, or gets an internal error, or is
 * told of a seal that does not exist.
 */
#ifndef TESTS_SIM_FLEET_CONTENTION_H
#define TESTS_SIM_FLEET_CONTENTION_H

#include "tests/sim/etcd/data.h"
#include "tests/sim/fleet/plan.h"

/* The fault CONTENTION. It lasts for a fixed number of requests. */
void contention_run(struct fault *fault);
/* Return whether contention_run has finished. */
bool contention_is_over(void);
/* Check the latest commit. Call this when `data` has got a new revision. */
void contention_check_commit(const struct etcd_data *data);

#endif
