/* SPDX-License-Identifier: Apache-2.0 */
/* --restart: whether and when another run follows. */
#ifndef LOCKRUN_RESTART_H
#define LOCKRUN_RESTART_H

#include "cmd/lockrun/run.h"

/*
 * After a run that ended with *status: pauses, and returns true if the next one
 * is to begin. *pause is the back-off so far; 0 at first. A signal that ends
 * the pause changes *status.
 */
bool restart_pause(struct run *run, struct hf_span *pause, int *status);

#endif
