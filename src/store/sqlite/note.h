/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The note of a lease: its keys, as its owner last saw them. The owner keeps it
 * in memory and in the session file. A renewal reads from it, and after a loss
 * the keys are claimed from it. Only for src/store/sqlite.
 */
#ifndef HF_STORE_SQLITE_NOTE_H
#define HF_STORE_SQLITE_NOTE_H

#include "store/sqlite/session.h"

/* Append a copy of a record. False: no memory. The caller frees note->bytes. */
bool hf_sqlite_note_add(struct hf_sqlite_note *note,
                        const struct hf_record *record);
/* The record at *at, which begins as 0 and is advanced; it points into the
 * note. False: there are no more. */
bool hf_sqlite_note_next(const struct hf_sqlite_note *note, size_t *at,
                         struct hf_record *record);

/* Write a note to a session file; returns 0 or -errno. */
int hf_sqlite_note_write(struct hf_sqlite *sq, int fd,
                         struct hf_sqlite_note *note);
/* Read it. It is empty if it is damaged or cannot be read. The caller frees
 * note->bytes. */
void hf_sqlite_note_read(struct hf_sqlite *sq, int fd,
                         struct hf_sqlite_note *note);

/*
 * Update the notes of this handle, and its pin, from the open transaction. The
 * caller must not learn of a key before that. Errors: those of sqlite/table.h.
 */
enum hf_err hf_sqlite_note_update(struct hf_sqlite *sq, struct hf_error *error);

#endif
