/* SPDX-License-Identifier: Apache-2.0 */
/* Looks for the servers that a restore leaves out; see left_out.h. */
#include "cmd/lockctl/cluster/left_out.h"

#include <stdio.h>
#include <string.h>

#include "cmd/lockctl/cluster/backup.h"

enum { CLUSTER_ID_SIZE = 24 };

void left_out_add(struct left_out *left_out,
                  const struct cluster_config *former)
{
    for (size_t i = 0; i < former->member_count; i++) {
        const char *name = former->members[i].name;
        bool is_known = cluster_config_member(left_out->restored, name) != NULL;

        for (size_t j = 0; j < left_out->count; j++)
            is_known |= strcmp(left_out->members[j]->name, name) == 0;
        if (!is_known)
            left_out->members[left_out->count++] = &former->members[i];
    }
}

/* Reads the store record from `member`, which needs a majority to answer. If it
 * is that of the snapshot's store, returns true and the member's cluster id. */
static bool read_cluster_id(const struct left_out *left_out,
                            const struct cluster_config_member *member,
                            char id[CLUSTER_ID_SIZE])
{
    char key[BLOB_URL_MAX + sizeof("store")];
    struct child child = {.in = 0};
    struct hf_error ignored;

    snprintf(key, sizeof(key), "%sstore", left_out->restored->prefix);
    if (cluster_config_etcdctl(
            left_out->restored, member, &child,
            CHILD_ARGV("--command-timeout=2s", "-wfields", "get", "--", key),
            &ignored))
        return false;
    /* The first line is "ClusterID" : NUMBER. */
    snprintf(id, CLUSTER_ID_SIZE, "%.20s",
             child.text + strcspn(child.text, "0123456789"));
    id[strcspn(id, "\n")] = '\0';
    return strstr(child.text, left_out->snapshot->store_id) != NULL;
}

const char *left_out_find_majority(const struct left_out *left_out)
{
    for (size_t i = 0; i < left_out->count; i++) {
        char theirs[CLUSTER_ID_SIZE];
        char ours[CLUSTER_ID_SIZE];

        if (!read_cluster_id(left_out, left_out->members[i], theirs))
            continue;
        /* The server may have been added to the restored cluster already. */
        if (!read_cluster_id(left_out, NULL, ours) || strcmp(ours, theirs) != 0)
            return left_out->members[i]->name;
    }
    return NULL;
}

static bool is_newer(const struct snapshot *one, const struct snapshot *other)
{
    if (strcmp(one->store_id, other->store_id) != 0)
        return false;
    return one->epoch == other->epoch ? one->revision > other->revision
                                      : one->epoch > other->epoch;
}

enum hf_err left_out_find_backup(const struct left_out *left_out,
                                 struct snapshot *newer, struct hf_error *error)
{
    const struct cluster_config *config = left_out->restored;

    *newer = (struct snapshot){.fd = 0};
    /* The last turn is for any server, because one may have been added while
     * this one was down. */
    for (size_t i = 0; config->backups[0] && i <= left_out->count; i++) {
        const char *server =
            i < left_out->count ? left_out->members[i]->name : NULL;
        struct snapshot found = {.fd = 0};
        enum hf_err err = backup_describe_newest(config, server, &found, error);

        if (err && err != HF_ERR_NOT_HELD)
            return err;
        if (!err && !cluster_config_member(config, found.server) &&
            is_newer(&found, newer->name[0] ? newer : left_out->snapshot))
            *newer = found;
    }
    return HF_ERR_OK;
}
