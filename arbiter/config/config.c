/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the arbiter's configuration file, driven by a table of settings. */
#include "arbiter/config/config.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "api/request.h"
#include "arbiter/config/access_file.h"
#include "arbiter/config/config_map.h"
#include "arbiter/config/persons.h"
#include "arbiter/config/webhooks.h"
#include "base/fnv.h"
#include "base/proc.h"
#include "base/spelling.h"
#include "base/words.h"

enum { LIST_BYTES_MAX = 4096 };
/* The size of the buffer for the file. It has room for the longest allowed
 * file, one extra byte and a NUL. The extra byte lets the parser detect a file
 * that is too long. */
enum { FILE_ROOM = HF_YAML_BYTES_MAX + 2 };

enum kind { TEXT, LIST, NUMBER, PERSONS, READERS, WEBHOOK, SINK };

/* Describes one setting. The path "tls.key" means the entry `key` in the
 * mapping `tls`. */
struct setting {
    const char *path;
    enum kind kind;
    size_t offset;
    const char *default_text; /* TEXT, LIST: the default value */
    const char *item;         /* LIST: what an item is, for error messages */
    size_t list;   /* LIST: the offset of its buffer in arbiter_config */
    int64_t least; /* NUMBER: the allowed range, and the default */
    int64_t most;
    int64_t default_number;
};

#define AT(member) offsetof(struct arbiter_options, member)
#define LIST_OF(name, item_, default_)                                         \
    {                                                                          \
        .path = #name, .kind = LIST, .offset = AT(name), .item = item_,        \
        .list = offsetof(struct arbiter_config, name),                         \
        .default_text = default_                                               \
    }
#define NUMBER_AT(path_, member, least_, most_, default_)                      \
    {                                                                          \
        .path = path_, .kind = NUMBER, .offset = AT(member), .least = least_,  \
        .most = most_, .default_number = default_                              \
    }

static const struct setting settings[] = {
    LIST_OF(store, "a URL", "sqlite:" ARBITER_DATABASE),
    LIST_OF(listen, "an address", NULL),
    {.path = "address", .offset = AT(address)},
    LIST_OF(arbiters, "an address", NULL),
    {.path = "classes", .offset = AT(classes)},
    {.path = "persons", .kind = PERSONS},
    {.path = "readers", .kind = READERS},
    {.path = "notify", .kind = WEBHOOK},
    {.path = "audit", .kind = SINK, .offset = AT(audit)},
    {.path = "archive", .kind = SINK, .offset = AT(archive)},
    {.path = "tls.certificate", .offset = AT(certificate)},
    {.path = "tls.key", .offset = AT(key)},
    {.path = "tls.client_ca", .offset = AT(client_ca)},
    {.path = "etcd.prefix", .offset = AT(etcd_prefix)},
    {.path = "etcd.state", .offset = AT(etcd_state)},
    {.path = "etcd.ca", .offset = AT(etcd_ca)},
    {.path = "etcd.certificate", .offset = AT(etcd_certificate)},
    {.path = "etcd.key", .offset = AT(etcd_key)},
    {.path = "etcd.user", .offset = AT(etcd_user)},
    {.path = "etcd.password_file", .offset = AT(etcd_password_file)},
    NUMBER_AT("etcd.quota", etcd_quota, 1, 1048576, 2048),
    NUMBER_AT("trail.days", trail_days, 1, 36500, 90),
    NUMBER_AT("trail.size", trail_size, 1, 1048576, 2048),
    NUMBER_AT("limits.connections", connections, 16, 1000000, 16000),
    NUMBER_AT("limits.operations", operations, 1, 500000, 100000),
    NUMBER_AT("limits.identity_connections", identity_connections, 1, 100000000,
              4000),
    NUMBER_AT("limits.identity_requests", identity_requests, 1, 100000000,
              4000),
    NUMBER_AT("limits.identity_sessions", identity_sessions, 1, 100000000,
              20000),
    NUMBER_AT("limits.identity_records", identity_records, 1, 100000000,
              100000),
};
enum { SETTINGS = sizeof(settings) / sizeof(settings[0]) };

