/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out which cron this machine has, and what it was started with. */
#ifndef LOCKCTL_CRONTAB_DAEMON_H
#define LOCKCTL_CRONTAB_DAEMON_H

#include <limits.h>

#include "api/zone.h"
#include "client/job/cron_kind.h"

struct cron_daemon {
    const struct hf_cron_kind *kind; /* never NULL; a guess if is_unknown */
    bool is_unknown;                 /* Its program is none of our table's. */
    bool is_systemd;                 /* systemd-cron makes timers of lines. */
};

/* Describes the cron that runs, or else the one that is installed. Without any,
 * it is the usual one of the distribution. */
struct cron_daemon cron_daemon_find(void);

/* If lines get the daemon's own PATH, sets `to` to it and returns true. Only
 * root may see that; others get the usual PATH of a service. */
bool cron_daemon_passes_path(const struct hf_cron_kind *kind,
                             char to[PATH_MAX]);

/* Prints the zone of the cron daemon around `now_ms`. Our own TZ does not
 * count, since a crontab or a person may have set it. */
void cron_host_zone(int64_t now_ms, char to[HF_ZONE_TEXT_SIZE]);

/* Whether this value of CRON_TZ can name no file outside the system's zones. */
bool cron_zone_is_safe(const char *name);

/* Prints the zone of that name, which must be safe, around `now_ms`. */
void cron_named_zone(const char *name, int64_t now_ms,
                     char to[HF_ZONE_TEXT_SIZE]);

#endif
