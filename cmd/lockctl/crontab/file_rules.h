/* SPDX-License-Identifier: Apache-2.0 */
/* Says which files a cron ignores, whatever is in them. */
#ifndef LOCKCTL_CRONTAB_FILE_RULES_H
#define LOCKCTL_CRONTAB_FILE_RULES_H

#include <sys/stat.h>

#include "client/job/cron_kind.h"

/* Whether this is the name of a copy that an editor or a package manager has
 * left behind, and that this cron skips. */
bool file_is_leftover(const struct hf_cron_kind *kind, const char *name);

/* Returns why this cron ignores the file, or NULL. `about` describes it after
 * symbolic links. A user's crontab has the name of its user. */
const char *file_why_ignored(const struct hf_cron_kind *kind, const char *path,
                             const struct stat *about, bool is_of_user);

#endif
