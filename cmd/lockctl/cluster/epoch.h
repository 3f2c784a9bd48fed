/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What lockctl's commands share about the epoch. The epoch is the high part of
 * every fencing token; advancing it ends all holds. A store is *sealed*, and
 * grants nothing, during an advance and after a suspected loss of data
 * (docs/internals/etcd-seal.md). The functions are in epoch_show.c and
 * epoch_advance.c.
 */
#ifndef LOCKCTL_CLUSTER_EPOCH_H
#define LOCKCTL_CLUSTER_EPOCH_H

#include "base/json.h"
#include "base/utc.h"
#include "cmd/lockctl/lockctl.h"

/* Adds the members that describe the epoch to the open JSON object. */
void epoch_json(struct hf_json *json, const struct hf_epoch_info *info);
/* Appends the same description as lines of text. */
void epoch_text(struct hf_buf *to, const char *store_name,
                const struct hf_epoch_info *info);
/* Describes the person who runs lockctl, as "UID (NAME) on HOST", for the
 * record of who advanced an epoch. */
void epoch_describe_operator(char to[HF_HOST_SIZE]);

struct cluster_config;
struct snapshot;
/*
 * Advances the epoch as the last step of a restore from `snapshot`, without
 * asking for confirmation. Does nothing if somebody has already done so. Puts
 * the resulting epoch into *info.
 */
enum hf_err epoch_reopen(struct lockctl *ctl,
                         const struct cluster_config *config,
                         const struct snapshot *snapshot,
                         struct hf_epoch_info *info, struct hf_error *error);

#endif
