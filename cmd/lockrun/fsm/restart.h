/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether and when --restart begins another run. */
#ifndef LOCKRUN_RESTART_H
#define LOCKRUN_RESTART_H

#include "cmd/lockrun/fsm/outcome.h"

/* Whether another run may follow one that has ended in this way. */
bool restart_is_allowed(const struct outcome *outcome);
/* Returns the time until the next run, after a job that took `run_time`.
 * Updates *pause, the current back-off, which is 0 before the first call. */
struct hf_duration restart_delay(struct hf_duration *pause,
                                 struct hf_duration run_time, uint8_t random);

#endif
