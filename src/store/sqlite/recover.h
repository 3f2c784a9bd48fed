/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects that the files of an embedded store were lost, damaged or replaced,
 * and repairs the store. embedded.h explains the terms, and how errors are
 * reported.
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
 * Returns whether a put may grant a key during a grace period (`admits` of
 * struct hf_db_mode). It may if the liveness locks prove that all running
 * holders have written their keys back. The grace period then ends.
 */
bool hf_sqlite_admits(struct hf_db *db, const struct hf_action *put);

#endif
