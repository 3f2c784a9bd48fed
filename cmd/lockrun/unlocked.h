/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Handles lock classes (named sets of rules) that have the setting
 * `quorum_loss: open`. Their jobs run without a lock while no arbiter (lock
 * server) can grant or refuse the lock, as during an outage. Jobs with
 * --restart never do so. An explicit refusal is always obeyed, for example if
 * the key is taken, permission is denied, or the cluster has stopped granting
 * locks after a loss of data.
 */
#ifndef LOCKRUN_UNLOCKED_H
#define LOCKRUN_UNLOCKED_H

#include <stdbool.h>

struct run;

/*
 * Call this when run->rules have arrived from the arbiter. If the class has
 * `quorum_loss: open`, saves the rules on this host for use during an outage;
 * otherwise deletes any saved rules of the class.
 */
void unlocked_save_rules(struct run *run);
/*
 * Call this when the session has failed before the key was granted. Returns
 * whether the job may start without a lock. If so, run->rules are set, if
 * necessary from the saved rules.
 */
bool unlocked_may_start(struct run *run);
/* Whether a job that holds the lock may keep running after its deadline, given
 * the present state of the session. */
bool unlocked_may_continue(const struct run *run);
/* Marks the run as having no lock from now on, prints a warning, and records
 * the fact on this host. */
void unlocked_begin(struct run *run);

#endif
