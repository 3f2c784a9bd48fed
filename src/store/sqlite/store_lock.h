/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Opens the files of an embedded store, and takes and releases the store lock,
 * which lets only one process at a time write the database. None of these
 * functions requires the caller to hold that lock. embedded.h has more on the
 * terms, and says how errors are reported.
 *
 * Two small files reveal whether the database (at PATH) has lost commits: the
 * superblock and the commit record. The process that finds a loss recovers the
 * store, and counts that recovery in the commit record.
 */
#ifndef HF_STORE_SQLITE_STORE_LOCK_H
#define HF_STORE_SQLITE_STORE_LOCK_H

#include "store/sqlite/embedded.h"

/*
 * Open the files of the store. This takes the store lock, briefly, only if
 * something has to be created or recovered.
 */
bool hf_sqlite_attach(struct hf_sqlite *sq);

/*
 * Close the files, which releases the store lock. The leases and the requests
 * of the handle are kept.
 */
void hf_sqlite_detach(struct hf_sqlite *sq);

/*
 * Take the store lock, check the store and recover it if necessary, and begin a
 * transaction. Call hf_sqlite_unlock afterwards, even after an error.
 */
bool hf_sqlite_lock(struct hf_sqlite *sq);

/*
 * Roll back the open transaction, if there is one, and release the store lock.
 */
void hf_sqlite_unlock(struct hf_sqlite *sq);

/*
 * Returns whether PATH still names the file that we have open. If it does,
 * sq->file_id is updated. This never records an error.
 */
bool hf_sqlite_is_in_place(struct hf_sqlite *sq);

/*
 * Like hf_sqlite_is_in_place, but fail if the file was replaced. If it was
 * replaced and `has_written` is set, the outcome of the request is UNKNOWN.
 */
bool hf_sqlite_check_in_place(struct hf_sqlite *sq, bool has_written);

/*
 * Read the commit record, and return whether no process has recovered the store
 * since we last held the store lock. False is not an error.
 */
bool hf_sqlite_is_same_recovery(struct hf_sqlite *sq);

/*
 * Returns whether the store is still as this handle last saw it, so that a
 * renewal can do without the store lock. False is not an error. The result is
 * false in these cases:
 * - Another process has recovered the store (hf_sqlite_is_same_recovery).
 * - The database or the commit record was lost or replaced.
 * - The superblock is unusable, or does not match the commit record.
 * - This handle has seen a recovery, but has not yet completed
 *   hf_sqlite_reclaim. The recovered database may lack the keys of our leases,
 *   and that function writes them to it again from our memory.
 */
bool hf_sqlite_is_undisturbed(struct hf_sqlite *sq);

#endif
