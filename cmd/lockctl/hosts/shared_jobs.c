/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the jobs that enrolling will share; see shared_jobs.h. */
#include "cmd/lockctl/hosts/shared_jobs.h"

#include <stdio.h>
#include <string.h>

#include "base/escape.h"
#include "base/words.h"
#include "cli/shell_line.h"
#include "client/class_review.h"
#include "client/open.h"
#include "cmd/lockctl/class/text.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/crontab/host.h"
#include "cmd/lockctl/crontab/line_call.h"
#include "cmd/lockctl/read/history.h"

/* By the class files of this host, which its jobs have obeyed so far. */
static bool is_for_fleet(struct lockctl *ctl, const char *class_name)
{
    struct hf_class_reading reading;
    struct hf_error ignored;

    return !hf_class_review_read(&ctl->sys, class_folder(ctl), class_name,
                                 &reading, &ignored) &&
           reading.class.fleet;
}

static bool is_shared_line(struct lockctl *ctl, const struct crontab_line *line)
{
    struct line_call call;
    const struct lockrun_options *options = &call.call.options;
    bool is_shared =
        line_call_read(line, "/", &call) == LINE_CALL_KNOWN &&
        !options->store &&
        (options->full_key[0] || is_for_fleet(ctl, options->class_name));

    shell_words_clear(&call.call.words);
    return is_shared;
}

static void add_lines(struct lockctl *ctl, struct hf_buf *to)
{
    const struct crontab_line *line = NULL;
    char programs[HF_PROGRAM_SIZE];
    struct hf_error ignored;
    struct cron_host host;

    (void)cron_host_read(&host, &ignored);
    while ((line = cron_host_next(&host, line))) {
        if (!is_shared_line(ctl, line))
            continue;
        shell_line_programs(line->command, programs, sizeof(programs));
        hf_escape_line(to, "the line %s (%s)", crontab_where(line).text,
                       programs);
    }
    cron_host_clear(&host);
}

/* A key stays with its host if it was derived from the command line, in a class
 * for each host. Such a key has several segments after the class. */
static bool is_shared(struct lockctl *ctl, const struct hf_run *run)
{
    char prefix[HF_KEY_SIZE];

    snprintf(prefix, sizeof(prefix), "local/%s/", run->who.class_name);
    return is_for_fleet(ctl, run->who.class_name) ||
           !hf_begins_with(run->key, prefix) ||
           !strchr(run->key + strlen(prefix), '/');
}

void shared_jobs_find(struct lockctl *ctl, struct hf_buf *to)
{
    struct history history = {.key = "",
                              .from_ms = ctl->sys.wall(&ctl->sys).ns / 1000000};
    const char *last_key = "";
    struct hf_error ignored;
    enum hf_err err;

    add_lines(ctl, to);
    if (hf_store_is_remote(&ctl->sys, ctl->options.store))
        return;
    /* A new host has no local store, and that is not worth a note. */
    ctl->is_quiet = true;
    err = lockctl_open(ctl, true, &ignored);
    ctl->is_quiet = false;
    if (err)
        return;
    (void)history_read_all(ctl, &history, &ignored);
    history_sort_by_job(&history.runs);
    for (size_t i = 0; i < history.runs.count; i++) {
        const struct hf_run *run = &history.runs.list[i].run;

        if (strcmp(run->key, last_key) != 0 && is_shared(ctl, run))
            hf_escape_line(to, "the key %s (%s)", run->key, run->who.program);
        last_key = run->key;
    }
    history_clear(&history);
}
