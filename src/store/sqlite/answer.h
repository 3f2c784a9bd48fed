/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What both modes of the store (embedded.h and owner.h) do with requests: keep
 * them in lists, complete their answers, and check watches. Also collects the
 * notices for the user. Only for src/store/sqlite. Errors are sticky, as db.h
 * describes.
 *
 * In embedded mode many processes share the database, and in owner mode one
 * server owns it. A sticky error stays in db->error until it is cleared, and
 * makes later operations do nothing.
 */
#ifndef HF_STORE_SQLITE_ANSWER_H
#define HF_STORE_SQLITE_ANSWER_H

#include "store/sqlite/db.h"

/* The `tag` of a WATCH request. */
enum {
    HF_DB_WATCH_NEW, /* it has not been checked yet */
    HF_DB_WATCH_DUE, /* it must be checked for changes above db->watched */
    HF_DB_WATCH_IDLE /* it is known to have nothing to report */
};

/* Add a request to the end of a list. */
void hf_db_append(struct hf_db_list *list, struct hf_store_request *request);

/*
 * Remove a request from a list. Returns the request, or NULL if it was not in
 * the list.
 */
struct hf_store_request *hf_db_remove(struct hf_db_list *list,
                                      struct hf_store_request *request);

/*
 * Prepare to execute a request, or to execute it again. This clears the sticky
 * error and the old answer, and sets the outcome to COMMITTED.
 */
void hf_db_start(struct hf_db *db, struct hf_store_request *request);

/* Set the outcome of a request to REFUSED, with this reason. */
void hf_db_refuse(struct hf_store_request *request, enum hf_refusal refusal);

/*
 * Returns whether the store has the identity that the request expects. If it
 * does not, the request is refused.
 */
bool hf_db_is_expected(struct hf_db *db, struct hf_store_request *request);

/*
 * Complete the answer of a request: with the sticky error if there is one, and
 * otherwise with the revision and the identity of the store.
 */
void hf_db_finish(struct hf_db *db, struct hf_store_request *request);

/*
 * Check all watches that are not IDLE, and move those that have an answer to
 * db->ready. The remaining watches get the tag `tag`.
 */
void hf_db_check_watches(struct hf_db *db, uint32_t tag);

/*
 * Remove a request from the list of answered requests, or from the list of
 * waiting watches. This is the function `cancel` of struct hf_store_ops.
 */
void hf_db_cancel(struct hf_store *store, struct hf_store_request *request);

/* Append a message to the notice that hf_sqlite_notice returns next. */
void hf_db_notify(struct hf_db *db, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
