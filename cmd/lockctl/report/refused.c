/* SPDX-License-Identifier: Apache-2.0 */
#include "cmd/lockctl/report/history_reader.h"

#include <string.h>

#include "client/refusals.h"
#include "cmd/lockctl/locks/other_users.h"

static enum hf_err read_store(struct lockctl *ctl, struct history *to,
                              struct hf_error *error)
{
    struct hf_request list = {.kind = HF_REQUEST_LIST,
                              .in.list.limit = HF_STORE_LIST_MAX,
                              .in.list.all = true,
                              .in.list.refused_ms = (uint64_t)ctl->since_ms};
    enum hf_err err;

    memcpy(list.key, to->key, strlen(to->key) + 1);
    lockctl_address(ctl, &list);
    err = hf_list_refusals(&ctl->sys, ctl->transport, &list, error);
    for (size_t i = 0; i < list.out.records.info_count; i++) {
        const struct history_run run = {.info = list.out.records.infos[i]};

        if (run.info.refused)
            history_add(to, &run);
    }
    hf_request_clear(&list);
    return err;
}

void refused_read(struct lockctl *ctl, struct history *to)
{
    struct hf_error error;

    if (read_store(ctl, to, &error))
        lockctl_note("refused runs are not counted: %s", error.text);
    if (to->failed)
        ctl->out.failed = HF_ERR_NOMEM;
}

void refused_read_all(struct lockctl *ctl, struct history *to)
{
    bool was_quiet = ctl->is_quiet;

    /* The caller has already said which stores are left out. */
    ctl->is_quiet = true;
    others_read(ctl, read_store, to);
    ctl->is_quiet = was_quiet;
    refused_read(ctl, to);
}

const struct hf_hold_info *refused_find(const struct history *in,
                                        const char *key, uint32_t owner)
{
    static const struct hf_hold_info none;

    for (size_t i = 0; i < in->runs.count; i++) {
        const struct history_run *run = &in->runs.list[i];

        if (run->owner == owner && strcmp(run->info.key, key) == 0)
            return &run->info;
    }
    return &none;
}

void refused_json(struct hf_json *json, const struct hf_hold_info *info)
{
    hf_json_u64(json, "refused", info->refused);
    history_time_json(json, "last_refused", info->who.since_wall_ms);
}
