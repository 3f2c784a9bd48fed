/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Stores and fetches snapshots of an etcd cluster. In the blob store, a
 * snapshot consists of CLUSTER/snapshots/NAME.db and its description NAME.json;
 * newest.json is a copy of the latest description. The three files are written
 * in that order, so a snapshot that has a description is always complete.
 */
#ifndef LOCKCTL_CLUSTER_SNAPSHOT_H
#define LOCKCTL_CLUSTER_SNAPSHOT_H

#include "base/json.h"
#include "cmd/lockctl/cluster/config.h"
#include "subprocess/scratch.h"

/* The description of a snapshot. Initialise it to all zero. */
struct snapshot {
    char name[32];
    /* The cluster's name, or "" if not recorded. */
    char cluster[HF_HOST_SIZE];
    /* The server that took the snapshot, and all voting members of that time,
     * separated by commas. Both are "" unless `arbiter join` has set them up.
     */
    char server[HF_HOST_SIZE];
    char servers[CLUSTER_MEMBERS_MAX * HF_HOST_SIZE];
    char store_id[33];
    uint8_t sha256[32];
    uint32_t epoch;
    uint64_t revision;
    uint64_t bytes;
    int64_t at_wall_ms;
    int fd; /* the open local copy, if this is above 0 */
};

/* The JSON format of a description. */
extern const struct hf_field snapshot_fields[];

/* Reads the description `file` from the blob store `url`, and checks that it
 * belongs to `cluster`. Errors: those of blob_read. */
enum hf_err snapshot_read(struct snapshot *snapshot, const char *url,
                          const char *file, const char *cluster,
                          struct hf_error *error);
/* Whether `one` has a later state of the same store than `other`. */
bool snapshot_is_newer(const struct snapshot *one,
                       const struct snapshot *other);
/* Computes the SHA-256 of the local copy. Errors: UNAVAILABLE. */
enum hf_err snapshot_checksum(const struct snapshot *snapshot, uint8_t to[32],
                              struct hf_error *error);
/* Checks the local copy against the description. `url` and `file` say where it
 * is from. Errors: UNAVAILABLE, DAMAGED. */
enum hf_err snapshot_verify(const struct snapshot *snapshot, const char *url,
                            const char *file, struct hf_error *error);
/* Stores the local copy as the newest snapshot. Errors: UNAVAILABLE. */
enum hf_err snapshot_store(const struct snapshot *snapshot,
                           const struct cluster_config *config,
                           struct hf_error *error);
/* Keeps the snapshot or backup `newest` in `folder`, and the `keep` - 1 before
 * it, and removes the older ones. `folder` is relative to the blob store `url`,
 * which is not a bucket, and ends with a slash. Errors: UNAVAILABLE. */
enum hf_err snapshot_prune(const char *url, const char *folder, size_t keep,
                           const char *newest, struct hf_error *error);
/* If config->server is set, makes the servers that the snapshot has recorded
 * the members of `config`. Errors: DAMAGED. */
enum hf_err snapshot_choose_members(const struct snapshot *snapshot,
                                    struct cluster_config *config,
                                    struct hf_error *error);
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