/* ---- values -------------------------------------------------------------- */

static enum hf_err read_list(struct arbiter_config *config,
                             const struct setting *setting,
                             const struct hf_yaml_node *node, const char **to,
                             struct hf_error *error)
{
    const struct hf_yaml_node *item = node->first;
    struct hf_buf *list = (void *)((char *)config + setting->list);

    if (node->kind == HF_YAML_SCALAR) {
        *to = node->text;
        return HF_ERR_OK;
    }
    for (; node->kind == HF_YAML_LIST && item; item = item->next) {
        if (item->kind != HF_YAML_SCALAR)
            return hf_yaml_error(&config->yaml, item->mark, error,
                                 "%s: each item is %s", node->name,
                                 setting->item);
        /* A list for "store" names the members of one etcd cluster. Each item
         * may begin with "etcd:", but the joined value has that prefix only
         * once. */
        if (list == &config->store)
            (void)hf_buf_printf(list, "%s%s", list->size ? "," : "etcd:",
                                item->text +
                                    (strncmp(item->text, "etcd:", 5) ? 0 : 5));
        else
            (void)hf_buf_printf(list, "%s%s", list->size ? "," : "",
                                item->text);
    }
    if (list->failed || !list->size)
        return hf_yaml_error(&config->yaml, node->mark, error,
                             "%s takes %s, or a list of them", node->name,
                             setting->item);
    *to = list->data;
    return HF_ERR_OK;
}

static enum hf_err read_number(const struct arbiter_config *config,
                               const struct setting *setting,
                               const struct hf_yaml_node *node,
                               struct hf_opt_number *to, struct hf_error *error)
{
    long long number = strtoll(node->text, NULL, 10);

    if (!node->size || strspn(node->text, "0123456789") != node->size ||
        number < setting->least || number > setting->most)
        return hf_yaml_error(
            &config->yaml, node->mark, error,
            "%s: \"%.64s\" is not a number from %lld to %lld", setting->path,
            node->text, (long long)setting->least, (long long)setting->most);
    to->is_given = true;
    to->number = number;
    return HF_ERR_OK;
}

/* Hosts can read the changes of the policy, so a sink must have no password. */
static enum hf_err read_sink(const struct arbiter_config *config,
                             const struct hf_yaml_node *node, const char **to,
                             struct hf_error *error)
{
    const char *scheme =
        strcmp(node->name, "audit") == 0 ? "clickhouse:http" : "s3://";
    const char *text = node->text;

    if (strcmp(text, "off") == 0)
        *to = "";
    else if ((*text == '/' || hf_begins_with(text, scheme)) &&
             node->size < HF_SINK_URL_SIZE && !strchr(text, '@') &&
             !strstr(text, "password="))
        *to = text;
    else
        return hf_yaml_error(&config->yaml, node->mark, error,
                             "%s takes \"off\", an absolute path or %s..., of "
                             "up to %d bytes and without a password",
                             node->name, scheme, HF_SINK_URL_SIZE - 1);
    return HF_ERR_OK;
}

/* Check the value of one setting, and store it in `options`. A value from the
 * command line is not overwritten, but the file's value is still checked. */
static enum hf_err read_setting(struct arbiter_config *config,
                                const struct setting *setting,
                                const struct hf_yaml_node *node,
                                struct arbiter_options *options,
                                struct hf_error *error)
{
    char *at = (char *)options + setting->offset;
    struct hf_opt_number number = {.is_given = false};
    const char *text = node->text;
    enum hf_err err;

