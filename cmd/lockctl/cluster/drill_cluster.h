/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The temporary cluster of a drill (a rehearsal of a restore): etcd members and
 * an arbiter, which run as children of lockctl. A snapshot contains secrets, so
 * these etcd members accept only a certificate that is generated for the drill.
 * The certificate's common name is root, so that it also works if the snapshot
 * has etcd's authentication enabled.
 */
#ifndef LOCKCTL_CLUSTER_DRILL_CLUSTER_H
#define LOCKCTL_CLUSTER_DRILL_CLUSTER_H

#include "cmd/lockctl/cluster/restore.h"
#include "subprocess/scratch.h"

struct drill_port {
    int fd; /* a bound socket that keeps the port reserved */
    char url[32];
};

struct drill_process {
    const char *name;
    pid_t pid;
    int log;
};

/* Initialise this to all zero. It points into itself, so it must not be moved.
 * Call drill_cluster_clear even after an error. */
struct drill_cluster {
    struct cluster_config config;
    struct lockctl ctl; /* a context whose store is this cluster's arbiter */
    const struct scratch *scratch;
    char store[SCRATCH_PATH_SIZE];
    char certificate[SCRATCH_PATH_SIZE];
    char key[SCRATCH_PATH_SIZE];
    char witness[SCRATCH_PATH_SIZE];
    char data[CLUSTER_MEMBERS_MAX][SCRATCH_PATH_SIZE];
    struct drill_port ports[2 * CLUSTER_MEMBERS_MAX];
    size_t port_count;
    struct drill_process processes[CLUSTER_MEMBERS_MAX + 1];
    size_t process_count;
};

/*
 * Prepares a cluster with the same members as `real`: their ports, their data
 * folders and a certificate. Starts nothing. The cluster's only witness (see
 * witness.h) is a folder in `scratch`. Errors: UNAVAILABLE.
 */
enum hf_err drill_cluster_init(struct drill_cluster *cluster,
                               const struct cluster_config *real,
                               const struct scratch *scratch,
                               struct hf_error *error);
/*
 * Starts the members and the arbiter; call this after restore_install. Waits
 * until the arbiter sees the restored data, and puts the epoch that the arbiter
 * reports into *info.
 */
enum hf_err drill_cluster_start(struct drill_cluster *cluster,
                                const struct restore *restore,
                                struct hf_epoch_info *info,
                                struct hf_error *error);
/* Kills the cluster's processes and closes its descriptors. */
void drill_cluster_clear(struct drill_cluster *cluster);

#endif
