/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks that a line with a period runs once in each period, from what its
 * users see. The names of the checks, and when each fails:
 *   twice: a job starts in a period that has had its run.
 *   skipped: a run is called a duplicate, although no other run has used up its
 *     period or a later one.
 * Together with the checks busy, refused and wait (checker.h), the second means
 * that a period gets its run if the key is free and a healthy host asks.
 */
#ifndef TESTS_SIM_FLEET_ONCE_H
#define TESTS_SIM_FLEET_ONCE_H

#include "tests/sim/fleet/checker.h"

/* Set run->job_run for a lockrun that has just been started. */
void once_begin(struct run *run);
/* Report that the job starts. */
void once_job_starts(const struct run *run);
/* Report how the run has ended, and whether its release was confirmed. */
void once_job_ends(const struct run *run, const struct hf_result *result,
                   bool is_confirmed);
/* Report that the run was called a duplicate of `earlier`. */
void once_duplicate(const struct run *run, const struct hf_job_start *earlier);

/* Report that a restore may lose what has happened up to the time `until`. */
void once_may_forget_until(int64_t until);
/* Report that the wall clock of a machine has been set. */
void once_clock_was_set(const struct machine *machine, bool is_host);
/* Return whether a clock may have been wrong enough for the run to be refused.
 */
bool once_may_refuse_clock(const struct run *run);

#endif
