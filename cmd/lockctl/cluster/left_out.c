/* SPDX-License-Identifier: Apache-2.0 */
/* Looks for the servers that a restore leaves out; see left_out.h. */
#include "cmd/lockctl/cluster/left_out.h"

#include <stdio.h>
#include <string.h>

#include "base/words.h"
#include "cmd/lockctl/cluster/backup.h"

enum { CLUSTER_ID_SIZE = 24, URLS_MAX = 16 };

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

struct url_list {
    char text[HF_LEFT_OUT_SIZE - CLUSTER_ID_SIZE];
    size_t count;
};

static void add_url(struct url_list *list, const char *url)
{
    size_t size = strlen(list->text);

    if (list->count == URLS_MAX ||
        size + 1 + strlen(url) >= sizeof(list->text) ||
        hf_word_index(list->text, ",", url) >= 0)
        return;
    snprintf(list->text + size, sizeof(list->text) - size, "%s%s",
             size ? "," : "", url);
    list->count++;
}

enum hf_err left_out_publish(const struct left_out *left_out,
                             struct hf_error *error)
{
    const struct cluster_config *config = left_out->restored;
    char key[BLOB_URL_MAX + sizeof(HF_LEFT_OUT_KEY)];
    struct url_list urls = {.count = 0};
    struct child get = {.in = 0};
    struct child put = {.in = 0};
    char *earlier = get.text;
    char value[HF_LEFT_OUT_SIZE];
    char id[CLUSTER_ID_SIZE];

    snprintf(key, sizeof(key), "%s" HF_LEFT_OUT_KEY, config->prefix);
    if (cluster_config_etcdctl(
            config, NULL, &get,
            CHILD_ARGV("get", "--print-value-only", "--", key), error))
        return error->code;
    for (size_t i = 0; i < left_out->count; i++)
        add_url(&urls, left_out->members[i]->client);
    (void)strsep(&earlier, " "); /* the id of the earlier cluster */
    while (earlier)
        add_url(&urls, strsep(&earlier, ","));
    if (!urls.count)
        return HF_ERR_OK;
    if (!read_cluster_id(left_out, NULL, id))
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "cannot read the store from the restored cluster");
    snprintf(value, sizeof(value), "%s %s", id, urls.text);
    return cluster_config_etcdctl(config, NULL, &put,
                                  CHILD_ARGV("put", "--", key, value), error);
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
        if (!err && strcmp(found.server, config->server) != 0 &&
            snapshot_is_newer(&found,
                              newer->name[0] ? newer : left_out->snapshot))
            *newer = found;
    }
    return HF_ERR_OK;
}
