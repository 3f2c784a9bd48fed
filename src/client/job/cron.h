/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What lockrun and lockctl know about this host's cron. `lockctl cron sync`
 * leaves a *schedule file* for each user. Its first line is cron's zone
 * (api/zone.h), and each other line has the id of a crontab line in hex, a
 * blank and its schedule (api/schedule.h), which is empty if it is not known.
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
 * Return the times around `now_ms` of all lines in our user's schedule file
 * that have one of these ids. last_ms is 0 if there is no such line, if one has
 * no schedule, or if the file cannot be read or is more than four hours old.
 */
struct hf_schedule_times hf_cron_find_times(const uint64_t *ids, size_t count,
                                            int64_t now_ms);

#endif
