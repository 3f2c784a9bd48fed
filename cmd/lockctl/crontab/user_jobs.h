/* SPDX-License-Identifier: Apache-2.0 */
/* Derives the jobs of one user from the crontabs of this host. */
#ifndef LOCKCTL_CRONTAB_USER_JOBS_H
#define LOCKCTL_CRONTAB_USER_JOBS_H

#include "base/hash_table.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/crontab/fault.h"
#include "cmd/lockctl/crontab/host.h"

/* Further lines of a user are not watched. */
enum { USER_LINES_MAX = 500 };

/* Where a job comes from. */
struct job_origin {
    const struct crontab_line *line; /* the first of its lines */
    bool is_ambiguous;               /* Its lines have different commands. */
};

struct user_jobs {
    /* The caller sets these, and zeroes the rest. */
    uid_t uid;
    struct hf_sys *sys;
    /* The open store, for the rules of classes. If it is NULL, no line becomes
     * a job, and `schedules` is filled instead. */
    struct hf_transport *transport;
    /* For an imagined host, which has no store: all classes; or else NULL. */
    const struct hf_risk_out *classes;
    const char *store;    /* as --store or HOLDFAST_STORE names it, or NULL */
    bool is_store_chosen; /* see hf_store_is_chosen */
    struct cron_reporter reporter; /* Its function may be NULL. */

    /* Each since_ms is the last change of the job's crontabs. */
    struct hf_cron_job *jobs;
    struct job_origin *origins;
    size_t count;
    struct hf_table origins_by_key; /* for user_jobs_origin */
    struct hf_buf schedules;        /* the lines of the schedule file */
    bool uses_store;            /* A scheduled line may call lockrun with it. */
    char problem[HF_NOTE_SIZE]; /* the first, with its place; or "" */
    uint32_t more_problems;
    uint32_t unwatched;  /* lines that are no problem for that */
    unsigned line_count; /* of all that mention lockrun */
};

/* Returns a struct for root with the store of `ctl`, which may be closed. */
struct user_jobs user_jobs_model(struct lockctl *ctl);

/*
 * Finds the jobs. Lines whose user is unknown count as root's. The origins
 * point into `host`. Clear `jobs` even after an error. Errors: NOMEM, and those
 * of hf_call.
 */
enum hf_err user_jobs_find(struct user_jobs *jobs, const struct cron_host *host,
                           struct hf_error *error);

/* Returns the origin of the job with this key, or NULL. */
const struct job_origin *user_jobs_origin(const struct user_jobs *jobs,
                                          const char *key);

void user_jobs_clear(struct user_jobs *jobs);

/* The jobs of all users whose crontabs we may read. */
struct host_jobs {
    struct cron_host host;
    struct user_jobs *users; /* one for each uid; root is always the first */
    size_t count;
    size_t capacity;
};

/* Reads the crontabs, and finds the jobs of each user with the settings of
 * `model`. Clear `all` even after an error. Errors: those of cron_host_read and
 * user_jobs_find. */
enum hf_err host_jobs_read(struct host_jobs *all, const struct user_jobs *model,
                           struct hf_error *error);

/* The same for all->host, which the caller has filled. */
enum hf_err host_jobs_find(struct host_jobs *all, const struct user_jobs *model,
                           struct hf_error *error);

/* Returns the jobs of this user, or NULL if no line is that user's. */
const struct user_jobs *host_jobs_of(const struct host_jobs *all, uid_t uid);

void host_jobs_clear(struct host_jobs *all);

#endif
