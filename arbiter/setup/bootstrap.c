/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The command "arbiter bootstrap".
 *
 * A join file lists all servers, and contains the CAs with their private keys.
 * "arbiter bootstrap" writes one for each server, and "arbiter join" configures
 * that server from it.
 */
#include "arbiter/setup/bootstrap.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "arbiter/config/paths.h"
#include "arbiter/config/servers.h"
#include "arbiter/net/tls_ca.h"
#include "arbiter/setup/inherit.h"
#include "base/file.h"

enum { NAME_SIZE = 80 };

static enum hf_err write_file(const struct arbiter_options *options,
                              const struct arbiter_join_file *file,
                              const char *path, struct hf_error *error)
{
    struct hf_buf text = HF_BUF_INIT(HF_YAML_BYTES_MAX);
    enum hf_err err = HF_ERR_OK;
    int errnum = 0;

    if (options->shards.clusters[0])
        err = inherit_print_join_file(options, file, &text, error);
    else
        arbiter_join_file_print(file, NULL, &text);
    if (!err && !options->is_dry_run)
        errnum = hf_file_write(AT_FDCWD, path, &text, 0600,
                               HF_FILE_DURABLE | HF_FILE_EXCLUSIVE);
    hf_tls_pem_clear(&text);
    return errnum ? hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errnum,
                                       "cannot write %s", path)
                  : err;
}

/* If an earlier run has written the join file `path`, check that the file
 * describes the same cluster as `plan`. If `authority` and `etcd` are still
 * empty, copy into them the file's CA for hosts and its CA for etcd. */
static enum hf_err reuse_join_file(const struct arbiter_join_file *plan,
                                   const char *path, struct hf_buf *authority,
                                   struct hf_buf *etcd, struct hf_error *error)
{
    struct arbiter_join_file old = {.cluster = NULL};
    enum hf_err err;
    bool is_same;

    if (access(path, F_OK) != 0)
        return HF_ERR_OK;
    err = arbiter_join_file_read(&old, path, error);
    if (!err && !authority->size &&
        (hf_buf_add_str(authority, old.authority) ||
         hf_buf_add_str(etcd, old.etcd_authority)))
        err = hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    is_same = !err && old.server_count == plan->server_count &&
              !strcmp(old.cluster, plan->cluster) &&
              !strcmp(old.server, plan->server) &&
              !strcmp(old.authority, authority->data) &&
              !strcmp(old.etcd_authority, etcd->data);
    for (size_t i = 0; is_same && i < plan->server_count; i++)
        is_same = !strcmp(old.servers[i], plan->servers[i]);
    hf_yaml_clear(&old.yaml);
    if (err || is_same)
        return err;
    return hf_error_set(error, HF_ERR_CONFIG,
                        "%s is for another cluster or other "
                        "servers; move it away",
                        path);
}

/*
 * Put a CA into `to`, unless `to` already contains one. If this machine has a
 * CA at `path`, use that CA, so that existing hosts and etcd members keep
 * working. Otherwise create a new CA.
 */
static enum hf_err ensure_authority(const char *path, const char *name,
                                    struct hf_buf *to, struct hf_error *error)
{
    int errnum;

    if (to->size)
        return HF_ERR_OK;
    errnum = hf_file_read(AT_FDCWD, path, to);
    if (errnum == ENOENT) {
        printf("%s: new\n", name);
        return hf_tls_ca_new(name, to, error);
    }
    if (errnum || !to->size)
        return hf_error_set_errno(error, HF_ERR_CONFIG,
                                  errnum ? errnum : ENODATA,
                                  "cannot read %s, a CA of this machine", path);
    printf("%s: that of this machine, %s\n", name, path);
    return HF_ERR_OK;
}

/* A server without a shard map may only repeat the files of its own cluster.
 * Another cluster would accept the same hosts, and grant the same keys. */
static enum hf_err
check_is_one_installation(const struct arbiter_options *options,
                          const struct arbiter_join_file *plan,
                          struct hf_error *error)
{
    if (options->shards.clusters[0] || servers_own_cluster(options) < 0)
        return HF_ERR_OK;
    for (size_t i = 0; i < plan->server_count; i++) {
        size_t size = strlen(plan->servers[i]);

        if (strncasecmp(options->address, plan->servers[i], size) == 0 &&
            options->address[size] == ':')
            return HF_ERR_OK;
    }
    return hf_error_set(
        error, HF_ERR_CONFIG,
        "this server has no shard map, so cluster %s would grant the same keys "
        "to the same hosts as its own; see \"Add a cluster\" in scaling.md. "
        "For a separate installation, run this on one of the new servers",
        plan->cluster);
}

enum hf_err arbiter_bootstrap(const struct arbiter_options *options,
                              const char *cluster, const char *const *servers,
                              size_t count, struct hf_error *error)
{
    struct arbiter_join_file plan = {.cluster = cluster, .server_count = count};
    char folder[PATH_MAX], own[PATH_MAX + sizeof(HF_TLS_CA_FILE)];
    char paths[ARBITER_SERVERS_MAX][NAME_SIZE];
    struct hf_buf authority, etcd;
    enum hf_err err = HF_ERR_OK;

    for (size_t i = 0; i < count && i < ARBITER_SERVERS_MAX; i++)
        plan.servers[i] = servers[i];
    if (arbiter_join_file_check(&plan, error) ||
        check_is_one_installation(options, &plan, error) ||
        arbiter_tls_folder(options, folder, error))
        return error->code;
    (void)snprintf(own, sizeof(own), "%s/" HF_TLS_CA_FILE, folder);
    hf_buf_init(&authority, HF_YAML_BYTES_MAX);
    hf_buf_init(&etcd, HF_YAML_BYTES_MAX);
    for (size_t i = 0; i < count && !err; i++) {
        plan.server = servers[i];
        (void)snprintf(paths[i], NAME_SIZE, "%s.join", servers[i]);
        err = reuse_join_file(&plan, paths[i], &authority, &etcd, error);
    }
    if (!err)
        err = ensure_authority(own, HF_TLS_CA_NAME, &authority, error);
    if (!err)
        err = ensure_authority(ARBITER_ETCD_AUTHORITY, "Holdfast etcd CA",
                               &etcd, error);
    plan.authority = authority.data;
    plan.etcd_authority = etcd.data;
    for (size_t i = 0; i < count && !err; i++) {
        plan.server = servers[i];
        if (access(paths[i], F_OK) != 0)
            err = write_file(options, &plan, paths[i], error);
        if (!err)
            printf("%s%s: copy it to %s, and there run: arbiter join %s\n",
                   options->is_dry_run ? "would write " : "", paths[i],
                   servers[i], paths[i]);
    }
    hf_tls_pem_clear(&authority);
    hf_tls_pem_clear(&etcd);
    return err;
}
