/* SPDX-License-Identifier: Apache-2.0 */
/* Sends and fetches backups; see backup.h. */
#include "cmd/lockctl/cluster/backup.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/enrollment.h"
#include "base/file.h"
#include "cmd/lockctl/cluster/scripts.h"
#include "cmd/lockctl/cluster/witness.h"
#include "cmd/lockctl/context/output.h"

#define DATA "db.age"
#define FILES "files.age"
enum { IDENTITY_MAX = 1 << 16 };
/* A cluster that runs sends a backup at least this often. */
enum { BACKUP_GAP_MS = 3600 * 1000 };

static const char *file_of(const char *cluster, const char *server,
                           const char *name, const char *ending,
                           char to[BLOB_NAME_SIZE])
{
    snprintf(to, BLOB_NAME_SIZE, "%s/backups/%s/%s.%s", cluster, server, name,
             ending);
    return to;
}

static const char *newest_of(const char *cluster, char to[BLOB_NAME_SIZE])
{
    snprintf(to, BLOB_NAME_SIZE, "%s/backups/newest.json", cluster);
    return to;
}

static const char *lower_epoch_of(const char *cluster, char to[BLOB_NAME_SIZE])
{
    snprintf(to, BLOB_NAME_SIZE, "%s/backups/lower-epoch.json", cluster);
    return to;
}

/* ---- sending ------------------------------------------------------------- */

/* Encrypts the file `from` into the file `to`. Either may be 0 for none. */
static enum hf_err encrypt_file(const struct backup_setting *setting, int from,
                                int to, struct hf_error *error)
{
    const char *argv[2 * BACKUP_RECIPIENTS_MAX + 2] = {"age"};
    struct child child = {.in = from, .out = to, .explains_first = true};
    char lines[sizeof(setting->recipients)];
    char *rest = lines;
    size_t count = 1;

    memcpy(lines, setting->recipients, sizeof(lines));
    while (rest && *rest) {
        argv[count++] = "--recipient";
        argv[count++] = strsep(&rest, "\n");
    }
    return child_run(&child, argv, error);
}

enum hf_err backup_check_recipients(const struct backup_setting *setting,
                                    struct hf_error *error)
{
    return encrypt_file(setting, 0, 0, error);
}

enum hf_err backup_claim_place(const char *place, const char *cluster,
                               const char *store_id, uint32_t epoch,
                               bool is_dry_run, struct hf_error *error)
{
    const struct cluster_config only_place = {
        .name = cluster, .witnesses = {place}, .witness_count = 1};
    struct witnesses witnesses;
    char file[BLOB_NAME_SIZE];
    struct snapshot newest;
    enum hf_err err =
        snapshot_read(&newest, place, newest_of(cluster, file), cluster, error);

    if (err == HF_ERR_UNAVAILABLE)
        return err;
    if (!err && strcmp(newest.store_id, store_id) != 0)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "%s has the backups of another cluster named %s; "
                            "choose another place with lockctl cluster backup",
                            place, cluster);
    witnesses_read(&witnesses, &only_place, false);
    if (!is_dry_run && witnesses_record(&witnesses, epoch, error))
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "cannot record the epoch: %s",
                            witnesses.all[0].error.text);
    return HF_ERR_OK;
}

bool backup_warn_if_local(const struct backup_setting *setting,
                          const struct cluster_config *config)
{
    const char *const own[] = {"/", "/var/backups", config->members[0].data};
    struct stat place;

    if (hf_blob_is_s3(setting->place) || stat(setting->place, &place))
        return false;
    for (size_t i = 0; i < sizeof(own) / sizeof(*own); i++) {
        struct stat folder;

        if (stat(own[i], &folder) == 0 && folder.st_dev == place.st_dev) {
            lockctl_note("%s is on the same file system as %s, so no backup "
                         "leaves this server; is it mounted?",
                         setting->place, own[i]);
            return true;
        }
    }
    return false;
}

