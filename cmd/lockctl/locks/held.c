/* SPDX-License-Identifier: Apache-2.0 */
/* lockctl held KEY: does a job on this host hold the key? For health checks. */
#include <string.h>
#include <sys/utsname.h>

#include "cmd/lockctl/lockctl.h"
#include "cmd/lockctl/locks/hold.h"
#include "cmd/lockctl/locks/list.h"
#include "cmd/lockctl/locks/process.h"

enum { STATUS_HELD, STATUS_NOT_HELD, STATUS_UNKNOWN };

static bool is_ours(const struct hf_hold_info *info)
{
    struct process_tree tree;
    struct utsname here;

    if (!hf_is_hold(info) || !hold_is_valid(hold_state_of(info)) ||
        info->is_foreign || uname(&here) ||
        strcmp(info->who.host, here.nodename) != 0)
        return false;
    /* A lease outlives a lockrun that was killed. */
    process_tree_read(info, &tree);
    return !tree.has_lost_holder;
}

static void print_json(struct lockctl *ctl, const char *key, int status,
                       const struct hf_hold_info *ours)
{
    struct hf_json json;

    hf_json_begin_line(&json, &ctl->out);
    hf_json_text(&json, "key", key);
    if (status == STATUS_UNKNOWN)
        hf_json_null(&json, "held");
    else
        hf_json_bool(&json, "held", ours != NULL);
    if (ours)
        hf_json_decimal(&json, "token", ours->token);
    hf_json_end_line(&json);
}

int lockctl_held(struct lockctl *ctl)
{
    struct hf_request *show = lockctl_request(ctl, HF_REQUEST_SHOW);
    const char *operand = ctl->opts.operands[0];
    const struct hf_hold_info *ours = NULL;
    struct hf_error error;
    int status = STATUS_NOT_HELD;
    uint64_t seen = 0;

    if (operand_key(ctl, operand, show->key, &error) ||
        lockctl_open(ctl, true, &error) ||
        list_find_line(ctl, operand, show->key, &error) ||
        lockctl_call(ctl, show, &error)) {
        if (error.code == HF_ERR_USAGE)
            return lockctl_fail(&error);
        lockctl_note("cannot tell: %s", error.text);
        status = STATUS_UNKNOWN;
    }
    for (size_t i = 0; i < show->out.records.info_count && !ours; i++) {
        seen += hf_is_hold(&show->out.records.infos[i]);
        if (is_ours(&show->out.records.infos[i]))
            ours = &show->out.records.infos[i];
    }
    if (ours) {
        status = STATUS_HELD;
    } else if (show->out.records.more && show->out.records.held > seen) {
        lockctl_note("cannot tell: too many jobs share %s", show->key);
        status = STATUS_UNKNOWN;
    }
    if (ctl->options.is_json)
        print_json(ctl, show->key, status, ours);
    else if (status != STATUS_UNKNOWN)
        (void)hf_buf_printf(&ctl->out, "%s is %sheld by this host\n", show->key,
                            ours ? "" : "not ");
    return status;
}
