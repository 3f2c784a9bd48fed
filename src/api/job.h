/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The requests about jobs: what is expected of them, how they are doing, and
 * their output.
 */
#ifndef HF_API_JOB_H
#define HF_API_JOB_H

#include "api/cron.h"
#include "api/shard_map.h"
#include "base/time.h"

#define HF_EXPECT_OFF INT64_C(-1)
#define HF_EXPECT_MAX_MS (INT64_C(400) * 86400000)

/*
 * The state of an expected job, which is a job that must succeed at least once
 * in every interval, and is overdue otherwise (docs/internals/jobs.md).
 * Points in time are in ms since 1970, by the service's clock.
 */
struct hf_due {
    /* The interval in which the job must succeed. It is 0 if the job is
     * *forgotten* (retired by a FORGET request) or its record is damaged. */
    int64_t every_ms;
    /* When the job was first expected, or when it was forgotten. */
    int64_t since_ms;
    int64_t ok_ms; /* When the job last succeeded; 0 if it never has. */
    /* The time from ok_ms, or else from since_ms, to the answer. */
    int64_t age_ms;
    /* The time at which a run was refused its key; 0 if no refusal since the
     * last success is known. */
    int64_t tried_ms;
    bool is_overdue;
    /* An operator has said that the job is no longer expected. */
    bool is_forgotten;
};
struct hf_expectation {
    char key[HF_KEY_SIZE];
    /* A hash of the identity that first expected the job. */
    char by[HF_KEY_HASH_SIZE];
    struct hf_due due;
};

/* The answer to EXPECT and FORGET: what was expected of the job before the
 * request, as one item, or none. */
struct hf_expectations {
    struct hf_expectation *items;
    size_t count;
};
struct hf_forget_in {
    bool dry_run;
    /* Delete the job's record to make room for another, if hf_job_may_evict
     * allows that. If not, the answer is BUSY. Not on the wire. */
    bool evicts;
};

/* How a job is doing, the worst first; hf_job_status_of in
 * core/job/job_status.h decides. */
enum hf_job_state {
#define HF_JOB_STATE(name, word, kind) HF_JOB_##name,
#include "api/job_state.def"
#undef HF_JOB_STATE
};
enum { HF_JOB_STATES = HF_JOB_RETIRED + 1 };
extern const char *const hf_job_state_names[]; /* "failed", ..., NULL */
/* The states that need a person, in the form of hf_job_query.states. */
extern const char *const hf_job_problems;
extern const char *const hf_job_all_states;

static inline bool hf_job_is_problem(int state)
{
    return state < HF_JOB_RUNNING;
}

enum {
    HF_JOBS_PAGE = 100, /* So many jobs always fit into an arbiter's answer. */
    /* Clocks that differ by more than this cannot tell what is overdue. */
    HF_DUE_SKEW_MS = 3000,
    HF_OUTPUT_SIZE = 4096 + 1
};

/* The failure that a success has ended. It is kept until the next failure, so
 * that a reader who polls misses none. All zeros if there is none. */
struct hf_recovery {
    int64_t at_ms; /* the success, by the service's clock, in ms since 1970 */
    struct hf_cause cause;
    char host[64]; /* as from hf_holder_host, but escaped and cut */
};

/* One job in the answer to JOB_LIST. */
struct hf_job_info {
    /* The key, and the last run that has ended. If there is none, then
     * last.who.since_wall_ms is 0. A lost run has neither token nor result. */
    struct hf_hold_info last;
    /* The run that is in progress; run.started_ms is 0 if there is none. */
    struct hf_job_start running;
    int state;             /* enum hf_job_state */
    uint32_t failures;     /* how many runs in a row have failed or were lost */
    struct hf_cause cause; /* how the last run ended, or "" */
    char why[384];         /* about a problem or a pause; not escaped */
    bool has_output;       /* OUTPUT_SHOW has the output of the last run. */
    struct hf_due due;
    char schedule[HF_SCHEDULE_SIZE]; /* "" unless it is watched */
    /* How many hosts that are not silent have its line. A host counts once for
     * each of its users that has the line. */
    uint32_t listing_hosts;
    /* The next scheduled time that no period or freeze skips, or 0. */
    int64_t next_ms;
    /* The first scheduled time since the last run that a freeze has skipped, or
     * 0; and since when it is certain that the freeze has ended without a run,
     * or 0. */
    int64_t skipped_ms;
    int64_t resumed_ms;
    /* As from hf_misses_recent in core/job/misses.h; and the last such time, or
     * 0 if an earlier run was still going on then. */
    uint32_t misses;
    int64_t missed_ms;
    /* When the job last succeeded, and how long it usually takes; or 0. */
    int64_t success_ms;
    int64_t usual_ms;
    /* Of the run in progress: when it got the key, by the service's clock, and
     * after how long it is slow, or 0 for never. */
    int64_t running_since_ms;
    int64_t slow_after_ms;
    char cluster[HF_CLUSTER_NAME_SIZE];
    struct hf_recovery recovery;
    bool is_hidden;        /* A class hides the key from some clients. */
    bool is_output_hidden; /* So, or the class of the last run has `allow`. */
    /* The class of its line, or else of its last run, or else one that reserves
     * its key; or "". */
    char owning_class[HF_CLASS_NAME_SIZE];
    /* The user of its line, preferably one with the uid of its run; or "". */
    char listed_user[HF_USER_SIZE];
    uint32_t listed_uid;
    /* See hf_job_name. It is "" unless the key is below local/IDENTITY/. */
    char name[HF_KEY_SEGMENT_MAX + sizeof(" on ") + HF_KEY_SEGMENT_MAX];
};

