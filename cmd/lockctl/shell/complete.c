/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl complete keys|jobs|classes [PREFIX]` lists keys, jobs or classes for
 * shell completion. It runs while the user types, so it must be fast and must
 * print no errors.
 */
#include "cmd/lockctl/shell/complete.h"

#include <string.h>

#include "base/words.h"
#include "cmd/lockctl/class/text.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/read/job_name.h"
#include "cmd/lockctl/read/jobs.h"
#include "cmd/lockctl/read/list.h"

static void offer_name(const char *name, const char *prefix, struct hf_buf *to)
{
    if (hf_begins_with(name, prefix))
        (void)hf_buf_printf(to, "%s\n", name);
}

/*
 * Returns the key as people type it. For "local/default/NAME", returns only
 * NAME, unless NAME or the typed `prefix` contains a slash.
 */
static const char *short_of(const char *key, const char *prefix)
{
    static const char home[] = HF_KEY_DEFAULT_HOME "/";
    const char *name = key + sizeof(home) - 1;

    if (strchr(prefix, '/') || !hf_begins_with(key, home) || strchr(name, '/'))
        return key;
    return name;
}

static void offer_keys(struct lockctl *ctl, const char *prefix,
                       struct hf_buf *to)
{
    struct hf_error error;
    struct list list;

    if (lockctl_open(ctl, true, &error) ||
        list_read(ctl,
                  strchr(prefix, '/') && strlen(prefix) < HF_KEY_SIZE ? prefix
                                                                      : "",
                  &list, &error))
        return;
    for (size_t i = 0; i < list.count; i++) {
        const char *key = list.lines[i].info->key;

        /* The list has one entry per hold, so a key with several shared holds
         * is repeated; offer it only once. */
        if (i > 0 && strcmp(key, list.lines[i - 1].info->key) == 0)
            continue;
        /* A job that runs is known by its name. */
        if (list.lines[i].info->who.run.started_ms && !strchr(prefix, '/') &&
            *prefix && !hf_begins_with(short_of(key, prefix), prefix))
            offer_name(job_name_of(key).text, prefix, to);
        offer_name(short_of(key, prefix), prefix, to);
    }
    list_clear(&list);
}

/* A job is offered by its name if that fits, and otherwise by its key. */
static void offer_jobs(struct lockctl *ctl, const char *prefix,
                       struct hf_buf *to)
{
    const struct job_query query = {.search = prefix,
                                    .enough = 5 * HF_JOBS_PAGE,
                                    .skips_other_users = true};
    struct history history = {.key = ""};
    struct hf_jobs_out summary;
    struct hf_error error;

    if (!lockctl_open(ctl, true, &error))
        (void)jobs_read(ctl, &query, &history, &summary, &error);
    for (size_t i = 0; i < history.jobs.count; i++) {
        const char *key = history.jobs.list[i].info.last.key;
        struct phrase name = job_name_of(key);

        offer_name(hf_begins_with(name.text, prefix) ? name.text : key, prefix,
                   to);
    }
    history_clear(&history);
}

static void offer_policy(struct lockctl *ctl, const char *prefix,
                         struct hf_buf *to)
{
    struct hf_request request;
    struct hf_error error;

    if (!class_fetch(ctl, &request, &error))
        for (size_t i = 0; i < request.out.risks.count; i++)
            offer_name(request.out.risks.items[i].name, prefix, to);
    hf_request_clear(&request);
}

static void offer_classes(struct lockctl *ctl, const char *prefix,
                          struct hf_buf *to)
{
    struct class_files files;
    struct hf_error error;

    if (class_files_read(class_folder(ctl), &files, &error))
        files.count = 0;
    for (size_t i = 0; i < files.count; i++) {
        char name[HF_CLASS_NAME_SIZE];

        if (class_of_file(files.names[i], name, &error) &&
            !hf_class_built_in(name))
            offer_name(name, prefix, to);
    }
    for (size_t i = 0; hf_classes_built_in[i]; i++)
        offer_name(hf_classes_built_in[i]->name, prefix, to);
}

void lockctl_offer(struct lockctl *ctl, enum hf_opt_offer offer,
                   const char *prefix, struct hf_buf *to)
{
    ctl->is_quiet = true;
    if (offer == HF_OFFER_KEY)
        offer_keys(ctl, prefix, to);
    else if (offer == HF_OFFER_JOB)
        offer_jobs(ctl, prefix, to);
    else if (offer == HF_OFFER_CLASS && class_has_arbiter(ctl))
        offer_policy(ctl, prefix, to);
    else if (offer == HF_OFFER_CLASS)
        offer_classes(ctl, prefix, to);
    lockctl_close(ctl);
}

int lockctl_complete(struct lockctl *ctl)
{
    const char *what = ctl->opts.operands[0];
    const char *prefix =
        ctl->opts.operand_count > 1 ? ctl->opts.operands[1] : "";

    if (strcmp(what, "keys") == 0)
        lockctl_offer(ctl, HF_OFFER_KEY, prefix, &ctl->out);
    else if (strcmp(what, "jobs") == 0)
        lockctl_offer(ctl, HF_OFFER_JOB, prefix, &ctl->out);
    else if (strcmp(what, "classes") == 0)
        lockctl_offer(ctl, HF_OFFER_CLASS, prefix, &ctl->out);
    else
        return hf_err_status(HF_ERR_USAGE);
    return 0;
}
