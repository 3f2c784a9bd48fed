/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends the records that let `lockctl jobs` notice a job that does not run: one
 * record says how often the job is expected to run, and another says that its
 * command could not be executed. Without these records, such a job would not
 * appear to have a problem.
 */
#ifndef LOCKRUN_NOT_STARTED_H
#define LOCKRUN_NOT_STARTED_H

struct run;

/*
 * Opens the store and records that the command cannot be executed, with the
 * exit status `status`. A command name that contains a blank or '=' may contain
 * a password. Without --key, nothing is recorded for such a name, because the
 * key would reveal it. A failure to record is shown only with --verbose, and
 * does not change the exit status.
 */
void run_record_not_started(struct run *run, int status);
/*
 * Records the interval of --expect-every in the store. The record also says
 * whether this run has succeeded. If the run has not succeeded, the record says
 * whether the key was refused. Call this only while no other
 * request to the store is in flight. An error is printed, but has no other
 * effect.
 */
void run_send_expect(struct run *run);

#endif
