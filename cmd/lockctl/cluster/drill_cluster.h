/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The scratch cluster of a drill: etcd and an arbiter, as children of lockctl.
 * A snapshot has secrets, so etcd accepts only a certificate that is made for
 * the drill. Its name is root, which also opens a snapshot that has users.
 */
#ifndef LOCKCTL_CLUSTER_DRILL_CLUSTER_H
#define LOCKCTL_CLUSTER_DRILL_CLUSTER_H

#include "cmd/lockctl/cluster/restore.h"

struct drill_port {
    int fd; /* keeps the port reserved */
    char url[32];
};

struct drill_process {
    const char *name;
    pid_t pid;
    int log;
};

/* Start with zeros, do not move it, and clear it in any case. */
struct drill_cluster {
    struct cluster_config config;
    struct lockctl ctl; /* leads to its arbiter */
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

/* Lay out a cluster like `real`. Its only witness is in the scratch folder. */
enum hf_err drill_cluster_init(struct drill_cluster *cluster,
                               const struct cluster_config *real,
                               const struct scratch *scratch,
                               struct hf_error *error);
/* After restore_install: start it, and wait until the arbiter sees the data. */
enum hf_err drill_cluster_start(struct drill_cluster *cluster,
                                const struct restore *restore,
                                struct hf_epoch_info *info,
                                struct hf_error *error);
void drill_cluster_clear(struct drill_cluster *cluster);

#endif
