/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl force-release`, `approve` and `requests`. Ending somebody else's
 * hold takes two people: one requests it, and another approves. The arbiter
 * enforces that rule; these commands show the people what they are about to
 * end.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "api/fields.h"
#include "cli/table.h"
#include "cli/terminal.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/context/operand.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/print/hold.h"
#include "cmd/lockctl/read/job_name.h"
#include "cmd/lockctl/read/list.h"

/* ---- output -------------------------------------------------------------- */

static void print_json(struct lockctl *ctl, const char *outcome,
                       const struct hf_force *force)
{
    struct hf_json json;

    lockctl_begin_json(ctl, &json);
    hf_json_text(&json, "outcome", outcome);
    hf_json_record(&json, "request", hf_force_fields, force);
    hf_json_end_line(&json);
}

/* Appends a line about the hold's lease, because a recent renewal shows that
 * the job is alive. The line is left out if the lease cannot be read. */
static void add_lease(struct lockctl *ctl, const struct hf_hold_info *hold,
                      struct hf_buf *to)
{
    struct hf_request show = {.kind = HF_REQUEST_SHOW};
    struct hf_error ignored;

    memcpy(show.key, hold->key, sizeof(show.key));
    (void)lockctl_call(ctl, &show, &ignored);
    for (size_t i = 0; i < show.out.records.info_count; i++) {
        if (show.out.records.infos[i].token == hold->token &&
            strcmp(show.out.records.infos[i].who.session, hold->who.session) ==
                0)
            line_add(to, "lease", "%s",
                     lease_print(&show.out.records.infos[i]).text);
    }
    hf_request_clear(&show);
}

/* Returns what the approval of this request would do to the hold. */
static const char *effect_of(const struct hf_force *force)
{
    if (force->fenced)
        return "the hold ends at once; the fence must refuse the job's writes";
    return "the job is told to stop; the hold ends when it has, or with its "
           "lease";
}

static void describe(struct lockctl *ctl, const struct hf_force *force,
                     struct hf_buf *to)
{
    const struct hf_holder *who = &force->hold.who;

    line_add(to, "key", "%s", force->hold.key);
    line_add(to, "token", "%" PRIu64, force->hold.token);
    line_add(to, "holder", "%s, pid %" PRIu32 " (%s), uid %" PRIu32,
             hf_holder_where(who), who->pid, who->program, who->uid);
    if (who->note[0])
        line_add(to, "note", "%s", who->note);
    if (who->since_wall_ms)
        line_add(to, "since", "%s",
                 time_print(force->hold.who.since_wall_ms).text);
    add_lease(ctl, &force->hold, to);
    line_add(to, "class", "%s (%s)", who->class_name,
             force->fenced ? "fenced" : "advisory");
    line_add(to, "effect", "%s", effect_of(force));
    line_add(to, "asked by", "%s (%s) at %s", force->approval.asked_by,
             force->asked_as, time_print(force->asked_wall_ms).text);
    if (force->approval.reason[0])
        line_add(to, "reason", "%s", force->approval.reason);
}

/* Sends a FORCE or APPROVE request. On success, request->out.forces has exactly
 * one item. */
static enum hf_err send_request(struct lockctl *ctl, struct hf_request *request,
                                struct hf_error *error)
{
    enum hf_err err;

    hf_request_clear(request);
    err = lockctl_call(ctl, request, error);
    /* Once the hold is found, the clusters that are down do not matter. */
    if (err != HF_ERR_NOT_HELD)
        ctl->missing[0] = '\0';
    if (err)
        return hf_error_wrap(error, "%s", request->key);
    if (request->out.forces.count != 1)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "the answer of the arbiter is incomplete; see "
                            "lockctl requests --all");
    return HF_ERR_OK;
}

/* ---- force-release ------------------------------------------------------- */

int lockctl_force_release(struct lockctl *ctl)
{
    struct hf_request *request = lockctl_request(ctl, HF_REQUEST_FORCE);
    const struct lockctl_options *options = &ctl->options;
    struct hf_force_in *input = &request->in.force;
    struct hf_error error;

    ctl->accepts_partial = true;
    if (job_operand_key(ctl, ctl->opts.operands[0], request->key, &error))
        return lockctl_fail(&error);
    if (!options->token || !options->why ||
        !hf_token_parse(options->token, strlen(options->token), &input->token))
        return lockctl_failf(
            HF_ERR_USAGE,
            "force-release needs --reason, and --token with the number of the "
            "hold to end; \"lockctl show %s\" prints it",
            request->key);
    snprintf(input->reason, sizeof(input->reason), "%s", options->why);
    snprintf(input->session, sizeof(input->session), "%s",
             options->session ? options->session : "");
    input->dry_run = options->is_dry_run;
    if (lockctl_open(ctl, true, &error) ||
        list_find_command_line(ctl, ctl->opts.operands[0], request->key,
                               &error) ||
        send_request(ctl, request, &error))
        return lockctl_fail(&error);
    if (options->is_json) {
        print_json(ctl, options->is_dry_run ? "would-ask" : "asked",
                   request->out.forces.items);
        return 0;
    }
    describe(ctl, request->out.forces.items, &ctl->out);
    if (options->is_dry_run)
        (void)hf_buf_add_str(&ctl->out, "\nThis request would be made.\n");
    else
        (void)hf_buf_printf(
            &ctl->out,
            "\nThe key is still held. Within 10 minutes, another person must "
            "run:\n    lockctl approve %s\n",
            request->out.forces.items->approval.id);
    return 0;
}

/* ---- approve ------------------------------------------------------------- */

/* Expands the key `given`, which the approver has typed, into a full key, as
 * force-release does with its operand. The store is reopened, because
 * job_operand_key needs it closed. */
static enum hf_err complete_key(struct lockctl *ctl, const char *given,
                                char key[HF_KEY_SIZE], struct hf_error *error)
{
    lockctl_close(ctl);
    if (job_operand_key(ctl, given, key, error) ||
        lockctl_open(ctl, true, error))
        return error->code;
    return list_find_command_line(ctl, given, key, error);
}

/*
 * Looks for the force-release whose id is the operand, among the force-releases
 * of keys that start with `prefix`. Copies its key and id into the APPROVE
 * `request`. The arbiter may truncate the list. If the id is missing from a
 * truncated list and --key was given, searches once more with that key as the
 * prefix.
 */
static enum hf_err find_request(struct lockctl *ctl, const char *prefix,
                                struct hf_request *request,
                                struct hf_error *error)
{
    struct hf_request list = {.kind = HF_REQUEST_FORCE_LIST,
                              .in.force.all = true};
    const char *id = ctl->opts.operands[0];
    const char *key = ctl->options.key;
    char full[HF_KEY_SIZE];
    bool is_cut_off;
    enum hf_err err;

    snprintf(list.key, sizeof(list.key), "%s", prefix);
    err = lockctl_call(ctl, &list, error);
    for (size_t i = 0; i < list.out.forces.count && !err; i++) {
        const struct hf_force *force = &list.out.forces.items[i];

        if (strcmp(force->approval.id, id) != 0)
            continue;
        memcpy(request->key, force->hold.key, sizeof(request->key));
        memcpy(request->in.force.id, force->approval.id,
               sizeof(request->in.force.id));
    }
    is_cut_off = !err && !request->key[0] && list.out.forces.more;
    hf_request_clear(&list);
    if (is_cut_off && key && !*prefix)
        return complete_key(ctl, key, full, error)
                   ? error->code
                   : find_request(ctl, full, request, error);
    if (is_cut_off && !key)
        return hf_error_set(
            error, HF_ERR_NOT_HELD,
            "request \"%.64s\" was not found, but there are too many to list "
            "them all: nothing was changed; name its key with --key",
            id);
    if (!err && !request->key[0])
        return hf_error_set(
            error, HF_ERR_NOT_HELD,
            "there is no request \"%.64s\": nothing was changed; a request is "
            "open for 10 minutes, see lockctl requests",
            id);
    return err;
}

/*
 * Makes the approver confirm the key and the last six digits of the token,
 * through options or at the terminal. The key is compared here, and the digits
 * by the arbiter.
 */
static enum hf_err confirm(struct lockctl *ctl, struct hf_request *request,
                           struct hf_error *error)
{
    const char *key = ctl->options.key;
    const char *digits = ctl->options.digits;
    char typed[2 * HF_KEY_SIZE];
    char full[HF_KEY_SIZE];
    struct hf_buf plan = HF_BUF_INIT(1 << 20);
    enum hf_err err;

    if ((!key || !digits) && !isatty(STDIN_FILENO))
        return hf_error_set(
            error, HF_ERR_USAGE,
            "without a terminal, approve needs --key and --digits (--dry-run "
            "shows the request); nothing was changed");
    if (!key || !digits) {
        describe(ctl, request->out.forces.items, &plan);
        if (!plan.failed)
            fprintf(stderr, "%s\n", plan.data);
        hf_buf_clear(&plan);
    }
    if (!key)
        key = lockctl_ask(ctl, "To approve, type the key: ", typed,
                          sizeof(typed));
    err = complete_key(ctl, key, full, error);
    if (err && err != HF_ERR_USAGE)
        return err;
    if (err || strcmp(full, request->key) != 0)
        return hf_error_set(
            error, HF_ERR_USAGE,
            "the request is for the key %s: nothing was changed", request->key);
    if (!digits)
        digits =
            lockctl_ask(ctl, "and the last six digits of the token: ", typed,
                        sizeof(typed));
    if (strlen(digits) != HF_FORCE_DIGITS_SIZE - 1)
        return hf_error_set(
            error, HF_ERR_USAGE,
            "exactly six digits are needed: nothing was changed");
    memcpy(request->in.force.digits, digits, HF_FORCE_DIGITS_SIZE);
    return HF_ERR_OK;
}

static void print_approval(struct lockctl *ctl, const struct hf_force *force)
{
    bool has_ended = force->fenced;
    const char *outcome = has_ended ? "forced" : "revoked";

    if (ctl->options.is_json) {
        print_json(ctl, ctl->options.is_dry_run ? "would-approve" : outcome,
                   force);
    } else if (ctl->options.is_dry_run) {
        describe(ctl, force, &ctl->out);
        (void)hf_buf_add_str(&ctl->out, "\nYou could approve this request.\n");
    } else {
        (void)hf_buf_printf(&ctl->out, "%s: %s by %s and %s; %s\n",
                            force->hold.key, outcome, force->approval.asked_by,
                            force->approval.approved_by,
                            has_ended ? "the hold has ended"
                                      : "the hold ends when its job has "
                                        "stopped or its lease has expired");
    }
}

int lockctl_approve(struct lockctl *ctl)
{
    struct hf_request *request = lockctl_request(ctl, HF_REQUEST_APPROVE);
    const struct lockctl_options *options = &ctl->options;
    struct hf_error error;

    ctl->accepts_partial = true;
    /* Send a dry run first, so that the user is not asked to confirm a request
     * that the arbiter would refuse anyway. */
    request->in.force.dry_run = true;
    if (lockctl_open(ctl, true, &error) ||
        find_request(ctl, "", request, &error) ||
        send_request(ctl, request, &error))
        return lockctl_fail(&error);
    request->in.force.dry_run = options->is_dry_run;
    if ((!options->is_dry_run || options->key || options->digits) &&
        (confirm(ctl, request, &error) || send_request(ctl, request, &error)))
        return lockctl_fail(&error);
    print_approval(ctl, request->out.forces.items);
    return 0;
}

/* ---- requests ------------------------------------------------------------ */

static void print_table(struct lockctl *ctl, const struct hf_request *list)
{
    static const struct table_column columns[] = {
        {.title = "ID"},
        {.title = "KEY"},
        {.title = "ASKED", .drop = 2},
        {.title = "BY"},
        {.title = "STATE"},
        {.title = "HOST", .drop = 1},
        {.title = "TOKEN", .is_right = true, .drop = 3},
        {.title = "REASON"},
        {.title = NULL}};
    struct table table;

    table_init(&table, columns);
    for (size_t i = 0; i < list->out.forces.count; i++) {
        const struct hf_force *force = &list->out.forces.items[i];

        table_add(&table, force->approval.id);
        table_add(&table, force->hold.key);
        table_add(&table, time_print(force->asked_wall_ms).text);
        table_add(&table, force->approval.asked_by);
        if (force->approval.approved_by[0])
            table_addf(&table, "approved by %s", force->approval.approved_by);
        else
            table_addf(&table, "open, %s left",
                       age_print(force->remaining_ms).text);
        table_add(&table, hf_holder_where(&force->hold.who));
        table_addf(&table, "%" PRIu64, force->hold.token);
        table_add(&table, force->approval.reason);
    }
    table_finish(&table, terminal_width(), &ctl->out);
}

static void print_list(struct lockctl *ctl, const struct hf_request *list)
{
    struct hf_json json;

    lockctl_begin_json(ctl, &json);
    hf_json_answer(&json, list);
    hf_json_end_line(&json);
}

int lockctl_requests(struct lockctl *ctl)
{
    const char *prefix = ctl->opts.operand_count ? ctl->opts.operands[0] : "";
    struct hf_request *list = lockctl_request(ctl, HF_REQUEST_FORCE_LIST);
    struct hf_error error;
    int status = 0;

    ctl->accepts_partial = true;
    list->in.force.all = ctl->options.lists_approved;
    if (operand_prefix(ctl, prefix, list->key, &error) ||
        lockctl_open(ctl, true, &error) || lockctl_call(ctl, list, &error))
        status = lockctl_fail(&error);
    else if (ctl->options.is_json)
        print_list(ctl, list);
    else if (list->out.forces.count)
        print_table(ctl, list);
    if (list->out.forces.more)
        lockctl_note("there are more requests; use a longer PREFIX");
    return status;
}
