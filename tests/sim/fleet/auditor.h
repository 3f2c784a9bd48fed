/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The auditor checks the history that the tools report. It records what each
 * job really did. From time to time it runs `lockctl jobs` or `lockaudit who`,
 * on a machine whose clock is right, and compares the answer with its records.
 * The answer "not known" is accepted once a fault of the arbiters or of etcd
 * has begun, and a gap once a fault has begun that can make a trail lose rows.
 *
 * The names of the checks, and when each fails:
 *   who: an answer omits a holder whose grant or end lies outside of the
 *     gaps, or names a holder at the wrong time.
 *   jobs: an answer omits a run or a failure, or reports a wrong outcome.
 *   order: the last runs of a key are not listed from the newest to the oldest.
 *   silent: the last run has failed, but jobs --check exits with 0.
 *   ignorant: an answer is "not known", although no such fault has begun.
 */
#ifndef TESTS_SIM_FLEET_AUDITOR_H
#define TESTS_SIM_FLEET_AUDITOR_H

#include "tests/sim/fleet/checker.h"

/* Create the auditor's machine, and start the task that asks the questions. */
void auditor_begin(void);
/*
 * Report that etcd and the state files of the arbiters are lost, so that the
 * store looks new. The tools then cannot know that earlier runs existed, and
 * the auditor no longer expects `lockctl jobs` to count those runs.
 */
void auditor_all_is_lost(void);

/*
 * Record that the job of `run` starts. The call is ignored if the run has no
 * token, or if its start is already recorded.
 */
void auditor_job_starts(struct run *run);
/*
 * Record that the job has ended with run->result. Only the first call counts.
 */
void auditor_job_ends(const struct run *run);
/*
 * Record that the client exits, which also ends its job. `is_clean` means that
 * the client knows that it has left nothing behind in the store.
 */
void auditor_client_exits(const struct run *run, bool is_clean);

#endif
