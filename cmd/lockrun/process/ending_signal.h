/* SPDX-License-Identifier: Apache-2.0 */
/* Handles lockrun's signals while there is no job to forward them to. */
#ifndef LOCKRUN_ENDING_SIGNAL_H
#define LOCKRUN_ENDING_SIGNAL_H

#include "process/signals.h"

/*
 * Reads the signals that have arrived. Returns the first whose default action
 * is to end the process, or 0 if there is none. Stops lockrun if a stop signal
 * has arrived. Also reaps exited children, so call this only while no job runs.
 */
int take_ending_signal(struct signals *signals);

#endif
