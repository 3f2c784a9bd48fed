/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Connects SQLite to the files of an embedded store, through a VFS that uses
 * our own descriptors and never syncs. embedded.h explains the terms, and how
 * errors are reported.
 */
#ifndef HF_STORE_SQLITE_VFS_H
#define HF_STORE_SQLITE_VFS_H

#include "store/sqlite/embedded.h"

/*
 * Open the SQLite connection, unless it is open. This does not read the
 * database, so it does not need the store lock.
 */
bool hf_sqlite_connect(struct hf_sqlite *sq);

#endif
