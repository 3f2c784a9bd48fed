/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl cluster backup [PLACE RECIPIENT...]` sets or shows where the servers
 * send their backups; see backup_setting.h.
 */
#include <stdlib.h>
#include <string.h>

#include "cmd/lockctl/cluster/backup.h"
#include "cmd/lockctl/context/output.h"

/* Tries the recipients and the place first, so that a mistake does not replace
 * a setting that works. */
static enum hf_err change(struct lockctl *ctl,
                          const struct cluster_config *config,
                          struct backup_setting *setting,
                          struct hf_error *error)
{
    const char *const *operands = (const char *const *)ctl->opts.operands;
    struct hf_epoch_info info;

    if (!operands[1])
        return hf_error_set(
            error, HF_ERR_USAGE,
            "give a public key after the place; age-keygen creates one");
    if (hf_blob_is_s3(operands[0]) && getenv("AWS_SESSION_TOKEN"))
        return hf_error_set(error, HF_ERR_USAGE,
                            "credentials with AWS_SESSION_TOKEN expire; give "
                            "the servers an access key of their own");
    if (backup_setting_init(setting, operands[0], operands + 1, error) ||
        backup_check_recipients(setting, error) ||
        cluster_config_epoch(config, ctl, &info, error))
        return error->code;
    if (info.sealed)
        return hf_error_set(error, HF_ERR_SEALED,
                            "the cluster is sealed, so nothing was changed; "
                            "see lockctl epoch show");
    if (backup_claim_place(setting->place, config->name, info.store_id,
                           info.epoch, ctl->options.is_dry_run, error))
        return error->code;
    (void)backup_warn_if_local(setting, config);
    if (ctl->options.is_dry_run) {
        lockctl_note("this would be the setting; nothing was changed");
        return HF_ERR_OK;
    }
    if (backup_setting_put(setting, config, error))
        return error->code;
    return backup_setting_save_copy(setting, config, error);
}

static enum hf_err run(struct lockctl *ctl, struct cluster_config *config,
                       struct backup_setting *setting, struct hf_error *error)
{
    if (cluster_config_read(config, ctl->options.cluster, error))
        return error->code;
    if (!config->server)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "backups are for servers that arbiter join has set "
                            "up, but %s has no setting server; see "
                            "lockctl-cluster(8)",
                            config->yaml.file);
    if (cluster_config_choose(config, &config->server, 1, error))
        return error->code;
    if (ctl->opts.operand_count)
        return change(ctl, config, setting, error);
    if (backup_setting_get(setting, config, error))
        return error->code;
    if (!setting->place[0])
        return hf_error_set(error, HF_ERR_NOT_HELD,
                            "the servers send no backups; see \"Back up the "
                            "servers\" in operations.md");
    return HF_ERR_OK;
}

/* Prints the setting without its credentials. This splits its recipients. */
static void print(struct lockctl *ctl, struct backup_setting *setting)
{
    char *rest = setting->recipients;
    struct hf_json json;

    if (!ctl->options.is_json) {
        (void)hf_buf_printf(&ctl->out, "place     %s\n", setting->place);
        while (rest && *rest)
            (void)hf_buf_printf(&ctl->out, "recipient %s\n",
                                strsep(&rest, "\n"));
        return;
    }
    hf_json_begin_line(&json, &ctl->out);
    hf_json_text(&json, "place", setting->place);
    hf_json_array(&json, "recipients");
    while (rest && *rest)
        hf_json_text(&json, NULL, strsep(&rest, "\n"));
    hf_json_array_end(&json);
    hf_json_end_line(&json);
}

int lockctl_cluster_backup(struct lockctl *ctl)
{
    struct cluster_config config = {.name = NULL};
    struct backup_setting setting = {.place = ""};
    struct hf_error error;
    int status = 0;

    if (run(ctl, &config, &setting, &error))
        status = lockctl_fail(&error);
    else
        print(ctl, &setting);
    cluster_config_clear(&config);
    return status;
}
