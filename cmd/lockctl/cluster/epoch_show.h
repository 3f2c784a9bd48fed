/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Describes the epoch of a store.
 */
#ifndef LOCKCTL_CLUSTER_EPOCH_SHOW_H
#define LOCKCTL_CLUSTER_EPOCH_SHOW_H

#include "api/request.h"
#include "base/json.h"

/* Adds the members that describe the epoch to the open JSON object. */
void epoch_json(struct hf_json *json, const struct hf_epoch_info *info);

/* Appends the same description as lines of text. */
void epoch_text(struct hf_buf *to, const char *store_name,
                const struct hf_epoch_info *info);

#endif
