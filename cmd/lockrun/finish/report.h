/* SPDX-License-Identifier: Apache-2.0 */
/* Reports a run that failed or was refused, as --log, --on-failure and
 * --output-on-failure ask. */
#ifndef LOCKRUN_REPORT_H
#define LOCKRUN_REPORT_H

struct run;

/*
 * Writes the log entry, starts the failure hook and prints the job's output,
 * each only if the options and `status` require it. Call this for every run,
 * once no key is held any more. Waits until the output is printed. A signal
 * that asks lockrun to end interrupts the wait, and is stored in
 * run->fsm.outcome.late_signal.
 */
void report_end(struct run *run, int status);

#endif
