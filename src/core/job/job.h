/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A job is a key whose runs are recorded. It has one record, job/KEY, which has
 * no lease. This file has that record and the rules that change it;
 * docs/internals/jobs.md explains them.
 *
 * The functions here are pure. core/job/job_store.h reads and writes the
 * record.
 */
#ifndef HF_CORE_JOB_H
#define HF_CORE_JOB_H

#include "api/request.h"
#include "core/job/misses.h"
#include "core/job/run_times.h"

/* How long the record of a healthy job that is not expected stays without a
 * run. */
#define HF_JOB_KEPT_MS (40 * HF_PERIOD_DAY)
/* A service never exits with success. So its failures are over once it has held
 * the key for this long. */
#define HF_SERVICE_HEALTHY_MS HF_PERIOD_MINUTE

/*
 * The record of a job. A job without a record is all zeros. The times of runs
 * are by their clients' clocks, and all other times by the service's clock.
 */
struct hf_job {
    uint32_t version;
    int64_t written_ms;

    /* The last exclusive run that was granted, until it is released. If the key
     * has no hold, this run is lost. */
    struct hf_job_start unfinished;
    int64_t granted_ms; /* when that run got the key */
    /* If that run is a service, when it counts as healthy. Otherwise 0. */
    int64_t healthy_ms;
    /* The last run with a period. Its id is cleared when it is released. */
    struct hf_job_start counted;
    /* What `counted` was before, for as long as that run may yet report that it
     * could not start. */
    struct hf_job_start counted_before;
    /* The start of the last run with a period that has succeeded, or 0. */
    int64_t success_started_ms;

    /* The last run that reported how it ended, or that a later run found to be
     * lost; a lost run has no result. Only `who`, `token`, `created`, `age_ms`
     * (how long it held the key) and `result` are stored. */
    struct hf_hold_info last;
    /* When a run last ended. That is no earlier than its start, even if its
     * client's clock is a little ahead. */
    int64_t ended_ms;
    int64_t last_started_ms; /* the latest start of the runs that have ended */
    /* The latest write of the record is the one that set `last`. That is how a
     * watcher tells an outcome from the other writes. */
    bool has_new_outcome;
    /* How many runs in a row have failed or were lost. */
    uint32_t failures;
    int64_t failing_since_ms; /* the start of the first of them */
    struct hf_recovery recovery;
    struct hf_run_times run_times;
    struct hf_misses misses;

    /* How often the job must succeed, and a hash of the identity that first
     * said so. due.age_ms and due.is_overdue are not stored. */
    struct hf_due due;
    char expected_by[HF_KEY_HASH_SIZE];

    /* When a host first listed the job in a CRON_SYNC, or 0. FORGET clears it.
     */
    int64_t listed_ms;
    /* No host has listed the job for a while; see core/cron/cron_expiry.h. */
    bool is_removed;
    bool have_hosts_left; /* That is because all its hosts have left. */
    /* An arbiter has seen the job overdue since its last outcome. */
    bool was_overdue;

    /* The end of what `last` has printed, if it failed; see op_output.c. */
    char output[HF_OUTPUT_SIZE];
    /* With "keep_output: all", that text outlasts the successes of the next
     * HF_JOB_KEPT_MS. This is then the start of its run, and otherwise 0. */
    int64_t output_ms;
    /* The end of what `last` has printed, if it succeeded. It is shorter, so
     * that both texts fit into the record. */
    char success_output[HF_OUTPUT_SIZE / 2];
};

/* Return whether the lock of `who` is a run whose grant is recorded. Shared
 * runs record only their outcomes, so that they do not contend at the start. */
static inline bool hf_job_records_grant(const struct hf_holder *who)
{
    return who->run.started_ms && who->mode == HF_EXCLUSIVE;
}

/* Return whether a grant to `who` puts the job's record. A shared run only
 * creates it, so that there is a place for its loss (core/job/lost_share.h). */
static inline bool hf_job_grant_puts_record(const struct hf_holder *who,
                                            bool has_record)
{
    return hf_job_records_grant(who) || (who->run.started_ms && !has_record);
}

/* Return whether a write for this run must survive a power cut. */
static inline bool hf_job_needs_sync(const struct hf_job_run *run)
{
    return run->period_ms && !run->may_repeat;
}

/*
 * Forget the starts that lie more than HF_CLOCK_TOLERANCE_MS after `now_ms`,
 * which must be the later of the client's and the service's clock. A wrong
 * clock has recorded them, and they would block the job until their time.
 */
void hf_job_drop_future_starts(struct hf_job *job, int64_t now_ms);

/* Return whether `run` must be skipped, because its period or its scheduled
 * time has had its run. If so, that run is put into *earlier. */
bool hf_job_is_duplicate(const struct hf_job *job, const struct hf_job_run *run,
                         struct hf_job_start *earlier);

/* Return whether `who` has another program, user or length of period than the
 * run that makes it a duplicate. */
bool hf_job_is_other(const struct hf_job_start *earlier,
                     const struct hf_holder *who);

/* Return what a job's record keeps of the start of the run of `who`. */
struct hf_job_start hf_job_start_of(const struct hf_holder *who);

/* Remove all kept output from the record. */
void hf_job_drop_output(struct hf_job *job);

/* Make the run that began with `start` the last one, and count it as lost. */
void hf_job_set_lost(struct hf_job *job, const struct hf_job_start *start);

/* Record that the unfinished run, if there is one, is lost. */
void hf_job_lose_run(struct hf_job *job);

/*
 * Dismiss the job's failures, and expect it no more. A run that is still going
 * on stays in the record, so that its failure is reported. So do the starts,
 * so that the job's period is not reopened.
 */
void hf_job_retire(struct hf_job *job, bool is_running, int64_t now_ms);

/* Record that `who`, which must be no duplicate, is granted the key. */
void hf_job_grant(struct hf_job *job, const struct hf_holder *who);

/*
 * Record that a run has ended at `now_ms`. `run` is its hold with its result,
 * whose ending may be UNKNOWN. A run that never had the key has no token.
 */
void hf_job_end(struct hf_job *job, const struct hf_hold_info *run,
                int64_t now_ms);

/* Undo the grant of a run whose client has never learned of it. That is neither
 * a run nor a failure, and it gives the period back. */
void hf_job_take_back(struct hf_job *job, const struct hf_job_run *run);

/* Return a time by which the period of `run` is over on every host with a
 * tolerable clock. */
int64_t hf_job_period_end_ms(const struct hf_job_run *run);

/* Return whether the record may be deleted to make room for another: the job is
 * neither expected nor listed, its period is over, and it has neither a failure
 * nor a run that is unfinished or lost. */
bool hf_job_may_evict(const struct hf_job *job, int64_t now_ms);

/* Return whether the record may be evicted, and is older than HF_JOB_KEPT_MS.
 */
bool hf_job_has_expired(const struct hf_job *job, int64_t now_ms);

#endif
