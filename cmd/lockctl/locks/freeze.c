/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl freeze`, `thaw` and `ls --frozen`, which set, lift and list freezes.
 * A freeze temporarily prevents new jobs from starting if their key has a given
 * prefix.
 */
#include "cmd/lockctl/locks/freeze.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "api/fields.h"
#include "base/escape.h"
#include "cli/table.h"
#include "cli/terminal.h"
#include "cli/time_range.h"
#include "cli/user.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/locks/drain.h"
#include "cmd/lockctl/print/hold.h"
#include "cmd/lockctl/read/job_name.h"
#include "cmd/lockctl/read/jobs.h"

/* ---- input --------------------------------------------------------------- */

static enum hf_err read_prefix(struct lockctl *ctl, char prefix[HF_KEY_SIZE],
                               struct hf_error *error)
{
    const char *operand = ctl->opts.operand_count ? ctl->opts.operands[0] : "";
    bool is_exact_key;

    /* An empty PREFIX needs --all-keys, so that an unset shell variable cannot
     * freeze everything. */
    if (ctl->options.covers_all_keys == (*operand != '\0'))
        return hf_error_set(error, HF_ERR_USAGE,
                            "give either a PREFIX or --all-keys");
    return job_operand(ctl, operand, prefix, &is_exact_key, error);
}

/* A misspelled name must not seem to pause a job. A key or a prefix may be that
 * of a program's locks, or of a job to come. */
static enum hf_err check_for_jobs(struct lockctl *ctl,
                                  const struct hf_request *request,
                                  struct hf_error *error)
{
    const char *operand = ctl->opts.operand_count ? ctl->opts.operands[0] : "";

    if (request->kind == HF_REQUEST_THAW || !*operand ||
        jobs_exist_below(ctl, request->key))
        return HF_ERR_OK;
    if (job_is_name(operand))
        return hf_error_set(
            error, HF_ERR_USAGE,
            "no job is known as %s (a prefix ends with a slash); %s", operand,
            jobs_near(ctl, operand).text);
    if (!ctl->options.is_json)
        lockctl_note("no job is known as or below %s; %s", request->key,
                     jobs_near(ctl, operand).text);
    return HF_ERR_OK;
}

/* ---- output -------------------------------------------------------------- */

static const char *name_of(const char *prefix)
{
    return *prefix ? prefix : "all keys";
}

static void print_json(struct lockctl *ctl, const struct hf_request *request)
{
    struct hf_json json;

    lockctl_begin_json(ctl, &json);
    if (request->kind != HF_REQUEST_FREEZE_LIST)
        hf_json_bool(&json, "dry_run", ctl->options.is_dry_run);
    hf_json_answer(&json, request);
    hf_json_end_line(&json);
}

static void print_table(struct lockctl *ctl, const struct hf_request *list)
{
    static const struct table_column columns[] = {
        {.title = "PREFIX", .folds = true},
        {.title = "SINCE", .drop = 1},
        {.title = "UNTIL"},
        {.title = "LINES"},
        {.title = "BY"},
        {.title = "WHY"},
        {.title = NULL},
    };
    struct table table;

    table_init(&table, columns);
    for (size_t i = 0; i < list->out.freezes.count; i++) {
        const struct hf_freeze *freeze = &list->out.freezes.items[i];

        table_add(&table, name_of(freeze->prefix));
        table_add(&table, time_print(freeze->since_wall_ms).text);
        table_add(&table, time_print(freeze->until_wall_ms).text);
        table_add(&table, freeze->delays ? "wait" : "");
        table_add(&table, hf_freeze_author(freeze));
        table_add(&table, freeze->why);
    }
    table_finish(&table, terminal_width(), &ctl->out);
}

bool freeze_explain(struct lockctl *ctl, const char *key, struct hf_buf *to)
{
    struct hf_request list = {.kind = HF_REQUEST_FREEZE_LIST};
    const struct hf_freeze *last = NULL;
    struct hf_error ignored;

    snprintf(list.key, sizeof(list.key), "%s", key);
    (void)lockctl_call(ctl, &list, &ignored);
    for (size_t i = 0; i < list.out.freezes.count; i++)
        if (!last ||
            list.out.freezes.items[i].until_wall_ms > last->until_wall_ms)
            last = &list.out.freezes.items[i];
    if (last)
        (void)hf_buf_printf(to, "frozen until %s by %s (%s); ",
                            time_print(last->until_wall_ms).text,
                            hf_freeze_author(last), last->why);
    hf_request_clear(&list);
    return last != NULL;
}

static enum hf_err check_clusters(const struct hf_request *list,
                                  struct hf_error *error)
{
    for (size_t i = 0; i < list->out.freezes.count; i++)
        if (list->out.freezes.items[i].clusters_without)
            return hf_error_set(
                error, HF_ERR_USAGE,
                "not every cluster has the freeze of %s; repeat lockctl "
                "freeze, or lift it with lockctl thaw",
                name_of(list->out.freezes.items[i].prefix));
    return HF_ERR_OK;
}

enum hf_err freeze_check_clusters(struct lockctl *ctl, struct hf_error *error)
{
    struct hf_request list = {.kind = HF_REQUEST_FREEZE_LIST};
    enum hf_err err = lockctl_call(ctl, &list, error);

    if (!err)
        err = check_clusters(&list, error);
    hf_request_clear(&list);
    return err;
}

/* ---- commands ------------------------------------------------------------ */

int freeze_list(struct lockctl *ctl)
{
    struct hf_request *list = lockctl_request(ctl, HF_REQUEST_FREEZE_LIST);
    struct hf_error error;

    if (lockctl_open(ctl, true, &error) || lockctl_call(ctl, list, &error))
        return lockctl_fail(&error);
    if (check_clusters(list, &error))
        lockctl_note("%s", error.text);
    if (ctl->options.is_json)
        print_json(ctl, list);
    else if (list->out.freezes.count)
        print_table(ctl, list);
    else
        lockctl_note("nothing is frozen");
    return 0;
}

/* An error leaves the list empty, because the freeze is lifted anyway. */
static void list_skipped(struct lockctl *ctl, const char *prefix)
{
    const struct job_query query = {.skips_other_users = true};
    struct history history = {.key = prefix};
    struct hf_jobs_out summary;
    struct hf_error ignored;

    (void)jobs_read(ctl, &query, &history, &summary, &ignored);
    for (size_t i = 0; i < history.jobs.count; i++) {
        const struct hf_job_info *job = &history.jobs.list[i].info;

        if (job->skipped_ms && hf_key_is_below(job->last.key, prefix))
            hf_escape_line(&ctl->out, "it has skipped %s, which was due at %s",
                           hf_job_name(job), time_print(job->skipped_ms).text);
    }
    history_clear(&history);
}

static bool is_among(const struct hf_freeze *freeze,
                     const struct hf_freeze_out *lifted)
{
    for (size_t i = 0; i < lifted->count; i++) {
        if (hf_freeze_is_same(freeze, &lifted->items[i]))
            return true;
    }
    return false;
}

/* Names the freezes that cover some of the keys after `thaw`. Returns whether
 * one of them has its prefix. */
static bool note_remaining(struct lockctl *ctl, const struct hf_request *thaw)
{
    struct hf_request list = {.kind = HF_REQUEST_FREEZE_LIST};
    bool has_same_prefix = false;
    struct hf_error ignored;

    (void)lockctl_call(ctl, &list, &ignored);
    for (size_t i = 0; i < list.out.freezes.count; i++) {
        const struct hf_freeze *one = &list.out.freezes.items[i];

        if (is_among(one, &thaw->out.freezes) ||
            (!hf_key_is_below(thaw->key, one->prefix) &&
             !hf_key_is_below(one->prefix, thaw->key)))
            continue;
        lockctl_note("%s stays frozen until %s by %s (%s)",
                     name_of(one->prefix), time_print(one->until_wall_ms).text,
                     hf_freeze_author(one), one->why);
        has_same_prefix |= strcmp(one->prefix, thaw->key) == 0;
    }
    hf_request_clear(&list);
    return has_same_prefix;
}

static enum hf_err send_change(struct lockctl *ctl, struct hf_request *request,
                               struct hf_error *error)
{
    struct hf_freeze_in *input = &request->in.freeze;

    input->dry_run = ctl->options.is_dry_run;
    snprintf(input->why, sizeof(input->why), "%s",
             ctl->options.why ? ctl->options.why : "");
    snprintf(input->by, sizeof(input->by), "%s", hf_user_name(geteuid()).text);
    if (read_prefix(ctl, request->key, error) ||
        lockctl_open(ctl, input->dry_run, error) ||
        check_for_jobs(ctl, request, error))
        return error->code;
    return lockctl_call(ctl, request, error);
}

int lockctl_freeze(struct lockctl *ctl)
{
    struct hf_request *request = lockctl_request(ctl, HF_REQUEST_FREEZE);
    struct hf_freeze_in *input = &request->in.freeze;
    int64_t now_ms = ctl->sys.wall(&ctl->sys).ns / 1000000;
    bool waits = ctl->options.awaits_jobs && !ctl->options.is_dry_run;
    struct hf_error error;

    if (!ctl->options.until || !ctl->options.why)
        return lockctl_failf(HF_ERR_USAGE,
                             "freeze needs --until and --reason; jobs that are "
                             "refused will show both");
    if (hf_time_parse_future(ctl->options.until, now_ms, &input->until_wall_ms,
                             &error))
        return lockctl_failf(error.code, "--until: %s", error.text);
    input->delays = ctl->options.delays;
    if (send_change(ctl, request, &error) ||
        (waits && drain_await(ctl, request->key, input->until_wall_ms, &error)))
        return lockctl_fail(&error);
    if (ctl->options.is_json)
        print_json(ctl, request);
    else
        (void)hf_buf_printf(&ctl->out, "%s %s in %s until %s; %s\n",
                            input->dry_run ? "would freeze" : "froze",
                            name_of(request->key), ctl->transport->name,
                            time_print(input->until_wall_ms).text,
                            waits ? "no job is running" : "running jobs go on");
    return 0;
}

int lockctl_thaw(struct lockctl *ctl)
{
    struct hf_request *request = lockctl_request(ctl, HF_REQUEST_THAW);
    const struct hf_freeze_out *lifted = &request->out.freezes;
    struct hf_error error;
    bool has_other;

    request->in.freeze.lifts_others = ctl->options.is_forced;
    if (send_change(ctl, request, &error))
        return lockctl_fail(&error);
    has_other = note_remaining(ctl, request);
    if (!lifted->count) {
        if (has_other)
            lockctl_note("no freeze was lifted; give its --reason, and --force "
                         "if it is somebody else's");
        else
            lockctl_note("there is no freeze of %s; see lockctl ls --frozen",
                         name_of(request->key));
        return hf_err_status(HF_ERR_NOT_HELD);
    }
    if (ctl->options.is_json) {
        print_json(ctl, request);
        return 0;
    }
    for (size_t i = 0; i < lifted->count; i++)
        hf_escape_line(&ctl->out, "%s the freeze of %s by %s (%s)",
                       ctl->options.is_dry_run ? "would lift" : "lifted",
                       name_of(request->key),
                       hf_freeze_author(&lifted->items[i]),
                       lifted->items[i].why);
    list_skipped(ctl, request->key);
    return 0;
}
