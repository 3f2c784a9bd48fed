/* SPDX-License-Identifier: Apache-2.0 */
/* Implements the pause between two runs of --restart. */
#ifndef LOCKRUN_RESTART_H
#define LOCKRUN_RESTART_H

#include <stdbool.h>

#include "base/time.h"

struct run;

/*
 * Call this after a run that ended with *status. Returns false if no further
 * run should begin; otherwise sleeps and returns true. *pause is the current
 * back-off, which is 0 before the first call. A signal that ends the sleep
 * makes the result false, and changes *status.
 */
bool restart_pause(struct run *run, struct hf_span *pause, int *status);

#endif
