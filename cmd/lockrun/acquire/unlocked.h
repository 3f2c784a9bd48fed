/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Handles lock classes that have the setting `quorum_loss: open`. Their jobs
 * run without a lock while no arbiter can grant or refuse the lock, as during
 * an outage. Jobs with --restart never do so. An explicit refusal is always
 * obeyed, for example if the key is taken, permission is denied, or the cluster
 * has stopped granting locks after a loss of data.
 */
#ifndef LOCKRUN_UNLOCKED_H
#define LOCKRUN_UNLOCKED_H

struct run;

/* Saves the rules of the class on this host, for use during an outage. */
void run_save_rules(struct run *run);
/* Deletes any saved rules of the class. */
void run_forget_rules(struct run *run);
/* Gives the saved rules, if there are any, to the state machine. */
void run_recall_rules(struct run *run);
/* Warns that the job has no lock, and records the fact on this host. */
void run_report_unlocked(struct run *run);

#endif
