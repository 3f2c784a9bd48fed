/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the lock store who holds a key; see key_status.h. */
#include "cmd/lockfence/pg/key_status.h"

#include <string.h>

#include "client/call.h"
#include "client/open.h"

/*
 * Record the holder of the key in *answer. Waiters are ignored. Of several
 * shared holders, the holder with the highest token is chosen.
 */
static void record_holder(const struct hf_request *show,
                          struct key_status *answer)
{
    for (size_t i = 0; i < show->out.records.info_count; i++) {
        const struct hf_hold_info *info = &show->out.records.infos[i];

        if (info->kind == HF_WAITER || info->token <= answer->token)
            continue;
        answer->is_held = true;
        answer->token = info->token;
    }
}

enum hf_err key_status_read(struct hf_sys *sys, const char *store,
                            const char *key, struct key_status *answer,
                            struct hf_error *error)
{
    const struct hf_open_options options = {.store = store, .read_only = true};
    struct hf_request show = {.kind = HF_REQUEST_SHOW};
    struct hf_request epoch = {.kind = HF_REQUEST_EPOCH_SHOW,
                               .exact_key = true};
    struct hf_transport *transport = NULL;
    enum hf_err err;

    *answer = (struct key_status){.is_held = false};
    err = hf_open(sys, &options, &transport, error);
    if (err)
        return err;
    memcpy(show.key, key, strlen(key) + 1);
    /*
     * A token consists of an epoch and a revision. Each etcd cluster has its
     * own epoch and revisions, so ask the cluster that serves the key.
     */
    memcpy(epoch.key, show.key, sizeof(epoch.key));
    err = hf_call(sys, transport, &show, error);
    if (!err)
        record_holder(&show, answer);
    if (!err)
        err = hf_call(sys, transport, &epoch, error);
    /* If the store has no epoch yet, it has never issued a token. */
    if (!err && epoch.out.epoch.exists)
        answer->issued = (uint64_t)epoch.out.epoch.epoch << 48 |
                         epoch.out.epoch.store_revision;
    hf_request_clear(&show);
    hf_request_clear(&epoch);
    transport->ops->close(transport);
    return err;
}
