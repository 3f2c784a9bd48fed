/* SPDX-License-Identifier: Apache-2.0 */
/* Reads jobs and their hosts; see reader.h. */
#include "cmd/lockctl/read/jobs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/escape.h"
#include "base/host_name.h"
#include "client/call.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/print/hold.h"
#include "cmd/lockctl/read/other_users.h"

/* What the readers of all stores share. */
struct reading {
    const struct job_query *query;
    struct host_jobs crontabs; /* empty if there is an arbiter */
    struct hf_cron_list list;  /* without jobs */
};

static enum hf_err read_pages(struct lockctl *ctl, struct history *history,
                              struct hf_jobs_out *summary,
                              struct hf_error *error)
{
    const struct reading *reading = history->context;
    const struct job_query *query = reading->query;
    const struct user_jobs *own = host_jobs_of(&reading->crontabs, geteuid());
    struct hf_request list = {.kind = HF_REQUEST_JOB_LIST,
                              .exact_key = history->is_exact_key,
                              .is_partial = query->is_partial};
    const struct hf_jobs_out *page = &list.out.jobs;
    struct hf_cron_list crontabs = reading->list;
    struct hf_job_query *in = &list.in.jobs;
    enum hf_err err;
    bool more;

    snprintf(list.key, sizeof(list.key), "%s", history->key);
    snprintf(in->states, sizeof(in->states), "%s",
             query->states ? query->states : "");
    snprintf(in->search, sizeof(in->search), "%s",
             query->search ? query->search : "");
    in->recovered_since_ms = query->recovered_since_ms;
    in->missed_since_ms = query->missed_since_ms;
    if (own && own->count) {
        crontabs.jobs = own->jobs;
        crontabs.job_count = own->count;
        in->crontabs = &crontabs;
    }
    do {
        err = lockctl_call(ctl, &list, error);
        if (!in->after[0])
            *summary = *page;
        for (size_t i = 0; !err && i < page->count; i++) {
            history_add_job(history, &page->items[i], 0);
            memcpy(in->after, page->items[i].last.key, HF_KEY_SIZE);
        }
        more = !err && page->more && page->count && !history->failed &&
               (!query->enough || history->jobs.count < query->enough);
        hf_request_clear(&list);
    } while (more);
    summary->items = NULL;
    return err;
}

static enum hf_err read_other_store(struct lockctl *ctl,
                                    struct history *history,
                                    struct hf_error *error)
{
    const struct reading *reading = history->context;
    struct hf_jobs_out summary;
    enum hf_err err = read_pages(ctl, history, &summary, error);

    return err || !reading->query->wants_past
               ? err
               : history_read_past(ctl, history, error);
}

static void read_other_stores(struct lockctl *ctl,
                              const struct host_jobs *crontabs,
                              struct history *history)
{
    others_read(ctl, read_other_store, history);
    for (size_t i = 1; i < crontabs->count; i++) {
        if (crontabs->users[i].count)
            others_read_if_new(ctl, crontabs->users[i].uid, read_other_store,
                               history);
    }
}

enum hf_err jobs_read(struct lockctl *ctl, const struct job_query *query,
                      struct history *history, struct hf_jobs_out *summary,
                      struct hf_error *error)
{
    struct reading reading = {.query = query, .list.host = "this host"};
    const struct user_jobs model = user_jobs_model(ctl);
    enum hf_err err = HF_ERR_OK;

    if (!hf_supports(ctl->transport, HF_FEATURE_MANY_HOSTS))
        err = host_jobs_read(&reading.crontabs, &model, error);
    if (reading.crontabs.host.crontabs)
        cron_host_zone(ctl->sys.wall(&ctl->sys).ns / 1000000,
                       reading.list.zone);
    history->context = &reading;
    if (!err)
        err = read_pages(ctl, history, summary, error);
    if (!err && !query->skips_other_users)
        read_other_stores(ctl, &reading.crontabs, history);
    history->context = NULL;
    host_jobs_clear(&reading.crontabs);
    if (!err && history->failed)
        err = hf_error_set(error, HF_ERR_NOMEM, "out of memory for the list");
    return err;
}

static void take_text(char to[HF_OUTPUT_SIZE], const char *text)
{
    hf_escape_tail(to, HF_OUTPUT_SIZE, text ? text : "",
                   text ? strlen(text) : 0);
}

