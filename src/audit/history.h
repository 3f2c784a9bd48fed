/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The history of locks in an SQLite database. The table `runs` (api/run.h) has
 * one row for each attempt of a job to use a key. The table `events`
 * (api/row.h) has gaps, steps of the clock, and the actions of operators. The
 * writer is given the changes of a store, and merges them into these tables. A
 * reader can get the runs, or the original changes. docs/internals/trail.md has
 * the design.
 *
 * Each change has a position: epoch, lineage (the id of the store that made the
 * change), revision, and index within the revision.
 *
 * All calls block. The errors are UNAVAILABLE, NOSPACE, DENIED, DAMAGED, USAGE
 * and NOMEM, and `error` must not be NULL. After an error the history can only
 * be closed. DAMAGED means that the structure of the file is corrupt. A single
 * corrupt row is not an error: it is reported as a gap, or as a hold by an
 * unknown holder.
 */
#ifndef HF_AUDIT_HISTORY_H
#define HF_AUDIT_HISTORY_H

#include "api/run.h"
#include "audit/sink.h"

struct hf_history;

enum hf_history_kind {
    /* An arbiter's own file (its trail), which follows one store at a time. */
    HF_HISTORY_TRAIL,
    /*
     * An SQLite file into which lockaudit copies changes (a sink, see
     * audit/sink.h). Each commit is synced to disk. The sink may be given the
     * changes of several stores, and also changes that are older than the
     * newest change that it already has.
     */
    HF_HISTORY_COPY,
    /*
     * A scratch database for one query of a tool. It takes the changes in the
     * order in which they come, whatever their positions, and keeps only runs
     * and gaps.
     */
    HF_HISTORY_TEMPORARY
};

/* ---- history_db.c -------------------------------------------------------- */

/*
 * Open a history. `path` must outlive it, and is NULL for a temporary history.
 * Unless `read_only` is set, a missing file is created.
 */
enum hf_err hf_history_open(enum hf_history_kind kind, const char *path,
                            bool read_only, struct hf_history **history,
                            struct hf_error *error);
/* Close and free the history, which may be NULL. */
void hf_history_close(struct hf_history *history);
/* Return the history's sink interface. Closing that sink closes the history. */
struct hf_sink *hf_history_sink(struct hf_history *history);

/* ---- history_write.c ----------------------------------------------------- */

/*
 * Add changes in one transaction, like `append` of a sink. A temporary history
 * also accepts two kinds of rows that come from listing the current holds:
 * "held" for a hold that exists, and "dead" for a hold whose holder has died.
 */
enum hf_err hf_history_append(struct hf_history *history,
                              const struct hf_audit_row *rows, size_t count,
                              struct hf_error *error);
/*
 * Copy a run from another history into a temporary history. If the temporary
 * history already has a run with the same key, token and grant id, `run`
 * replaces it.
 */
enum hf_err hf_history_copy_run(struct hf_history *history,
                                const struct hf_run *run,
                                struct hf_error *error);

/*
 * How far the writer's wall clock is ahead of its monotonic clock. The offset
 * is saved in the file, so that a restarted writer notices if the wall clock
 * was stepped meanwhile.
 */
struct hf_history_clock {
    uint8_t boot_id[HF_BOOT_ID_SIZE];
    int64_t offset_ms;
};
/* Save the offset, in place of any that was saved before. */
enum hf_err hf_history_save_clock(struct hf_history *history,
                                  const struct hf_history_clock *clock,
                                  struct hf_error *error);
/* Set offset_ms to what was saved for clock->boot_id, or to 0. */
enum hf_err hf_history_load_clock(struct hf_history *history,
                                  struct hf_history_clock *clock,
                                  struct hf_error *error);

/* ---- history_trim.c ------------------------------------------------------ */

struct hf_history_trim {
    int64_t from_ms; /* Rows that ended before this time are deleted. */
    /*
     * If the trail is larger than this, rows that ended after `from_ms` may be
     * deleted too.
     */
    uint64_t bytes_max;
    uint64_t bytes;   /* output: the size before this call */
    bool has_deleted; /* output: if true, there may be more to delete */
};
/*
 * Delete one batch of the oldest rows of a trail, and record a gap in their
 * place.
 */
enum hf_err hf_history_trim(struct hf_history *history,
                            struct hf_history_trim *trim,
                            struct hf_error *error);

/* ---- history_read.c ------------------------------------------------------ */

/* Set *time_ms to the time of the newest row, or to 0 if there is none. */
enum hf_err hf_history_newest_ms(struct hf_history *history, int64_t *time_ms,
                                 struct hf_error *error);
/* These two implement `last` and `read` of a sink (audit/sink.h). */
enum hf_err hf_history_last(struct hf_history *history, const char *lineage,
                            struct hf_audit_position *last,
                            struct hf_error *error);
enum hf_err hf_history_changes(struct hf_history *history,
                               const struct hf_sink_query *query,
                               struct hf_audit_row *rows, size_t room,
                               size_t *count, struct hf_error *error);
/* Call `take` for every run. */
enum hf_err hf_history_each_run(struct hf_history *history,
                                void (*take)(void *context,
                                             const struct hf_run *run),
                                void *context, struct hf_error *error);
/*
 * Answer a TRAIL request with one page; the caller clears the request
 * afterwards. Another thread may write to the same file meanwhile, through its
 * own struct hf_history.
 */
enum hf_err hf_history_answer(struct hf_history *history,
                              struct hf_request *request,
                              struct hf_error *error);

#endif