    if (setting->kind == PERSONS) {
        options->persons = node;
        return arbiter_persons_check(&config->yaml, node, error);
    }
    if (setting->kind == READERS) {
        options->readers = node;
        return arbiter_readers_check(&config->yaml, node, error);
    }
    if (setting->kind == WEBHOOK) {
        options->webhooks = &config->webhooks;
        return arbiter_webhooks_read(&config->yaml, node, options->webhooks,
                                     error);
    }
    if (setting->kind != LIST && node->kind != HF_YAML_SCALAR)
        return hf_yaml_error(&config->yaml, node->mark, error,
                             "%s takes one value", setting->path);
    if (setting->kind == SINK)
        return read_sink(config, node, (const char **)(void *)at, error);
    if (setting->kind == NUMBER) {
        err = read_number(config, setting, node, &number, error);
        if (!err && !((struct hf_opt_number *)(void *)at)->is_given)
            memcpy(at, &number, sizeof(number));
        return err;
    }
    if (setting->kind == LIST) {
        err = read_list(config, setting, node, &text, error);
        if (err)
            return err;
    }
    if (!*text)
        return hf_yaml_error(&config->yaml, node->name_mark, error,
                             "%s has no value", setting->path);
    if (!*(const char **)(void *)at)
        memcpy(at, &text, sizeof(text));
    return HF_ERR_OK;
}

/* ---- the file ------------------------------------------------------------ */

/* If the setting belongs to `group` (such as "tls", or "" for the top level),
 * return the rest of its path. Otherwise return NULL. */
static const char *path_within_group(const struct setting *setting,
                                     const char *group)
{
    size_t size = strlen(group);

    if (!size)
        return setting->path;
    if (strncmp(setting->path, group, size) != 0 || setting->path[size] != '.')
        return NULL;
    return setting->path + size + 1;
}

static enum hf_err report_unknown_setting(const struct arbiter_config *config,
                                          const char *group,
                                          const struct hf_yaml_node *node,
                                          struct hf_error *error)
{
    struct hf_spelling spelling;

    hf_spelling_begin(&spelling, node->name);
    for (size_t i = 0; i < SETTINGS; i++) {
        const char *rest = path_within_group(&settings[i], group);

        if (rest && !strchr(rest, '.'))
            hf_spelling_offer(&spelling, rest);
    }
    return hf_yaml_error(
        &config->yaml, node->name_mark, error,
        "\"%s%s%.64s\" is not a setting of the arbiter%s%s%s", group,
        *group ? "." : "", node->name, spelling.best ? "; did you mean \"" : "",
        spelling.best ? spelling.best : "", spelling.best ? "\"?" : "");
}

static enum hf_err read_group(struct arbiter_config *config, const char *group,
                              const struct hf_yaml_node *map,
                              struct arbiter_options *options,
                              struct hf_error *error)
{
    enum hf_err err = HF_ERR_OK;

    for (const struct hf_yaml_node *node = map->first; node && !err;
         node = node->next) {
        size_t i = 0;
        bool is_group = false;

        /* config_map.c and access_file.c read these settings. */
        if (!*group && hf_word_index("clusters tiers oidc kubernetes proxies",
                                     " ", node->name) >= 0)
            continue;
        for (; i < SETTINGS; i++) {
            const char *rest = path_within_group(&settings[i], group);

            if (rest && strcmp(rest, node->name) == 0 && !strchr(rest, '.'))
                break;
            is_group = is_group ||
                       (!*group && path_within_group(&settings[i], node->name));
        }
        if (i < SETTINGS)
            err = read_setting(config, &settings[i], node, options, error);
        else if (!is_group || !*node->name)
            err = report_unknown_setting(config, group, node, error);
        else if (node->kind != HF_YAML_MAP)
            err = hf_yaml_error(&config->yaml, node->mark, error,
                                "%s takes a mapping of settings", node->name);
        else
            err = read_group(config, node->name, node, options, error);
    }
    return err;
}

static enum hf_err read_settings(struct arbiter_config *config,
                                 struct arbiter_options *options,
                                 struct hf_error *error)
{
    const struct hf_yaml_node *root = config->yaml.root;

    if (root->kind != HF_YAML_MAP)
        return hf_yaml_error(&config->yaml, root->mark, error,
                             "expected a mapping of settings, with lines like "
                             "\"NAME: VALUE\"");
    if (read_group(config, "", root, options, error))
        return error->code;
    if (options->archive && *options->archive &&
        !(options->audit && *options->audit))
        return hf_error_set(
            error, HF_ERR_CONFIG,
            "%s: archive needs the setting audit, from which it is filled",
            config->yaml.file);
    return arbiter_config_map(&config->yaml, options, error);
}

