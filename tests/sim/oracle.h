/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The oracle decides whether a simulated run is correct. It reads the stream of
 * all commits, and checks both the commits and the answers that clients got
 * against the invariants in docs/internals/core-simulator.md. It reports a
 * violation with sim_violation. To be independent of the code under test, it
 * knows only the format of the records, and sends no request to the store.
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

/* Create an oracle that has seen no commits. Free it with sim_oracle_free. */
struct sim_oracle *sim_oracle_new(struct sim_run *run);
/* Free the oracle. `oracle` may be NULL. */
void sim_oracle_free(struct sim_oracle *oracle);

/* Check everything that was committed since the last call. */
void sim_oracle_drain(struct sim_run *run);
/*
 * A copy of the oracle's view of the store. Take one together with each
 * snapshot of the store, and restore the two together.
 */
struct sim_oracle_copy;
/* Copy the oracle's current view. Free the copy with sim_oracle_copy_free. */
struct sim_oracle_copy *sim_oracle_copy_take(const struct sim_run *run);
/* Replace the oracle's view with `copy`, which the caller still owns. */
void sim_oracle_copy_restore(struct sim_run *run,
                             const struct sim_oracle_copy *copy);
/*
 * Return the epoch in the copy's epoch record, or 0 if it has no such record.
 */
uint32_t sim_oracle_copy_epoch(const struct sim_oracle_copy *copy);
/* Free the copy. `copy` may be NULL. */
void sim_oracle_copy_free(struct sim_oracle_copy *copy);

/* ---- what the clients report, at the moment when it happens ---- */

/* The process was told that it holds its key, with this grant and token. */
void sim_oracle_granted(struct sim_run *run, struct sim_process *process);
/*
 * A renewal has succeeded, which tells the process that it still holds its key.
 */
void sim_oracle_renewed(struct sim_run *run, struct sim_process *process);
/* The process was told that its key is released. */
void sim_oracle_released(struct sim_run *run, struct sim_process *process);
/* The session has failed, or has lost its lease, as `what` says. */
void sim_oracle_failed(struct sim_run *run, const struct sim_process *process,
                       const char *what);
/* The job of the process starts now. */
void sim_oracle_job_starts(struct sim_run *run, struct sim_process *process);
/*
 * A job's write with `token` has reached the simulated resource that `key`
 * protects. `high_before` is the highest token that the resource had seen
 * before. `taken` says whether the resource's fence accepted the write.
 */
void sim_oracle_write(struct sim_run *run, int key, uint64_t high_before,
                      uint64_t token, bool taken);

/* Return the highest epoch that any epoch record has had so far. */
uint32_t sim_oracle_epoch_top(const struct sim_run *run);
/*
 * Return whether, according to the commits, the store is sealed.
 */
bool sim_oracle_is_sealed(const struct sim_run *run);
/* Return whether the epoch record shows an advance in progress. */
bool sim_oracle_is_advancing(const struct sim_run *run);

#endif
