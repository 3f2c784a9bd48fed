/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the counts of requests that were refused immediately, without waiting.
 * Such a request changes nothing in the store, so it is not in the history. A
 * local store has the counts in a separate file. Each arbiter counts only the
 * requests that it has refused itself, and this module adds up the counts of
 * all arbiters.
 */
#ifndef LOCKCTL_READ_REFUSED_H
#define LOCKCTL_READ_REFUSED_H

#include <stdint.h>

#include "cmd/lockctl/read/history.h"

/*
 * Adds one entry to to->records for each key that begins with to->key and for
 * which requests were refused. An entry has only the key, the owner, the count
 * in info.refused, and the time of the last refusal in info.who.since_wall_ms.
 * If an arbiter does not answer, a note says that the counts are incomplete.
 * Call history_clear afterwards.
 */
void refused_read(struct lockctl *ctl, struct history *to);
/* Like refused_read, but for root it also reads the stores of all other users
 * (other_users.h). */
void refused_read_all(struct lockctl *ctl, struct history *to);
/* Returns the entry for `key` in the store of `owner`, or an all-zero entry if
 * there is none. */
const struct hf_hold_info *refused_find(const struct history *in,
                                        const char *key, uint32_t owner);
/* Adds the members "refused" and "last_refused" of an entry to the open JSON
 * object. */
void refused_json(struct hf_json *json, const struct hf_hold_info *info);

#endif
