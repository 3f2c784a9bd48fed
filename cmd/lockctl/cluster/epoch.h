/* SPDX-License-Identifier: Apache-2.0 */
/* The epoch record as text and as JSON. For lockctl's epoch commands. */
#ifndef LOCKCTL_CLUSTER_EPOCH_H
#define LOCKCTL_CLUSTER_EPOCH_H

#include "base/json.h"
#include "base/utc.h"
#include "cmd/lockctl/lockctl.h"

/* Add the members to the open JSON object. */
void epoch_json(struct hf_json *json, const struct hf_epoch_info *info);
void epoch_text(struct hf_buf *to, const char *store_name,
                const struct hf_epoch_info *info);
/* "UID (NAME) on HOST", as far as known. */
void epoch_who_asks(char to[HF_HOST_SIZE]);

struct cluster_config;
struct snapshot;
/* The advance that ends a restore from `snapshot`, unless somebody has made it
 * already. It asks no questions. */
enum hf_err epoch_reopen(struct lockctl *ctl,
                         const struct cluster_config *config,
                         const struct snapshot *snapshot,
                         struct hf_epoch_info *info, struct hf_error *error);

#endif
