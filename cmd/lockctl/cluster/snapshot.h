/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Snapshots of an etcd cluster. A blob store has CLUSTER/snapshots/NAME.db, its
 * description NAME.json, and a copy of the last description in newest.json.
 * They are written in that order, so whatever is described is whole.
 */
#ifndef LOCKCTL_CLUSTER_SNAPSHOT_H
#define LOCKCTL_CLUSTER_SNAPSHOT_H

#include "base/json.h"
#include "cmd/lockctl/cluster/config.h"

/* Start with zeros. */
struct snapshot {
    char name[32];
    char cluster[HF_HOST_SIZE]; /* empty: not recorded */
    char store_id[33];
    uint8_t sha256[32];
    uint32_t epoch;
    uint64_t revision;
    uint64_t bytes;
    int64_t at_wall_ms;
    int fd; /* of the local copy, if above 0 */
};

/* Copy the snapshot `name` (NULL: the newest) into the folder and verify it.
 * Clear it afterwards in any case. Errors: UNAVAILABLE, DAMAGED. */
enum hf_err snapshot_fetch(struct snapshot *snapshot,
                           const struct cluster_config *config,
                           const char *name, const struct scratch *scratch,
                           struct hf_error *error);
void snapshot_clear(struct snapshot *snapshot);

void snapshot_text(const struct snapshot *snapshot, struct hf_buf *to);
/* Add the member "snapshot" to the open object. */
void snapshot_json(const struct snapshot *snapshot, struct hf_json *json);

#endif
