/* SPDX-License-Identifier: Apache-2.0 */
/* Tells of a run that went wrong: --log, --on-failure, --output-on-failure. */
#ifndef LOCKRUN_REPORT_H
#define LOCKRUN_REPORT_H

#include "cmd/lockrun/run.h"

/* Call it for every run, when no key is held any more. Starts the hook, and
 * waits until the output is printed or a signal arrives (run->late_signal). */
void report_end(struct run *run, int status);

#endif
