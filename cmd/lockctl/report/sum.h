/* SPDX-License-Identifier: Apache-2.0 */
/* Computes the figures of a report from the history of runs. */
#ifndef LOCKCTL_REPORT_SUM_H
#define LOCKCTL_REPORT_SUM_H

#include "cmd/lockctl/report/report.h"

/*
 * Computes the figures from `history`, whose runs are filtered and reordered in
 * the process. Moves `from_ms` forward to the start of the earliest run.
 * Returns false if memory runs out.
 */
bool report_add_up(struct report *report);

/* Returns the length of one step of the plots, which is at least 1 ms. */
int64_t report_step_ms(const struct report *report);

#endif
