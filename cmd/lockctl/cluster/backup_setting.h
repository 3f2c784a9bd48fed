/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Says where the servers send their backups (backup.h), and who can decrypt
 * them. The setting is the etcd key PREFIX/backup, so that all servers have it,
 * also those that are added later. Each server keeps a copy beside its
 * snapshots, for the commands that must work while etcd is down.
 */
#ifndef LOCKCTL_CLUSTER_BACKUP_SETTING_H
#define LOCKCTL_CLUSTER_BACKUP_SETTING_H

#include "cmd/lockctl/cluster/config.h"

enum {
    BACKUP_RECIPIENTS_MAX = 8,
    BACKUP_RECIPIENT_LENGTH = 62,
    BACKUP_VARIABLES = 7
};

struct backup_setting {
    char place[BLOB_URL_MAX + 1]; /* a blob store, or "" for no backups */
    /* Public keys of age(1), each followed by a newline. */
    char recipients[BACKUP_RECIPIENTS_MAX * (BACKUP_RECIPIENT_LENGTH + 1) + 1];
    /* For a bucket, the values of AWS_ACCESS_KEY_ID and similar variables. */
    char variables[BACKUP_VARIABLES][256];
};

/* Fills in a setting from `place`, from `recipients`, which ends with NULL, and
 * from the environment. Temporary credentials are left out. Errors: USAGE. */
enum hf_err backup_setting_init(struct backup_setting *setting,
                                const char *place,
                                const char *const *recipients,
                                struct hf_error *error);
/* Reads the setting from etcd. It is all zero if none was made. Errors: CONFIG,
 * UNAVAILABLE. */
enum hf_err backup_setting_get(struct backup_setting *setting,
                               const struct cluster_config *config,
                               struct hf_error *error);
/* Writes the setting to etcd. Errors: CONFIG, UNAVAILABLE. */
enum hf_err backup_setting_put(const struct backup_setting *setting,
                               const struct cluster_config *config,
                               struct hf_error *error);
/* Replaces this server's copy. Errors: UNAVAILABLE. */
enum hf_err backup_setting_save_copy(const struct backup_setting *setting,
                                     const struct cluster_config *config,
                                     struct hf_error *error);
/* Puts the setting's variables into the environment of this process, unless
 * that has its own credentials for S3. */
void backup_setting_export(const struct backup_setting *setting);
/*
 * Reads this server's copy, if it has one, sets config->backups, and exports
 * the variables. Unless clusters.yaml lists the witnesses, the place becomes
 * one, so that the last epoch outlives the servers. Prints a note if the copy
 * cannot be read.
 */
void backup_setting_add_witness(struct cluster_config *config);

#endif
