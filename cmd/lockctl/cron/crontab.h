/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the crontabs of this machine, as crontab(5) describes them. */
#ifndef LOCKCTL_CRON_CRONTAB_H
#define LOCKCTL_CRON_CRONTAB_H

#include <stdbool.h>

/* A line that runs a command, and what the variables above it say. */
struct crontab_line {
    const char *where; /* FILE:NUMBER */
    const char *user;
    /* What the shell gets: the command up to its first %. It may contain
     * passwords, so do not print it. */
    const char *command;
    bool is_at_reboot;
    bool has_lockrun_as_shell;
    const char *shell; /* SHELL, or /bin/sh */
    /* What SHELL would be if it had never been set to lockrun. */
    const char *replaced_shell;
    const char *real_shell; /* LOCKRUN_SHELL, or "" */
    const char *options;    /* LOCKRUN_OPTIONS, or "" */
    const char *home;       /* HOME, or "" */
};

/* The strings of `line` are valid only during the call. */
typedef void crontab_visit_fn(void *context, const struct crontab_line *line);

/*
 * Calls `visit` for each such line in /etc/crontab, /etc/cron.d and the users'
 * crontabs. Files that we may not read are left out in silence; a user's own
 * crontab is read with crontab(1).
 */
void crontabs_visit(crontab_visit_fn *visit, void *context);

#endif
