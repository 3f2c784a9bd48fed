/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A *backup* is all that is needed to rebuild a server: a snapshot, and the
 * server's settings and keys. Both are encrypted with age(1) before they leave
 * the server. These files are written below CLUSTER/backups, in this order:
 *
 *   SERVER/NAME.db.age      the snapshot
 *   SERVER/NAME.files.age   a tar archive from server_files.sh
 *   SERVER/NAME.json        the description of the snapshot
 *   SERVER/newest.json      a copy of this server's latest description
 *   newest.json             a copy of the description that was sent last
 *
 * If newest.json has a higher epoch, the last copy goes to lower-epoch.json
 * instead. The sender has then been replaced by a restore, or somebody has
 * rehearsed with one. Nothing shows which, so neither cluster may stop or
 * displace the backups of the other.
 *
 * The archive and the operator's private key are never in a temporary file on
 * a disk.
 */
#ifndef LOCKCTL_CLUSTER_BACKUP_H
#define LOCKCTL_CLUSTER_BACKUP_H

#include "cmd/lockctl/cluster/backup_setting.h"
#include "cmd/lockctl/cluster/snapshot.h"

/* Checks that age accepts the recipients. Errors: UNAVAILABLE. */
enum hf_err backup_check_recipients(const struct backup_setting *setting,
                                    struct hf_error *error);
/*
 * Checks that the place has no backups of another store, which ours would
 * displace. Then records `epoch` there, unless this is a dry run. Errors:
 * CONFIG, UNAVAILABLE.
 */
enum hf_err backup_claim_place(const char *place, const char *cluster,
                               const char *store_id, uint32_t epoch,
                               bool is_dry_run, struct hf_error *error);
/* If the place is on the file system of /, of /var/backups or of the
 * first member's data, prints a note and returns true. */
bool backup_warn_if_local(const struct backup_setting *setting,
                          const struct cluster_config *config);
/* Sends a backup with the snapshot that this server has just taken, and removes
 * its old backups from a folder. Errors: CONFIG, UNAVAILABLE. */
enum hf_err backup_send(const struct backup_setting *setting,
                        const struct cluster_config *config,
                        const struct snapshot *snapshot,
                        const struct scratch *scratch, struct hf_error *error);

/* Reads the description of the newest backup of `server`, or of any server if
 * that is NULL, from config->backups. Errors: those of snapshot_read. */
enum hf_err backup_describe_newest(const struct cluster_config *config,
                                   const char *server,
                                   struct snapshot *snapshot,
                                   struct hf_error *error);

/* A backup to fetch. The caller sets the strings, which are borrowed, and
 * leaves the rest zero. */
struct backup {
    const char *place;
    const char *cluster;
    const char *server;
    const char *name;     /* NULL for the newest */
    const char *identity; /* the file or pipe with the private key */
    /* The description of the backup that has the server's files. Its `fd` is
     * the decrypted archive. */
    struct snapshot files;
};

/*
 * Fetches and decrypts the server's files, and a snapshot. Without `name`, that
 * is the newest snapshot of any server, because the others may have outlived
 * this one. Call backup_clear and snapshot_clear afterwards, even after an
 * error. Errors: CONFIG, UNAVAILABLE, DAMAGED.
 */
enum hf_err backup_fetch(struct backup *backup, struct snapshot *snapshot,
                         const struct scratch *scratch, struct hf_error *error);
/* Runs a step of server_files.sh on the fetched files. Errors: UNAVAILABLE. */
enum hf_err backup_run_step(const struct backup *backup, const char *step,
                            struct hf_error *error);
/* Reads the clusters.yaml of the fetched files, which replaces that of this
 * machine for the rest of the process. Errors: UNAVAILABLE; those of
 * cluster_config_read. */
enum hf_err backup_read_config(const struct backup *backup,
                               const struct scratch *scratch,
                               struct cluster_config *config,
                               struct hf_error *error);
/* Appends a line that describes the fetched files. */
void backup_text(const struct backup *backup, struct hf_buf *to);
/* Adds the member "backup" to the open JSON object. */
void backup_json(const struct backup *backup, struct hf_json *json);
/* Closes the archive. */
void backup_clear(struct backup *backup);

#endif
