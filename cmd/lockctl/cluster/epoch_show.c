/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl epoch show`, which also works while the store is sealed, that is,
 * while it grants no locks, as after a loss of data.
 */
#include "cmd/lockctl/cluster/epoch_show.h"

#include <inttypes.h>

#include "api/fields.h"
#include "base/json.h"
#include "base/utc.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/print/hold.h"

static void add_last_seen(struct hf_buf *to, const char *who, uint32_t epoch)
{
    if (epoch)
        (void)hf_buf_printf(to, "last seen by %s: epoch %" PRIu32 "\n", who,
                            epoch);
    else
        (void)hf_buf_printf(to, "last seen by %s: no epoch\n", who);
}

static void add_checks(struct hf_buf *to, const struct hf_store_checks *checks)
{
    if (!checks->members)
        return;
    if (checks->failed[0])
        line_add(to, "failed", "%s", checks->failed);
    (void)hf_buf_printf(to,
                        "members   %" PRIu32 " of %" PRIu32
                        " answered with the same data\n",
                        checks->members_agree, checks->members);
    add_last_seen(to,
                  checks->has_state_file ? "this arbiter"
                                         : "this arbiter (no state file)",
                  checks->last_seen_here);
    if (checks->failed[0])
        add_last_seen(to, "the arbiter that sealed it",
                      checks->last_seen_sealer);
}

void epoch_text(struct hf_buf *to, const char *store_name,
                const struct hf_epoch_info *info)
{
    line_add(to, "store", "%s", store_name);
    if (!info->exists) {
        line_add(to, "epoch", "%s",
                 info->sealed
                     ? "none: nothing is granted; " HF_EMPTY_CLUSTER_ADVICE
                       "NAME"
                     : "none: nothing has been locked here");
        if (info->checks.failed[0])
            add_checks(to, &info->checks);
        return;
    }
    (void)hf_buf_printf(
        to, "%-9s %" PRIu32 "%s\n", "epoch", info->epoch,
        info->sealed
            ? ", sealed: nothing is granted or renewed until "
              "lockctl cluster restore or lockctl epoch advance has finished"
            : "");
    if (info->name[0])
        line_add(to, "name", "%s", info->name);
    line_add(to, "by", "%s", info->by);
    line_add(to, "why", "%s", info->why);
    line_add(to, "at", "%s", time_print(info->at_wall_ms).text);
    line_add(to, "revision", "%" PRIu64, info->store_revision);
    line_add(to, "id", "%s", info->store_id);
    if (info->longest_lease_ms > 0)
        (void)hf_buf_printf(to, "%-9s the last one expires in %s\n", "leases",
                            age_print(info->longest_lease_ms).text);
    add_checks(to, &info->checks);
}

int lockctl_epoch_show(struct lockctl *ctl)
{
    struct hf_request *show = lockctl_request(ctl, HF_REQUEST_EPOCH_SHOW);
    struct hf_error error;
    struct hf_json json;

    if (lockctl_open(ctl, true, &error) || lockctl_call(ctl, show, &error))
        return lockctl_fail(&error);
    if (ctl->options.is_json) {
        lockctl_begin_json(ctl, &json);
        hf_json_answer(&json, show);
        hf_json_end_line(&json);
    } else {
        epoch_text(&ctl->out, ctl->transport->name, &show->out.epoch);
    }
    if (!ctl->options.fails_if_sealed || !show->out.epoch.sealed)
        return 0;
    (void)lockctl_flush(ctl);
    return lockctl_failf(HF_ERR_SEALED, "the store is sealed; see %s",
                         show->out.epoch.checks.members
                             ? "\"Restoring etcd\" in arbiter(8)"
                             : "epoch advance in lockctl(1)");
}
