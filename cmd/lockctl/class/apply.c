/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl policy apply` sends a folder to one arbiter, or asks it to read its
 * own files. That arbiter stores them as the policy, which all arbiters then
 * use. The command prints what has changed.
 */
#include <inttypes.h>
#include <string.h>

#include "api/fields.h"
#include "base/escape.h"
#include "cli/table.h"
#include "cmd/lockctl/class/folder.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/context/output.h"

static const struct table_column columns[] = {
    {.title = "KIND"},   {.title = "NAME"},  {.title = "FIELD"},
    {.title = "BEFORE"}, {.title = "AFTER"}, {.title = NULL}};

/* Only a dry run gets such an answer; an apply fails. */
static bool would_be_refused(const struct lockctl *ctl,
                             const struct hf_policy_out *out)
{
    return out->objection_count && !ctl->options.is_forced;
}

static void print_json(struct lockctl *ctl, const struct hf_request *request)
{
    struct hf_json json;
    const char *outcome = "applied";

    if (!request->out.policy.count)
        outcome = "unchanged";
    else if (would_be_refused(ctl, &request->out.policy))
        outcome = "would-refuse";
    else if (ctl->options.is_dry_run)
        outcome = "would-apply";
    lockctl_begin_json(ctl, &json);
    hf_json_text(&json, "outcome", outcome);
    hf_json_answer(&json, request);
    hf_json_end_line(&json);
}

static void print_objections(struct lockctl *ctl,
                             const struct hf_policy_out *out)
{
    for (size_t i = 0; i < out->objection_count; i++)
        hf_escape_line(&ctl->out, "%s: %s", out->objections[i].subject,
                       out->objections[i].why);
    if (out->objection_total > out->objection_count)
        (void)hf_buf_printf(&ctl->out, "and %" PRIu64 " more\n",
                            out->objection_total - out->objection_count);
}

static void print_text(struct lockctl *ctl, const struct hf_policy_out *out)
{
    const char *state = "is in force; other arbiters follow within a second";
    struct table table;

    table_init(&table, columns);
    for (size_t i = 0; i < out->count; i++) {
        table_add(&table, out->items[i].kind);
        table_add(&table, out->items[i].name);
        table_add(&table, out->items[i].field[0] ? out->items[i].field : "-");
        table_add(&table, out->items[i].before);
        table_add(&table, out->items[i].after);
    }
    /* Do not fit the table to the terminal, because a reviewer must see every
     * column. */
    if (out->count)
        table_finish(&table, 0, &ctl->out);
    print_objections(ctl, out);
    if (!out->count)
        state = ctl->opts.operand_count || ctl->options.webhooks
                    ? "is the same as these files"
                    : "is the same as the arbiter's files";
    else if (would_be_refused(ctl, out))
        state = "would be refused without --force; nothing was changed";
    else if (ctl->options.is_dry_run)
        state = "would have these changes; nothing was changed";
    (void)hf_buf_printf(&ctl->out, "policy %" PRIu64 " %s\n", out->version,
                        state);
}

/*
 * Warns if the new policy changes the setting `key`, `scope` or `slots` of an
 * existing class. These settings determine which key a job locks. After such a
 * change, a job that still holds the old key would not keep a new run of the
 * same job from starting.
 */
static void warn_of_new_keys(const struct hf_policy_out *out)
{
    const char *added_or_removed = "";

    for (size_t i = 0; i < out->count; i++) {
        const struct hf_policy_change *change = &out->items[i];
        const char *field = change->field;

        if (!field[0])
            /* A change without a field concerns the whole class. */
            added_or_removed = change->name;
        if (strcmp(change->kind, "class") != 0 ||
            strcmp(change->name, added_or_removed) == 0 ||
            (strcmp(field, "key") != 0 && strcmp(field, "scope") != 0 &&
             strcmp(field, "slots") != 0))
            continue;
        lockctl_note("note: with another %s, a new job of class %s may start "
                     "beside one that is still running",
                     field, change->name);
    }
}

static int apply(struct lockctl *ctl, const struct policy_texts *texts)
{
    bool has_folder = ctl->opts.operand_count > 0;
    bool is_check =
        has_folder && ctl->options.is_dry_run && !ctl->options.webhooks;
    struct hf_request *request = lockctl_request(
        ctl, is_check ? HF_REQUEST_POLICY_CHECK : HF_REQUEST_POLICY_APPLY);
    struct hf_error error;

    request->in.policy = (struct hf_policy_in){
        .force = ctl->options.is_forced,
        .dry_run = ctl->options.is_dry_run,
        .has_folder = has_folder,
        .settings = texts->settings.data,
        .classes = texts->classes.data,
        .webhooks = texts->webhooks.data,
    };
    if (lockctl_open(ctl, true, &error) || lockctl_call(ctl, request, &error))
        return lockctl_fail(&error);
    if (ctl->options.is_json)
        print_json(ctl, request);
    else
        print_text(ctl, &request->out.policy);
    warn_of_new_keys(&request->out.policy);
    return would_be_refused(ctl, &request->out.policy)
               ? hf_err_status(HF_ERR_CONFIG)
               : 0;
}

int lockctl_policy_apply(struct lockctl *ctl)
{
    const char *folder = ctl->opts.operand_count ? ctl->opts.operands[0] : NULL;
    struct policy_texts texts;
    struct hf_error error;
    int status =
        policy_texts_read(&texts, folder, ctl->options.webhooks, &error)
            ? lockctl_fail(&error)
            : apply(ctl, &texts);

    policy_texts_clear(&texts);
    return status;
}
