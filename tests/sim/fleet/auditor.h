/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The auditor notes what the jobs really did. On a machine whose clock is
 * right, it asks about them now and then, and compares. "Not known" is always
 * allowed after a fault. Its checks:
 *
 *   who       an answer leaves out a holder, or names one at the wrong time
 *   jobs      an answer lacks a run or a failure, or has another outcome
 *   silent    the last run has failed, and jobs --check exits with 0
 *   ignorant  an answer is "not known", although there was no fault at all
 */
#ifndef TESTS_SIM_FLEET_AUDITOR_H
#define TESTS_SIM_FLEET_AUDITOR_H

#include "tests/sim/fleet/judge.h"

void auditor_begin(void);
/* No disk remembers that the store was ever used, so nobody can miss the runs
 * up to now. */
void auditor_all_is_lost(void);

/* A job starts with a token, ends, and its client exits. Only the first call of
 * each counts. `is_clean` is as for judge_exits. */
void auditor_job_starts(struct run *run);
void auditor_job_ends(const struct run *run);
void auditor_client_exits(const struct run *run, bool is_clean);

#endif
