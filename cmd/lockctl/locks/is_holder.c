/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl is-holder KEY` tells health checks whether a job on this host holds
 * the key. With --token it tells whether a job on any host holds the key with
 * that token.
 */
#include <stdlib.h>
#include <string.h>

#include "api/token.h"
#include "base/host_name.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/context/operand.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/context/process.h"
#include "cmd/lockctl/print/hold.h"
#include "cmd/lockctl/read/list.h"

enum { STATUS_HELD, STATUS_NOT_HELD, STATUS_UNKNOWN };

static bool is_live_on_this_host(const struct hf_hold_info *info)
{
    struct process_tree tree;

    if (!hold_is_valid(hold_state_of(info)) || info->is_foreign ||
        !hf_host_name_is_ours(info->who.host))
        return false;
    /* Check the process too, because the lease of a killed lockrun stays valid
     * until it expires. */
    process_tree_read(info, &tree);
    return !tree.has_lost_holder;
}

/*
 * Returns this host's hold of the key. If there is none and `counts_waiters` is
 * set, returns the record of a job on this host that waits for the key.
 * Otherwise returns NULL.
 */
static const struct hf_hold_info *find_ours(const struct hf_records *records,
                                            bool counts_waiters)
{
    const struct hf_hold_info *waiter = NULL;

    for (size_t i = 0; i < records->info_count; i++) {
        const struct hf_hold_info *info = &records->infos[i];

        if (hf_is_hold(info) && is_live_on_this_host(info))
            return info;
        if (counts_waiters && !waiter && is_live_on_this_host(info))
            waiter = info;
    }
    return waiter;
}

/* Returns the valid hold that has `token`, or NULL. */
static const struct hf_hold_info *find_token(const struct hf_records *records,
                                             uint64_t token)
{
    for (size_t i = 0; i < records->info_count; i++) {
        const struct hf_hold_info *info = &records->infos[i];

        if (hf_is_hold(info) && info->token == token &&
            hold_is_valid(hold_state_of(info)))
            return info;
    }
    return NULL;
}

/* Whether the answer was truncated in a way that may have left out the record
 * that we look for. */
static bool is_cut_off(const struct hf_records *records, bool counts_waiters)
{
    uint64_t holds = 0;

    for (size_t i = 0; i < records->info_count; i++)
        holds += hf_is_hold(&records->infos[i]);
    return records->more && (counts_waiters || records->held > holds);
}

static void add_answer(struct hf_json *json, const char *name, int status,
                       bool answer)
{
    if (status == STATUS_UNKNOWN)
        hf_json_null(json, name);
    else
        hf_json_bool(json, name, answer);
}

static void print_json(struct lockctl *ctl, const char *key, int status,
                       const struct hf_hold_info *ours)
{
    bool is_held = ours && hf_is_hold(ours);
    struct hf_json json;

    hf_json_begin_line(&json, &ctl->out);
    hf_json_text(&json, "key", key);
    add_answer(&json, "held", status, is_held);
    if (ctl->options.counts_waiters)
        add_answer(&json, "waiting", status, ours && !is_held);
    if (is_held)
        hf_json_decimal(&json, "token", ours->token);
    hf_json_end_line(&json);
}

static void print_text(struct lockctl *ctl, const char *key,
                       const struct hf_hold_info *ours)
{
    if (ctl->options.token)
        (void)hf_buf_printf(&ctl->out, "%s is %sheld with token %s\n", key,
                            ours ? "" : "not ", ctl->options.token);
    else if (ours && !hf_is_hold(ours))
        (void)hf_buf_printf(&ctl->out, "this host waits for %s\n", key);
    else
        (void)hf_buf_printf(&ctl->out, "%s is %sheld by this host\n", key,
                            ours ? "" : "not ");
}

/* Inside a job, selects the job's store unless --store names another. A token
 * means something only in the store that issued it. */
static void use_store_of_job(struct lockctl *ctl)
{
    const char *store = getenv("LOCK_STORE");

    if (!ctl->options.store && store && store[0])
        ctl->options.store = store;
}

int lockctl_is_holder(struct lockctl *ctl)
{
    struct hf_request *show = lockctl_request(ctl, HF_REQUEST_SHOW);
    const char *operand = ctl->opts.operands[0];
    const char *token_text = ctl->options.token;
    bool counts_waiters = ctl->options.counts_waiters;
    const struct hf_hold_info *ours;
    struct hf_error error;
    int status = STATUS_NOT_HELD;
    uint64_t token = 0;

    if (token_text && !hf_token_parse(token_text, strlen(token_text), &token))
        return lockctl_failf(HF_ERR_USAGE,
                             "--token: \"%.64s\" is not a token; use the "
                             "decimal number in the job's LOCK_TOKEN",
                             token_text);
    if (token_text)
        use_store_of_job(ctl);
    if (operand_key(ctl, operand, show->key, &error) ||
        lockctl_open(ctl, true, &error) ||
        list_find_command_line(ctl, operand, show->key, &error) ||
        lockctl_call(ctl, show, &error)) {
        if (error.code == HF_ERR_USAGE)
            return lockctl_fail(&error);
        lockctl_note("cannot tell: %s", error.text);
        status = STATUS_UNKNOWN;
    }
    if (token_text)
        ours = find_token(&show->out.records, token);
    else
        ours = find_ours(&show->out.records, counts_waiters);
    if (ours) {
        status = STATUS_HELD;
    } else if (is_cut_off(&show->out.records, counts_waiters)) {
        lockctl_note("cannot tell: too many jobs share or wait for %s",
                     show->key);
        status = STATUS_UNKNOWN;
    }
    if (ctl->options.is_json)
        print_json(ctl, show->key, status, ours);
    else if (status != STATUS_UNKNOWN)
        print_text(ctl, show->key, ours);
    return status;
}
