/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Leases: the five LEASE_* requests, and how a handle restores its leases after
 * the store was repaired or replaced. Only for src/store/sqlite.
 */
#ifndef HF_STORE_SQLITE_LEASE_H
#define HF_STORE_SQLITE_LEASE_H

#include "store/sqlite/handle.h"
#include "store/sqlite/session.h"

struct hf_sqlite_edit;

/* Execute a LEASE_* request and answer it. */
void hf_sqlite_lease_submit(struct hf_sqlite *sq,
                            struct hf_store_request *request);
/* Forget all leases because the handle is closing; those with keys continue. */
void hf_sqlite_lease_forget_all(struct hf_sqlite *sq);

/* Without the gate: is the note of our lease still true? */
bool hf_sqlite_lease_is_untouched(struct hf_sqlite *sq,
                                  const struct hf_sqlite_lease *own);
/* In an open transaction: note what others have done to our leases. */
enum hf_err hf_sqlite_lease_catch_up(struct hf_sqlite *sq,
                                     struct hf_error *error);

/* Our lease has no row. Was it removed, or did it just lose its last key? */
enum hf_err hf_sqlite_lease_was_ended(struct hf_sqlite *sq,
                                      const struct hf_sqlite_lease *lease,
                                      bool *was_ended, struct hf_error *error);

/*
 * The store was replaced or repaired while this handle was open: restore its
 * leases and those of their keys that nobody has taken. Requires the gate, and
 * no open transaction.
 */
enum hf_err hf_sqlite_lease_return(struct hf_sqlite *sq,
                                   struct hf_error *error);

/*
 * Has a lease of another handle, which has a row, lapsed, or are all its
 * processes dead? `now` must have been read before the call.
 */
enum hf_err hf_sqlite_lease_is_over(struct hf_sqlite *sq, hf_lease_id lease,
                                    struct hf_time now, bool *is_over,
                                    struct hf_error *error);

#endif
