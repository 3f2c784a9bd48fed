/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Says how a job is doing, from its record, its hold, its schedule and the
 * freezes. `lockctl jobs`, the page and the metrics all show this answer, and
 * add no judgement of their own. The functions are pure.
 */
#ifndef HF_CORE_JOB_STATUS_H
#define HF_CORE_JOB_STATUS_H

#include "core/admin/freeze.h"
#include "core/cron/cron_index.h"
#include "core/job/job.h"

/* The part of a job's record that decides its state. It is small, because an
 * arbiter has it in memory for every job. */
struct hf_job_facts {
    struct hf_due due;
    /* When a run last started or ended. The clocks of the client and of the
     * service both count, because cron fires by the first. */
    int64_t active_ms;
    int64_t counted_ms;        /* the start of the last run with a period */
    int64_t recovered_ms;      /* at_ms of struct hf_recovery */
    int64_t misses_counted_ms; /* counted_ms of struct hf_misses */
    /* When the unfinished run got the key, and the longest recent success. */
    int64_t granted_ms;
    int64_t longest_ms;
    int64_t warn_after_ms; /* of the unfinished run */
    /* The start of the first of the runs that have failed in a row, or else of
     * the unfinished run. It is 0 if that is not known. */
    int64_t failing_since_ms;
    struct hf_job_times times;
    /* These five are as in struct hf_job. */
    int64_t success_started_ms;
    int64_t healthy_ms;
    int64_t listed_ms;
    bool is_removed;
    bool was_overdue;

    bool is_damaged; /* The record cannot be parsed. */
    bool
        is_unfinished; /* A run was granted the key, and has not released it. */
    bool has_outcome;  /* The last run has reported how it ended. */
    bool has_failures;
    /* Only the last run has failed, and a shutdown could have ended it so. */
    bool is_only_failure_a_stop;
};

/* Get the facts of a decoded record. */
struct hf_job_facts hf_job_facts_of(const struct hf_job *job);

/* Return `due` with its age at `now_ms`, and with whether it is overdue. */
struct hf_due hf_due_at(struct hf_due due, int64_t now_ms);

/* Return whether the unfinished run is a service that has ended its failures.
 */
bool hf_job_is_healthy_service(const struct hf_job_facts *facts,
                               int64_t now_ms);

/* All that decides how a job is doing. */
struct hf_job_situation {
    const char *key;
    struct hf_job_facts facts;
    bool is_held;                   /* Its unfinished run still has the key. */
    struct hf_crontab_entry *lines; /* the first one, or NULL */
    const struct hf_freeze *freeze; /* that covers the key now, or NULL */
    const struct hf_freezes *freezes;
    const struct hf_freezes *past_freezes;
    /* As from hf_cron_index_ephemeral_owner, or NULL. */
    const struct hf_crontab *ephemeral_owner;
    int64_t changed_ms; /* as in struct hf_job_entry */
    int64_t now_ms;
    int64_t outage_ms; /* see hf_cron_recent_outage_ms */
};

struct hf_job_status {
    enum hf_job_state state;
    /* The line whose schedule counts, and the oldest one that disagrees with
     * it. Each may be NULL. */
    struct hf_crontab_entry *line;
    const struct hf_crontab_entry *rival;
    bool has_old_rival; /* A rollout would have ended that by now. */
    /* A line that has had another command than `line` for long, and one that
     * does the same work under another key. Each may be NULL. */
    const struct hf_crontab_entry *namesake;
    const struct hf_crontab_entry *twin;
    bool is_overdue;   /* also if the state says something worse */
    int64_t missed_ms; /* the scheduled time that makes it overdue, or 0 */
    /* The first time since the job was last active that no freeze has skipped,
     * or HF_SCHEDULE_NEVER. */
    int64_t due_ms;
    /* These three are as in struct hf_job_info. */
    int64_t skipped_ms;
    int64_t resumed_ms;
    int64_t slow_after_ms;
    /* How much work this took, where a job without a schedule takes 1. */
    size_t cost;
};

/*
 * Decide how a job is doing. A failure comes before everything else, so that
 * neither time nor the start of another run ends its alert, unless that run is
 * a healthy service.
 */
struct hf_job_status hf_job_status_of(const struct hf_job_situation *situation);

/* Return the first scheduled time after now that neither the period nor a
 * freeze skips, or 0. `line` is that of the job's status. */
int64_t hf_job_next_run(const struct hf_job_situation *situation,
                        struct hf_crontab_entry *line);

/* Of the lines of one job, return the one whose schedule counts, or NULL. */
struct hf_crontab_entry *hf_job_chosen_line(struct hf_crontab_entry *lines);

/* Return the first time of `line` that is later than `after_ms` and than the
 * job's listing, and that its period does not skip; or HF_SCHEDULE_NEVER. */
int64_t hf_job_due_after(const struct hf_job_facts *facts,
                         struct hf_crontab_entry *line, int64_t after_ms,
                         int64_t now_ms);

/* Return when cron's attempts for a scheduled time ask for the key. `line` may
 * be NULL. */
struct hf_freeze_span hf_job_attempts_at(const struct hf_crontab_entry *line,
                                         int64_t scheduled_ms);

/*
 * Return whether the answer to a LEASE_SHOW shows that the holder is dead. A
 * store without a server keeps the hold of a dead run until the next run.
 */
bool hf_lease_is_dead(const struct hf_store_request *shown);

#endif
