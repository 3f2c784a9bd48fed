/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Holds and waiters as JSON, for lockctl and lockrun: the members that all
 * tools have in common, so that their names and formats agree. The functions
 * add members to the open object.
 */
#ifndef HF_CLIENT_HOLD_JSON_H
#define HF_CLIENT_HOLD_JSON_H

#include "api/request.h"
#include "base/json.h"
#include "base/utc.h"

/* The start of the hold or wait, as in RFC 3339; "" if it was not recorded. */
struct hf_utc_text hf_hold_since(const struct hf_hold_info *info);

/* token, epoch, revision; only for holds and shares. */
void hf_hold_json_token(struct hf_json *json, uint64_t token);
/* class, host, pid, uid, program, note, since. */
void hf_hold_json_who(struct hf_json *json, const struct hf_hold_info *info);
/* session, grant. */
void hf_hold_json_ids(struct hf_json *json, const struct hf_hold_info *info);

#endif
