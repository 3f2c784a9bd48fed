/* SPDX-License-Identifier: Apache-2.0 */
/* The part of `lockctl cluster move` that other commands use: reading the shard
 * map (docs/internals/shards.md). */
#ifndef LOCKCTL_MOVE_H
#define LOCKCTL_MOVE_H

#include "cmd/lockctl/lockctl.h"

/*
 * Reads the arbiter's shard map, and the map that is recorded in `cluster`; ""
 * means the arbiter's first cluster. The store must be open. Errors: those of
 * lockctl_call.
 */
enum hf_err lockctl_map(struct lockctl *ctl, const char *cluster,
                        struct hf_map_info *info, struct hf_error *error);

#endif