void jobs_read_outputs(struct lockctl *ctl, const struct hf_job_info *job,
                       struct job_outputs *to)
{
    struct hf_request show = {.kind = HF_REQUEST_OUTPUT_SHOW};
    const struct hf_job_output *output = &show.out.output;
    struct hf_error error;

    memcpy(show.key, job->last.key, sizeof(show.key));
    memcpy(show.cluster, job->cluster, sizeof(show.cluster));
    if (lockctl_call(ctl, &show, &error))
        lockctl_note("the output of %s is left out: %s", show.key, error.text);
    take_text(to->of_last_run,
              output->token == job->last.token ? output->text : NULL);
    take_text(to->of_failure, output->failure_text);
    to->failure_ms = output->failure_ms;
    hf_request_clear(&show);
}

void jobs_read_output(struct lockctl *ctl, const struct hf_job_info *job,
                      char to[HF_OUTPUT_SIZE])
{
    struct job_outputs outputs;

    to[0] = '\0';
    if (!job->has_output)
        return;
    jobs_read_outputs(ctl, job, &outputs);
    memcpy(to, outputs.of_last_run, HF_OUTPUT_SIZE);
}

bool jobs_read_one(struct lockctl *ctl, const char *key, struct hf_job_info *to)
{
    struct hf_request list = {.kind = HF_REQUEST_JOB_LIST, .exact_key = true};
    const struct hf_jobs_out *page = &list.out.jobs;
    bool is_found;

    snprintf(list.key, sizeof(list.key), "%s", key);
    is_found =
        !hf_call(&ctl->sys, ctl->transport, &list, NULL) && page->count == 1;
    if (is_found)
        *to = page->items[0];
    hf_request_clear(&list);
    return is_found;
}

const char *jobs_listed_user(const struct hf_job_info *job,
                             const struct hf_holder *who)
{
    return job->listed_user[0] && job->listed_uid == who->uid &&
                   !hf_host_name_is_ours(who->host)
               ? job->listed_user
               : NULL;
}

void jobs_add_user_cell(struct table *table, const struct hf_job_info *job,
                        const struct hf_holder *who)
{
    const char *name = jobs_listed_user(job, who);

    if (name)
        table_add(table, name);
    else
        holder_add_user_cell(table, who);
}

static enum hf_err read_this_host(struct lockctl *ctl,
                                  struct hf_cron_hosts_out *to,
                                  struct hf_error *error)
{
    const struct user_jobs model = user_jobs_model(ctl);
    struct host_jobs all;
    enum hf_err err = host_jobs_read(&all, &model, error);

    for (size_t i = 0; !err && !to->count && i < all.count; i++) {
        if (!all.users[i].problem[0] ||
            (geteuid() != 0 && geteuid() != all.users[i].uid))
            continue;
        to->items = malloc(sizeof(*to->items));
        if (!to->items) {
            err =
                hf_error_set(error, HF_ERR_NOMEM, "out of memory for the list");
            break;
        }
        to->items[to->count++] = (struct hf_cron_host){.host = "this host"};
        memcpy(to->items->problem, all.users[i].problem, HF_NOTE_SIZE);
    }
    host_jobs_clear(&all);
    return err;
}

enum hf_err jobs_read_hosts(struct lockctl *ctl, enum host_filter filter,
                            struct hf_cron_hosts_out *to,
                            struct hf_error *error)
{
    struct hf_request all = {.kind = HF_REQUEST_CRON_HOSTS};
    struct hf_request page = {
        .kind = HF_REQUEST_CRON_HOSTS,
        .in.cron_hosts.only_troubled = filter != ALL_HOSTS,
        .in.cron_hosts.with_unwatched = filter == TROUBLED_OR_UNWATCHED_HOSTS};
    const struct hf_cron_hosts_out *out = &page.out.cron_hosts;
    enum hf_err err = HF_ERR_OK;

    *to = (struct hf_cron_hosts_out){.items = NULL};
    if (!hf_supports(ctl->transport, HF_FEATURE_MANY_HOSTS))
        return read_this_host(ctl, to, error);
    for (bool more = true; more; hf_request_clear(&page)) {
        err = lockctl_call(ctl, &page, error);
        if (!err && !hf_request_merge(&all, &page))
            err =
                hf_error_set(error, HF_ERR_NOMEM, "out of memory for the list");
        more = !err && out->more && out->count;
        if (more)
            memcpy(page.in.cron_hosts.after, out->items[out->count - 1].id,
                   HF_KEY_HASH_SIZE);
    }
    *to = all.out.cron_hosts;
    return err;
}
