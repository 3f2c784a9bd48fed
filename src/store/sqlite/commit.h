/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Commits a transaction of an embedded store. embedded.h explains the terms,
 * and how errors are reported.
 */
#ifndef HF_STORE_SQLITE_COMMIT_H
#define HF_STORE_SQLITE_COMMIT_H

#include "store/sqlite/embedded.h"

/*
 * Commit the open transaction. This also updates the commit record, the session
 * files and our key caches, and wakes watchers, because other processes rely on
 * these without taking the store lock. After a failure, db.is_unknown says
 * whether the commit may have taken effect.
 */
bool hf_sqlite_commit(struct hf_sqlite *sq);

#endif