/* Encrypts the file `fd`, and stores it as the part `ending` of a backup. */
static enum hf_err send_part(const struct backup_setting *setting,
                             const struct snapshot *snapshot,
                             const char *ending, int fd,
                             const struct scratch *scratch,
                             struct hf_error *error)
{
    char file[BLOB_NAME_SIZE];
    enum hf_err err;
    int encrypted;

    if (scratch_open(scratch, ending, &encrypted, error))
        return error->code;
    file_of(snapshot->cluster, snapshot->server, snapshot->name, ending, file);
    err = encrypt_file(setting, fd, encrypted, error);
    if (!err)
        err = blob_put(setting->place, file, encrypted, HF_BLOB_REPLACE, error);
    close(encrypted);
    return err;
}

static enum hf_err send_files(const struct backup_setting *setting,
                              const struct snapshot *snapshot,
                              const struct scratch *scratch,
                              struct hf_error *error)
{
    struct child child = {.explains_first = true};
    enum hf_err err;

    if (child_memory_file("", 0, &child.out, error))
        return error->code;
    err = child_run(&child,
                    CHILD_ARGV("sh", "-c", server_files_script, "sh", "pack"),
                    error);
    if (!err)
        err = send_part(setting, snapshot, FILES, child.out, scratch, error);
    close(child.out);
    return err;
}

/* Chooses between newest.json and lower-epoch.json; see backup.h. */
static enum hf_err choose_last_file(const char *place,
                                    const struct snapshot *snapshot,
                                    char file[BLOB_NAME_SIZE],
                                    struct hf_error *error)
{
    struct snapshot newest;
    enum hf_err err =
        snapshot_read(&newest, place, newest_of(snapshot->cluster, file),
                      snapshot->cluster, error);

    if (err == HF_ERR_UNAVAILABLE)
        return err;
    if (!err && newest.epoch > snapshot->epoch) {
        lockctl_note(
            "the cluster serves epoch %" PRIu32 ", but %s/%s has %" PRIu32
            ". If another cluster has replaced this one, stop this one. If "
            "that was a rehearsal, erase its machine, and remove that file",
            snapshot->epoch, place, file, newest.epoch);
        lower_epoch_of(snapshot->cluster, file);
    }
    return HF_ERR_OK;
}

static enum hf_err send_descriptions(const char *place,
                                     const struct snapshot *snapshot,
                                     struct hf_error *error)
{
    char files[3][BLOB_NAME_SIZE];

    file_of(snapshot->cluster, snapshot->server, snapshot->name, "json",
            files[0]);
    file_of(snapshot->cluster, snapshot->server, "newest", "json", files[1]);
    if (choose_last_file(place, snapshot, files[2], error))
        return error->code;
    for (size_t i = 0; i < sizeof(files) / sizeof(*files); i++) {
        if (blob_write(place, files[i], snapshot_fields, snapshot,
                       HF_BLOB_REPLACE, error))
            return error->code;
    }
    return HF_ERR_OK;
}

enum hf_err backup_send(const struct backup_setting *setting,
                        const struct cluster_config *config,
                        const struct snapshot *snapshot,
                        const struct scratch *scratch, struct hf_error *error)
{
    char folder[BLOB_NAME_SIZE];

    if (backup_claim_place(setting->place, config->name, snapshot->store_id,
                           snapshot->epoch, false, error) ||
        send_part(setting, snapshot, DATA, snapshot->fd, scratch, error) ||
        send_files(setting, snapshot, scratch, error) ||
        send_descriptions(setting->place, snapshot, error))
        return error->code;
    if (hf_blob_is_s3(setting->place))
        return HF_ERR_OK;
    snprintf(folder, sizeof(folder), "%s/backups/%s/", config->name,
             snapshot->server);
    return snapshot_prune(setting->place, folder,
                          config->keep ? config->keep : CLUSTER_KEEP_DEFAULT,
                          snapshot->name, error);
}

/* ---- fetching ------------------------------------------------------------ */

