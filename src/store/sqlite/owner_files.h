/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The files of the store in owner mode: opening and recovering them, commits,
 * and the space that is reserved for a full disk. In this mode one server
 * process owns the database. After a loss of data it grants no lock for a grace
 * period, because jobs that the database has forgotten may still be running.
 * Only for owner.c. Errors are sticky, as db.h describes.
 */
#ifndef HF_STORE_SQLITE_OWNER_FILES_H
#define HF_STORE_SQLITE_OWNER_FILES_H

#include "store/sqlite/owner.h"

/*
 * Lock the store, open or create the database, check it, and begin a grace
 * period if it may lack commits. Returns false after an error.
 */
bool hf_owner_attach(struct hf_owner *owner,
                     const struct hf_owner_options *options);

/*
 * Commit the open transaction, and update owner->status and the commit record.
 * Returns false after an error.
 */
bool hf_owner_commit(struct hf_owner *owner);

/*
 * Reserve space in the database file for deletes, and set db.is_full if that
 * fails. With `checkpoint`, first move the write-ahead log into the database.
 * This clears the sticky error.
 */
void hf_owner_reserve(struct hf_owner *owner, bool checkpoint);

/*
 * Returns whether an operator has asked to end the grace period by creating
 * PATH.resume. The file is deleted, so that it cannot also end a later grace
 * period.
 */
bool hf_owner_is_resumed(struct hf_owner *owner);

#endif
