/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The jobs of simulated processes. From time to time an exclusive holder's job
 * writes with its token to a register that is protected by a fence. Each write
 * takes some time to arrive. A job can outlive the process that started it.
 *
 * The register stands for the resource that the lock protects. Its fence
 * refuses a write whose token is outdated.
 */
#ifndef HF_TESTS_SIM_JOB_H
#define HF_TESTS_SIM_JOB_H

#include "tests/sim/client.h"

/* Start the job of a process that holds its key. */
void sim_job_start(struct sim_run *run, struct sim_process *process);
/* End the job of the process, if it is running. */
void sim_job_stop(struct sim_run *run, struct sim_process *process);
/*
 * Let the jobs of a client send the writes that are due. Also end each job that
 * has outlived its process and has reached its planned end.
 */
void sim_jobs_turn(struct sim_run *run, struct sim_client *client);
/* Return the simulated time at which sim_jobs_turn next has work, or NEVER. */
struct hf_time sim_jobs_wake_at(const struct sim_client *client);

#endif