/*
 * newest.json describes the backup that was sent last, but a snapshot that was
 * taken after it may have been sent sooner. So replace *newest, which comes
 * from that file, if one of the cluster's servers has a higher revision. Other
 * epochs do not count, because they may be those of a rehearsal.
 */
static void find_highest_revision(const char *place, const char *cluster,
                                  struct snapshot *newest)
{
    char servers[sizeof(newest->servers)];
    char *rest = servers;

    memcpy(servers, newest->servers, sizeof(servers));
    while (rest) {
        const char *server = strsep(&rest, ",");
        struct snapshot found = {.fd = 0};
        char file[BLOB_NAME_SIZE];
        struct hf_error error;
        enum hf_err err;

        if (!hf_is_host_name(server))
            continue;
        file_of(cluster, server, "newest", "json", file);
        err = snapshot_read(&found, place, file, cluster, &error);
        /* One bad file must not keep the operator from the other backups. */
        if (err && err != HF_ERR_NOT_HELD)
            lockctl_note("a newer backup may exist: %s", error.text);
        if (!err && found.epoch == newest->epoch &&
            snapshot_is_newer(&found, newest))
            *newest = found;
    }
}

/* Describes the newest backup of any server. Fails if two clusters were sending
 * backups at the end, because only the operator knows which one was real. */
static enum hf_err read_newest(const char *place, const char *cluster,
                               struct snapshot *newest, struct hf_error *error)
{
    char file[BLOB_NAME_SIZE];
    struct snapshot lower;
    enum hf_err err;

    if (snapshot_read(newest, place, newest_of(cluster, file), cluster, error))
        return error->code;
    find_highest_revision(place, cluster, newest);
    err = snapshot_read(&lower, place, lower_epoch_of(cluster, file), cluster,
                        error);
    if (err)
        return err == HF_ERR_NOT_HELD ? HF_ERR_OK : err;
    if (lower.epoch >= newest->epoch ||
        lower.at_wall_ms < newest->at_wall_ms - BACKUP_GAP_MS)
        return HF_ERR_OK;
    return hf_error_set(
        error, HF_ERR_UNAVAILABLE,
        "two clusters have sent backups: %s of %s in epoch %" PRIu32
        ", and %s of %s in epoch %" PRIu32
        "; see \"Two clusters send backups\" in disasters.md",
        lower.name, lower.server, lower.epoch, newest->name, newest->server,
        newest->epoch);
}

enum hf_err backup_describe_newest(const struct cluster_config *config,
                                   const char *server,
                                   struct snapshot *snapshot,
                                   struct hf_error *error)
{
    char file[BLOB_NAME_SIZE];

    if (!server)
        return read_newest(config->backups, config->name, snapshot, error);
    file_of(config->name, server, "newest", "json", file);
    return snapshot_read(snapshot, config->backups, file, config->name, error);
}

/* Copies the private key into a file in memory, because age needs it twice, and
 * it may come from a pipe. */
static enum hf_err read_identity(const char *path, int *fd,
                                 struct hf_error *error)
{
    struct hf_buf text = HF_BUF_INIT(IDENTITY_MAX);
    int errnum = hf_file_read(AT_FDCWD, path, &text);
    enum hf_err err;

    if (errnum)
        err = hf_error_set_errno(error, HF_ERR_CONFIG, errnum,
                                 "--identity: cannot read %s", path);
    else
        err = child_memory_file(text.data, text.size, fd, error);
    if (text.size)
        explicit_bzero(text.data, text.size);
    hf_buf_clear(&text);
    return err;
}

/* Decrypts the part `ending` of the backup that `part` describes, into its
 * empty file `fd`. */
static enum hf_err fetch_part(const struct backup *backup,
                              const struct snapshot *part, const char *ending,
                              int identity, const struct scratch *scratch,
                              struct hf_error *error)
{
    struct child child = {
        .in = identity, .out = part->fd, .explains_first = true};
    char path[SCRATCH_PATH_SIZE];
    char file[BLOB_NAME_SIZE];
    enum hf_err err;
    int encrypted;

