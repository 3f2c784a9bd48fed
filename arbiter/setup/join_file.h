/* SPDX-License-Identifier: Apache-2.0 */
/* The format of a join file, from which "arbiter join" sets up a server. */
#ifndef ARBITER_SETUP_JOIN_FILE_H
#define ARBITER_SETUP_JOIN_FILE_H

#include "arbiter/config/config.h"

#define ARBITER_AUDIT_ENV "/etc/holdfast/audit.env"
#define ARBITER_AUDIT_NETRC "/etc/holdfast/audit.netrc"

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
    /* Each of the next four is NULL or "" if the installation has none. */
    const char *map;         /* the settings "clusters" and "tiers" */
    const char *page;        /* items for the setting "listen" */
    const char *audit_env;   /* the text of ARBITER_AUDIT_ENV */
    const char *audit_netrc; /* the text of ARBITER_AUDIT_NETRC */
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

#endif
