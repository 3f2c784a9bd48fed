/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Advances the epoch. An advance ends all holds. A store is sealed during an
 * advance and after a suspected loss of data (docs/internals/etcd-seal.md).
 */
#ifndef LOCKCTL_CLUSTER_EPOCH_ADVANCE_H
#define LOCKCTL_CLUSTER_EPOCH_ADVANCE_H

#include "cmd/lockctl/context/lockctl.h"

struct cluster_config;
struct left_out;
struct snapshot;

/*
 * Advances the epoch as the last step of a restore from `snapshot`, without
 * asking for confirmation. If somebody else has already advanced the epoch, or
 * does so while we wait for the leases, this function does not advance it
 * again. Puts the resulting epoch into *info.
 *
 * `lost_epoch` is the highest epoch that the witnesses knew while the cluster
 * was down, or 0 if that is not known. Errors: those of an advance; NOT_HELD if
 * somebody else has started an epoch that may have been used before; BUSY if
 * the servers in `left_out`, which may be NULL, have a majority.
 */
enum hf_err epoch_reopen(struct lockctl *ctl,
                         const struct cluster_config *config,
                         const struct snapshot *snapshot, uint32_t lost_epoch,
                         const struct left_out *left_out,
                         struct hf_epoch_info *info, struct hf_error *error);

#endif
