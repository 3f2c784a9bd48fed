/* SPDX-License-Identifier: Apache-2.0 */
/* Stores, fetches and removes snapshots; see snapshot.h. */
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

#include "api/enrollment.h"
#include "base/hex.h"
#include "cmd/lockctl/cluster/blob.h"
#include "subprocess/scratch.h"

const struct hf_field snapshot_fields[] = {
    HF_FIELD(struct snapshot, name, TEXT, ALWAYS),
    HF_FIELD(struct snapshot, cluster, TEXT, OPTIONAL),
    HF_FIELD(struct snapshot, server, TEXT, OPTIONAL),
    HF_FIELD(struct snapshot, servers, TEXT, OPTIONAL),
    HF_FIELD(struct snapshot, at_wall_ms, I64, ALWAYS),
    HF_FIELD(struct snapshot, store_id, TEXT, ALWAYS),
    HF_FIELD(struct snapshot, epoch, U32, ALWAYS),
    HF_FIELD(struct snapshot, revision, DECIMAL, ALWAYS),
    HF_FIELD(struct snapshot, bytes, U64, ALWAYS),
    HF_FIELD(struct snapshot, sha256, HEX, ALWAYS),
    HF_FIELD_IGNORE_OTHERS};

static const char *file_of(const struct cluster_config *config,
                           const char *name, const char *ending,
                           char to[BLOB_NAME_SIZE])
{
    snprintf(to, BLOB_NAME_SIZE, "%s/snapshots/%s.%s", config->name, name,
             ending);
    return to;
}

enum hf_err snapshot_checksum(const struct snapshot *snapshot, uint8_t to[32],
                              struct hf_error *error)
{
    struct child child = {.in = snapshot->fd};

    if (child_run(&child, CHILD_ARGV("sha256sum"), error))
        return error->code;
    if (!hf_unhex(child.text, 32, to))
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "sha256sum has printed no checksum");
    return HF_ERR_OK;
}

enum hf_err snapshot_verify(const struct snapshot *snapshot, const char *url,
                            const char *file, struct hf_error *error)
{
    uint8_t sha256[32] = {0};

    if (snapshot_checksum(snapshot, sha256, error))
        return error->code;
    if (memcmp(sha256, snapshot->sha256, sizeof(sha256)) != 0)
        return hf_error_set(error, HF_ERR_DAMAGED,
                            "%s/%s does not match its checksum; choose an "
                            "older one with --snapshot",
                            url, file);
    return HF_ERR_OK;
}

enum hf_err snapshot_read(struct snapshot *snapshot, const char *url,
                          const char *file, const char *cluster,
                          struct hf_error *error)
{
    if (blob_read(url, file, snapshot_fields, snapshot, error))
        return error->code;
    if (snapshot->name[strspn(snapshot->name, "0123456789T.Z")] ||
        (snapshot->server[0] && !hf_is_host_name(snapshot->server)) ||
        snapshot->epoch > HF_EPOCH_MAX || snapshot->at_wall_ms < 0) {
        snapshot->name[0] = '\0';
        return hf_error_set(error, HF_ERR_DAMAGED, "%s/%s is damaged", url,
                            file);
    }
    if (snapshot->cluster[0] && strcmp(snapshot->cluster, cluster) != 0)
        return hf_error_set(error, HF_ERR_DAMAGED,
                            "%s/%s is a snapshot of the cluster %s, not of %s",
                            url, file, snapshot->cluster, cluster);
    return HF_ERR_OK;
}

bool snapshot_is_newer(const struct snapshot *one, const struct snapshot *other)
{
    if (strcmp(one->store_id, other->store_id) != 0)
        return false;
    return one->epoch == other->epoch ? one->revision > other->revision
                                      : one->epoch > other->epoch;
}

enum hf_err snapshot_fetch(struct snapshot *snapshot,
                           const struct cluster_config *config,
                           const char *name, const struct scratch *scratch,
                           struct hf_error *error)
{
    char file[BLOB_NAME_SIZE];

