/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl cluster snapshot` saves a snapshot of etcd. This file also fetches
 * saved snapshots; see snapshot.h.
 */
#include "cmd/lockctl/cluster/snapshot.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/hex.h"
#include "base/utc.h"
#include "cmd/lockctl/cluster/blob.h"
#include "cmd/lockctl/cluster/scratch.h"
#include "cmd/lockctl/cluster/witness.h"
#include "cmd/lockctl/main.h"

static const struct hf_field fields[] = {
    HF_FIELD(struct snapshot, name, TEXT, ALWAYS),
    HF_FIELD(struct snapshot, cluster, TEXT, OPTIONAL),
    HF_FIELD(struct snapshot, at_wall_ms, I64, ALWAYS),
    HF_FIELD(struct snapshot, store_id, TEXT, ALWAYS),
    HF_FIELD(struct snapshot, epoch, U32, ALWAYS),
    HF_FIELD(struct snapshot, revision, DECIMAL, ALWAYS),
    HF_FIELD(struct snapshot, bytes, U64, ALWAYS),
    HF_FIELD(struct snapshot, sha256, HEX, ALWAYS),
    HF_FIELD_IGNORE_OTHERS};

/* The part of the output of `etcdutl snapshot status` that we need. */
static const struct hf_field status_fields[] = {
    HF_FIELD(struct snapshot, revision, U64, ALWAYS), HF_FIELD_IGNORE_OTHERS};

static const char *file_of(const struct cluster_config *config,
                           const char *name, const char *ending,
                           char to[BLOB_NAME_SIZE])
{
    snprintf(to, BLOB_NAME_SIZE, "%s/snapshots/%s.%s", config->name, name,
             ending);
    return to;
}

static enum hf_err checksum(int fd, uint8_t to[32], struct hf_error *error)
{
    struct child child = {.in = fd};

    if (child_run(&child, CHILD_ARGV("sha256sum"), error))
        return error->code;
    if (!hf_unhex(child.text, 32, to))
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "sha256sum has printed no checksum");
    return HF_ERR_OK;
}

static enum hf_err open_copy(struct snapshot *snapshot, const char *path,
                             struct hf_error *error)
{
    snapshot->fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (snapshot->fd < 0)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "cannot open %s", path);
    return HF_ERR_OK;
}

enum hf_err snapshot_fetch(struct snapshot *snapshot,
                           const struct cluster_config *config,
                           const char *name, const struct scratch *scratch,
                           struct hf_error *error)
{
    char path[SCRATCH_PATH_SIZE];
    char file[BLOB_NAME_SIZE];
    uint8_t sha256[32] = {0};

    snprintf(path, sizeof(path), "%s/snapshot", scratch->path);
    if (blob_read(config->snapshots,
                  file_of(config, name ? name : "newest", "json", file), fields,
                  snapshot, error))
        return hf_error_set(error, HF_ERR_UNAVAILABLE, "no snapshot: %s",
                            error->text);
    if (snapshot->name[strspn(snapshot->name, "0123456789T.Z")] ||
        snapshot->epoch > HF_EPOCH_MAX || snapshot->at_wall_ms < 0) {
        snapshot->name[0] = '\0';
        return hf_error_set(error, HF_ERR_DAMAGED, "%s/%s is damaged",
                            config->snapshots, file);
    }
    if (snapshot->cluster[0] && strcmp(snapshot->cluster, config->name) != 0)
        return hf_error_set(error, HF_ERR_DAMAGED,
                            "%s/%s is a snapshot of the cluster %s, not of %s",
                            config->snapshots, file, snapshot->cluster,
                            config->name);
    if (open_copy(snapshot, path, error) ||
        blob_get(config->snapshots, file_of(config, snapshot->name, "db", file),
                 snapshot->fd, error) ||
        checksum(snapshot->fd, sha256, error))
        return hf_error_set(error, HF_ERR_UNAVAILABLE, "%s", error->text);
    if (memcmp(sha256, snapshot->sha256, sizeof(sha256)) != 0)
        return hf_error_set(error, HF_ERR_DAMAGED,
                            "%s/%s does not match its checksum; choose an "
                            "older one with --snapshot",
                            config->snapshots, file);
    return HF_ERR_OK;
}

void snapshot_clear(struct snapshot *snapshot)
{
    if (snapshot->fd > 0)
        close(snapshot->fd);
    snapshot->fd = 0;
}

void snapshot_text(const struct snapshot *snapshot, struct hf_buf *to)
{
    (void)hf_buf_printf(to,
                        "snapshot  %s: epoch %" PRIu32 ", revision %" PRIu64
                        ", %" PRIu64 " bytes\n",
                        snapshot->name, snapshot->epoch, snapshot->revision,
                        snapshot->bytes);
}

void snapshot_json(const struct snapshot *snapshot, struct hf_json *json)
{
    (void)hf_field_encode(fields, snapshot, hf_json_value(json, "snapshot"));
}

/* ---- removing old snapshots ---------------------------------------------- */

enum { NAME_LENGTH = sizeof("20270104T063000.125Z") - 1 };

/*
 * Whether the file belongs to a snapshot that lockctl has written. This
 * includes the partial files of a killed run, but not a copy that somebody has
 * made under another name.
 */
static int is_snapshot_file(const struct dirent *entry)
{
    const char *ending = entry->d_name + NAME_LENGTH;

    return strspn(entry->d_name, "0123456789T.Z") == NAME_LENGTH + 1 &&
           (!strcmp(ending, ".db") || !strcmp(ending, ".json") ||
            !fnmatch(".*.part-??????", ending, 0));
}

/*
 * Keeps `newest`, the snapshot just taken, and the config->keep - 1 snapshots
 * before it, and removes the older ones. Snapshots with a later date are
 * neither counted nor removed, so that wrong dates cannot displace the new
 * snapshot. The files are visited in descending order, so each NAME.json is
 * removed before its NAME.db. An interrupted run therefore leaves no NAME.json
 * whose NAME.db is missing.
 */
static enum hf_err prune(const struct cluster_config *config,
                         const char *newest, struct hf_error *error)
{
    char folder[BLOB_URL_MAX + BLOB_NAME_SIZE];
    char oldest[NAME_LENGTH];
    enum hf_err err = HF_ERR_OK;
    struct dirent **files;
    size_t kept = 0;
    int count;

    memcpy(oldest, newest, NAME_LENGTH);
    snprintf(folder, sizeof(folder), "%s/%s/snapshots", config->snapshots,
             config->name);
    count = scandir(folder, &files, is_snapshot_file, alphasort);
    if (count < 0)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "cannot list %s", folder);
    while (count--) {
        const char *name = files[count]->d_name;
        int order = memcmp(name, oldest, NAME_LENGTH);
        char path[PATH_MAX];

        snprintf(path, sizeof(path), "%s/%s", folder, name);
        if (kept == config->keep) {
            if (order < 0 && unlink(path) && errno != ENOENT)
                err = hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                         "cannot remove %s", path);
        } else if (order <= 0 && !strcmp(name + NAME_LENGTH, ".json")) {
            memcpy(oldest, name, NAME_LENGTH);
            kept++;
        }
        free(files[count]);
    }
    free(files);
    return err;
}

/* ---- taking a snapshot --------------------------------------------------- */

/*
 * Checks that the cluster shows no sign of lost data, because such data must
 * not become the newest snapshot. Then fills in the description of the new
 * snapshot.
 *
 * One sign is that the cluster is sealed, that is, has stopped granting locks.
 * The other is that a witness knows a higher epoch than the cluster does. The
 * epoch is the high part of every fencing token, and witnesses are records of
 * the used epochs that are kept outside etcd.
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
                            "see lockctl cluster status");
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
        if (open_copy(snapshot, path, error))
            return error->code;
        *source = &config->members[i];
        snapshot->bytes = (uint64_t)lseek(snapshot->fd, 0, SEEK_END);
        return checksum(snapshot->fd, snapshot->sha256, error);
    }
    return hf_error_set(error, HF_ERR_UNAVAILABLE,
                        "no member has given a snapshot");
}

/*
 * Whether `list`, the output of `etcdctl member list`, has the member's name
 * and peer URL. Each line is "ID, STATUS, NAME, PEER URLS, CLIENT URLS,
 * LEARNER".
 */
static bool is_listed(const struct cluster_config_member *member,
                      const char *list)
{
    char word[BLOB_URL_MAX + 8];
    const char *peers;

    snprintf(word, sizeof(word), ", %s, ", member->name);
    peers = strstr(list, word);
    if (!peers)
        return false;
    peers += strlen(word);
    snprintf(word, sizeof(word), "%s,", member->peer);
    return memmem(peers, strcspn(peers, " "), word, strlen(word)) != NULL;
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
    struct child child = {.in = 0};
    bool is_same = true;
    size_t count = 1;

    if (cluster_config_etcdctl(config, source, &child,
                               CHILD_ARGV("member", "list"), error))
        return error->code;
    for (const char *at = child.text; *at; at++)
        count += *at == '\n';
    for (size_t i = 0; i < config->member_count; i++)
        is_same &= is_listed(&config->members[i], child.text);
    if (is_same && count == config->member_count)
        return HF_ERR_OK;
    return hf_error_set(
        error, HF_ERR_CONFIG,
        "the members in %s are not those of etcd, so a restore would go wrong; "
        "compare names and peer URLs with etcdctl member list",
        config->yaml.file);
}

static enum hf_err publish(const struct cluster_config *config,
                           const struct cluster_config_member *source,
                           struct witnesses *witnesses,
                           const struct snapshot *snapshot,
                           struct hf_error *error)
{
    const char *url = config->snapshots;
    char file[BLOB_NAME_SIZE];
    enum hf_err err;

    if (blob_put(url, file_of(config, snapshot->name, "db", file), snapshot->fd,
                 HF_BLOB_REPLACE, error) ||
        blob_write(url, file_of(config, snapshot->name, "json", file), fields,
                   snapshot, HF_BLOB_REPLACE, error) ||
        blob_write(url, file_of(config, "newest", "json", file), fields,
                   snapshot, HF_BLOB_REPLACE, error))
        return error->code;
    /* The witnesses record, outside etcd, which epochs the cluster has used.
     * Write the current epoch to any witness that is new or has missed it. */
    if (witnesses_record(witnesses, snapshot->epoch, error))
        err = HF_ERR_UNAVAILABLE;
    else
        err = check_members(config, source, error);
    if (config->keep && prune(config, snapshot->name, error))
        err = error->code;
    if (!err)
        return HF_ERR_OK;
    return hf_error_set(error, err, "the snapshot is saved, but %s",
                        error->text);
}

int lockctl_cluster_snapshot(struct lockctl *ctl)
{
    struct snapshot snapshot = {.fd = 0};
    struct scratch scratch = {.cleaner = 0};
    struct cluster_config config = {.name = NULL};
    const struct cluster_config_member *source = NULL;
    struct witnesses witnesses;
    struct hf_error error;
    int status = 0;

    if (cluster_config_read(&config, ctl->options.cluster, &error) ||
        check_and_describe(ctl, &config, &witnesses, &snapshot, &error) ||
        scratch_init(&scratch, &error) ||
        save(&config, &scratch, &source, &snapshot, &error) ||
        publish(&config, source, &witnesses, &snapshot, &error)) {
        status = lockctl_fail(&error);
    } else if (ctl->options.is_json) {
        (void)hf_field_encode(fields, &snapshot, &ctl->out);
        (void)hf_buf_add(&ctl->out, "\n", 1);
    } else {
        snapshot_text(&snapshot, &ctl->out);
    }
    snapshot_clear(&snapshot);
    scratch_clear(&scratch);
    cluster_config_clear(&config);
    return status;
}
