/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl cron check FILE...` finds the faults (crontab/fault.def) that files
 * would have on a host of the fleet. It installs and sends nothing.
 */
#include <stdlib.h>
#include <string.h>

#include "base/escape.h"
#include "cmd/lockctl/class/text.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/crontab/host_faults.h"

static const char *const gravity_names[] = {[GRAVITY_HINT] = "hint",
                                            [GRAVITY_WARNING] = "warning",
                                            [GRAVITY_PROBLEM] = "problem"};

struct check {
    struct lockctl *ctl;
    struct hf_json json;
    struct hf_risk_out classes;
    struct host_jobs all;
    size_t counts[GRAVITY_PROBLEM + 1];
};

static void print_finding(void *context, const struct cron_finding *finding)
{
    struct check *check = context;
    const char *gravity = gravity_names[finding->gravity];

    check->counts[finding->gravity]++;
    if (!check->ctl->options.is_json) {
        hf_escape_line(&check->ctl->out, "%s: %s: %s; %s",
                       crontab_where(finding->line).text, gravity,
                       finding->found, finding->remedy);
        return;
    }
    hf_json_object(&check->json, NULL);
    hf_json_text(&check->json, "file", finding->line->crontab->name);
    hf_json_u64(&check->json, "line", finding->line->number);
    hf_json_text(&check->json, "gravity", gravity);
    hf_json_text(&check->json, "found", finding->found);
    hf_json_text(&check->json, "remedy", finding->remedy);
    hf_json_object_end(&check->json);
}

/* ---- the classes --------------------------------------------------------- */

static enum hf_err add_class(struct check *check, const char *name,
                             struct hf_error *error)
{
    struct hf_class_reading reading;

    if (hf_class_review_read(&check->ctl->sys, class_folder(check->ctl), name,
                             &reading, error))
        return error->code;
    check->classes.items[check->classes.count++] = reading.class;
    return HF_ERR_OK;
}

static enum hf_err read_class_files(struct check *check, struct hf_error *error)
{
    struct class_files files;

    if (class_files_read(class_folder(check->ctl), &files, error))
        return error->code;
    check->classes.items = calloc(files.count + 2, sizeof(struct hf_class));
    if (!check->classes.items)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory for a class");
    if (add_class(check, hf_class_default.name, error) ||
        add_class(check, hf_class_batch.name, error))
        return error->code;
    for (size_t i = 0; i < files.count; i++) {
        char name[HF_CLASS_NAME_SIZE];

        if (!class_of_file(files.names[i], name, error) ||
            (!hf_class_built_in(name) && add_class(check, name, error)))
            return error->code;
    }
    return HF_ERR_OK;
}

static enum hf_err read_classes(struct check *check, struct hf_error *error)
{
    struct hf_request request;
    enum hf_err err;

    if (!class_has_arbiter(check->ctl))
        return read_class_files(check, error);
    err = class_fetch(check->ctl, &request, error);
    check->classes = request.out.risks;
    return err;
}

/* Returns the class that keeps the job from its key, or NULL. */
static const struct hf_class *find_reserver(const struct hf_risk_out *classes,
                                            const struct hf_cron_job *job)
{
    const struct hf_class *reserver = NULL;

    for (size_t i = 0; i < classes->count; i++) {
        const struct hf_class *class = &classes->items[i];

        if (!hf_names_match(class->reserves, job->key))
            continue;
        if (strcmp(class->name, job->class_name) == 0)
            return NULL;
        reserver = class;
    }
    return reserver;
}

/* Whether the job's class reserves keys, but not this one. */
static bool is_unprotected(const struct hf_risk_out *classes,
                           const struct hf_cron_job *job)
{
    for (size_t i = 0; i < classes->count; i++) {
        const struct hf_class *class = &classes->items[i];

        if (strcmp(class->name, job->class_name) == 0)
            return class->reserves[0] &&
                   strcmp(class->reserves, HF_CLASS_HIDDEN) != 0 &&
                   !hf_names_match(class->reserves, job->key);
    }
    return false;
}

/* On a real host, the arbiter finds a reserved key when it gets the list. */
static void check_reservations(const struct user_jobs *user)
{
    for (size_t i = 0; i < user->count; i++) {
        const struct hf_class *reserver =
            find_reserver(user->classes, &user->jobs[i]);

        if (reserver)
            fault_report(&user->reporter, user->origins[i].line,
                         FAULT_RESERVED_KEY,
                         phrase_of("it belongs to %s", reserver->name).text);
        else if (is_unprotected(user->classes, &user->jobs[i]))
            fault_report(&user->reporter, user->origins[i].line,
                         FAULT_UNRESERVED_KEY, NULL);
    }
}

/* ---- the files ----------------------------------------------------------- */

static enum hf_err read_files(struct check *check, struct hf_error *error)
{
    static const enum hf_cron_id kinds[] = {HF_CRON_DEBIAN, HF_CRON_CRONIE,
                                            HF_CRON_BUSYBOX};
    const struct lockctl_options *options = &check->ctl->options;
    const struct hf_opts *opts = &check->ctl->opts;
    struct cron_host *host = &check->all.host;

    host->is_imagined = true;
    host->daemon.kind = options->cron.is_given
                            ? &hf_cron_kinds[kinds[options->cron.index]]
                            : cron_daemon_find().kind;
    if (!options->user && !host->daemon.kind->reads_system_files)
        return hf_error_set(error, HF_ERR_USAGE,
                            "this cron has only the crontabs of users; add "
                            "--user, or name another with --cron");
    for (int i = 0; i < opts->operand_count; i++) {
        if (cron_host_add(host, opts->operands[i],
                          options->user ? options->user : "", error))
            return error->code;
    }
    return HF_ERR_OK;
}

static enum hf_err judge(struct check *check, struct hf_error *error)
{
    struct lockctl *ctl = check->ctl;
    const struct user_jobs model = {.sys = &ctl->sys,
                                    .classes = &check->classes,
                                    .reporter = {print_finding, check}};
    unsigned lines = 0;

    if (ctl->options.is_json) {
        hf_json_begin_line(&check->json, &ctl->out);
        hf_json_array(&check->json, "findings");
    }
    if (host_jobs_find(&check->all, &model, error) ||
        host_faults_among_users(&check->all, error))
        return error->code;
    for (size_t i = 0; i < check->all.count; i++) {
        check_reservations(&check->all.users[i]);
        lines += check->all.users[i].line_count;
    }
    if (ctl->options.is_json) {
        hf_json_array_end(&check->json);
        hf_json_u64(&check->json, "lines", lines);
        hf_json_end_line(&check->json);
    } else {
        (void)hf_buf_printf(&ctl->out,
                            "lines with lockrun: %u; problems: %zu; warnings: "
                            "%zu\n",
                            lines, check->counts[GRAVITY_PROBLEM],
                            check->counts[GRAVITY_WARNING]);
    }
    return HF_ERR_OK;
}

int lockctl_cron_check(struct lockctl *ctl)
{
    struct check check = {.ctl = ctl};
    struct hf_error error;
    int status;

    if (read_files(&check, &error) || read_classes(&check, &error) ||
        judge(&check, &error))
        status = lockctl_fail(&error);
    else if (check.counts[GRAVITY_PROBLEM])
        status = hf_err_status(HF_ERR_CONFIG);
    else
        status = check.counts[GRAVITY_WARNING] > 0;
    host_jobs_clear(&check.all);
    free(check.classes.items);
    return status;
}
