/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the list of jobs from the store. */
#ifndef LOCKCTL_REPORT_JOBS_H
#define LOCKCTL_REPORT_JOBS_H

#include "cmd/lockctl/lockctl.h"
#include "cmd/lockctl/report/history_reader.h"

/* Adds the jobs of all pages to `history`, and sets *summary. The store must be
 * open. Errors: those of lockctl_call. */
enum hf_err jobs_read_pages(struct lockctl *ctl, struct history *history,
                            struct hf_jobs_out *summary,
                            struct hf_error *error);

#endif
