/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An auditor in the simulated world. It follows the real WATCH of the service
 * from the first revision. What the watch reports is compared with what the
 * oracle reads from the stream of commits: each change of a key once, in order,
 * and with its cause.
 */
#ifndef HF_TESTS_SIM_AUDIT_H
#define HF_TESTS_SIM_AUDIT_H

#include "tests/sim/run.h"

void sim_audit_init(struct sim_run *run);
void sim_audit_clear(struct sim_run *run);
struct hf_time sim_audit_wake_at(const struct sim_run *run);
void sim_audit_turn(struct sim_run *run);
/* Returns whether it has seen everything that there was to report. */
bool sim_audit_is_done(const struct sim_run *run);
/* Tell the auditor what happened at `revision`, according to the oracle. */
void sim_audit_expect(struct sim_run *run, uint64_t revision,
                      enum hf_event_kind kind, int key,
                      const uint8_t grant[HF_GRANT_ID_SIZE]);
/* An older state was restored: nobody can report the changes in between. */
void sim_audit_restored(struct sim_run *run);

#endif
