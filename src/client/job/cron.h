/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What lockrun and lockctl know about this host's cron. `lockctl cron sync`
 * leaves a *schedule file* for each user. Its first line is cron's zone
 * (api/zone.h), and each other line has a key, a blank and a schedule
 * (api/schedule.h).
 */
#ifndef HF_CLIENT_CRON_H
#define HF_CLIENT_CRON_H

#include "api/schedule.h"

/* The name of each schedule file is its user's uid. */
#define HF_SCHEDULE_FOLDER "/var/lib/holdfast-cron"
enum { HF_SCHEDULE_FILE_MAX = 1 << 20 };

/* `lockctl run` sets this variable for the lockrun of a crontab line. */
#define HF_BY_HAND_VARIABLE "LOCKRUN_BY_HAND"

/* Return whether our parent is cron, shells aside. If /proc hides the parent,
 * the result is `if_hidden`. */
bool hf_cron_is_parent(bool if_hidden);

/* Get the zone of localtime(3), from 400 days before `now_ms` to 400 days after
 * it. */
void hf_zone_read(int64_t now_ms, struct hf_zone *zone);

/*
 * Return hf_schedule_last for `key` in our user's schedule file. The result is
 * 0 if the file lacks the key, cannot be read, or is more than four hours old.
 */
int64_t hf_cron_last_time(const char *key, int64_t now_ms);

#endif
