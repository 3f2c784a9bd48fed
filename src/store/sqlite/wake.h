/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Wakes the processes that watch keys of an embedded store, and checks this
 * handle's own watches. A watching process creates a FIFO, through which it is
 * woken, and registers the FIFO in the table `watcher`. Only hf_sqlite_wake
 * requires the caller to hold the store lock. embedded.h explains the terms,
 * and how errors are reported.
 */
#ifndef HF_STORE_SQLITE_WAKE_H
#define HF_STORE_SQLITE_WAKE_H

#include "store/sqlite/embedded.h"

/*
 * Wake the processes that watch a key which the open transaction changes. Keys
 * that are equal up to their first "//" form a queue. If a key is deleted from
 * a queue, also wake the processes that watch the oldest remaining key of that
 * queue.
 */
void hf_sqlite_wake(struct hf_sqlite *sq);

/*
 * Check our watches if we were woken, if a poll is due, or if `has_new_watch`
 * is set. Watches that have an answer move to db.ready.
 */
void hf_sqlite_poll(struct hf_sqlite *sq, struct hf_time now,
                    bool has_new_watch);

/* Delete our rows in the table `watcher`, and our FIFO. */
void hf_sqlite_unregister(struct hf_sqlite *sq);

/*
 * Close and delete our FIFO. Other processes later delete the rows of that FIFO
 * from the table `watcher`.
 */
void hf_sqlite_close_fifo(struct hf_sqlite *sq);

/* Return a descriptor that is readable when another process has woken us, or
 * -1. This is the function `fd` of struct hf_store_ops. */
int hf_sqlite_wake_fd(struct hf_store *store);

#endif
