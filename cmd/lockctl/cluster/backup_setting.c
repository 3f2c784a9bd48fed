/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes the setting for backups; see backup_setting.h. */
#include "cmd/lockctl/cluster/backup_setting.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/lockctl/context/output.h"

#define KEY_FORMAT "%sbackup"
#define COPY_FORMAT "%s/backup.json"
enum { KEY_SIZE = BLOB_URL_MAX + sizeof("backup"), TEXT_MAX = 4000 };

/* The variables come first, so that fields[i].name is that of variables[i]. */
#define VARIABLE(index, name)                                                  \
    HF_FIELD_AS(name, struct backup_setting, variables[index], TEXT, OPTIONAL)
static const struct hf_field fields[] = {
    VARIABLE(0, "AWS_ACCESS_KEY_ID"),
    VARIABLE(1, "AWS_SECRET_ACCESS_KEY"),
    VARIABLE(2, "AWS_REGION"),
    VARIABLE(3, "AWS_DEFAULT_REGION"),
    VARIABLE(4, "AWS_ENDPOINT_URL"),
    VARIABLE(5, "AWS_ENDPOINT_URL_S3"),
    VARIABLE(6, "AWS_CA_BUNDLE"),
    HF_FIELD(struct backup_setting, place, TEXT, ALWAYS),
    HF_FIELD(struct backup_setting, recipients, TEXT, ALWAYS),
    HF_FIELD_IGNORE_OTHERS};

/* Whether `text` has an X25519 key of age, followed by the character `end`.
 * Other recipients could name a plugin, which age would run as root. */
static bool is_recipient(const char *text, char end)
{
    static const char bech32[] = "023456789acdefghjklmnpqrstuvwxyz";

    return strncmp(text, "age1", 4) == 0 &&
           4 + strspn(text + 4, bech32) == BACKUP_RECIPIENT_LENGTH &&
           text[BACKUP_RECIPIENT_LENGTH] == end;
}

static bool is_place(const char *text)
{
    return strlen(text) <= BLOB_URL_MAX &&
           (text[0] == '/' || hf_blob_is_s3(text));
}

static bool is_valid(const struct backup_setting *setting)
{
    const char *line = setting->recipients;

    while (is_recipient(line, '\n'))
        line += BACKUP_RECIPIENT_LENGTH + 1;
    return !*line && is_place(setting->place);
}

static enum hf_err read_variables(struct backup_setting *setting,
                                  struct hf_error *error)
{
    for (size_t i = 0; i < BACKUP_VARIABLES; i++) {
        const char *value = getenv(fields[i].name);

        if (!value)
            continue;
        if (strlen(value) >= sizeof(setting->variables[i]))
            return hf_error_set(error, HF_ERR_USAGE, "%s is too long",
                                fields[i].name);
        memcpy(setting->variables[i], value, strlen(value));
    }
    return HF_ERR_OK;
}

enum hf_err backup_setting_init(struct backup_setting *setting,
                                const char *place,
                                const char *const *recipients,
                                struct hf_error *error)
{
    memset(setting, 0, sizeof(*setting));
    if (!is_place(place))
        return hf_error_set(error, HF_ERR_USAGE,
                            "the place of the backups is an absolute path or "
                            "s3://BUCKET/PREFIX");
    snprintf(setting->place, sizeof(setting->place), "%s", place);
    for (size_t i = 0; recipients[i]; i++) {
        size_t size = strlen(setting->recipients);

        hf_assert(i < BACKUP_RECIPIENTS_MAX);
        /* The message does not quote the text, which may be a private key. */
        if (!is_recipient(recipients[i], '\0'))
            return hf_error_set(error, HF_ERR_USAGE,
                                "recipient %zu is not a public key (age1...); "
                                "age-keygen -y FILE prints it",
                                i + 1);
        snprintf(setting->recipients + size, sizeof(setting->recipients) - size,
                 "%s\n", recipients[i]);
    }
    if (!hf_blob_is_s3(place) || getenv("AWS_SESSION_TOKEN"))
        return HF_ERR_OK;
    return read_variables(setting, error);
}

enum hf_err backup_setting_get(struct backup_setting *setting,
                               const struct cluster_config *config,
                               struct hf_error *error)
{
    struct child child = {.in = 0};
    char key[KEY_SIZE];

    memset(setting, 0, sizeof(*setting));
    snprintf(key, sizeof(key), KEY_FORMAT, config->prefix);
    if (cluster_config_etcdctl(config, NULL, &child,
                               CHILD_ARGV("--command-timeout=30s", "get",
                                          "--print-value-only", "--", key),
                               error))
        return error->code;
    if (!child.text[0])
        return HF_ERR_OK;
    if (hf_field_decode(fields, child.text, strlen(child.text), setting,
                        error) ||
        !is_valid(setting))
        return hf_error_set(error, HF_ERR_CONFIG,
                            "%s in etcd is damaged; set it again with lockctl "
                            "cluster backup",
                            key);
    return HF_ERR_OK;
}

/* etcdctl gets the value on standard input, because other users can read its
 * arguments. */
enum hf_err backup_setting_put(const struct backup_setting *setting,
                               const struct cluster_config *config,
                               struct hf_error *error)
{
    struct hf_buf text = HF_BUF_INIT(TEXT_MAX);
    struct child child = {.in = 0};
    char key[KEY_SIZE];
    enum hf_err err;

    snprintf(key, sizeof(key), KEY_FORMAT, config->prefix);
    if (hf_field_encode(fields, setting, &text))
        err = hf_error_set(error, HF_ERR_CONFIG, "the setting is too long");
    else
        err = child_memory_file(text.data, text.size, &child.in, error);
    hf_buf_clear(&text);
    if (err)
        return err;
    err = cluster_config_etcdctl(
        config, NULL, &child,
        CHILD_ARGV("--command-timeout=30s", "put", "--", key), error);
    close(child.in);
    return err;
}

enum hf_err backup_setting_save_copy(const struct backup_setting *setting,
                                     const struct cluster_config *config,
                                     struct hf_error *error)
{
    char name[BLOB_NAME_SIZE];

    snprintf(name, sizeof(name), COPY_FORMAT, config->name);
    return blob_write(config->snapshots, name, fields, setting, HF_BLOB_REPLACE,
                      error);
}

void backup_setting_export(const struct backup_setting *setting)
{
    if (getenv("AWS_ACCESS_KEY_ID"))
        return;
    for (size_t i = 0; i < BACKUP_VARIABLES; i++) {
        if (setting->variables[i][0])
            (void)setenv(fields[i].name, setting->variables[i], 1);
    }
}

void backup_setting_add_witness(struct cluster_config *config)
{
    struct backup_setting setting;
    char name[BLOB_NAME_SIZE];
    struct hf_error error;

    if (!config->server)
        return;
    snprintf(name, sizeof(name), COPY_FORMAT, config->name);
    if (blob_read(config->snapshots, name, fields, &setting, &error)) {
        if (error.code != HF_ERR_NOT_HELD)
            lockctl_note("the place of the backups is unknown: %s", error.text);
        return;
    }
    backup_setting_export(&setting);
    memcpy(config->backups, setting.place, sizeof(config->backups));
    if (config->backups[0] && config->has_default_witnesses &&
        strcmp(config->backups, config->snapshots) != 0)
        config->witnesses[config->witness_count++] = config->backups;
}
