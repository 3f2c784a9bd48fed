/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl cluster snapshot` saves a snapshot of etcd (snapshot.h), and sends a
 * backup (backup.h) if the cluster has a place for backups.
 */
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/utc.h"
#include "base/words.h"
#include "cmd/lockctl/cluster/backup.h"
#include "cmd/lockctl/cluster/snapshot.h"
#include "cmd/lockctl/cluster/witness.h"
#include "cmd/lockctl/context/output.h"

enum { RETRY_MS = 1000 };

/* The part of the output of `etcdutl snapshot status` that we need. */
static const struct hf_field status_fields[] = {
    HF_FIELD(struct snapshot, revision, U64, ALWAYS), HF_FIELD_IGNORE_OTHERS};

/*
 * Checks that the cluster shows no sign of lost data, because such data must
 * not become the newest snapshot. Then fills in the description of the new
 * snapshot.
 *
 * One sign is that the cluster is sealed. The other is that a witness knows a
 * higher epoch than the cluster does.
 */
static enum hf_err check_and_describe(struct lockctl *ctl,
                                      const struct cluster_config *config,
                                      struct witnesses *witnesses,
                                      struct snapshot *snapshot,
                                      struct hf_error *error)
{
    struct hf_wall now = ctl->sys.wall(&ctl->sys);
    struct hf_utc_text time = hf_utc_print(now, 3);
    struct hf_epoch_info info;
    char *to = snapshot->name;

    /* Read the witnesses' epoch before the cluster's. In the other order, the
     * cluster would look outdated if somebody raised the epoch between the two
     * reads. */
    witnesses_read(witnesses, config, false);
    if (cluster_config_epoch(config, ctl, &info, error))
        return error->code;
    if (info.sealed)
        return hf_error_set(error, HF_ERR_SEALED,
                            "the cluster is sealed, so no snapshot is taken; "
                            "see lockctl epoch show");
    if (info.epoch < witnesses->highest)
        return hf_error_set(
            error, HF_ERR_UNAVAILABLE,
            "the cluster serves epoch %" PRIu32 ", but a witness knows %" PRIu32
            ", so no snapshot is taken. If another cluster has replaced this "
            "one, stop this one. Otherwise run lockctl epoch advance",
            info.epoch, witnesses->highest);
    snprintf(snapshot->cluster, sizeof(snapshot->cluster), "%s", config->name);
    for (const char *from = time.text; *from; from++) {
        if (*from != '-' && *from != ':')
            *to++ = *from;
    }
    snapshot->at_wall_ms = now.ns / 1000000;
    snapshot->epoch = info.epoch;
    memcpy(snapshot->store_id, info.store_id, sizeof(info.store_id));
    return HF_ERR_OK;
}

/*
 * Whether `record`, the beginning of a member's store record, has the epoch
 * `epoch` and no seal. The store's id does not show that the member has the
 * data that the arbiter serves, because a restore keeps that id.
 */
static bool serves_epoch(const char *record, uint32_t epoch)
{
    char member[32];

    snprintf(member, sizeof(member), "\"epoch_min\":%" PRIu32 ",", epoch);
    return strstr(record, member) && !strstr(record, "\"failed\":");
}

/*
 * Saves a snapshot from one member to `path`. A member that is cut off from the
 * quorum would send stale data. So we first send the member a linearizable
 * read, which fails without a quorum.
 */
static enum hf_err save_from(const struct cluster_config *config,
                             const struct cluster_config_member *member,
                             const char *path, struct snapshot *snapshot,
                             struct hf_error *error)
{
    char key[BLOB_URL_MAX + sizeof("store")];
    struct child child = {.in = 0};

    snprintf(key, sizeof(key), "%sstore", config->prefix);
    if (cluster_config_etcdctl(config, member, &child,
                               CHILD_ARGV("get", "--", key), error))
        return error->code;
    if (!strstr(child.text, snapshot->store_id))
        return hf_error_set(error, HF_ERR_CONFIG,
                            "it does not have the arbiter's store; check "
                            "client and prefix in %s",
                            config->yaml.file);
    if (!serves_epoch(child.text, snapshot->epoch))
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "it does not serve the arbiter's epoch %" PRIu32
                            "; if a restore has replaced its cluster, stop "
                            "this member, or add its server again",
                            snapshot->epoch);
    if (cluster_config_etcdctl(
            config, member, &child,
            CHILD_ARGV("--command-timeout=10m", "snapshot", "save", path),
            error) ||
        child_run(&child,
                  CHILD_ARGV("etcdutl", "snapshot", "status", "-wjson", path),
                  error))
        return error->code;
    return hf_field_decode(status_fields, child.text, strlen(child.text),
                           snapshot, error);
}

static enum hf_err save(const struct cluster_config *config,
                        const struct scratch *scratch,
                        const struct cluster_config_member **source,
                        struct snapshot *snapshot, struct hf_error *error)
{
    char path[SCRATCH_PATH_SIZE];

    snprintf(path, sizeof(path), "%s/snapshot", scratch->path);
    for (size_t i = 0; i < config->member_count; i++) {
        if (save_from(config, &config->members[i], path, snapshot, error)) {
            lockctl_note("member %s: %s", config->members[i].name, error->text);
            continue;
        }
        if (scratch_open(scratch, "snapshot", &snapshot->fd, error))
            return error->code;
        *source = &config->members[i];
        snapshot->bytes = (uint64_t)lseek(snapshot->fd, 0, SEEK_END);
        return snapshot_checksum(snapshot, snapshot->sha256, error);
    }
    return hf_error_set(error, HF_ERR_UNAVAILABLE,
                        "no member has given a snapshot");
}

/* Whether `list` has the member's name and peer URL. */
static bool is_listed(const struct cluster_config_member *member,
                      const struct etcdctl_members *list)
{
    for (size_t i = 0; i < list->count; i++) {
        if (strcmp(list->at[i].name, member->name) == 0)
            return hf_word_index(list->at[i].peers, ",", member->peer) >= 0;
    }
    return false;
}

/*
 * Checks that clusters.yaml lists the same members as etcd does. After a
 * restore, members that were not listed could continue as a second cluster. We
 * make this check whenever we take a snapshot, because by the time of a restore
 * etcd is down and cannot be asked.
 */
static enum hf_err check_members(const struct cluster_config *config,
                                 const struct cluster_config_member *source,
                                 struct hf_error *error)
{
    struct etcdctl_members list;
    bool is_same = true;

    if (cluster_config_list(config, source, &list, error))
        return error->code;
    for (size_t i = 0; i < config->member_count; i++)
        is_same &= is_listed(&config->members[i], &list);
    if (is_same && list.count == config->member_count)
        return HF_ERR_OK;
    return hf_error_set(
        error, HF_ERR_CONFIG,
        "the members in %s are not those of etcd, so a restore would go wrong; "
        "compare names and peer URLs with etcdctl member list",
        config->yaml.file);
}

/* Records the names of etcd's voting members, which a restore uses unless it is
 * given others. */
static enum hf_err record_servers(const struct cluster_config *config,
                                  struct snapshot *snapshot,
                                  struct hf_error *error)
{
    struct etcdctl_members list;

    if (cluster_config_list(config, NULL, &list, error))
        return error->code;
    snprintf(snapshot->server, sizeof(snapshot->server), "%s", config->server);
    for (size_t i = 0; i < list.count; i++) {
        size_t size = strlen(snapshot->servers);

        if (list.at[i].name[0] && !list.at[i].is_learner)
            snprintf(snapshot->servers + size, sizeof(snapshot->servers) - size,
                     "%s%s", size ? "," : "", list.at[i].name);
    }
    return HF_ERR_OK;
}

struct command {
    struct lockctl *ctl;
    struct cluster_config config;
    struct scratch scratch;
    struct witnesses witnesses;
    struct snapshot snapshot;
    const struct cluster_config_member *source;
    const char *stamps; /* the folder of --stamps, or NULL to renew none */
};

static enum hf_err take_once(struct command *command, struct hf_error *error)
{
    const struct cluster_config *config = &command->config;
    struct snapshot *snapshot = &command->snapshot;

    snapshot_clear(snapshot);
    if (check_and_describe(command->ctl, config, &command->witnesses, snapshot,
                           error) ||
        save(config, &command->scratch, &command->source, snapshot, error))
        return error->code;
    return config->server ? record_servers(config, snapshot, error) : HF_ERR_OK;
}

/* Tries for as long as --wait allows. A server that has just started may lack
 * its socket, its member or its view of the cluster, so any error is retried.
 */
static enum hf_err take(struct command *command, struct hf_error *error)
{
    struct hf_sys *sys = &command->ctl->sys;
    struct hf_time end = hf_time_add(sys->steady(sys),
                                     command->ctl->options.ready_wait.duration);

    while (take_once(command, error)) {
        if (hf_time_reached(end, sys->steady(sys)))
            return error->code;
        lockctl_note("%s; trying again", error->text);
        (void)poll(NULL, 0, RETRY_MS);
    }
    return HF_ERR_OK;
}

/* Renews a file in the folder of --stamps. That folder belongs to the arbiter's
 * user, so the file is replaced by a rename, which follows no symbolic link. */
static enum hf_err stamp(const struct command *command, const char *name,
                         struct hf_error *error)
{
    const char *folder = command->stamps;
    const struct hf_buf empty = HF_BUF_INIT(1);
    char path[PATH_MAX];
    int errnum;

    if (!folder)
        return HF_ERR_OK;
    snprintf(path, sizeof(path), "%s/%s", folder, name);
    errnum = hf_file_write(AT_FDCWD, path, &empty, 0644, 0);
    if (errnum)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errnum,
                                  "%s cannot be written", path);
    return HF_ERR_OK;
}

static enum hf_err publish(struct command *command, struct hf_error *error)
{
    const struct cluster_config *config = &command->config;
    const struct snapshot *snapshot = &command->snapshot;
    char folder[BLOB_NAME_SIZE];
    enum hf_err err = HF_ERR_OK;

    if (snapshot_store(snapshot, config, error))
        return error->code;
    /* The witnesses record, outside etcd, which epochs the cluster has used.
     * Write the current epoch to any witness that is new or has missed it. */
    if (witnesses_record(&command->witnesses, snapshot->epoch, error))
        err = HF_ERR_UNAVAILABLE;
    else if (!config->server)
        err = check_members(config, command->source, error);
    snprintf(folder, sizeof(folder), "%s/snapshots/", config->name);
    if (config->keep && snapshot_prune(config->snapshots, folder, config->keep,
                                       snapshot->name, error))
        err = error->code;
    if (!err)
        err = stamp(command, "snapshot.stamp", error);
    if (!err)
        return HF_ERR_OK;
    return hf_error_set(error, err, "the snapshot is saved, but %s",
                        error->text);
}

static enum hf_err back_up(const struct command *command,
                           struct hf_error *error)
{
    const struct cluster_config *config = &command->config;
    struct backup_setting setting;

    if (backup_setting_get(&setting, config, error) ||
        backup_setting_save_copy(&setting, config, error))
        return error->code;
    if (!setting.place[0])
        return HF_ERR_OK;
    backup_setting_export(&setting);
    if (backup_send(&setting, config, &command->snapshot, &command->scratch,
                    error))
        return error->code;
    if (backup_warn_if_local(&setting, config))
        return HF_ERR_OK;
    return stamp(command, "backup.stamp", error);
}

static enum hf_err run(struct command *command, struct hf_error *error)
{
    struct cluster_config *config = &command->config;

    if (cluster_config_read(config, command->ctl->options.cluster, error) ||
        (config->server &&
         cluster_config_choose(config, &config->server, 1, error)) ||
        scratch_init(&command->scratch, error) || take(command, error) ||
        publish(command, error))
        return error->code;
    if (config->server && back_up(command, error))
        return hf_error_wrap(
            error, "the snapshot is saved, but the backup has failed");
    return HF_ERR_OK;
}

static int snapshot_cluster(struct lockctl *ctl, bool completes)
{
    struct command command = {.ctl = ctl,
                              .stamps = completes ? ctl->options.stamps : NULL};
    struct hf_error error;
    int status = 0;

    if (run(&command, &error)) {
        status = lockctl_fail(&error);
    } else if (ctl->options.is_json) {
        (void)hf_field_encode(snapshot_fields, &command.snapshot, &ctl->out);
        (void)hf_buf_add(&ctl->out, "\n", 1);
    } else {
        snapshot_text(&command.snapshot, &ctl->out);
    }
    snapshot_clear(&command.snapshot);
    scratch_clear(&command.scratch);
    cluster_config_clear(&command.config);
    return status;
}

int lockctl_cluster_snapshot(struct lockctl *ctl)
{
    return cluster_config_for_each(ctl, snapshot_cluster);
}
