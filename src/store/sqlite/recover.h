/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects that the files of an embedded store were lost, damaged or replaced,
 * and repairs the store. embedded.h has more on the terms, and says how errors
 * are reported.
 *
 * Two small files reveal whether the database has lost commits: the superblock,
 * with an upper bound for all revisions, and the commit record, with the last
 * revision.
 */
#ifndef HF_STORE_SQLITE_RECOVER_H
#define HF_STORE_SQLITE_RECOVER_H

#include "store/sqlite/embedded.h"

/*
 * Returns whether the database, the commit record and the superblock agree, so
 * that no recovery is needed. False is not an error.
 */
bool hf_sqlite_is_in_order(const struct hf_sqlite *sq);

/*
 * Take a step towards making the database, the commit record and the superblock
 * agree, using the open transaction. Afterwards the caller must begin a new
 * transaction and check the store again.
 */
void hf_sqlite_recover(struct hf_sqlite *sq);

/*
 * After a loss of data, no lock is granted for a grace period, so that running
 * holders can write their keys to the database again. Returns whether a put may
 * grant a lock anyway, because the holders' kernel locks (liveness_lock.h)
 * prove that all of them have done so. The grace period then ends. This is the
 * function `admits` of struct hf_db_mode.
 */
bool hf_sqlite_admits(struct hf_db *db, const struct hf_action *put);

#endif
