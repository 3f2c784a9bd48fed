/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Executes a transaction of store.h on the database, for both modes of the
 * store. Only for src/store/sqlite. Errors are sticky, as db.h describes.
 */
#ifndef HF_STORE_SQLITE_TXN_H
#define HF_STORE_SQLITE_TXN_H

#include "store/sqlite/db.h"

/*
 * Execute a TXN request inside the open SQLite transaction. The request's
 * outcome is valid only if hf_db_ok is true afterwards. Unless the outcome is
 * COMMITTED, nothing was written.
 */
void hf_db_txn(struct hf_db *db, struct hf_store_request *request);

/*
 * Return the actions that branch->held selects, `then` or `otherwise`, and set
 * *count to their number.
 */
const struct hf_action *hf_db_side(const struct hf_branch *branch,
                                   size_t *count);

/*
 * Read the record that a condition names or, for a condition on a prefix, the
 * first record with that prefix. Returns false if there is none.
 */
bool hf_db_find(struct hf_db *db, const struct hf_condition *condition,
                struct hf_db_row *row);

/* Make a copy of `record` the result of a GET. */
void hf_db_result(struct hf_db *db, struct hf_store_request *request,
                  const struct hf_record *record,
                  struct hf_action_result *result);

/*
 * Allocate zeroed memory that lives as long as the answer of `request`. If
 * memory ran out, this records NOMEM and returns NULL.
 */
void *hf_db_alloc(struct hf_db *db, struct hf_store_request *request,
                  size_t size);

/*
 * Copy the key and the value of `record` into the memory of the answer, and
 * make the record point to the copies.
 */
void hf_db_copy(struct hf_db *db, struct hf_store_request *request,
                struct hf_record *record);

#endif
