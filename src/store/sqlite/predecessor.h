/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The predecessor of a waiter is the nearest waiter ahead of it in the queue
 * whose process lives and whose lease has not expired. A waiter that has a
 * predecessor can leave the removal of dead waiters and holders to it.
 */
#ifndef HF_STORE_SQLITE_PREDECESSOR_H
#define HF_STORE_SQLITE_PREDECESSOR_H

#include "store/sqlite/embedded.h"

/*
 * Find the predecessor of the waiter whose row is `key`. Returns false, and
 * sets found->lease to 0, if there is none or after an error. The caller must
 * hold the store lock.
 */
bool hf_sqlite_predecessor_find(struct hf_sqlite *sq, struct hf_bytes key,
                                struct hf_sqlite_predecessor *found);

/*
 * Return whether the predecessor's session file shows that it lives, has
 * renewed in time, and still has its row. In case of doubt the result is false.
 * This does not need the store lock.
 */
bool hf_sqlite_predecessor_waits(
    struct hf_sqlite *sq, const struct hf_sqlite_predecessor *predecessor);

#endif
