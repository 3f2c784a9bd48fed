/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs one fenced transaction in PostgreSQL, for `lockfence pg write`: first a
 * call of holdfast.guard (pg_guard.sql), which refuses stale tokens, and then
 * the user's SQL or COPY. This module also claims a key.
 */
#ifndef HF_FENCE_PG_WRITE_H
#define HF_FENCE_PG_WRITE_H

#include "base/err.h"
#include "base/sys.h"
#include "fence/pg.h"
#include "fence/rule.h"

enum hf_pg_isolation {
    HF_PG_READ_COMMITTED,
    HF_PG_REPEATABLE_READ,
    HF_PG_SERIALIZABLE
};

struct hf_pg_write {
    const char *dsn;
    enum hf_pg_isolation isolation;
    /* The SQL statements. They must not end the transaction themselves. */
    const char *sql;
    size_t sql_size;
    /*
     * Or, instead of `sql`, a COPY: the table, optionally with "(COLUMNS)"; the
     * options of COPY ("" or "(...)"); and the descriptor to read the data
     * from.
     */
    const char *copy;
    const char *copy_options;
    int input;
    /*
     * The maximum number of tries if the server reports a serialization failure
     * or a deadlock (SQLSTATE 40001 or 40P01). A COPY is tried only once,
     * because its input is consumed.
     */
    int64_t tries;
    hf_pg_notice_fn on_notice; /* gets the server's notices; may be NULL */
};

/*
 * Raise the mark of holder->key, which must not be empty, to the holder's
 * token, in one commit. After that no write with a lower token can take effect.
 * If a transaction of an older holder blocks the claim for three seconds, the
 * older holder's database session is terminated, provided that the permissions
 * allow that. Does nothing if the lock is held in shared mode. Errors: those of
 * hf_pg_run; UNAVAILABLE also if other transactions still block the claim after
 * six to nine seconds.
 */
enum hf_err hf_pg_claim(struct hf_pg *pg, const struct hf_fence_holder *holder,
                        struct hf_error *error);

/*
 * Connect, claim the key, and run the transaction.
 *
 * The errors are those of hf_pg_claim, with two differences. When all tries are
 * used up, the error is REJECTED instead of BUSY. And UNSETTLED can also mean
 * that the connection broke during COMMIT, and that the result could not be
 * found out within ten seconds. After any other error, at most the mark has
 * changed.
 */
enum hf_err hf_pg_write(struct hf_sys *sys, const struct hf_pg_write *write,
                        const struct hf_fence_holder *holder,
                        struct hf_error *error);

#endif
