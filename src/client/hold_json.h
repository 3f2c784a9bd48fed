/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes the JSON members that describe a hold or a waiter. lockctl and lockrun
 * both use this module, so that their names and formats agree. The
 * hf_hold_json_* functions add members to the JSON object that is currently
 * open.
 */
#ifndef HF_CLIENT_HOLD_JSON_H
#define HF_CLIENT_HOLD_JSON_H

#include "api/request.h"
#include "base/json.h"
#include "base/utc.h"

/* Return when the hold or wait began, in the format of RFC 3339, or "" if the
 * time was not recorded. */
struct hf_utc_text hf_hold_since(const struct hf_hold_info *info);

/* Add "token", "epoch" and "revision". Only exclusive and shared holds have a
 * token. */
void hf_hold_json_token(struct hf_json *json, uint64_t token);
/* Add "class", "identity" (if known), "host", "pid", "uid", "program", "note"
 * and "since". */
void hf_hold_json_who(struct hf_json *json, const struct hf_hold_info *info);
/* Add "session" and "grant". */
void hf_hold_json_ids(struct hf_json *json, const struct hf_hold_info *info);

#endif
