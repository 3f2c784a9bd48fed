/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the plain cases in which the exit status of a shell line does not say
 * whether its work was done. */
#ifndef LOCKCTL_CRONTAB_EXIT_STATUS_H
#define LOCKCTL_CRONTAB_EXIT_STATUS_H

#include <stdbool.h>

#define EXIT_STATUS_REPLACED                                                   \
    "the line ends with a command that hides a failure, as || echo does"

/* Whether the line ends with `|| echo TEXT`, `; true` or the like. */
bool exit_status_is_replaced(const char *line);

/* Whether the line has a pipeline whose first program may fail unnoticed. */
bool exit_status_is_lost_in_pipe(const char *line);

#endif
