/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The holds that the store remembers, and the waits that did not lead to one.
 * They come from the same reader as the answers of lockaudit (audit/source.h).
 */
#ifndef LOCKCTL_REPORT_HISTORY_READER_H
#define LOCKCTL_REPORT_HISTORY_READER_H

#include "base/json.h"
#include "base/utc.h"
#include "cli/table.h"
#include "cmd/lockctl/lockctl.h"

/* As queued_ms: a last run whose changes the history does not have. */
enum { HISTORY_FORGOTTEN = -1 };

struct history_run {
    struct hf_hold_info info;
    struct hf_force_words force; /* if it was forced or revoked */
    bool has_ended;
    bool is_end_unknown;    /* it has ended in a gap; `end` says nothing */
    enum hf_event_kind end; /* the event that ended it */
    int64_t ended_ms;       /* wall clock; 0: not yet, or unknown */
    uint64_t ended_at; /* the epoch and revision of that, as a token; or 0 */
    /* When a holder began to wait. 0: it is not known to have waited. */
    int64_t queued_ms;
    bool is_expectation; /* no run: it has only a key, an owner and `due` */
    struct hf_due due;
    uint32_t owner; /* of the store, if it is that of another user; else 0 */
};

struct history_runs {
    struct history_run *list;
    size_t count;
    size_t capacity;
};

struct history {
    /* The caller sets these two: a key, or the start of keys. */
    const char *key;
    bool is_whole;
    bool skips_former_clusters; /* see struct hf_source */
    bool with_slots;            /* a whole key stands for its slots too */
    /* Runs that ended before this may be left out; or 0. It is lowered if the
     * arbiter's clock is or was behind. */
    int64_t from_ms;
    /* An arbiter may leave out all but the last run of each key. It then counts
     * the runs since from_ms in `sums`, which is ordered by key. */
    bool wants_sums;
    struct hf_job_sum *sums;
    size_t sum_count;
    struct history_runs runs;
    int64_t first_ms;   /* time of the first change, or 0 */
    int64_t gap_ms;     /* runs before this time may be missing */
    uint64_t gap_token; /* and those before this token, whatever clocks say */
    bool lacks_store;   /* that of another user could not be read */
    bool has_gaps;      /* since from_ms; or it does not reach to the present */
    bool more;          /* there were too many keys to read all last runs */
    bool failed;        /* out of memory */
};

/* Read all changes that the store still has, and what exists now, and sort the
 * runs by their start. Call history_clear afterwards. */
enum hf_err history_read(struct lockctl *ctl, struct history *history,
                         struct hf_error *error);
/* The same, and for root the runs of all other users (other_users.h). */
enum hf_err history_read_all(struct lockctl *ctl, struct history *history,
                             struct hf_error *error);
/* Say on standard error if runs may be missing. */
void history_note_gaps(const struct history *history);
/* Add a copy to past->runs, or set past->failed. */
void history_add(struct history *history, const struct history_run *run);
void history_clear(struct history *history);

/* Is it a hold whose job is known to have failed, died or lost its lease? */
bool history_has_failed(const struct history_run *run);
/* "ok", "exit 3", "SIGKILL" and so on; its state if no outcome is known. */
struct phrase history_outcome(const struct history_run *run);
/* How long it has held the key, and how long it waited; "" if unknown. */
struct phrase history_run_time(const struct history_run *run);
struct phrase history_waited(const struct history_run *run);
/* Its program, and who started it where and when; not escaped. */
struct phrase history_describe(const struct history_run *run);
/* Add a member with all fields of the run; and a time, or null for 0. */
void history_json(struct hf_json *json, const char *name,
                  const struct history_run *run);
void history_time_json(struct hf_json *json, const char *name, int64_t wall_ms);

/* refused.c: the tries that were refused without a wait. They change nothing in
 * the store, so each arbiter only counts those that it has refused itself. */

/*
 * Add a run for each key that begins with to->key. Only the key, the owner,
 * info.refused and the time of the last refusal are set. If an arbiter does not
 * answer, a note says that the counts are incomplete. Call history_clear
 * afterwards.
 */
void refused_read(struct lockctl *ctl, struct history *to);
/* The same, and for root those of all other users (other_users.h). */
void refused_read_all(struct lockctl *ctl, struct history *to);
/* That of a key in the store of `owner`; all zero if there is none. */
const struct hf_hold_info *refused_find(const struct history *in,
                                        const char *key, uint32_t owner);
/* Add the members "refused" and "last_refused". */
void refused_json(struct hf_json *json, const struct hf_hold_info *info);

#endif
