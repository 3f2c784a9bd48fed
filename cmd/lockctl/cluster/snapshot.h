/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Takes and fetches snapshots of an etcd cluster. In the blob store, a snapshot
 * consists of CLUSTER/snapshots/NAME.db and its description NAME.json;
 * newest.json is a copy of the latest description. The three files are written
 * in that order, so a snapshot that has a description is always complete.
 */
#ifndef LOCKCTL_CLUSTER_SNAPSHOT_H
#define LOCKCTL_CLUSTER_SNAPSHOT_H

#include "base/json.h"
#include "cmd/lockctl/cluster/config.h"
#include "cmd/lockctl/cluster/scratch.h"

/* The description of a snapshot. Initialise it to all zero. */
struct snapshot {
    char name[32];
    /* The cluster's name, or "" if not recorded. */
    char cluster[HF_HOST_SIZE];
    char store_id[33];
    uint8_t sha256[32];
    uint32_t epoch;
    uint64_t revision;
    uint64_t bytes;
    int64_t at_wall_ms;
    int fd; /* the open local copy, if this is above 0 */
};

/*
 * Copies the snapshot `name`, or the newest if that is NULL, into the scratch
 * folder, and verifies its checksum. Call snapshot_clear afterwards, even after
 * an error. Errors: UNAVAILABLE, DAMAGED.
 */
enum hf_err snapshot_fetch(struct snapshot *snapshot,
                           const struct cluster_config *config,
                           const char *name, const struct scratch *scratch,
                           struct hf_error *error);
/* Closes the local copy. */
void snapshot_clear(struct snapshot *snapshot);

/* Appends a line that describes the snapshot. */
void snapshot_text(const struct snapshot *snapshot, struct hf_buf *to);
/* Adds the member "snapshot" to the open JSON object. */
void snapshot_json(const struct snapshot *snapshot, struct hf_json *json);

#endif
