/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the crontabs of this machine. */
#ifndef LOCKCTL_CRONTAB_HOST_H
#define LOCKCTL_CRONTAB_HOST_H

#include "cmd/lockctl/crontab/account.h"
#include "cmd/lockctl/crontab/crontab.h"

enum { CRONTAB_BYTES_MAX = 1 << 20 };

struct cron_host {
    /* Those that cron ignores come last. */
    struct crontab *crontabs;
    /* The users of the lines that mention lockrun. Each such line points to its
     * account, or has NULL if its user is unknown. */
    struct account *accounts;
    struct cron_daemon daemon;
    bool is_imagined; /* It is not this machine, so each user exists. */
};

/*
 * Reads /etc/crontab, /etc/cron.d and the users' crontabs, as far as they have
 * the word lockrun. Files that we may not read are left out in silence; a
 * user's own crontab is read with crontab(1). Clear `host` even after an error.
 * Errors: NOMEM, UNAVAILABLE.
 */
enum hf_err cron_host_read(struct cron_host *host, struct hf_error *error);

/* Adds a file, or standard input for "-", to an imagined host. `user` is "" if
 * each line names its own. Errors: NOMEM, USAGE (it cannot be read). */
enum hf_err cron_host_add(struct cron_host *host, const char *path,
                          const char *user, struct hf_error *error);

void cron_host_clear(struct cron_host *host);

/* Returns the next line after `line` that runs a command, or NULL. To begin,
 * pass NULL. */
const struct crontab_line *cron_host_next(const struct cron_host *host,
                                          const struct crontab_line *line);

#endif
