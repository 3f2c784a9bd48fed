/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The command "arbiter bootstrap", the first step in setting up servers that
 * each run etcd and an arbiter. It writes a join file for each server, from
 * which "arbiter join" (join.h) then configures that server. See
 * docs/operations.md.
 */
#ifndef ARBITER_SETUP_BOOTSTRAP_H
#define ARBITER_SETUP_BOOTSTRAP_H

#include "arbiter/config/config.h"

#define ARBITER_ETCD_FOLDER "/etc/holdfast/etcd"
#define ARBITER_ETCD_AUTHORITY ARBITER_ETCD_FOLDER "/authority.pem"
#define ARBITER_ETCD_ENV ARBITER_ETCD_FOLDER "/etcd.env"
/* In that file, this text precedes the name of the cluster. */
#define ARBITER_CLUSTER_TOKEN "ETCD_INITIAL_CLUSTER_TOKEN=holdfast-"

enum { ARBITER_SERVERS_MAX = 7 };

/* The contents of a join file, HOST.join. Initialize it with zeros. The strings
 * point into `yaml`. */
struct arbiter_join_file {
    struct hf_yaml yaml;
    const char *cluster;
    const char *server; /* the server that the file is for; one of `servers` */
    const char *servers[ARBITER_SERVERS_MAX];
    size_t server_count;
    /* The CA for hosts and the CA for etcd, each with its key, as PEM. They are
     * separate so that a host's certificate gives no access to etcd. */
    const char *authority;
    const char *etcd_authority;
    /* The file is from "arbiter add". It never founds a cluster, and it has the
     * files of the policy (policy_files.h). */
    bool is_added;
    const char *settings; /* further lines for arbiter.yaml; may be NULL */
    const struct hf_yaml_node *classes; /* the first class, or NULL */
};

/* Check the number of servers, and all names. Error: USAGE. */
enum hf_err arbiter_join_file_check(const struct arbiter_join_file *file,
                                    struct hf_error *error);
/* Append the text of a join file. `classes` is from policy_files_print, or
 * NULL; file->classes is not used. */
void arbiter_join_file_print(const struct arbiter_join_file *file,
                             const char *classes, struct hf_buf *to);

/* Read and check a join file. Clear `file->yaml` afterwards, even after an
 * error. Errors: CONFIG, NOMEM. */
enum hf_err arbiter_join_file_read(struct arbiter_join_file *file,
                                   const char *path, struct hf_error *error);

/*
 * Write a join file for each of the `count` servers into the current directory,
 * unless it already exists. The CAs are taken from existing join files, or else
 * from this machine, or else are created. Errors: USAGE, CONFIG (an existing
 * file is for other servers), UNAVAILABLE, NOMEM.
 */
enum hf_err arbiter_bootstrap(const struct arbiter_options *options,
                              const char *cluster, const char *const *servers,
                              size_t count, struct hf_error *error);

#endif
