/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The command "arbiter bootstrap", and the format of its join files.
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

#include "api/class.h"
#include "arbiter/config/paths.h"
#include "arbiter/net/tls_ca.h"
#include "base/file.h"

enum { NAME_SIZE = 80 };

/* ---- the join file ------------------------------------------------------- */

/* Check the names of the cluster and its servers. They must be plain host
 * names, because they are written without quoting into URLs, YAML, and a file
 * that shells read. */
enum hf_err arbiter_join_file_check(const struct arbiter_join_file *file,
                                    struct hf_error *error)
{
    if (!file->is_added && file->server_count != 3 && file->server_count != 5)
        return hf_error_set(error, HF_ERR_USAGE,
                            "a cluster has a name, and three or five servers");
    if (!hf_is_host_name(file->cluster) || strlen(file->cluster) > 63)
        return hf_error_set(error, HF_ERR_USAGE,
                            "\"%.80s\" cannot be the name of a cluster: use 1 "
                            "to 63 letters, digits, dots and dashes",
                            file->cluster);
    for (size_t i = 0; i < file->server_count; i++) {
        const char *server = file->servers[i];

        if (!hf_is_host_name(server) || strlen(server) > 63)
            return hf_error_set(error, HF_ERR_USAGE,
                                "\"%.80s\" is not a host name or an IPv4 "
                                "address, of up to 63 bytes",
                                server);
        for (size_t j = 0; j < i; j++)
            if (strcasecmp(file->servers[j], server) == 0)
                return hf_error_set(error, HF_ERR_USAGE,
                                    "the server %s is named twice", server);
    }
    return HF_ERR_OK;
}

static const char *text_of(const struct hf_yaml_node *map, const char *name)
{
    const struct hf_yaml_node *node = hf_yaml_find(map, name);

    return node && node->kind == HF_YAML_SCALAR ? node->text : "";
}

static bool read_classes(struct arbiter_join_file *file)
{
    const struct hf_yaml_node *map = hf_yaml_find(file->yaml.root, "classes");
    struct hf_error ignored;

    file->classes = map && map->kind == HF_YAML_MAP ? map->first : NULL;
    for (const struct hf_yaml_node *at = file->classes; at; at = at->next) {
        if (at->kind != HF_YAML_SCALAR ||
            hf_class_check_name(at->name, &ignored))
            return false;
    }
    return true;
}

static bool read_members(struct arbiter_join_file *file)
{
    const struct hf_yaml_node *root = file->yaml.root;
    const struct hf_yaml_node *list =
        root->kind == HF_YAML_MAP ? hf_yaml_find(root, "servers") : NULL;

    if (!list || list->kind != HF_YAML_LIST ||
        list->count > ARBITER_SERVERS_MAX)
        return false;
    file->cluster = text_of(root, "cluster");
    file->is_added = strcmp(text_of(root, "added"), "true") == 0;
    file->settings = text_of(root, "settings");
    file->authority = text_of(root, "authority");
    file->etcd_authority = text_of(root, "etcd_authority");
    for (const struct hf_yaml_node *node = list->first; node;
         node = node->next) {
        if (node->kind != HF_YAML_SCALAR)
            return false;
        file->servers[file->server_count++] = node->text;
        if (strcmp(node->text, text_of(root, "server")) == 0)
            file->server = node->text;
    }
    return file->server && read_classes(file) &&
           strstr(file->authority, "END PRIVATE KEY") &&
           strstr(file->etcd_authority, "END PRIVATE KEY");
}

enum hf_err arbiter_join_file_read(struct arbiter_join_file *file,
                                   const char *path, struct hf_error *error)
{
    struct hf_buf text = HF_BUF_INIT(HF_YAML_BYTES_MAX);
    enum hf_err err;
    int errnum;

    errnum = hf_file_read(AT_FDCWD, path, &text);
    if (errnum)
        err = hf_error_set_errno(error, HF_ERR_CONFIG, errnum, "cannot read %s",
                                 path);
    else
        err = hf_yaml_parse(&file->yaml, path, text.size ? text.data : "",
                            text.size, error);
    hf_tls_pem_clear(&text);
    if (!err && (!read_members(file) || arbiter_join_file_check(file, error)))
        err = hf_error_set(error, HF_ERR_CONFIG,
                           "%s is not a whole file of arbiter bootstrap or add",
                           path);
    return err;
}

static void add_block(struct hf_buf *to, const char *name, const char *text)
{
    (void)hf_buf_printf(to, "%s: |\n", name);
    while (*text) {
        size_t size = strcspn(text, "\n");

        (void)hf_buf_printf(to, "  %.*s\n", (int)size, text);
        text += size + (text[size] == '\n');
    }
}

void arbiter_join_file_print(const struct arbiter_join_file *file,
                             const char *classes, struct hf_buf *to)
{
    (void)hf_buf_printf(to,
                        "# For \"arbiter join\" on %s. It has the keys of the "
                        "cluster: keep it secret.\n"
                        "cluster: %s\nserver: %s\nservers:\n",
                        file->server, file->cluster, file->server);
    for (size_t i = 0; i < file->server_count; i++)
        (void)hf_buf_printf(to, "  - %s\n", file->servers[i]);
    if (file->is_added)
        (void)hf_buf_add_str(to, "added: true\n");
    if (file->settings)
        add_block(to, "settings", file->settings);
    if (classes)
        (void)hf_buf_printf(to, "classes:\n%s", classes);
    add_block(to, "authority", file->authority);
    add_block(to, "etcd_authority", file->etcd_authority);
}

static enum hf_err write_file(const struct arbiter_join_file *file,
                              const char *path, struct hf_error *error)
{
    struct hf_buf text = HF_BUF_INIT(HF_YAML_BYTES_MAX);
    int errnum;

    arbiter_join_file_print(file, NULL, &text);
    errnum = hf_file_write(AT_FDCWD, path, &text, 0600,
                           HF_FILE_DURABLE | HF_FILE_EXCLUSIVE);
    hf_tls_pem_clear(&text);
    return errnum ? hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errnum,
                                       "cannot write %s", path)
                  : HF_ERR_OK;
}

/* ---- the command --------------------------------------------------------- */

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
        if (!options->is_dry_run && access(paths[i], F_OK) != 0)
            err = write_file(&plan, paths[i], error);
        if (!err)
            printf("%s%s: copy it to %s, and there run: arbiter join %s\n",
                   options->is_dry_run ? "would write " : "", paths[i],
                   servers[i], paths[i]);
    }
    hf_tls_pem_clear(&authority);
    hf_tls_pem_clear(&etcd);
    return err;
}
