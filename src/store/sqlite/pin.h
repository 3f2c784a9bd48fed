/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Pins: how running processes show what no copy of the files can show. A handle
 * whose leases have keys locks two bytes of the store's directory, and of the
 * directory above. Their offsets are the revision that the handle relies on and
 * its longest TTL. All users and containers see them, whatever happens to the
 * files. Only for src/store/sqlite. All functions require the gate.
 */
#ifndef HF_STORE_SQLITE_PIN_H
#define HF_STORE_SQLITE_PIN_H

#include "store/sqlite/handle.h"

/* Replace the pin of this handle. Errors: UNAVAILABLE; the old pin stays. */
enum hf_err hf_sqlite_pin(struct hf_sqlite *sq, uint64_t revision,
                          int64_t ttl_ms, struct hf_error *error);
/* Remove it, if there is one. Needs no gate. */
void hf_sqlite_unpin(struct hf_sqlite *sq);

/* The highest revision below `end` that any handle has pinned; 0: none. With
 * `above`, pins count that were set before the directory was replaced. */
uint64_t hf_sqlite_pinned(struct hf_sqlite *sq, bool above, uint64_t end);
/* The same for all revisions, but without pins that are known to be set by
 * strangers. If there are pins, this may have to search /proc. */
uint64_t hf_sqlite_pinned_by_us(struct hf_sqlite *sq, bool above);
/* The longest TTL of those pins; 0: there are none. */
int64_t hf_sqlite_pinned_ttl_ms(struct hf_sqlite *sq);
/* The inode number of the directory above; 0: it cannot be read. */
uint64_t hf_sqlite_pin_parent(struct hf_sqlite *sq);

#endif
