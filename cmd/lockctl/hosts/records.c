/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The commands that manage an arbiter's enrollment records: `lockctl join-token
 * create`, `ls` and `revoke`, and `lockctl host ls`.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/fields.h"
#include "base/duration.h"
#include "base/utc.h"
#include "base/words.h"
#include "cli/table.h"
#include "cli/terminal.h"
#include "cli/time_range.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/read/jobs.h"

#define TTL_DEFAULT_MS INT64_C(86400000)

static void print_answer(struct lockctl *ctl)
{
    struct hf_json json;

    lockctl_begin_json(ctl, &json);
    hf_json_answer(&json, &ctl->request);
    hf_json_end_line(&json);
}

/* As in every other --ttl, a bare number is seconds. Errors: USAGE. */
static enum hf_err read_ttl(struct lockctl *ctl, int64_t *ttl_ms,
                            struct hf_error *error)
{
    int64_t now_ms = ctl->sys.wall(&ctl->sys).ns / 1000000, until_ms;
    struct hf_duration duration;

    if (!hf_duration_parse(ctl->options.ttl, &duration, NULL))
        until_ms = now_ms + hf_duration_to_ms_up(duration);
    else if (hf_time_parse_future(ctl->options.ttl, now_ms, &until_ms, error))
        return error->code;
    *ttl_ms = until_ms - now_ms;
    if (until_ms < now_ms)
        return hf_error_set(error, HF_ERR_USAGE, "%s is in the past",
                            hf_local_time_print(until_ms).text);
    return HF_ERR_OK;
}

int lockctl_join_token_create(struct lockctl *ctl)
{
    struct hf_request *request =
        lockctl_request(ctl, HF_REQUEST_JOIN_TOKEN_CREATE);
    struct hf_enrollment_in *in = &request->in.enrollment;
    const struct lockctl_options *options = &ctl->options;
    struct hf_error error;

    snprintf(in->token.names, sizeof(in->token.names), "%s",
             options->names ? options->names : "*");
    in->token.uses =
        options->uses.is_given ? (uint32_t)options->uses.number : 1;
    in->token.replaces = options->replaces;
    in->token.is_ephemeral = options->is_ephemeral;
    in->ttl_ms = TTL_DEFAULT_MS;
    if (options->ttl && read_ttl(ctl, &in->ttl_ms, &error))
        return lockctl_failf(error.code, "--ttl: %s", error.text);
    if (lockctl_open(ctl, true, &error) || lockctl_call(ctl, request, &error))
        return lockctl_fail(&error);
    if (options->is_json)
        print_answer(ctl);
    else
        (void)hf_buf_printf(&ctl->out, "%s\n", request->out.enrollment.line);
    return 0;
}

int lockctl_join_token_revoke(struct lockctl *ctl)
{
    struct hf_request *request =
        lockctl_request(ctl, HF_REQUEST_JOIN_TOKEN_REVOKE);
    const char *id = ctl->opts.operands[0];
    struct hf_error error;
    struct hf_json json;

    if (strlen(id) != HF_JOIN_ID_SIZE - 1 || id[strspn(id, "0123456789abcdef")])
        return lockctl_failf(HF_ERR_USAGE,
                             "the ID of a join token has 12 hexadecimal "
                             "digits; see lockctl join-token ls");
    memcpy(request->in.enrollment.token.id, id, HF_JOIN_ID_SIZE);
    if (lockctl_open(ctl, true, &error) || lockctl_call(ctl, request, &error))
        return lockctl_fail(&error);
    if (!ctl->options.is_json) {
        (void)hf_buf_printf(&ctl->out, "the join token %s is revoked\n", id);
        return 0;
    }
    lockctl_begin_json(ctl, &json);
    hf_json_text(&json, "revoked", id);
    hf_json_end_line(&json);
    return 0;
}

/* ---- the lists ----------------------------------------------------------- */

/* Opens the store, and reads all pages of the list of hosts or of join tokens
 * into ctl->request. */
static enum hf_err read_all_pages(struct lockctl *ctl,
                                  enum hf_request_kind kind,
                                  struct hf_error *error)
{
    struct hf_request *all = lockctl_request(ctl, kind);
    struct hf_request page = {.kind = kind};
    const struct hf_enrollment_out *out = &page.out.enrollment;
    enum hf_err err = lockctl_open(ctl, true, error);

    for (bool more = !err; more; hf_request_clear(&page)) {
        err = lockctl_call(ctl, &page, error);
        if (!err && !hf_request_merge(all, &page))
            err = hf_error_set(error, HF_ERR_NOMEM, "out of memory");
        more = !err && out->more && (out->host_count || out->token_count);
        if (more)
            snprintf(page.in.enrollment.after, HF_HOST_NAME_SIZE, "%s",
                     out->host_count ? out->hosts[out->host_count - 1].name
                                     : out->tokens[out->token_count - 1].id);
    }
    all->out.enrollment.more = false;
    return err;
}

int lockctl_join_token_ls(struct lockctl *ctl)
{
    static const struct table_column columns[] = {
        {.title = "ID"},      {.title = "STATE"},
        {.title = "NAMES"},   {.title = "USED", .is_right = true},
        {.title = "EXPIRES"}, {.title = NULL},
    };
    const struct hf_enrollment_out *out = &ctl->request.out.enrollment;
    struct hf_error error;
    struct table table;

    if (read_all_pages(ctl, HF_REQUEST_JOIN_TOKEN_LIST, &error))
        return lockctl_fail(&error);
    if (ctl->options.is_json) {
        print_answer(ctl);
        return 0;
    }
    table_init(&table, columns);
    for (size_t i = 0; i < out->token_count; i++) {
        const struct hf_join_token *token = &out->tokens[i];

        table_add(&table, token->id);
        table_add(&table, hf_enrollment_state_names[token->state]);
        table_addf(&table, "%s%s%s", token->names,
                   token->replaces ? " (replace)" : "",
                   token->is_ephemeral ? " (ephemeral)" : "");
        table_addf(&table, "%u/%u", token->used, token->uses);
        table_add(&table, hf_utc_print_ms(token->expires_ms, 0).text);
    }
    table_finish(&table, terminal_width(), &ctl->out);
    return 0;
}

/* Returns the machine that has last sent its jobs under the host's name, or
 * NULL. */
static const struct hf_cron_host *
find_sync(const struct hf_cron_hosts_out *synced, const struct hf_host *host)
{
    const struct hf_cron_host *last = NULL;

    for (size_t i = 0; i < synced->count; i++) {
        const struct hf_cron_host *one = &synced->items[i];

        if (hf_begins_with(one->identity, "cert:") &&
            strcmp(one->identity + strlen("cert:"), host->name) == 0 &&
            (!last || one->seen_ms > last->seen_ms))
            last = one;
    }
    return last;
}

static struct phrase print_sync(struct lockctl *ctl,
                                const struct hf_cron_host *sync)
{
    if (!sync)
        return (struct phrase){""};
    return phrase_of(
        "%s ago%s",
        hf_age_print(ctl->sys.wall(&ctl->sys).ns / 1000000 - sync->seen_ms)
            .text,
        sync->is_silent ? " (silent)" : "");
}

static void print_hosts_json(struct lockctl *ctl,
                             const struct hf_enrollment_out *out,
                             const struct hf_cron_hosts_out *synced)
{
    struct hf_json json;

    lockctl_begin_json(ctl, &json);
    hf_json_array(&json, "hosts");
    for (size_t i = 0; i < out->host_count; i++) {
        const struct hf_host *host = &out->hosts[i];
        const struct hf_cron_host *sync = find_sync(synced, host);

        hf_json_object(&json, NULL);
        hf_json_fields(&json, hf_host_fields, host);
        if (sync) {
            hf_json_i64(&json, "synced_ms", sync->seen_ms);
            hf_json_bool(&json, "silent", sync->is_silent);
        }
        hf_json_object_end(&json);
    }
    hf_json_array_end(&json);
    hf_json_end_line(&json);
}

static void print_hosts_table(struct lockctl *ctl,
                              const struct hf_enrollment_out *out,
                              const struct hf_cron_hosts_out *synced)
{
    static const struct table_column columns[] = {
        {.title = "HOST", .folds = true},
        {.title = "STATE"},
        {.title = "LAST-SEEN"},
        {.title = "VALID-FROM", .drop = 1},
        {.title = "EXPIRES"},
        {.title = "JOIN-TOKEN"},
        {.title = NULL},
    };
    struct table table;

    table_init(&table, columns);
    for (size_t i = 0; i < out->host_count; i++) {
        const struct hf_host *host = &out->hosts[i];

        table_add(&table, host->name);
        table_add(&table, hf_enrollment_state_names[host->state]);
        table_add(&table, print_sync(ctl, find_sync(synced, host)).text);
        table_add(&table, hf_utc_print_ms(host->issued_ms, 0).text);
        table_add(&table, hf_utc_print_ms(host->expires_ms, 0).text);
        table_addf(&table, "%s%s", host->token[0] ? host->token : "-",
                   host->is_ephemeral ? " (ephemeral)" : "");
    }
    table_finish(&table, terminal_width(), &ctl->out);
}

int lockctl_host_ls(struct lockctl *ctl)
{
    const struct hf_enrollment_out *out = &ctl->request.out.enrollment;
    struct hf_cron_hosts_out synced;
    struct hf_error error;

    if (read_all_pages(ctl, HF_REQUEST_HOST_LIST, &error))
        return lockctl_fail(&error);
    if (jobs_read_hosts(ctl, ALL_HOSTS, &synced, &error))
        lockctl_note("it is not known when the hosts were last seen: %s",
                     error.text);
    if (ctl->options.is_json)
        print_hosts_json(ctl, out, &synced);
    else
        print_hosts_table(ctl, out, &synced);
    free(synced.items);
    return 0;
}
