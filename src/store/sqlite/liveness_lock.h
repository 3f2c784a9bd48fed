/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A liveness lock is a kernel lock on the store's directory that a running
 * holder takes to show two things: the revision that it relies on, and its
 * longest TTL. These locks are not copied or restored with the store's files,
 * so they reveal that the database was replaced by an older copy while jobs are
 * running. embedded.h explains the terms, and how errors are reported.
 */
#ifndef HF_STORE_SQLITE_LIVENESS_LOCK_H
#define HF_STORE_SQLITE_LIVENESS_LOCK_H

#include "store/sqlite/embedded.h"

/*
 * Replace the liveness lock of this handle. After an error the old lock
 * remains.
 */
bool hf_sqlite_liveness_lock(struct hf_sqlite *sq, uint64_t revision,
                             int64_t ttl_ms);

/* Release the liveness lock of this handle, if it has one. */
void hf_sqlite_liveness_unlock(struct hf_sqlite *sq);

/*
 * Return the highest revision below `end` in any liveness lock, or 0 if there
 * is none. With `above`, the locks on the parent directory are searched too;
 * those remain visible if the store's directory is replaced.
 */
uint64_t hf_sqlite_live_revision(struct hf_sqlite *sq, bool above,
                                 uint64_t end);

/*
 * Return the highest revision in any liveness lock, or 0, ignoring the locks
 * that are known to belong to other users. With `above`, the locks on the
 * parent directory are searched too. This may have to search /proc.
 */
uint64_t hf_sqlite_trusted_revision(struct hf_sqlite *sq, bool above);

/*
 * Return the longest TTL in the liveness locks on the store's directory and on
 * its parent, or 0. Like hf_sqlite_trusted_revision, this ignores the locks
 * that are known to belong to other users.
 */
int64_t hf_sqlite_trusted_ttl_ms(struct hf_sqlite *sq);

/*
 * Return the inode number of the parent of the store's directory, or 0 if the
 * parent cannot be read.
 */
uint64_t hf_sqlite_parent_ino(struct hf_sqlite *sq);

#endif
