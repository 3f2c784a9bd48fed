/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the lines that have become several jobs; see split_lines.h. */
#include "cmd/lockctl/cron/split_lines.h"

#include <stdio.h>
#include <string.h>

#include "base/hash_table.h"
#include "cmd/lockctl/call.h"
#include "cmd/lockctl/cron/line_index.h"
#include "cmd/lockctl/report/jobs.h"

static void report_pair(cron_mistake_fn *report, void *context,
                        const char *where, const struct hf_hold_info *first,
                        const struct hf_hold_info *second)
{
    char found[1024];

    /* On one host, the directory has merely changed. */
    if (strcmp(first->who.host, second->who.host) == 0)
        return;
    snprintf(found, sizeof(found),
             "the line runs twice, because its directory differs between "
             "hosts: as %.80s on %.100s (%s), and as %.80s on %.100s (%s)",
             first->key, hf_holder_where(&first->who), first->who.note,
             second->key, hf_holder_where(&second->who), second->who.note);
    report(context, where, found,
           "set HOME= above the line to a directory that exists on all hosts; "
           "then retire each old key with lockctl forget");
}

static void report_pairs(const struct line_index *index,
                         struct history *history, cron_mistake_fn *report,
                         void *context)
{
    /* The first job of each line, by the address of the line's FILE:NUMBER. */
    struct hf_table firsts = {.rows = NULL};

    for (size_t i = 0; i < history->jobs.count; i++) {
        struct hf_job_info *job = &history->jobs.list[i].info;
        const char *where = line_index_find(index, job);
        const struct hf_job_info *first;

        /* Each slot of a line is a job of its own. */
        if (!where || hf_key_slot(job->last.key))
            continue;
        first = hf_table_find(&firsts, (uintptr_t)where);
        if (first)
            report_pair(report, context, where, &first->last, &job->last);
        else if (!hf_table_add(&firsts, (uintptr_t)where, job))
            history->failed = true;
    }
    hf_table_clear(&firsts);
}

enum hf_err cron_find_split_lines(struct lockctl *ctl, cron_mistake_fn *report,
                                  void *context, struct hf_error *error)
{
    struct history history = {.key = "local/batch/bin/sh/"};
    struct line_index index = {.lines = NULL};
    struct hf_jobs_out summary;
    enum hf_err err = HF_ERR_OK;

    line_index_read(&index);
    if (index.count && (lockctl_open(ctl, true, error) ||
                        jobs_read_pages(ctl, &history, &summary, error)))
        err = error->code;
    report_pairs(&index, &history, report, context);
    if (history.failed)
        err = hf_error_set(error, HF_ERR_NOMEM, "out of memory for the jobs");
    history_clear(&history);
    line_index_clear(&index);
    return err;
}
