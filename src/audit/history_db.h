/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The tables of a history, and how rows get in and out. Only for history_*.c.
 *
 * The first error of SQLite is remembered. All calls after it do nothing and
 * find nothing, so a caller checks only the result of hf_history_finish.
 */
#ifndef HF_AUDIT_HISTORY_DB_H
#define HF_AUDIT_HISTORY_DB_H

#include <sqlite3.h>

#include "audit/history.h"

/* `until_ms` of a run that goes on. */
#define OPEN "9223372036854775807"
/* The states of runs that have had the key, or have failed to start. */
#define HAS_RUN "state IN ('succeeded', 'failed', 'unknown')"
/* The conditions of two partial indexes. A query must repeat them literally. */
#define IS_UNUSUAL "state IN ('failed', 'gave-up', 'waiting', 'taken-back')"
#define IS_FACT "change IN ('watching', 'missed', 'epoch', 'clock')"
/* The columns of a position. `step` is "queued", "granted", "ended", or "at"
 * for events. */
#define POSITION(step) step "_epoch, lineage, " step "_revision, " step "_index"

/* The ids of the two events that trimming leaves, and moves. */
enum { HF_HISTORY_START_ID = -1, HF_HISTORY_CROWDED_ID = -2 };
enum { HF_HISTORY_STATEMENTS_MAX = 48 };

/* The statements of a table, which follow from its fields. */
struct hf_history_table {
    const char *name;
    const struct hf_field *fields;
    size_t record_size;
    struct hf_buf select;
    struct hf_buf replace;
};

struct hf_history {
    struct hf_sink sink; /* first */
    enum hf_history_kind kind;
    const char *path;
    sqlite3 *db;
    int code; /* SQLite's first error */
    const char *texts[HF_HISTORY_STATEMENTS_MAX];
    sqlite3_stmt *statements[HF_HISTORY_STATEMENTS_MAX];
    struct hf_history_table runs;
    struct hf_history_table events;

    /* The writer's knowledge of the lineage that it has met last. */
    bool knows_lineage;
    struct hf_audit_row last;
    uint32_t restored_epoch; /* the last epoch that began with a restore */
};

/*
 * Prepare a statement once, and bind its parameters. `text` must stay where it
 * is. Each letter of `types` takes one argument: "i" an int64_t, "t" a text,
 * "g" a grant id, and "p" the address of a position, which is four parameters.
 * Texts must stay valid while the statement is used. NULL after an error.
 */
sqlite3_stmt *hf_history_query(struct hf_history *history, const char *text,
                               const char *types, ...);
/* True: the statement has another row. */
bool hf_history_next(struct hf_history *history, sqlite3_stmt *statement);
/* Run the statement to its end. Returns the first column of its last row, or 0.
 */
int64_t hf_history_value(struct hf_history *history, sqlite3_stmt *statement);
#define SQL(history, ...)                                                      \
    hf_history_value(history, hf_history_query(history, __VA_ARGS__))
void hf_history_execute(struct hf_history *history, const char *text);
/* Commit, unless there was an error or the history is temporary. */
enum hf_err hf_history_finish(struct hf_history *history,
                              struct hf_error *error);

/* Read a column of the current row. Text that does not fit is cut. */
void hf_history_text(sqlite3_stmt *statement, int column, char *to,
                     size_t size);
/* The first four columns of the current row. */
struct hf_audit_position hf_history_position(sqlite3_stmt *statement);

/* False: the row is missing or damaged, and the record is all zero. */
bool hf_history_load(struct hf_history *history, struct hf_history_table *table,
                     int64_t id, void *record);
/* Replace the row with this id. 0: add a row. */
void hf_history_store(struct hf_history *history,
                      struct hf_history_table *table, int64_t id,
                      const void *record);

/* history_read.c: the last change at or before `at`, in any lineage. False:
 * there is none, and *row is all zero. */
bool hf_history_change_at(struct hf_history *history,
                          const struct hf_audit_position *at,
                          struct hf_audit_row *row);
/* The last change of a lineage; all zero if there is none. */
void hf_history_last_change(struct hf_history *history, const char *lineage,
                            struct hf_audit_row *row);
/* The same for the store that a trail has followed last. */
void hf_history_newest(struct hf_history *history, struct hf_audit_row *row);

#endif
