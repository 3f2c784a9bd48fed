/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An edit: changes of keys that are committed together, with everything that
 * goes with them: history, lease rows, the head before and after the commit,
 * notes in session files, and wake-ups. Valid between hf_sqlite_enter(writing)
 * and hf_sqlite_leave. Only for src/store/sqlite.
 */
#ifndef HF_STORE_SQLITE_EDIT_H
#define HF_STORE_SQLITE_EDIT_H

#include "store/sqlite/handle.h"
#include "store/sqlite/note.h"
#include "store/sqlite/table.h"

/* A lease that the edit touches. */
struct hf_sqlite_touched {
    struct hf_sqlite_touched *next;
    hf_lease_id id;
    struct hf_sqlite_lease *own; /* NULL: granted by another handle */
    bool has_row;
    bool lost_key;
    bool removed; /* by this edit, with all its keys */
};

/* A key that changed; those who watch it are woken. */
struct hf_sqlite_changed {
    struct hf_sqlite_changed *next;
    bool is_delete;
    struct hf_bytes key;
};

/* A watcher to wake, and its open FIFO. */
struct hf_sqlite_wake {
    struct hf_sqlite_wake *next;
    int fd;
    char fifo[24];
};

struct hf_sqlite_edit {
    struct hf_sqlite *sq;
    struct hf_store_request *arena; /* the edit allocates from its memory */
    struct hf_time now;
    struct hf_wall wall;
    uint64_t last;    /* the newest revision issued, including by this edit */
    uint64_t written; /* the newest revision with a change in it; 0: none yet */
    uint64_t revision; /* the revision of the next change */
    uint32_t sequence;
    bool is_new;    /* `revision` has no change yet */
    bool is_lean;   /* the disk is full: write no history, mark it compacted */
    bool has_plain; /* a key without a lease has changed */
    struct hf_sqlite_touched *touched;
    struct hf_sqlite_changed *changed;
    struct hf_sqlite_wake *wakes;
};

void hf_sqlite_edit_begin(struct hf_sqlite_edit *edit, struct hf_sqlite *sq,
                          struct hf_store_request *arena);
/*
 * Start a new revision for the changes that follow. Raises the bound and
 * epoch_min in the mark if necessary. Errors: UNAVAILABLE, NOSPACE, DENIED.
 */
enum hf_err hf_sqlite_edit_revision(struct hf_sqlite_edit *edit,
                                    struct hf_error *error);

/*
 * Put one key. *is_refused: the lease does not exist. Also UNAVAILABLE for a
 * new key in a grace period (see embedded-store.md).
 */
enum hf_err hf_sqlite_edit_put(struct hf_sqlite_edit *edit,
                               struct hf_bytes name, struct hf_bytes value,
                               hf_lease_id lease, bool *is_refused,
                               struct hf_error *error);
/* Delete one key, if it exists. */
enum hf_err hf_sqlite_edit_delete(struct hf_sqlite_edit *edit,
                                  struct hf_bytes name, struct hf_error *error);
enum hf_err hf_sqlite_edit_delete_prefix(struct hf_sqlite_edit *edit,
                                         struct hf_bytes prefix,
                                         struct hf_error *error);
/* Remove a lease that has a row, with all its keys, at the current revision. */
enum hf_err hf_sqlite_edit_remove_lease(struct hf_sqlite_edit *edit,
                                        hf_lease_id lease,
                                        struct hf_error *error);
/* Restore a lease and the keys of its note, with their old revisions and
 * without history. Of two claims to a key the later revision wins. *newest is
 * the highest revision restored; 0: none. */
enum hf_err hf_sqlite_edit_claim(struct hf_sqlite_edit *edit,
                                 const struct hf_sqlite_lease *lease,
                                 uint64_t *newest, struct hf_error *error);
/* Write the row of a lease. */
enum hf_err hf_sqlite_edit_lease_row(struct hf_sqlite *sq, hf_lease_id lease,
                                     int64_t ttl_ms, struct hf_time expires,
                                     struct hf_error *error);

/* Has anything changed? */
bool hf_sqlite_edit_has_changes(const struct hf_sqlite_edit *edit);
/*
 * Commit. OK: the changes are committed. On an error *is_unknown is true if
 * they may have been, and false if they certainly were not. In either case the
 * SQLite transaction has ended and the gate is still held.
 */
enum hf_err hf_sqlite_edit_commit(struct hf_sqlite_edit *edit, bool *is_unknown,
                                  struct hf_error *error);
/* Discard everything that was not committed. */
void hf_sqlite_edit_abort(struct hf_sqlite_edit *edit);

/* Find a lease of this handle, or return NULL. */
struct hf_sqlite_lease *hf_sqlite_lease_find(const struct hf_sqlite *sq,
                                             hf_lease_id lease);

#endif
