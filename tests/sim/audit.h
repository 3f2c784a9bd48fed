/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The auditor checks the service's WATCH request. It watches all keys from the
 * first revision on, and compares each reported event with what the oracle
 * (oracle.h) has read from the store's commits. Every change of a key must be
 * reported exactly once, in order, and with the right cause.
 */
#ifndef HF_TESTS_SIM_AUDIT_H
#define HF_TESTS_SIM_AUDIT_H

#include "tests/sim/run.h"

/*
 * sim_audit_init creates the auditor in run->audit. sim_audit_clear frees it.
 */
void sim_audit_init(struct sim_run *run);
void sim_audit_clear(struct sim_run *run);
/* Return the world time at which sim_audit_turn must be called next. */
struct hf_time sim_audit_wake_at(const struct sim_run *run);
/* Check the events that have arrived, and send the next WATCH request. */
void sim_audit_turn(struct sim_run *run);
/* Return whether the auditor has received every event that it expects. */
bool sim_audit_is_done(const struct sim_run *run);
/* Tell the auditor what happened at `revision`, according to the oracle. */
void sim_audit_expect(struct sim_run *run, uint64_t revision,
                      enum hf_event_kind kind, int key,
                      const uint8_t grant[HF_GRANT_ID_SIZE]);
/*
 * Tell the auditor that an older state was restored. It stops expecting the
 * events that it has not received yet, and watches from the current revision.
 */
void sim_audit_restored(struct sim_run *run);

#endif
