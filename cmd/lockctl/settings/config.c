/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl config` shows the settings that the tools use, and where each of
 * them comes from.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/table.h"
#include "client/config.h"
#include "client/open.h"
#include "client/remote/remote_rules.h"
#include "cmd/lockctl/class/text.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/output.h"

static const struct table_column columns[] = {{.title = "SETTING"},
                                              {.title = "VALUE"},
                                              {.title = "FROM"},
                                              {.title = NULL}};

struct settings {
    struct table table;
    struct hf_json *json; /* NULL if the output is a table */
};

static void add_setting(struct settings *to, const char *name,
                        const char *value, const char *from)
{
    if (to->json) {
        hf_json_object(to->json, name);
        hf_json_text(to->json, "value", value);
        hf_json_text(to->json, "from", from);
        hf_json_object_end(to->json);
    } else {
        table_add(&to->table, name);
        table_add(&to->table, value);
        table_add(&to->table, from);
    }
}

static void add_file_setting(struct settings *to, const char *name,
                             const char *value, const char *usual)
{
    add_setting(to, name, value ? value : usual,
                value ? hf_config_file() : "default");
}

/*
 * Adds a setting whose value is a path or inline PEM text. Anything that is not
 * clearly a path is hidden, so that even a badly pasted private key is never
 * printed.
 */
static void add_pem(struct settings *to, const char *name, const char *value)
{
    if (value && value[0] != '/' && access(value, F_OK))
        value = "(text, not shown)";
    add_file_setting(to, name, value, "");
}

/* Adds a setting whose value is a URL, without any user name and password in
 * it. */
static void add_url(struct settings *to, const char *name, const char *value)
{
    const char *at = value ? strrchr(value, '@') : NULL;

    add_file_setting(to, name, at ? at + 1 : value, "");
}

static const char *origin(const char *variable)
{
    const char *value = getenv(variable);

    return value && *value ? variable : "default";
}

static void add_all(struct lockctl *ctl, struct settings *to,
                    struct hf_store_name store, const struct hf_config *config)
{
    char folder[PATH_MAX];

    add_setting(to, "file", hf_config_file(), origin("HOLDFAST_CONFIG"));
    add_setting(to, "store", store.text, store.from);
    if (!hf_store_is_remote(&ctl->sys, store.text)) {
        add_setting(to, "classes", class_folder(ctl),
                    origin("HOLDFAST_CLASSES"));
    } else {
        add_setting(to, "classes", "(those of the arbiter)", store.from);
        hf_rules_folder(folder);
        add_setting(to, "rules", folder, origin("HOLDFAST_RULES"));
    }
    add_file_setting(to, "credentials", config->credentials, "");
    add_pem(to, "ca", config->ca);
    add_pem(to, "certificate", config->certificate);
    add_pem(to, "key", config->key);
    add_file_setting(to, "token_file", config->token_file, "");
    add_file_setting(to, "arbiter_id", config->arbiter_id, "");
    add_file_setting(to, "store_order", config->store_order, "random");
    add_url(to, "proxy", config->proxy);
    add_file_setting(to, "on_failure", config->on_failure, "");
    add_file_setting(to, "output_on_failure", config->output_on_failure,
                     "false");
    add_file_setting(to, "log", config->log, "none");
    add_file_setting(to, "notify_command", config->notify_command, "");
}

int lockctl_config(struct lockctl *ctl)
{
    struct hf_store_name store = hf_store_name(ctl->options.store);
    struct hf_config config = {.store = NULL};
    struct settings settings = {.json = NULL};
    struct hf_error error;
    struct hf_json json;

    /* As lockrun does, ignore an invalid configuration file if the store can be
     * opened without it. */
    if (hf_config_read(&ctl->sys, hf_config_file(), &config, &error)) {
        if (!store.text || strncmp(store.text, "https:", 6) == 0)
            return lockctl_fail(&error);
        lockctl_note("%s; its settings are not used", error.text);
    }
    if (!store.text)
        store = (struct hf_store_name){config.store, hf_config_file()};
    if (!store.text) {
        ctl->is_quiet = true;
        if (lockctl_open(ctl, true, &error)) {
            hf_config_clear(&config);
            return lockctl_fail(&error);
        }
        store = (struct hf_store_name){ctl->transport->name, "default"};
    }
    if (ctl->options.is_json) {
        settings.json = &json;
        hf_json_begin_line(&json, &ctl->out);
        add_all(ctl, &settings, store, &config);
        hf_json_end_line(&json);
    } else {
        table_init(&settings.table, columns);
        add_all(ctl, &settings, store, &config);
        table_finish(&settings.table, 0, &ctl->out);
    }
    hf_config_clear(&config);
    return 0;
}
