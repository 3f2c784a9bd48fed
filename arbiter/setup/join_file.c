/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and prints join files; see join_file.h. */
#include "arbiter/setup/join_file.h"

#include <string.h>
#include <strings.h>

#include "api/class.h"
#include "arbiter/net/tls_ca.h"
#include "base/file.h"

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
    file->map = text_of(root, "map");
    file->page = text_of(root, "page");
    file->audit_env = text_of(root, "audit_env");
    file->audit_netrc = text_of(root, "audit_netrc");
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
    if (!text || !*text)
        return;
    /* YAML would take the indentation of the first line for that of all. */
    text += strspn(text, " \t\n");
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
    add_block(to, "map", file->map);
    add_block(to, "page", file->page);
    add_block(to, "audit_env", file->audit_env);
    add_block(to, "audit_netrc", file->audit_netrc);
    add_block(to, "settings", file->settings);
    if (classes)
        (void)hf_buf_printf(to, "classes:\n%s", classes);
    add_block(to, "authority", file->authority);
    add_block(to, "etcd_authority", file->etcd_authority);
}
