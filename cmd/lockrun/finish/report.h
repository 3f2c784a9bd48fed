/* SPDX-License-Identifier: Apache-2.0 */
/* Reports a run that failed or was refused, as --log, --on-failure and
 * --output-on-failure ask. */
#ifndef LOCKRUN_REPORT_H
#define LOCKRUN_REPORT_H

struct run;

/*
 * Has the job's output printed or discarded. If the job has failed, gets the
 * end of that output, and sends it to the store if the class asks for it. Call
 * this for every run after its release, and before the store is closed.
 */
void report_output(struct run *run, int status);

/*
 * Writes the log entry and starts the failure hook,
 * each only if the options and `status` require it. Call this for every run,
 * once no key is held any more. Waits until the output is printed. A signal
 * that asks lockrun to end interrupts the wait, and is stored in
 * run->fsm.outcome.late_signal.
 */
void report_end(struct run *run, int status);

#endif
