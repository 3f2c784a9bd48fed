/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The judge of a simulated run. It reads the stream of all commits, and checks
 * them, and what clients were told, against the invariants of the design. It
 * knows the format of the records, but not how the core creates them, and it
 * never asks the store.
 */
#ifndef HF_TESTS_SIM_ORACLE_H
#define HF_TESTS_SIM_ORACLE_H

#include "api/request.h"
#include "core/record.h"
#include "tests/sim/plan.h"
#include "tests/sim/store/sim.h"

struct sim_run;
struct sim_process;
struct sim_oracle;

struct sim_oracle *sim_oracle_new(struct sim_run *run);
void sim_oracle_free(struct sim_oracle *oracle);

/* Check everything that was committed since the last call. */
void sim_oracle_drain(struct sim_run *run);
/* For a restore: the state as it was when the copy was taken. */
struct sim_oracle_copy;
struct sim_oracle_copy *sim_oracle_copy_take(const struct sim_run *run);
void sim_oracle_copy_restore(struct sim_run *run,
                             const struct sim_oracle_copy *copy);
/* The epoch in the record of the copy; 0 if there is none. */
uint32_t sim_oracle_copy_epoch(const struct sim_oracle_copy *copy);
void sim_oracle_copy_free(struct sim_oracle_copy *copy);

/* ---- reports of clients, each at the moment when it happens ---- */

/* The process was told that it holds its key, with this grant and token. */
void sim_oracle_granted(struct sim_run *run, struct sim_process *process);
/* A renewal succeeded, so the process still held its key. */
void sim_oracle_renewed(struct sim_run *run, struct sim_process *process);
/* The process was told that its key is released. */
void sim_oracle_released(struct sim_run *run, struct sim_process *process);
/* Its job starts now. */
void sim_oracle_job_starts(struct sim_run *run, struct sim_process *process);
/* A write reached a guarded register. */
void sim_oracle_write(struct sim_run *run, int key, uint64_t high_before,
                      uint64_t token, bool taken);

/* The highest epoch in any record so far. */
uint32_t sim_oracle_epoch_top(const struct sim_run *run);
/* Returns whether the store is sealed, according to the stream. */
bool sim_oracle_is_sealed(const struct sim_run *run);
/* Returns whether an advance is under way, according to its record. */
bool sim_oracle_is_advancing(const struct sim_run *run);

#endif
