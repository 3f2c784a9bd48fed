/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads and writes the superblock and the commit record. Reading them does not
 * need the store lock. embedded.h has more on the terms, and says how errors
 * are reported.
 *
 * Both are small files that reveal whether the database has lost commits. The
 * superblock is synced to disk. It has the epoch and the bound, a number that
 * no issued revision exceeds. The commit record has the last revision, and is
 * not synced.
 */
#ifndef HF_STORE_SQLITE_SUPERBLOCK_H
#define HF_STORE_SQLITE_SUPERBLOCK_H

#include "store/sqlite/embedded.h"

/*
 * Read the superblock into sq->super, and set sq->super_state. A missing or
 * damaged superblock is not an error.
 */
bool hf_sqlite_read_superblock(struct hf_sqlite *sq);

/* Write `super` durably, and copy it to sq->super. */
bool hf_sqlite_write_superblock(struct hf_sqlite *sq,
                                struct hf_sqlite_superblock super);

/*
 * Read the commit record into sq->commit. Returns whether it is valid, and
 * stores that in sq->has_commit_record. A missing or damaged record is not an
 * error.
 */
bool hf_sqlite_read_commit_record(struct hf_sqlite *sq);

/* Write sq->commit to the commit record, without a sync. */
bool hf_sqlite_write_commit_record(struct hf_sqlite *sq);

/*
 * Write to the commit record that no commit is in progress, together with the
 * current state of the database.
 */
bool hf_sqlite_record_commit(struct hf_sqlite *sq);

/*
 * Returns whether the superblock and the commit record, as last read, agree
 * with each other and are from this boot.
 */
bool hf_sqlite_records_agree(const struct hf_sqlite *sq);

/*
 * Return the bound to write to the superblock before the revision `next` is
 * issued.
 */
uint64_t hf_sqlite_bound(struct hf_sqlite *sq, uint64_t next);

/*
 * The function `reserve` of struct hf_db_mode. It writes the superblock if the
 * bound or the epoch has to be raised.
 */
uint64_t hf_sqlite_reserve(struct hf_db *db, uint64_t revision);

#endif
