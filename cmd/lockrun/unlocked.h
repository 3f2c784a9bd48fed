/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Classes with `quorum_loss: open`: while no arbiter can decide, their jobs run
 * without a lock. An answer that refuses (taken, sealed, not permitted) is
 * always obeyed.
 */
#ifndef LOCKRUN_UNLOCKED_H
#define LOCKRUN_UNLOCKED_H

#include "cmd/lockrun/run.h"

/* run->rules have just arrived: remember them, or forget older ones. */
void unlocked_learn(struct run *run);
/* The session failed before a grant. May the job start all the same? Then
 * run->rules are set, from memory if need be. */
bool unlocked_may_start(struct run *run);
/* May the job that has the lock outlive its deadline, as things stand? */
bool unlocked_may_go_on(const struct run *run);
/* From now on the job has no lock: say so, and record it. */
void unlocked_begin(struct run *run);

#endif
