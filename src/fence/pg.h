/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A small wrapper around a PostgreSQL connection for the fence: connects with a
 * time limit, runs one statement at a time, and maps SQLSTATEs to our errors.
 * All values are text. Blocks; single-threaded. Only src/fence/pg*.c use libpq.
 */
#ifndef HF_FENCE_PG_H
#define HF_FENCE_PG_H

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"

struct hf_pg;

/* The rows of a result. Their texts are valid until hf_pg_rows_clear. */
struct hf_pg_rows {
    int count;
    void *result; /* libpq's */
};

/*
 * Connect within ten seconds. `dsn` is "host=... dbname=..." or a postgresql://
 * URL; if it is NULL or "", the PG* environment variables apply. Errors:
 * UNAVAILABLE, DENIED (the server refused the connection), NOMEM.
 */
enum hf_err hf_pg_open(struct hf_pg **pg, const char *dsn,
                       struct hf_error *error);
void hf_pg_close(struct hf_pg *pg);

/* Pass on the server's notices and warnings from now on, in the form in which
 * psql prints them: lines of text, not escaped. */
typedef void (*hf_pg_notice_fn)(const char *text);
void hf_pg_hear(struct hf_pg *pg, hf_pg_notice_fn on_notice);

/* Did the connection string or a service file set options of its own? They
 * replace PGOPTIONS. */
bool hf_pg_lost_options(const struct hf_pg *pg);

/* Is the connection broken, so that no more statements can be run? */
bool hf_pg_is_broken(const struct hf_pg *pg);

/*
 * Run statements and ignore their results. Errors, here and below: STALE,
 * OTHER_GRANT, REPEATED, NO_TOKEN, OTHER_KEY, UNFENCED and DENIED as reported
 * by the guard; UNFENCED if there is no guard; BUSY for 40001 and 40P01 (run
 * the transaction again); DENIED (permissions); NOSPACE; UNAVAILABLE (lost the
 * connection or the server); UNSETTLED (committed, but not on the standbys that
 * the server should have waited for); REJECTED for all other server errors;
 * NOMEM.
 */
enum hf_err hf_pg_run(struct hf_pg *pg, const char *sql,
                      struct hf_error *error);

/*
 * Run one statement with `parameters` as $1, $2 and so on; NULL is an SQL NULL.
 * Clear the rows, also after an error.
 */
enum hf_err hf_pg_query(struct hf_pg *pg, const char *sql, int count,
                        const char *const *parameters, struct hf_pg_rows *rows,
                        struct hf_error *error);
/* A value; "" for NULL. */
const char *hf_pg_value(const struct hf_pg_rows *rows, int row, int column);
void hf_pg_rows_clear(struct hf_pg_rows *rows);

/* Quote `text` as an SQL literal ('it''s'). Free the result. NULL: out of
 * memory, or invalid text. */
char *hf_pg_literal(struct hf_pg *pg, const char *text, size_t size);

/*
 * Run the COPY statement `sql` with `input`, read to its end, as its data.
 * Errors: those above, and REJECTED if `input` cannot be read; then the
 * transaction has failed.
 */
enum hf_err hf_pg_copy(struct hf_pg *pg, const char *sql, int input,
                       struct hf_error *error);

#endif
