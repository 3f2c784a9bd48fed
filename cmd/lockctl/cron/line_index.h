/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the crontab line of a job. The store has only a hash of the line, since
 * a line may contain passwords. But a machine that has the line can compute
 * that hash too.
 */
#ifndef LOCKCTL_CRON_LINE_INDEX_H
#define LOCKCTL_CRON_LINE_INDEX_H

#include "api/request.h"
#include "client/identity/machine.h"

/* This machine's lines below SHELL=lockrun. Initialize it to zero. */
struct line_index {
    struct indexed_line *lines;
    size_t count;
    size_t capacity;
    struct hf_machine machine;
};

/* Reads the crontabs. A line for which there is no memory is left out. */
void line_index_read(struct line_index *index);

/*
 * Returns FILE:NUMBER of the line that starts `job`, or NULL. That is also the
 * line of a job that runs from the same user's crontab on a machine where this
 * user has another home directory. The text belongs to the index.
 */
const char *line_index_find(const struct line_index *index,
                            const struct hf_job_info *job);

void line_index_clear(struct line_index *index);

#endif
