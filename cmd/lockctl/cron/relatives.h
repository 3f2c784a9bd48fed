/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the lines of a crontab that have a command or a lock file in common. */
#ifndef LOCKCTL_CRON_RELATIVES_H
#define LOCKCTL_CRON_RELATIVES_H

#include "cmd/lockctl/crontab/crontab.h"

struct relatives {
    /* The first line with the same command, user and input, which may be this
     * one. With a variable between them, two such lines may do different work,
     * so they are not equal. */
    const struct crontab_line *first_equal;
    /* The first line with the same lock file and another command, or NULL. */
    const struct crontab_line *same_lock_file;
};

/* Returns an array with the relatives of each line, which the caller frees, or
 * NULL if out of memory. Only commands for which `may_be_equal` holds are equal
 * to others. */
struct relatives *
relatives_find(const struct crontab *crontab,
               bool (*may_be_equal)(const struct crontab_line *));

#endif
