/* SPDX-License-Identifier: Apache-2.0 */
/* The tries that were refused without a wait. The history has none of them. */
#ifndef LOCKCTL_REPORT_REFUSED_H
#define LOCKCTL_REPORT_REFUSED_H

#include "cmd/lockctl/report/history_reader.h"

/* The time that counts cover: --since, or a day. */
int64_t refused_span_ms(const struct lockctl *ctl);
/*
 * Add a run for each key that begins with to->key. Only the key, the owner,
 * info.refused and the time of the last refusal are set. An error is printed as
 * a note. Call history_clear afterwards.
 */
void refused_read(struct lockctl *ctl, struct history *to);
/* The same, and for root those of all other users (other_users.h). */
void refused_read_all(struct lockctl *ctl, struct history *to);
/* That of a key in the store of `owner`; all zero if there is none. */
const struct hf_hold_info *refused_find(const struct history *in,
                                        const char *key, uint32_t owner);
/* Add the members "refused" and "last_refused". */
void refused_json(struct hf_json *json, const struct hf_hold_info *info);

#endif
