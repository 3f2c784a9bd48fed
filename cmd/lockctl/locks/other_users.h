/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets root see the default stores of all other users. Their owners can put
 * anything into these files, so root never opens them. For each store a child
 * process becomes its owner, reads it within limits of time and size, and sends
 * records through a pipe. Those are not trusted either.
 */
#ifndef LOCKCTL_LOCKS_OTHER_USERS_H
#define LOCKCTL_LOCKS_OTHER_USERS_H

#include "cmd/lockctl/report/history_reader.h"

/* Add what the open store has about past->key to past->runs. */
typedef enum hf_err others_read_fn(struct lockctl *ctl, struct history *history,
                                   struct hf_error *error);

/* Is this root, with its default store open and no store named? */
bool others_are_seen(const struct lockctl *ctl);
/*
 * If so, call `reader` for each other user's store, and add its runs to
 * `history`. A store that cannot be read gets a note on standard error. Blocks
 * for up to 10 s for each store.
 */
void others_read(struct lockctl *ctl, others_read_fn *reader,
                 struct history *history);

#endif
