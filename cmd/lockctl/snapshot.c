/* SPDX-License-Identifier: Apache-2.0 */
/* lockctl cluster snapshot, and reading what it wrote. */
#include "cmd/lockctl/snapshot.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/hex.h"
#include "base/utc.h"
#include "client/open.h"
#include "cmd/lockctl/place.h"
#include "cmd/lockctl/witness.h"

static const struct hf_field fields[] = {
    HF_FIELD(struct snapshot, name, TEXT, ALWAYS),
    HF_FIELD(struct snapshot, at_wall_ms, I64, ALWAYS),
    HF_FIELD(struct snapshot, store_id, TEXT, ALWAYS),
    HF_FIELD(struct snapshot, epoch, U32, ALWAYS),
    HF_FIELD(struct snapshot, revision, DECIMAL, ALWAYS),
    HF_FIELD(struct snapshot, bytes, U64, ALWAYS),
    HF_FIELD(struct snapshot, sha256, HEX, ALWAYS),
    HF_FIELD_IGNORE_OTHERS};

/* What etcdutl snapshot status prints. */
static const struct hf_field status_fields[] = {
    HF_FIELD(struct snapshot, revision, U64, ALWAYS), HF_FIELD_IGNORE_OTHERS};

static const char *file_of(const struct site *site, const char *name,
                           const char *ending, char to[PLACE_NAME_SIZE])
{
    snprintf(to, PLACE_NAME_SIZE, "%s/snapshots/%s.%s", site->name, name,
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

enum hf_err snapshot_fetch(struct snapshot *snapshot, const struct site *site,
                           const char *name, const struct scratch *scratch,
                           struct hf_error *error)
{
    char path[SCRATCH_PATH_SIZE];
    char file[PLACE_NAME_SIZE];
    uint8_t sha256[32] = {0};

    snprintf(path, sizeof(path), "%s/snapshot", scratch->path);
    if (place_read(site->snapshots,
                   file_of(site, name ? name : "newest", "json", file), fields,
                   snapshot, error))
        return hf_error_set(error, HF_ERR_UNAVAILABLE, "no snapshot: %s",
                            error->text);
    if (snapshot->name[strspn(snapshot->name, "0123456789T.Z")] ||
        snapshot->epoch > HF_EPOCH_MAX || snapshot->at_wall_ms < 0) {
        snapshot->name[0] = '\0';
        return hf_error_set(error, HF_ERR_DAMAGED, "%s/%s is damaged",
                            site->snapshots, file);
    }
    if (open_copy(snapshot, path, error) ||
        place_get(site->snapshots, file_of(site, snapshot->name, "db", file),
                  snapshot->fd, error) ||
        checksum(snapshot->fd, sha256, error))
        return hf_error_set(error, HF_ERR_UNAVAILABLE, "%s", error->text);
    if (memcmp(sha256, snapshot->sha256, sizeof(sha256)) != 0)
        return hf_error_set(error, HF_ERR_DAMAGED,
                            "%s/%s does not match its checksum; choose an "
                            "older one with --snapshot",
                            site->snapshots, file);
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

/* ---- taking one ---------------------------------------------------------- */

/* Data that has failed a check must not become the newest snapshot. */
static enum hf_err describe(struct lockctl *ctl, const struct site *site,
                            struct snapshot *snapshot, struct hf_error *error)
{
    struct hf_wall now = ctl->sys.wall(&ctl->sys);
    struct hf_utc_text time = hf_utc_print(now, 3);
    struct hf_epoch_info info;
    char *to = snapshot->name;

    if (site_epoch(site, ctl, &info, error))
        return error->code;
    if (info.sealed)
        return hf_error_set(error, HF_ERR_SEALED,
                            "the cluster is sealed, so no snapshot is taken; "
                            "see lockctl cluster status");
    for (const char *from = time.text; *from; from++) {
        if (*from != '-' && *from != ':')
            *to++ = *from;
    }
    snapshot->at_wall_ms = now.ns / 1000000;
    snapshot->epoch = info.epoch;
    memcpy(snapshot->store_id, info.store_id, sizeof(info.store_id));
    return HF_ERR_OK;
}

/* A member that is cut off would send old data. The read rules that out. */
static enum hf_err save_from(const struct site *site,
                             const struct site_member *member, const char *path,
                             struct snapshot *snapshot, struct hf_error *error)
{
    char key[PLACE_SIZE_MAX + sizeof("store")];
    struct child child = {.in = 0};

    snprintf(key, sizeof(key), "%sstore", site->prefix);
    if (site_etcdctl(site, member, &child, CHILD_ARGV("get", "--", key), error))
        return error->code;
    if (!strstr(child.text, snapshot->store_id))
        return hf_error_set(error, HF_ERR_CONFIG,
                            "it does not have the arbiter's store; check "
                            "client and prefix in %s",
                            site->yaml.file);
    if (site_etcdctl(
            site, member, &child,
            CHILD_ARGV("--command-timeout=10m", "snapshot", "save", path),
            error) ||
        child_run(&child,
                  CHILD_ARGV("etcdutl", "snapshot", "status", "-wjson", path),
                  error))
        return error->code;
    return hf_field_decode(status_fields, child.text, strlen(child.text),
                           snapshot, error);
}

static enum hf_err save(const struct site *site, const struct scratch *scratch,
                        struct snapshot *snapshot, struct hf_error *error)
{
    char path[SCRATCH_PATH_SIZE];

    snprintf(path, sizeof(path), "%s/snapshot", scratch->path);
    for (size_t i = 0; i < site->member_count; i++) {
        if (save_from(site, &site->members[i], path, snapshot, error)) {
            lockctl_note("member %s: %s", site->members[i].name, error->text);
            continue;
        }
        if (open_copy(snapshot, path, error))
            return error->code;
        snapshot->bytes = (uint64_t)lseek(snapshot->fd, 0, SEEK_END);
        return checksum(snapshot->fd, snapshot->sha256, error);
    }
    return hf_error_set(error, HF_ERR_UNAVAILABLE,
                        "no member has given a snapshot");
}

static enum hf_err publish(const struct site *site,
                           const struct snapshot *snapshot,
                           struct hf_error *error)
{
    const char *place = site->snapshots;
    char file[PLACE_NAME_SIZE];
    struct witnesses witnesses;

    if (place_put(place, file_of(site, snapshot->name, "db", file),
                  snapshot->fd, PLACE_REPLACE, error) ||
        place_write(place, file_of(site, snapshot->name, "json", file), fields,
                    snapshot, PLACE_REPLACE, error) ||
        place_write(place, file_of(site, "newest", "json", file), fields,
                    snapshot, PLACE_REPLACE, error))
        return error->code;
    /* A witness may be new, or have missed an advance. */
    witnesses_read(&witnesses, site, false);
    if (witnesses_tell(&witnesses, snapshot->epoch, error))
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "the snapshot is saved, but %s", error->text);
    return HF_ERR_OK;
}

int lockctl_cluster_snapshot(struct lockctl *ctl)
{
    struct snapshot snapshot = {.fd = 0};
    struct scratch scratch = {.cleaner = 0};
    struct site site = {.name = NULL};
    struct hf_error error;
    int status = 0;

    hf_open_prepare(&ctl->sys, ctl->options.store);
    if (site_read(&site, ctl->options.cluster, &error) ||
        describe(ctl, &site, &snapshot, &error) ||
        scratch_init(&scratch, &error) ||
        save(&site, &scratch, &snapshot, &error) ||
        publish(&site, &snapshot, &error)) {
        status = lockctl_fail(&error);
    } else if (ctl->options.is_json) {
        (void)hf_field_encode(fields, &snapshot, &ctl->out);
        (void)hf_buf_add(&ctl->out, "\n", 1);
    } else {
        snapshot_text(&snapshot, &ctl->out);
    }
    snapshot_clear(&snapshot);
    scratch_clear(&scratch);
    site_clear(&site);
    return status;
}
