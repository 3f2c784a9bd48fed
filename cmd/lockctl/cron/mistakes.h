/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the plain mistakes in how this machine's crontabs use lockrun. */
#ifndef LOCKCTL_CRON_MISTAKES_H
#define LOCKCTL_CRON_MISTAKES_H

#include "cmd/lockctl/cron/crontab.h"

/* `where` is FILE:NUMBER. The strings are valid only during the call. */
typedef void cron_mistake_fn(void *context, const char *where,
                             const char *found, const char *remedy);

/* Calls `report` for each mistake. Returns the number of lines that use
 * lockrun. */
unsigned cron_find_mistakes(cron_mistake_fn *report, void *context);

/* Returns whether the line plainly takes a lock that all hosts of an arbiter
 * share: it has the class batch or names its key, and names no store. */
bool cron_line_is_for_fleet(const struct crontab_line *line);

#endif
