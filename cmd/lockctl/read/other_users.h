/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets root read the default SQLite stores of all other users. A user can put
 * anything into such a file, so root never opens it. Instead, a child process
 * switches to the owner's uid, reads the store within limits of time and size,
 * and sends the records to root through a pipe. Root validates those records
 * too.
 */
#ifndef LOCKCTL_READ_OTHER_USERS_H
#define LOCKCTL_READ_OTHER_USERS_H

#include "cmd/lockctl/read/history.h"

/* A function that runs in the child. It reads the records for history->key from
 * the open store, and adds them to the lists of `history`. */
typedef enum hf_err others_read_fn(struct lockctl *ctl, struct history *history,
                                   struct hf_error *error);

/* Whether the stores of other users are included. That is so if lockctl runs as
 * root, no store was named, and root's default store is open. */
bool others_are_included(const struct lockctl *ctl);
/*
 * Calls `reader` for the store of each other user, and adds the records that
 * `reader` finds to `history`. Does nothing unless others_are_included. If a
 * store cannot be read, prints a note on standard error, unless ctl->is_quiet
 * is set. Blocks for up to 10 s for each store.
 */
void others_read(struct lockctl *ctl, others_read_fn *reader,
                 struct history *history);

/* Like others_read, for a user whom that function leaves out because none of
 * the user's jobs has run yet. */
void others_read_if_new(struct lockctl *ctl, uid_t uid, others_read_fn *reader,
                        struct history *history);

#endif