static enum hf_err read_file(struct arbiter_config *config, const char *path,
                             bool is_needed, struct arbiter_options *options,
                             struct hf_error *error)
{
    char bytes[FILE_ROOM];
    ssize_t size = hf_proc_read(path, bytes, sizeof(bytes));
    enum hf_err err;

    if (size == -ENOENT && !is_needed)
        return HF_ERR_OK;
    if (size < 0)
        return hf_error_set_errno(
            error, size == -EACCES ? HF_ERR_DENIED : HF_ERR_CONFIG, (int)-size,
            "cannot read %s", path);
    options->file_hash = hf_fnv(HF_FNV_START, bytes, (size_t)size);
    err = hf_yaml_parse(&config->yaml, path, bytes, (size_t)size, error);
    if (err)
        return err;
    return read_settings(config, options, error);
}

static void init(struct arbiter_config *config, struct arbiter_options *options)
{
    memset(config, 0, sizeof(*config));
    hf_buf_init(&config->store, LIST_BYTES_MAX);
    hf_buf_init(&config->arbiters, LIST_BYTES_MAX);
    hf_buf_init(&config->listen, LIST_BYTES_MAX);
    options->access = &config->access;
}

enum hf_err arbiter_config_read(struct arbiter_config *config,
                                struct arbiter_options *options,
                                struct hf_error *error)
{
    const char *path = options->config ? options->config : ARBITER_CONFIG;
    enum hf_err err;

    init(config, options);
    err = read_file(config, path, options->config != NULL, options, error);
    for (size_t i = 0; i < SETTINGS && !err; i++) {
        const struct setting *setting = &settings[i];
        char *at = (char *)options + setting->offset;
        struct hf_opt_number *number = (struct hf_opt_number *)(void *)at;

        if (setting->kind == PERSONS || setting->kind == READERS ||
            setting->kind == WEBHOOK)
            continue;
        if (setting->kind != NUMBER) {
            if (!*(const char **)(void *)at)
                memcpy(at, &setting->default_text,
                       sizeof(setting->default_text));
        } else if (!number->is_given) {
            number->number = setting->default_number;
        }
    }
    if (!err)
        err = arbiter_access_read(&config->yaml, options->proxies,
                                  &config->access, error);
    return err;
}

enum hf_err arbiter_config_parse(struct arbiter_config *config,
                                 const char *name, const char *text,
                                 const char *allowed,
                                 struct arbiter_options *options,
                                 struct hf_error *error)
{
    const struct hf_yaml_node *root;

    init(config, options);
    if (!text || hf_yaml_is_blank(text))
        return HF_ERR_OK;
    if (hf_yaml_parse(&config->yaml, name, text, strlen(text), error))
        return error->code;
    root = config->yaml.root;
    for (const struct hf_yaml_node *at = root->first;
         root->kind == HF_YAML_MAP && at; at = at->next) {
        if (hf_word_index(allowed, ", ", at->name) < 0)
            return hf_yaml_error(&config->yaml, at->name_mark, error,
                                 "this file can set only %s", allowed);
    }
    if (read_settings(config, options, error))
        return error->code;
    return arbiter_access_read(&config->yaml, NULL, &config->access, error);
}

const char *arbiter_config_changed(const struct arbiter_options *options)
{
    const char *path = options->config ? options->config : ARBITER_CONFIG;
    char bytes[FILE_ROOM];
    ssize_t size = hf_proc_read(path, bytes, sizeof(bytes));
    uint64_t hash = size < 0 ? 0 : hf_fnv(HF_FNV_START, bytes, (size_t)size);

    return hash == options->file_hash ? NULL : path;
}

void arbiter_config_clear(struct arbiter_config *config)
{
    hf_yaml_clear(&config->yaml);
    hf_buf_clear(&config->store);
    hf_buf_clear(&config->arbiters);
    hf_buf_clear(&config->listen);
    free(config->access.issuers);
    free(config->webhooks.channels);
}

const char *arbiter_config_if_public(const struct arbiter_options *options)
{
    const char *path = options->config ? options->config : ARBITER_CONFIG;
    struct stat about;

    return !stat(path, &about) && (about.st_mode & S_IROTH) ? path : NULL;
}
