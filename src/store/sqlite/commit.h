/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Commits a transaction of an embedded store. embedded.h explains the terms,
 * and how errors are reported.
 */
#ifndef HF_STORE_SQLITE_COMMIT_H
#define HF_STORE_SQLITE_COMMIT_H

#include "store/sqlite/embedded.h"

/*
 * Commit the open transaction. Other processes rely on some files without
 * locking the database, so this also updates those files: the commit record and
 * the session files. It also updates our cached copies of our keys, and wakes
 * the processes that watch the changed keys. After a failure, db.is_unknown
 * says whether the commit may have taken effect.
 */
bool hf_sqlite_commit(struct hf_sqlite *sq);

/* Wait until the last commit is on disk. If that fails, the error is set, and
 * the outcome of the request is unknown. */
void hf_sqlite_sync(struct hf_sqlite *sq);

#endif
