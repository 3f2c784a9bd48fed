/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A *miss* is a scheduled time that has had no run of its own, for whatever
 * reason. The grant of the job's next run counts it in the record, so that it
 * costs no commit, and leaves a trace even if the job never was overdue. The
 * functions are pure. Times are in ms since 1970.
 */
#ifndef HF_CORE_MISSES_H
#define HF_CORE_MISSES_H

#include "core/cron/cron_index.h"

struct hf_job;

/* It is all zeros for a job without misses. */
struct hf_misses {
    int64_t counted_ms; /* when the last ones were counted */
    /* How many were counted on that day of UTC, and on the day before. */
    uint32_t on_that_day;
    uint32_t on_day_before;
    int64_t last_ms; /* the scheduled time of the last one */
    bool was_busy;   /* An earlier run was still going on at that time. */
};

/*
 * Count the misses between the job's last run and that of `who`, which stands
 * for the last scheduled time before its start. Call this before hf_job_grant.
 * `lines` are as from hf_cron_index_lines. At most a thousand are counted at
 * once.
 */
void hf_misses_count(struct hf_job *job, struct hf_crontab_entry *lines,
                     const struct hf_holder *who);

/* Return how many misses were counted since the beginning of the day of UTC
 * before that of `now_ms`. */
uint32_t hf_misses_recent(const struct hf_misses *misses, int64_t now_ms);

#endif
