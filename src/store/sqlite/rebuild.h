/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Operations on all session files: restore
 * the rows of a lost database, and delete what is left from an earlier boot.
 * Only for sqlite/recover.c, except for hf_sqlite_rebuild_any_lives.
 */
#ifndef HF_STORE_SQLITE_REBUILD_H
#define HF_STORE_SQLITE_REBUILD_H

#include "store/sqlite/edit.h"

/* The result of reading all session files. */
struct hf_sqlite_rebuilt {
    uint64_t files;    /* sum of the ids of the session files that note keys */
    uint64_t living;   /* the same without those that are proved dead */
    uint64_t sessions; /* those whose lease was restored */
    uint64_t newest;   /* highest revision in a note */
};

/*
 * Restore the rows of every lease that has not ended, in the open transaction
 * of `edit`. If two notes have the same key, the later change wins.
 */
enum hf_err hf_sqlite_rebuild_rows(struct hf_sqlite_edit *edit,

                                   struct hf_sqlite_rebuilt *rebuilt,
                                   struct hf_error *error);
/* Delete all leases, their keys and all registrations in the open transaction.
 * Writes no history, because nobody knows what became of them. */
enum hf_err hf_sqlite_rebuild_clear(struct hf_sqlite_edit *edit,
                                    struct hf_error *error);
/* Remove all leases and their keys, each lease at a revision of its own. */
enum hf_err hf_sqlite_rebuild_end_all(struct hf_sqlite_edit *edit,
                                      struct hf_error *error);

/* Does any process hold the lock of a session file? */
bool hf_sqlite_rebuild_any_lives(struct hf_sqlite *sq);
/* Delete the files of other boots that no process holds, and perhaps stand-ins.
 */
void hf_sqlite_rebuild_tidy(struct hf_sqlite *sq, bool stand_ins);

#endif
