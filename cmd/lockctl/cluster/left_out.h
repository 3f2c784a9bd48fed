/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The servers that a restore leaves out. They may still run, or come back, as a
 * second cluster, and they may have known more than the survivors.
 */
#ifndef LOCKCTL_CLUSTER_LEFT_OUT_H
#define LOCKCTL_CLUSTER_LEFT_OUT_H

#include "cmd/lockctl/cluster/snapshot.h"

/* The caller sets `restored` and `snapshot`, and leaves the rest zero. All
 * pointers are borrowed. */
struct left_out {
    const struct cluster_config *restored;
    const struct snapshot *snapshot;
    const struct cluster_config_member *members[2 * CLUSTER_MEMBERS_MAX];
    size_t count;
};

/* Adds the members of `former` that the restored cluster lacks. It may be
 * called twice. */
void left_out_add(struct left_out *left_out,
                  const struct cluster_config *former);
/*
 * Returns the name of a server that has the snapshot's store in a cluster with
 * a majority, other than the restored cluster. Returns NULL if there is none.
 * Takes two seconds for each server that is down.
 */
const char *left_out_find_majority(const struct left_out *left_out);
/*
 * Adds the servers to the key HF_LEFT_OUT_KEY of the restored cluster, so that
 * its arbiters go on looking for a second cluster there. If the list gets too
 * long, its oldest entries are dropped. Errors: CONFIG, UNAVAILABLE.
 */
enum hf_err left_out_publish(const struct left_out *left_out,
                             struct hf_error *error);
/*
 * Describes in *newer the newest backup of another server, if that is newer
 * than the snapshot. Otherwise its name is "". Errors: UNAVAILABLE, DAMAGED.
 */
enum hf_err left_out_find_backup(const struct left_out *left_out,
                                 struct snapshot *newer,
                                 struct hf_error *error);

#endif