/*
 * Return what people call a job: "clean-tmp on web1" if it belongs to one
 * client, and otherwise its key, which never has a blank. Several jobs of a
 * host can have the same name. The result points into `job`, and is not
 * escaped.
 */
static inline const char *hf_job_name(const struct hf_job_info *job)
{
    return job->name[0] ? job->name : job->last.key;
}

/*
 * The input of JOB_LIST, whose `key` is a prefix or, with `exact_key`, the name
 * of a job (hf_key_matches). A filter that is "" matches all jobs.
 */
struct hf_job_query {
    /* Any part of the key, the host or the program, in any case. */
    char search[HF_KEY_SIZE];
    /* The host name or the identity of the last or the current run. */
    char host[HF_IDENTITY_SIZE];
    /* The states to list, separated by commas; "" means all but "retired". */
    char states[96];
    /* If not 0, also list the jobs of other states whose recovery.at_ms or
     * resumed_ms is at least this. */
    int64_t recovered_since_ms;
    /* If not 0, also those of which a miss was counted then or later. */
    int64_t missed_since_ms;
    char after[HF_KEY_SIZE]; /* the last key of the previous page */
    /* The most jobs in the answer; 0 means HF_JOBS_PAGE. Not on the wire. */
    uint32_t limit;
    /* This is an arbiter's own poll; see core/cron/cron_expiry.h. Not on the
     * wire. */
    bool is_poll;
    /* Without an arbiter: the jobs of this machine's crontabs, of any number
     * and with their since_ms, or NULL. Not on the wire. */
    const struct hf_cron_list *crontabs;
};
struct hf_jobs_out {
    struct hf_job_info *items; /* ordered by key */
    size_t count;
    bool more; /* Another page follows. */
    /* On a first page: how many jobs in each state pass all filters except
     * `states`. */
    uint64_t totals[HF_JOB_STATES];
    /* On the first page of a query without a prefix, search or host: how many
     * jobs that the client may not see have a problem. */
    uint64_t hidden_problems;
    int64_t now_ms; /* the service's clock, in ms since 1970 */
    /* The cluster is sealed, so it may have lost records. */
    bool is_sealed;
    /* Keys are moving between clusters, so a job may be missing or doubled. */
    bool is_moving;
    /* Within the last day, a job ran without getting a record, because its
     * identity had too many. */
    bool has_unrecorded;
    /* For an arbiter's own poll: how many hosts are silent, how many of those
     * have jobs of their own, and how many others have a problem. Not on the
     * wire. */
    uint64_t silent_hosts;
    uint64_t silent_hosts_with_jobs;
    uint64_t failing_hosts;
};

/* The input of OUTPUT_PUT, and the answer to OUTPUT_SHOW. */
struct hf_job_output {
    uint64_t token; /* of the run that has printed it */
    /* Fewer than HF_OUTPUT_SIZE bytes in the form of hf_escape_tail, or NULL.
     * The input is in the caller's memory; the request owns the answer. */
    char *text;
    /* With "keep_output: all", in the answer: the same of an earlier run that
     * has failed, and its start in ms since 1970; or NULL and 0. */
    char *failure_text;
    int64_t failure_ms;
};

/* The times of a job that the metrics show. Each is in ms, or 0 if unknown. */
struct hf_job_times {
    int64_t started_ms; /* the latest start, since 1970 */
    int64_t success_ms; /* the end of the last success, since 1970 */
    int64_t ran_ms;     /* of the last run that has ended */
    int64_t usual_ms;
};

/*
 * The records of jobs on their way to another cluster (core/job/op_job_move.c).
 * A list has at most HF_JOB_COPIES_MAX, and fits into one request.
 */
enum { HF_JOB_RECORD_SIZE = HF_STORE_VALUE_BYTES_MAX, HF_JOB_COPIES_MAX = 15 };
struct hf_job_copy {
    char key[HF_KEY_SIZE];
    /* The record as it is stored. For JOB_IMPORT, "" deletes the record. */
    char record[HF_JOB_RECORD_SIZE];
};
struct hf_job_copies {
    struct hf_job_copy *items;
    size_t count;
};

#endif
