/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The records of a force-release. All four have the same content, a struct
 * hf_force. Private to the core; docs/internals/force.md has the reasons.
 *
 *   request/KEY//ID      waits for its second person   (a lease of 10 minutes)
 *   event/force/KEY//ID  it was approved               (kept for ever)
 *   revoked/SESSION      the session is not renewed    (the session's lease)
 *   forced/SESSION       a fenced hold of it was ended (the session's lease)
 */
#ifndef HF_CORE_FORCE_H
#define HF_CORE_FORCE_H

#include "core/record.h"

#define HF_PATH_REQUESTS HF_PATH_ROOT "request/"
#define HF_PATH_FORCED HF_PATH_ROOT "event/force/"
#define HF_PATH_REVOKED HF_PATH_ROOT "revoked/"

/* Errors: NOMEM. */
enum hf_err hf_force_encode(const struct hf_force *force, struct hf_value *to);
/* Errors: DAMAGED, NOMEM. `error` may be NULL. */
enum hf_err hf_force_decode(const struct hf_record *record,
                            struct hf_force *force, struct hf_error *error);
/* Does this change put a request or an event? */
bool hf_force_is_news(const struct hf_change *change);
/* Is `session` in this list of the records below HF_PATH_REVOKED? */
bool hf_force_has_revoked(const struct hf_action_result *list,
                          const char *session);

#endif
