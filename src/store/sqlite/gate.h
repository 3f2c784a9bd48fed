/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The gate: the lock that a process holds while it uses the store's files, an
 * flock on the database file (and one on RUN/head). Each time the gate is
 * taken, the store is checked: the path still names this file, and the mark,
 * the head and the database agree. Only for src/store/sqlite.
 *
 * A handle is detached (no file open) or attached (all files open and checked).
 * Only one handle at a time, of all processes, is inside the gate.
 */
#ifndef HF_STORE_SQLITE_GATE_H
#define HF_STORE_SQLITE_GATE_H

#include "store/sqlite/handle.h"

/*
 * Open and check the files, and test whether their locks work. On success the
 * gate is held. *is_missing (only for read-only handles): there is no store.
 * Errors as for hf_sqlite_open.
 */
enum hf_err hf_sqlite_attach(struct hf_sqlite *sq, bool *is_missing,
                             struct hf_error *error);
/*
 * Attach without the gate, if all files exist, are undamaged and agree;
 * otherwise return false and stay detached. This is safe although others may be
 * writing: whoever enters takes the gate and checks everything again. So only
 * the first user of a store, or one that finds something wrong, has to wait for
 * the gate.
 */
bool hf_sqlite_look(struct hf_sqlite *sq);
/* How long to wait for other processes from now on, at most. */
struct hf_span hf_sqlite_stand_limit(const struct hf_sqlite *sq);
/* Close all files, which releases the gate. Leases and requests stay. */
void hf_sqlite_detach(struct hf_sqlite *sq);

/*
 * Take the gate, check the store, repair it if necessary, and begin an SQLite
 * transaction (`writing` or reading). On error nothing is held. *is_missing,
 * only for read-only handles: there is no store, and nothing is held.
 */
enum hf_err hf_sqlite_enter(struct hf_sqlite *sq, bool writing,
                            bool *is_missing, struct hf_error *error);
/* Roll back what is not committed, and release the gate. */
void hf_sqlite_leave(struct hf_sqlite *sq);
/* Keep the gate for a request that follows immediately; the next
 * hf_sqlite_enter then returns without doing anything. Only in a writing
 * transaction that has not written yet. */
void hf_sqlite_stay(struct hf_sqlite *sq);

/* Commit changes that have no revision, and note the stamp in the head. */
enum hf_err hf_sqlite_commit_quietly(struct hf_sqlite *sq,
                                     struct hf_error *error);
/* Without the gate: are the files still those that we last entered, and has
 * nobody repaired them? Reads the head and the mark. */
bool hf_sqlite_is_undisturbed(struct hf_sqlite *sq);

/* Does the path still name the database file that we have open? Sets `stamp`.
 */
bool hf_sqlite_is_in_place(struct hf_sqlite *sq);
/* The same for the head. */
bool hf_sqlite_head_is_in_place(struct hf_sqlite *sq);
/* Do the mark and the head agree with each other and with this boot? */
bool hf_sqlite_witnesses_agree(const struct hf_sqlite *sq);

#endif
