/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the shard map (docs/internals/shards.md). */
#ifndef LOCKCTL_READ_MAP_H
#define LOCKCTL_READ_MAP_H

#include "cmd/lockctl/context/lockctl.h"

/*
 * Reads the arbiter's shard map, and the map that is recorded in `cluster`; ""
 * means any cluster that is up. The store must be open. Errors: those of
 * lockctl_call.
 */
enum hf_err lockctl_map(struct lockctl *ctl, const char *cluster,
                        struct hf_map_info *info, struct hf_error *error);

#endif