    if (scratch_open(scratch, ending, &encrypted, error))
        return error->code;
    file_of(backup->cluster, part->server, part->name, ending, file);
    err = blob_get(backup->place, file, encrypted, error);
    close(encrypted);
    if (err)
        return hf_error_set(error, HF_ERR_UNAVAILABLE, "%s", error->text);
    snprintf(path, sizeof(path), "%s/%s", scratch->path, ending);
    if (child_run(&child,
                  CHILD_ARGV("age", "--decrypt", "--identity", "-", path),
                  error))
        return hf_error_set(
            error, HF_ERR_UNAVAILABLE,
            "cannot decrypt %s (%s); check --identity, or choose "
            "an older backup with --snapshot",
            file, error->text);
    (void)unlink(path);
    return HF_ERR_OK;
}

static enum hf_err read_descriptions(struct backup *backup,
                                     struct snapshot *snapshot,
                                     struct hf_error *error)
{
    char file[BLOB_NAME_SIZE];

    file_of(backup->cluster, backup->server,
            backup->name ? backup->name : "newest", "json", file);
    if (snapshot_read(&backup->files, backup->place, file, backup->cluster,
                      error))
        return error->code;
    if (!backup->name)
        return read_newest(backup->place, backup->cluster, snapshot, error);
    return snapshot_read(snapshot, backup->place, file, backup->cluster, error);
}

enum hf_err backup_fetch(struct backup *backup, struct snapshot *snapshot,
                         const struct scratch *scratch, struct hf_error *error)
{
    char file[BLOB_NAME_SIZE];
    enum hf_err err = HF_ERR_OK;
    int identity = 0;

    if (read_descriptions(backup, snapshot, error))
        return hf_error_set(error, HF_ERR_UNAVAILABLE, "no backup: %s",
                            error->text);
    if (read_identity(backup->identity, &identity, error))
        return error->code;
    file_of(backup->cluster, snapshot->server, snapshot->name, DATA, file);
    if (child_memory_file("", 0, &backup->files.fd, error) ||
        fetch_part(backup, &backup->files, FILES, identity, scratch, error) ||
        scratch_open(scratch, "backup", &snapshot->fd, error) ||
        fetch_part(backup, snapshot, DATA, identity, scratch, error) ||
        snapshot_verify(snapshot, backup->place, file, error))
        err = error->code;
    close(identity);
    return err;
}

enum hf_err backup_run_step(const struct backup *backup, const char *step,
                            struct hf_error *error)
{
    struct child child = {.in = backup->files.fd, .explains_first = true};

    return child_run(
        &child, CHILD_ARGV("sh", "-c", server_files_script, "sh", step), error);
}

enum hf_err backup_read_config(const struct backup *backup,
                               const struct scratch *scratch,
                               struct cluster_config *config,
                               struct hf_error *error)
{
    struct child child = {.in = backup->files.fd, .explains_first = true};
    char path[SCRATCH_PATH_SIZE];
    enum hf_err err;

    if (scratch_open(scratch, "clusters", &child.out, error))
        return error->code;
    err = child_run(
        &child, CHILD_ARGV("sh", "-c", server_files_script, "sh", "clusters"),
        error);
    close(child.out);
    if (err)
        return err;
    snprintf(path, sizeof(path), "%s/clusters", scratch->path);
    if (setenv("HOLDFAST_CLUSTERS", path, 1))
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    return cluster_config_read(config, backup->cluster, error);
}

void backup_text(const struct backup *backup, struct hf_buf *to)
{
    (void)hf_buf_printf(to,
                        "backup    %s: the settings and keys of %s, from %s\n",
                        backup->files.name, backup->server, backup->place);
}

void backup_json(const struct backup *backup, struct hf_json *json)
{
    hf_json_object(json, "backup");
    hf_json_text(json, "name", backup->files.name);
    hf_json_text(json, "server", backup->server);
    hf_json_text(json, "place", backup->place);
    hf_json_object_end(json);
}

void backup_clear(struct backup *backup)
{
    snapshot_clear(&backup->files);
}
