/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a crontab line that sets a variable, as each kind of cron does. */
#ifndef LOCKCTL_CRONTAB_VARIABLE_H
#define LOCKCTL_CRONTAB_VARIABLE_H

#include "client/job/cron_kind.h"

struct variable {
    char *name; /* NULL if the line is not meant to set a variable */
    char *value;
    const char *flaw; /* as in struct crontab_line */
};

/* `text` is a line without leading blanks and newline. If it sets a variable,
 * it is changed, and the result points into it. */
struct variable variable_read(const struct hf_cron_kind *kind, char *text);

#endif
