/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The records of a force-release, by which two operators end somebody else's
 * hold. All four records contain a struct hf_force. Private to the core.
 *
 * The hold's own record cannot be marked as revoked: its token is its
 * last-change revision, so writing the record would change the token.
 *
 *   request/KEY//ID      awaits approval               (a lease of 10 minutes)
 *   event/force/KEY//ID  the request was approved      (kept for ever)
 *   revoked/SESSION      renewals of it are refused    (the session's lease)
 *   forced/SESSION       one of its holds was deleted  (the session's lease)
 */
#ifndef HF_CORE_FORCE_H
#define HF_CORE_FORCE_H

#include "core/record.h"

#define HF_PATH_REQUESTS HF_PATH_ROOT "request/"
#define HF_PATH_FORCED HF_PATH_ROOT "event/force/"
#define HF_PATH_REVOKED HF_PATH_ROOT "revoked/"

/* Encode `force` as the value of a record, replacing *to. Errors: NOMEM. */
enum hf_err hf_force_encode(const struct hf_force *force, struct hf_value *to);

/*
 * Decode one of the four records. `error` may be NULL. Errors: DAMAGED, NOMEM.
 */
enum hf_err hf_force_decode(const struct hf_record *record,
                            struct hf_force *force, struct hf_error *error);

/*
 * Return whether this change in the store puts a force request or the record of
 * its approval.
 */
bool hf_force_is_event(const struct hf_change *change);

/*
 * Return whether `session` is revoked. `list` is the result of listing the
 * prefix HF_PATH_REVOKED.
 */
bool hf_force_has_revoked(const struct hf_action_result *list,
                          const char *session);

#endif
