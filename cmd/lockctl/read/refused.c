/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the counts of refused requests; see refused.h. */
#include "cmd/lockctl/read/refused.h"

#include <string.h>
#include <sys/param.h>

#include "client/local/refusals.h"
#include "client/remote/arbiters.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/read/other_users.h"

/*
 * Adds one key's count of refusals to `to`. Several arbiters may each report a
 * count for the same key. So if an entry of `to` at index `first` or later has
 * this key, the count is added to that entry. Otherwise a new entry is
 * appended. The entries before `first` belong to other users' stores.
 */
static void add_count(struct history *to, size_t first,
                      const struct hf_hold_info *info)
{
    for (size_t i = first; i < to->records.count; i++) {
        struct hf_hold_info *sum = &to->records.list[i].info;

        if (strcmp(sum->key, info->key) != 0)
            continue;
        sum->refused += MIN(info->refused, UINT32_MAX - sum->refused);
        sum->who.since_wall_ms =
            MAX(sum->who.since_wall_ms, info->who.since_wall_ms);
        return;
    }
    history_add_record(to, info, 0);
}

/*
 * Reads the counts from one store or arbiter into `to`. The entries of `to`
 * before index `first` come from other users' stores, and stay unchanged.
 */
static enum hf_err read_counts(struct lockctl *ctl,
                               struct hf_transport *transport,
                               struct history *to, size_t first,
                               struct hf_error *error)
{
    struct hf_request list = {.kind = HF_REQUEST_LIST,
                              .in.list.limit = HF_STORE_LIST_MAX,
                              .in.list.all = true,
                              .in.list.refused_ms = (uint64_t)ctl->since_ms};
    enum hf_err err;

    memcpy(list.key, to->key, strlen(to->key) + 1);
    lockctl_address(ctl, &list);
    err = hf_list_refusals(&ctl->sys, transport, &list, error);
    for (size_t i = 0; i < list.out.records.info_count; i++) {
        if (list.out.records.infos[i].refused)
            add_count(to, first, &list.out.records.infos[i]);
    }
    hf_request_clear(&list);
    return err;
}

static enum hf_err read_store(struct lockctl *ctl, struct history *to,
                              struct hf_error *error)
{
    return read_counts(ctl, ctl->transport, to, to->records.count, error);
}

static void read_arbiters(struct lockctl *ctl, struct history *to)
{
    size_t first = to->records.count;

    for (size_t i = 0; i < hf_arbiters_count(ctl->transport); i++) {
        struct hf_transport *one = NULL;
        struct hf_error error;

        if (hf_arbiters_open(&ctl->sys, ctl->transport, i, &one, &error) ||
            read_counts(ctl, one, to, first, &error))
            lockctl_note("the runs that one arbiter has refused are not "
                         "counted: %s",
                         error.text);
        if (one)
            one->ops->close(one);
    }
}

void refused_read(struct lockctl *ctl, struct history *to)
{
    struct hf_error error;

    if (hf_arbiters_count(ctl->transport) > 1)
        read_arbiters(ctl, to);
    else if (read_store(ctl, to, &error))
        lockctl_note("refused runs are not counted: %s", error.text);
    if (to->failed)
        ctl->out.failed = HF_ERR_NOMEM;
}

void refused_read_all(struct lockctl *ctl, struct history *to)
{
    bool was_quiet = ctl->is_quiet;

    /* Suppress the notes about stores that cannot be read, because the caller
     * has already printed them when it read the history. */
    ctl->is_quiet = true;
    others_read(ctl, read_store, to);
    ctl->is_quiet = was_quiet;
    refused_read(ctl, to);
}

const struct hf_hold_info *refused_find(const struct history *in,
                                        const char *key, uint32_t owner)
{
    static const struct hf_hold_info none;

    for (size_t i = 0; i < in->records.count; i++) {
        const struct history_record *record = &in->records.list[i];

        if (record->owner == owner && strcmp(record->info.key, key) == 0)
            return &record->info;
    }
    return &none;
}

void refused_json(struct hf_json *json, const struct hf_hold_info *info)
{
    hf_json_u64(json, "refused", info->refused);
    if (info->refused)
        hf_json_i64(json, "last_refused_ms", info->who.since_wall_ms);
}
