/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The history of locks in an SQLite database: the table `runs` (api/run.h), and
 * the table `events` (api/row.h) for gaps, clock steps and what operators did.
 * Changes go in and become rows. Questions get the rows, or the changes again.
 * docs/internals/trail.md has the design.
 *
 * All calls block. Errors: as in audit/sink.h, and `error` must not be NULL.
 * After an error the history can only be closed. A damaged row is no error: its
 * time is reported as not known. DAMAGED is about the structure of the file.
 */
#ifndef HF_AUDIT_HISTORY_H
#define HF_AUDIT_HISTORY_H

#include "api/run.h"
#include "audit/sink.h"

struct hf_history;

enum hf_history_kind {
    /* An arbiter's own file, which follows one store at a time. */
    HF_HISTORY_TRAIL,
    /* A sink. It is synced, and may get several stores and older rows. */
    HF_HISTORY_COPY,
    /* For one question of a tool. It takes the changes in the order in which
     * they come, whatever their positions, and keeps only runs. */
    HF_HISTORY_TEMPORARY
};

/* ---- history_db.c -------------------------------------------------------- */

/* `path` must outlive the history, and is NULL for a temporary one. Unless
 * `read_only`, the file is created if need be. */
enum hf_err hf_history_open(enum hf_history_kind kind, const char *path,
                            bool read_only, struct hf_history **history,
                            struct hf_error *error);
/* `history` may be NULL. */
void hf_history_close(struct hf_history *history);
/* The same history as a sink. To close either closes both. */
struct hf_sink *hf_history_sink(struct hf_history *history);

/* ---- history_write.c ----------------------------------------------------- */

/*
 * Add changes, all or none; as `append` of a sink. A temporary history also
 * takes the result of a listing: the change "held" for a hold that exists, and
 * "dead" for the record of a holder that has died.
 */
enum hf_err hf_history_append(struct hf_history *history,
                              const struct hf_audit_row *rows, size_t count,
                              struct hf_error *error);
/* Put a run of another history into a temporary one, in place of its copy. */
enum hf_err hf_history_copy_run(struct hf_history *history,
                                const struct hf_run *run,
                                struct hf_error *error);

/* How far the writer's wall clock is ahead of its steady clock. It is kept so
 * that a step of the clock between two processes does not go unnoticed. */
struct hf_history_clock {
    uint8_t boot_id[HF_BOOT_ID_SIZE];
    int64_t offset_ms;
};
enum hf_err hf_history_save_clock(struct hf_history *history,
                                  const struct hf_history_clock *clock,
                                  struct hf_error *error);
/* Set offset_ms to what was saved for clock->boot_id, or to 0. */
enum hf_err hf_history_load_clock(struct hf_history *history,
                                  struct hf_history_clock *clock,
                                  struct hf_error *error);

/* ---- history_trim.c ------------------------------------------------------ */

struct hf_history_trim {
    int64_t from_ms;    /* rows that ended before this may go */
    uint64_t bytes_max; /* and any that have ended, while there is more */
    uint64_t bytes;     /* set: the size before this call */
    bool has_deleted;   /* set: then there may be more to delete */
};
/* Delete some of the oldest rows of a trail, and leave a gap in their place. */
enum hf_err hf_history_trim(struct hf_history *history,
                            struct hf_history_trim *trim,
                            struct hf_error *error);

/* ---- history_read.c ------------------------------------------------------ */

/* Set *time_ms to the time of the newest row, or to 0 if there is none. */
enum hf_err hf_history_newest_ms(struct hf_history *history, int64_t *time_ms,
                                 struct hf_error *error);
/* As `last` and `read` of a sink. */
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
/* Read one page into the answer of a TRAIL, which the caller clears. Another
 * thread may write to the file meanwhile, through a history of its own. */
enum hf_err hf_history_answer(struct hf_history *history,
                              struct hf_request *request,
                              struct hf_error *error);

#endif
