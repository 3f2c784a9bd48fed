/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The commands for operators. Two set up servers that each run etcd and an
 * arbiter. `arbiter bootstrap` writes a join file for each, and `arbiter join`
 * turns that into configuration. See docs/operations.md.
 */
#ifndef ARBITER_COMMANDS_H
#define ARBITER_COMMANDS_H

#include "arbiter/config/config.h"

#define ARBITER_ETCD_FOLDER "/etc/holdfast/etcd"
#define ARBITER_ETCD_AUTHORITY ARBITER_ETCD_FOLDER "/authority.pem"

enum { ARBITER_SERVERS_MAX = 5 };

/* The content of HOST.join. Start with zeros. The texts belong to `yaml`. */
struct arbiter_join_file {
    struct hf_yaml yaml;
    const char *cluster;
    const char *server; /* one of `servers` */
    const char *servers[ARBITER_SERVERS_MAX];
    size_t server_count;
    /* Two CAs with their keys, as PEM, so that no host can talk to etcd. */
    const char *authority;
    const char *etcd_authority;
};

/* Clear `file->yaml` afterwards in any case. Errors: CONFIG, NOMEM. */
enum hf_err arbiter_join_file_read(struct arbiter_join_file *file,
                                   const char *path, struct hf_error *error);

/*
 * Write the join files that the current directory lacks. The CAs are those of
 * the files that exist, else those of this machine, else new. Errors: USAGE,
 * CONFIG (a file is for other servers), UNAVAILABLE, NOMEM.
 */
enum hf_err arbiter_bootstrap(const struct arbiter_options *options,
                              const char *cluster, const char *const *servers,
                              size_t count, struct hf_error *error);

/*
 * Set up this machine, and start its units. Everything is checked before
 * anything is changed, and no file is replaced. Errors: CONFIG, DENIED,
 * UNAVAILABLE, NOMEM.
 */
enum hf_err arbiter_join(const char *path, bool is_dry_run,
                         struct hf_error *error);

/* arbiter enroll HOST: the settings and the credentials of a host.
 * Write HOST.yaml and HOST.pem into the current directory unless they exist,
 * and record the host at the running arbiter. Errors: USAGE, CONFIG (also if
 * HOST.pem is something else), and those of hf_tls_ca_prepare. */
enum hf_err arbiter_enroll(const struct arbiter_options *options,
                           const char *host, struct hf_error *error);

/* arbiter revoke HOST: asks the running arbiter, on its Unix socket.
 * `host` may also be "cert:NAME" or "spiffe://ID". Prints what was done, or
 * would be, and what that identity holds.
 * Errors: USAGE, CONFIG, DENIED, UNAVAILABLE, NOMEM. */
enum hf_err arbiter_revoke(const struct arbiter_options *options,
                           const char *host, struct hf_error *error);

#endif
