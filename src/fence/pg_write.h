/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs one guarded transaction in PostgreSQL: the guard first, then SQL or the
 * data of a COPY. Used by lockfence pg write. Also makes the claim that comes
 * before a holder's first read.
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
    /* Or a COPY: the table, optionally with "(COLUMNS)"; its options ("" or
     * "(...)"); and the descriptor to read the data from. */
    const char *copy;
    const char *copy_options;
    int input;
    /* The maximum number of tries if the server reports 40001 or 40P01. A COPY
     * is tried only once, because its input is consumed. */
    int64_t tries;
    hf_pg_notice_fn on_notice; /* of the statements; NULL: none */
};

/*
 * Raise the mark of claim->key, which must not be empty, to the token, in one
 * commit. After that no write with a lower token can take effect. Ends the
 * sessions of older holders whose transactions stay open for three seconds.
 * Does nothing for a shared holder. Errors: those of hf_pg_run; UNAVAILABLE
 * also if other transactions still block the claim after six to nine seconds.
 */
enum hf_err hf_pg_claim(struct hf_pg *pg, const struct hf_fence_claim *claim,
                        struct hf_error *error);

/*
 * Claim, and then run the transaction.
 *
 * Errors: those of hf_pg_claim, with two differences. Instead of BUSY it
 * returns REJECTED when all tries are used up. UNSETTLED can also mean that the
 * connection broke during COMMIT, and the result could not be found out within
 * ten seconds. After all other errors nothing but the mark was changed.
 */
enum hf_err hf_pg_write(struct hf_sys *sys, const struct hf_pg_write *write,
                        const struct hf_fence_claim *claim,
                        struct hf_error *error);

#endif
