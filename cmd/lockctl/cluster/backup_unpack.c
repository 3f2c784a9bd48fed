/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl cluster unpack PLACE CLUSTER SERVER` gives a new machine the
 * settings and keys of a lost server, and the newest snapshot. The machine is
 * then like a server that has lost only etcd's data, and a restore does the
 * rest.
 */
#include "api/enrollment.h"
#include "cmd/lockctl/cluster/backup.h"
#include "cmd/lockctl/cluster/witness.h"
#include "cmd/lockctl/context/output.h"

struct command {
    struct backup backup;
    struct backup_setting setting;
    struct scratch scratch;
    struct snapshot snapshot;
    struct cluster_config config;
};

/* Refuses a server that was removed before the snapshot. Its CAs may be
 * outdated, and the hosts no longer ask it. */
static enum hf_err check_is_member(const struct command *command,
                                   struct hf_error *error)
{
    struct cluster_config last = {.server = command->backup.server};

    if (snapshot_choose_members(&command->snapshot, &last, error))
        return error->code;
    if (!cluster_config_member(&last, last.server))
        return hf_error_set(
            error, HF_ERR_USAGE,
            "%s was no longer a server at the last backup; choose one of %s",
            last.server, command->snapshot.servers);
    return HF_ERR_OK;
}

/* Fetches the backup, and performs all checks that change nothing. */
static enum hf_err prepare(struct command *command, struct hf_error *error)
{
    static const char *const no_recipients[] = {NULL};
    struct backup *backup = &command->backup;

    if (!backup->identity)
        return hf_error_set(error, HF_ERR_USAGE,
                            "cluster unpack needs --identity with the private "
                            "key of the backups");
    if (!hf_is_host_name(backup->cluster) || !hf_is_host_name(backup->server))
        return hf_error_set(
            error, HF_ERR_USAGE,
            "after the place, give the names of the cluster and of a server");
    if (backup_setting_init(&command->setting, backup->place, no_recipients,
                            error) ||
        scratch_init(&command->scratch, error) ||
        backup_fetch(backup, &command->snapshot, &command->scratch, error) ||
        check_is_member(command, error))
        return error->code;
    return backup_run_step(backup, "inspect", error);
}

static enum hf_err install(struct command *command, struct hf_error *error)
{
    struct cluster_config *config = &command->config;
    struct witnesses witnesses;

    if (backup_run_step(&command->backup, "install", error) ||
        cluster_config_read(config, command->backup.cluster, error) ||
        backup_setting_save_copy(&command->setting, config, error) ||
        snapshot_store(&command->snapshot, config, error))
        return error->code;
    if (!config->has_default_witnesses)
        return HF_ERR_OK;
    /* The server's own witness was lost with it. Each reservation needed the
     * place of the backups too, so that place knows the last epoch. */
    backup_setting_add_witness(config);
    witnesses_read(&witnesses, config, false);
    if (witnesses_check(&witnesses, error))
        return error->code;
    return witnesses_record(&witnesses, witnesses.highest, error);
}

static void print(const struct command *command, struct lockctl *ctl)
{
    bool is_dry_run = ctl->options.is_dry_run;
    struct hf_json json;

    if (ctl->options.is_json) {
        hf_json_begin_line(&json, &ctl->out);
        hf_json_text(&json, "outcome",
                     is_dry_run ? "would-unpack" : "unpacked");
        backup_json(&command->backup, &json);
        snapshot_json(&command->snapshot, &json);
        hf_json_end_line(&json);
        return;
    }
    backup_text(&command->backup, &ctl->out);
    snapshot_text(&command->snapshot, &ctl->out);
    if (is_dry_run)
        (void)hf_buf_add_str(&ctl->out, "Both would be installed here.\n");
    else
        (void)hf_buf_add_str(
            &ctl->out,
            "Both are installed. Continue with \"Restore after "
            "losing all servers\" in disasters.md.\n"
            "If this is a rehearsal, stop here and use lockctl cluster drill: "
            "a restore would seal the real cluster as soon as it reaches "
            "it.\n");
}

int lockctl_cluster_unpack(struct lockctl *ctl)
{
    struct command command = {.backup = {.place = ctl->opts.operands[0],
                                         .cluster = ctl->opts.operands[1],
                                         .server = ctl->opts.operands[2],
                                         .name = ctl->options.snapshot,
                                         .identity = ctl->options.identity}};
    struct hf_error error;
    int status = 0;

    if (prepare(&command, &error) ||
        (!ctl->options.is_dry_run && install(&command, &error)))
        status = lockctl_fail(&error);
    else
        print(&command, ctl);
    backup_clear(&command.backup);
    snapshot_clear(&command.snapshot);
    scratch_clear(&command.scratch);
    cluster_config_clear(&command.config);
    return status;
}