    if (snapshot_read(snapshot, config->snapshots,
                      file_of(config, name ? name : "newest", "json", file),
                      config->name, error))
        return hf_error_set(error, HF_ERR_UNAVAILABLE, "no snapshot: %s",
                            error->text);
    if (scratch_open(scratch, "snapshot", &snapshot->fd, error) ||
        blob_get(config->snapshots, file_of(config, snapshot->name, "db", file),
                 snapshot->fd, error))
        return hf_error_set(error, HF_ERR_UNAVAILABLE, "%s", error->text);
    return snapshot_verify(snapshot, config->snapshots, file, error);
}

enum hf_err snapshot_store(const struct snapshot *snapshot,
                           const struct cluster_config *config,
                           struct hf_error *error)
{
    const char *url = config->snapshots;
    char file[BLOB_NAME_SIZE];

    if (blob_put(url, file_of(config, snapshot->name, "db", file), snapshot->fd,
                 HF_BLOB_REPLACE, error) ||
        blob_write(url, file_of(config, snapshot->name, "json", file),
                   snapshot_fields, snapshot, HF_BLOB_REPLACE, error))
        return error->code;
    return blob_write(url, file_of(config, "newest", "json", file),
                      snapshot_fields, snapshot, HF_BLOB_REPLACE, error);
}

enum hf_err snapshot_choose_members(const struct snapshot *snapshot,
                                    struct cluster_config *config,
                                    struct hf_error *error)
{
    const char *names[CLUSTER_MEMBERS_MAX];
    char list[sizeof(snapshot->servers)];
    char *rest = list;
    size_t count = 0;

    if (!config->server || !snapshot->servers[0])
        return HF_ERR_OK;
    memcpy(list, snapshot->servers, sizeof(list));
    while (rest && count < CLUSTER_MEMBERS_MAX)
        names[count++] = strsep(&rest, ",");
    if (rest || cluster_config_choose(config, names, count, error))
        return hf_error_set(error, HF_ERR_DAMAGED,
                            "the snapshot %s has a damaged list of servers; "
                            "choose an older one with --snapshot",
                            snapshot->name);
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
    (void)hf_field_encode(snapshot_fields, snapshot,
                          hf_json_value(json, "snapshot"));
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
            !strcmp(ending, ".db.age") || !strcmp(ending, ".files.age") ||
            !fnmatch(".*.part-??????", ending, 0));
}

/*
 * Snapshots with a later date than `newest` are
 * neither counted nor removed, so that wrong dates cannot displace the new
 * snapshot. The files are visited in descending order, so each NAME.json is
 * removed before its NAME.db. An interrupted run therefore leaves no NAME.json
 * whose NAME.db is missing.
 */
static enum hf_err prune_in(int dir, const char *folder, size_t keep,
                            const char *newest, struct hf_error *error)
{
    char oldest[NAME_LENGTH];
    enum hf_err err = HF_ERR_OK;
    struct dirent **files;
    size_t kept = 0;
    int count;

    memcpy(oldest, newest, NAME_LENGTH);
    count = scandirat(dir, ".", &files, is_snapshot_file, alphasort);
    if (count < 0)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "cannot list %s", folder);
    while (count--) {
        const char *name = files[count]->d_name;
        int order = memcmp(name, oldest, NAME_LENGTH);
        char path[PATH_MAX];

        snprintf(path, sizeof(path), "%s%s", folder, name);
        if (kept == keep) {
            if (order < 0 && unlinkat(dir, name, 0) && errno != ENOENT)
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

enum hf_err snapshot_prune(const char *url, const char *folder, size_t keep,
                           const char *newest, struct hf_error *error)
{
    int top = open(url, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int dir = top < 0 ? -errno : hf_blob_open_parent(top, folder, false);
    char path[BLOB_URL_MAX + BLOB_NAME_SIZE];
    enum hf_err err;

    if (top >= 0)
        close(top);
    snprintf(path, sizeof(path), "%s/%s", url, folder);
    if (dir < 0)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, -dir,
                                  "cannot list %s", path);
    err = prune_in(dir, path, keep, newest, error);
    close(dir);
    return err;
}
