/* SPDX-License-Identifier: Apache-2.0 */
/*
 * SQLite's rollback journal of an embedded store. The file is never deleted.
 * While it has a valid header it is called "hot", and SQLite uses it to roll
 * back an unfinished transaction. embedded.h explains the terms, and how errors
 * are reported.
 */
#ifndef HF_STORE_SQLITE_JOURNAL_H
#define HF_STORE_SQLITE_JOURNAL_H

#include "store/sqlite/embedded.h"

/*
 * Open the journal and set sq->journal_is_hot. If a killed process has left a
 * journal that belongs to another database file, invalidate it, so that SQLite
 * does not roll it back into this one.
 */
bool hf_sqlite_check_journal(struct hf_sqlite *sq);

/* Overwrite the header of the journal with zeros. Returns 0 or -errno. */
int hf_sqlite_invalidate_journal(struct hf_sqlite *sq);

#endif
