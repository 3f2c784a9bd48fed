/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the past and present runs of keys. The data comes from the same reader
 * as the answers of lockaudit (audit/source.h): from a local store's list of
 * changes, or from an arbiter's trail.
 */
#ifndef LOCKCTL_READ_HISTORY_H
#define LOCKCTL_READ_HISTORY_H

#include "api/run.h"
#include "base/array.h"
#include "cli/phrase.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/print/hold.h"

/* A run, and what only lockctl knows about it. */
struct history_run {
    struct hf_run run;
    /* For a run that has not ended: the state and age of its record in the
     * store. */
    enum hold_state state;
    int64_t age_ms;
    /*
     * The run is missing from the list of changes or the trail. We know of such
     * a run only because the store separately keeps a record of each key's last
     * run.
     */
    bool is_forgotten;
    /*
     * The time by which runs are sorted. Normally this is the run's start. If a
     * run of the same key has a lower token but a later start, that later time
     * is used, so that the runs stay in the order of their tokens.
     */
    int64_t order_ms;
    /* The uid of the user from whose store the run was read (other_users.h), or
     * 0 for our own store. */
    uint32_t owner;
};

struct history_runs {
    struct history_run *list;
    size_t count;
    size_t capacity;
};

/* A record of a key, with the uid of the user from whose store it was read, or
 * 0. */
struct history_record {
    struct hf_hold_info info;
    uint32_t owner;
};

struct history_records {
    struct history_record *list;
    size_t count;
    size_t capacity;
};

/* A job, with the uid of the user from whose store it was read, or 0. */
struct history_job {
    struct hf_job_info info;
    uint32_t owner;
};

struct history_jobs {
    struct history_job *list;
    size_t count;
    size_t capacity;
};

struct history {
    /* The caller sets the members `key` through `skip_runs`. `key` is one key
     * if `is_exact_key` is set, and otherwise a prefix. */
    const char *key;
    bool is_exact_key;
    const void *context; /* for an others_read_fn */
    /* With `is_exact_key`, also include the runs of the keys KEY/slot-N, which
     * lockrun --slots uses. */
    bool with_slots;
    /* Runs that ended before this time may be left out; 0 asks for all runs.
     * history_read lowers the value if the arbiter's clock is behind. */
    int64_t from_ms;
    /*
     * Allows an arbiter to return only the last run of each key. The arbiter
     * then also returns the number of each key's runs since `from_ms`. These
     * counts are stored in `sums`, sorted by key.
     */
    bool wants_sums;
    bool
        skip_runs; /* With `wants_sums`, the last runs are not needed either. */
    struct hf_job_totals *sums;
    size_t sum_count;
    struct history_runs runs;
    struct history_records records; /* for read/list.h and read/refused.h */
    struct history_jobs jobs;       /* only `lockctl jobs` fills this */
    int64_t first_ms; /* when the history begins, or 0 if it is empty */
    bool lacks_store; /* The store of another user could not be read. */
    /* The history has a gap or a step of the clock since `from_ms`, or does not
     * reach the present. */
    bool has_gaps;
    bool more;   /* `lockctl ls` could not read all records. */
    bool failed; /* out of memory */
};

/*
 * Fills history->runs with the past runs that the open store still knows of,
 * and with the present holds and waiters. The runs are sorted by their start
 * time. Call history_clear afterwards, even after an error. Errors: NOMEM, and
 * those of lockctl_call and hf_source_read.
 */
enum hf_err history_read(struct lockctl *ctl, struct history *history,
                         struct hf_error *error);
/* Like history_read, but for root it also reads the stores of all other users
 * (other_users.h). */
enum hf_err history_read_all(struct lockctl *ctl, struct history *history,
                             struct hf_error *error);
/* Like history_read, but it reads only the list of changes or the trail, and
 * does not sort the runs. */
enum hf_err history_read_past(struct lockctl *ctl, struct history *history,
                              struct hf_error *error);
/* Prints a note on standard error if runs may be missing because of gaps. */
void history_note_gaps(const struct history *history);
/* Appends a copy of `entry` to history->runs, or sets history->failed if memory
 * runs out. */
static inline void history_add(struct history *history,
                               const struct history_run *entry)
{
    struct history_runs *to = &history->runs;

    if (HF_ARRAY_RESERVE(to->list, to->count, to->capacity))
        to->list[to->count++] = *entry;
    else
        history->failed = true;
}

/* Like history_add, for history->records. */
static inline void history_add_record(struct history *history,
                                      const struct hf_hold_info *info,
                                      uint32_t owner)
{
    struct history_records *to = &history->records;

    if (HF_ARRAY_RESERVE(to->list, to->count, to->capacity))
        to->list[to->count++] = (struct history_record){*info, owner};
    else
        history->failed = true;
}

/* Like history_add, for history->jobs. */
static inline void history_add_job(struct history *history,
                                   const struct hf_job_info *info,
                                   uint32_t owner)
{
    struct history_jobs *to = &history->jobs;

    if (HF_ARRAY_RESERVE(to->list, to->count, to->capacity))
        to->list[to->count++] = (struct history_job){*info, owner};
    else
        history->failed = true;
}

/* Frees the history and sets it to all zero. */
void history_clear(struct history *history);

/* Compares the jobs of two runs like strcmp. A job is a key in one user's
 * store. */
int history_compare_jobs(const struct history_run *a,
                         const struct history_run *b);
/* Sorts the runs by their job, and the runs of a job by their tokens. */
void history_sort_by_job(struct history_runs *runs);
/* Whether the run has held its key, or has failed to start. Any other run has
 * only waited. */
bool history_is_hold(const struct hf_run *run);
/* Whether the run has not ended, and its record is still in force. */
bool history_is_in_progress(const struct history_run *entry);
/* Returns when the run ended, in ms since 1970; 0 if it has not ended or the
 * time is unknown. */
int64_t history_ended_ms(const struct hf_run *run);
/* Whether the run's end is known, and may lie at or after `ms`, in ms since
 * 1970. */
bool history_may_have_ended_since(const struct hf_run *run, int64_t ms);
/* Whether the run is a hold whose job is known to have failed, died or lost its
 * lease. */
bool history_has_failed(const struct history_run *entry);
/* Returns the outcome for people, such as "ok", "exit 3" or "SIGKILL". If no
 * outcome is known, returns the state of the run. */
struct phrase history_outcome(const struct history_run *entry);
/* Formats a duration, with tenths of a second if it is short. */
struct phrase history_duration(int64_t ms);
/* Formats how long the run held the key, or "" if that is unknown. */
struct phrase history_run_time(const struct history_run *entry);
/* Formats how long the run waited for the key, or "" if that is unknown. */
struct phrase history_waited(const struct history_run *entry);
/* Describes the run's program, and who started it where and when. The text is
 * not escaped. */
struct phrase history_describe(const struct hf_holder *who);
/* Adds an object with all details of the run. `name` is its member name, or
 * NULL inside an array. */
void history_json(struct hf_json *json, const char *name,
                  const struct history_run *entry);

#endif
