/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the jobs, and the hosts that list them, from the open store. */
#ifndef LOCKCTL_READ_JOBS_H
#define LOCKCTL_READ_JOBS_H

#include "cli/table.h"
#include "cmd/lockctl/crontab/user_jobs.h"
#include "cmd/lockctl/read/history.h"

/* Which jobs to read, besides `key` and `is_exact_key` of struct history. */
struct job_query {
    const char *states;         /* as in struct hf_job_query, or NULL */
    const char *search;         /* as in struct hf_job_query, or NULL */
    int64_t recovered_since_ms; /* as in struct hf_job_query */
    int64_t missed_since_ms;    /* likewise */
    size_t enough;   /* Read no further page after so many jobs; 0 reads all. */
    bool wants_past; /* Also read the past runs in the stores of other users. */
    bool skips_other_users;
    /* Leave out the clusters that are down, and name them in ctl->missing. */
    bool is_partial;
};

/*
 * Adds the jobs of all pages to history->jobs, and sets *summary from the first
 * page of our own store. Without an arbiter, this also reads the crontabs and,
 * for root, the stores of other users. Errors: those of lockctl_call; NOMEM.
 */
enum hf_err jobs_read(struct lockctl *ctl, const struct job_query *query,
                      struct history *history, struct hf_jobs_out *summary,
                      struct hf_error *error);

/* What is kept of a job's output, escaped. Each text may be "". */
struct job_outputs {
    char of_last_run[HF_OUTPUT_SIZE];
    char of_failure[HF_OUTPUT_SIZE]; /* an earlier run */
    int64_t failure_ms;              /* the start of that one */
};
/* Gets them. An error is only noted. */
void jobs_read_outputs(struct lockctl *ctl, const struct hf_job_info *job,
                       struct job_outputs *to);

/* Gets the job that this key names from our own store. Returns false if there
 * is not exactly one, or it cannot be read. */
bool jobs_read_one(struct lockctl *ctl, const char *key,
                   struct hf_job_info *to);

/* Returns the name that the job's line has for the user of a run on another
 * host, or NULL. */
const char *jobs_listed_user(const struct hf_job_info *job,
                             const struct hf_holder *who);
/* Adds a cell with that name, or else as holder_add_user_cell does. */
void jobs_add_user_cell(struct table *table, const struct hf_job_info *job,
                        const struct hf_holder *who);

/* Gets the output of the job's failed run, or "". An error is only noted. */
void jobs_read_output(struct lockctl *ctl, const struct hf_job_info *job,
                      char to[HF_OUTPUT_SIZE]);

/* Troubled hosts are silent, or have a problem. */
enum host_filter { ALL_HOSTS, TROUBLED_HOSTS, TROUBLED_OR_UNWATCHED_HOSTS };

/* Reads all pages of CRON_HOSTS. Without an arbiter, that is this host if its
 * crontabs have a problem. The caller frees to->items, also after an error.
 * Errors: as above. */
enum hf_err jobs_read_hosts(struct lockctl *ctl, enum host_filter filter,
                            struct hf_cron_hosts_out *to,
                            struct hf_error *error);

#endif
