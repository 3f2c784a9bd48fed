/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What lockrun and lockctl know about this host's cron. `lockctl cron sync`
 * leaves a *schedule file* for each user. Its first line is cron's zone
 * (api/zone.h), and each other line has the id of a crontab line in hex, a
 * blank and its schedule (api/schedule.h), which is empty if it is not known.
 * Below CRON_TZ, a tab and the line's own zone follow.
 */
#ifndef HF_CLIENT_CRON_H
#define HF_CLIENT_CRON_H

#include "api/schedule.h"

/* The name of each schedule file is its user's uid. */
#define HF_SCHEDULE_FOLDER "/var/lib/holdfast-cron"
/* In place of a schedule: delays before lockrun can reach the next time. */
#define HF_SCHEDULE_TOO_LATE "late"
enum { HF_SCHEDULE_FILE_MAX = 1 << 20 };

/* `lockctl run` sets this variable for the lockrun of a crontab line. */
#define HF_BY_HAND_VARIABLE "LOCKRUN_BY_HAND"

/* Create HF_SCHEDULE_FOLDER unless it exists. Returns 0 or an errno. */
int hf_cron_make_folder(void);

/* Get the zone of localtime(3), from 400 days before `now_ms` to 400 days after
 * it. */
void hf_zone_read(int64_t now_ms, struct hf_zone *zone);

/* What the schedule file says about a line. */
struct hf_cron_line {
    bool is_listed;
    bool may_start_too_late; /* See HF_SCHEDULE_TOO_LATE. */
    /* The times around now. last_ms is 0 unless all its schedules are known. */
    struct hf_schedule_times times;
};

/*
 * Describe together all lines in our user's schedule file that have one of
 * these ids. None is listed if the file cannot be read, or is more than four
 * hours old.
 */
struct hf_cron_line hf_cron_find_line(const uint64_t *ids, size_t count,
                                      int64_t now_ms);

#endif
