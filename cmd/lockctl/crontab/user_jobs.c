/* SPDX-License-Identifier: Apache-2.0 */
/* Derives the jobs of users from their crontabs; see user_jobs.h. */
#include "cmd/lockctl/crontab/user_jobs.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/array.h"
#include "base/utf8.h"
#include "client/call.h"
#include "client/job/cron.h"
#include "client/open.h"
#include "cmd/lockctl/crontab/line_call.h"
#include "cmd/lockrun/options/job_key.h"
#include "cmd/lockrun/options/limits.h"

/* One call of user_jobs_find. */
struct search {
    struct user_jobs *jobs;
    size_t job_capacity;
    size_t origin_capacity;
    const struct crontab_line *line;
    struct line_call call;
    /* The class that was asked for last, since the next line probably has the
     * same. */
    struct hf_class class;
};

static void report(const struct search *search, const char *problem,
                   const char *found, const char *remedy)
{
    const struct cron_finding finding = {search->line, problem, found, remedy};
    struct user_jobs *jobs = search->jobs;

    if (problem && jobs->problem[0]) {
        jobs->more_problems++;
    } else if (problem) {
        snprintf(jobs->problem, sizeof(jobs->problem), "%.80s: %.110s",
                 crontab_where(search->line).text, problem);
        hf_utf8_replace_invalid(jobs->problem);
    }
    if (jobs->report)
        jobs->report(jobs->context, &finding);
}

static void report_refusal(const struct search *search, const char *why)
{
    report(search, "lockrun refuses this line", why,
           "the line does not run until you correct that");
}

static void report_unwatched(const struct search *search, const char *why)
{
    const struct crontab_line *line = search->line;

    if (crontab_is_at_reboot(line) || strstr(line->command, "--expect-every") ||
        (line->settings.has_lockrun_as_shell &&
         strstr(line->settings.options, "--expect-every")))
        return;
    report(search, NULL,
           phrase_of("the line is not watched, because %s", why).text,
           "change that, or add --expect-every with a time or with off");
}

/* ---- one line ------------------------------------------------------------ */

static bool is_one_host(const struct user_jobs *jobs)
{
    return jobs->transport &&
           !hf_supports(jobs->transport, HF_FEATURE_MANY_HOSTS);
}

static bool differs(const char *of_line, const char *ours)
{
    return *of_line && (!ours || strcmp(of_line, ours) != 0);
}

static bool uses_our_store(const struct search *search)
{
    const struct crontab_settings *settings = &search->line->settings;
    const struct user_jobs *jobs = search->jobs;
    const char *store = search->call.call.options.store;

    if (!store)
        store = settings->store;
    /* A file that we were given is not the default store, but an arbiter
     * probably is. */
    if (is_one_host(jobs) &&
        ((jobs->store && !*store) ||
         differs(settings->classes, getenv("HOLDFAST_CLASSES"))))
        return false;
    return !differs(store, jobs->store) &&
           !differs(settings->config, hf_config_file());
}

/* Gets the class of the line. Errors: those of hf_call. */
static enum hf_err find_class(struct search *search, struct hf_error *error)
{
    const char *name = search->call.call.options.class_name;
    struct hf_request describe = {.kind = HF_REQUEST_DESCRIBE};
    const struct user_jobs *jobs = search->jobs;

    if (strcmp(search->class.name, name) == 0)
        return HF_ERR_OK;
    snprintf(describe.class_name, sizeof(describe.class_name), "%s", name);
    if (hf_call(jobs->sys, jobs->transport, &describe, error))
        return error->code;
    search->class = describe.out.rules;
    return HF_ERR_OK;
}

/* Returns why the runs of the line cannot be compared with its schedule, or
 * NULL. */
static const char *why_unwatched(const struct search *search)
{
    const struct lockrun_options *options = &search->call.call.options;
    const struct crontab_line *line = search->line;

    if (search->call.is_conditional)
        return search->call.why.text;
    if (search->jobs->transport && options->expect_every.is_given &&
        !options->expect_every.duration.ns)
        return "--expect-every is off";
    if (strlen(line->schedule) >= HF_SCHEDULE_SIZE ||
        !hf_schedule_digest(line->schedule))
        return "its schedule is not understood";
    if (line->settings.cron_tz[0] || line->settings.random_delay[0])
        return "CRON_TZ or RANDOM_DELAY is set";
    if (options->mode == HF_SHARED || options->restarts ||
        limits_slots(options, &search->class))
        return "it has --shared, --slots or --restart";
    return NULL;
}

static int64_t longest_delay_ms(const struct lockrun_options *options,
                                const struct hf_class *class)
{
    int64_t wait_ms = class->wait_default_ms;

    if (options->wait.is_given)
        wait_ms = MIN(options->wait.duration.ns / 1000000, class->wait_max_ms);
    return options->jitter.duration.ns / 1000000 +
           (options->is_try ? 0 : wait_ms);
}

/* Errors: those with which lockrun would refuse the line. */
static enum hf_err describe_job(const struct search *search,
                                struct hf_cron_job *job, struct hf_error *error)
{
    const struct lockrun_options *options = &search->call.call.options;
    const struct job_context context = {search->jobs->uid, search->line->user,
                                        search->call.folder,
                                        search->call.program};
    const struct hf_class *class = &search->class;
    const char *why = why_unwatched(search);

    *job = (struct hf_cron_job){
        .delay_ms = longest_delay_ms(options, class),
        .period_ms = MAX(options->once_per_ms ? options->once_per_ms
                                              : class->once_per_ms,
                         0),
        .until_success = options->is_until_success,
        .has_interval = options->expect_every.is_given,
        .since_ms = MAX(search->line->crontab->changed_ms, 1),
    };
    memcpy(job->class_name, class->name, sizeof(job->class_name));
    if (limits_check(options, class, is_one_host(search->jobs), error) ||
        job_key(options, &context, class, job->key, error))
        return error->code;
    /* What is expected of all slots is in the record of the first. */
    if (limits_slots(options, class))
        snprintf(job->key + strlen(job->key),
                 sizeof(job->key) - strlen(job->key), HF_KEY_SLOT "1");
    if (why)
        report_unwatched(search, why);
    else
        snprintf(job->schedule, sizeof(job->schedule), "%s",
                 search->line->schedule);
    return hf_key_check(job->key, error);
}

/* ---- lines with the same key --------------------------------------------- */

static size_t size_of_command(const char *command)
{
    const char *comment = shell_line_comment(command);
    size_t size = comment ? (size_t)(comment - command) : strlen(command);

    while (size && strchr(" \t", command[size - 1]))
        size--;
    return size;
}

static bool has_same_command(const struct crontab_line *a,
                             const struct crontab_line *b)
{
    size_t size = size_of_command(a->command);

    return size == size_of_command(b->command) &&
           memcmp(a->command, b->command, size) == 0 &&
           strcmp(a->input, b->input) == 0;
}

/* A job is watched only if all its times are known. */
static void merge_schedules(const struct search *search,
                            struct hf_cron_job *job,
                            const struct hf_cron_job *added)
{
    size_t size = strlen(job->schedule), room = sizeof(job->schedule) - size;

    if (!size || !added->schedule[0]) {
        job->schedule[0] = '\0';
    } else if ((size_t)snprintf(job->schedule + size, room,
                                HF_SCHEDULE_SEPARATOR "%s",
                                added->schedule) >= room) {
        job->schedule[0] = '\0';
        report_unwatched(search, "its job has too many lines");
    }
    job->delay_ms = MAX(job->delay_ms, added->delay_ms);
    job->period_ms = MAX(job->period_ms, added->period_ms);
    job->has_interval |= added->has_interval;
    job->since_ms = MAX(job->since_ms, added->since_ms);
}

static void merge_line(const struct search *search, size_t at,
                       const struct hf_cron_job *added)
{
    const struct lockrun_options *options = &search->call.call.options;
    struct job_origin *origin = &search->jobs->origins[at];
    const struct crontab_line *line = search->line;
    struct phrase first = crontab_where(origin->line);

    /* This is an old copy of a crontab, such as shop.bak. */
    if (line->crontab->why_ignored[0] && line->crontab != origin->line->crontab)
        return;
    merge_schedules(search, &search->jobs->jobs[at], added);
    origin->is_ambiguous |= !has_same_command(line, origin->line);
    if (options->job_name[0] && !has_same_command(line, origin->line))
        report(search, "its name is also that of another command",
               phrase_of("%s has the same name but another command, so one may "
                         "be skipped",
                         first.text)
                   .text,
               "give each its own name");
    else if (options->is_cron_line && !options->job_name[0])
        report(search, NULL,
               phrase_of("its %s equals that of %s, so both are one job",
                         options->key ? "--key" : "command", first.text)
                   .text,
               options->key
                   ? "if they are two jobs, take --key out of LOCKRUN_OPTIONS"
                   : "name them with # job: NAME, differently if they are two "
                     "jobs");
}

static enum hf_err add_job(struct search *search, const struct hf_cron_job *job,
                           struct hf_error *error)
{
    struct user_jobs *jobs = search->jobs;
    const struct job_origin *origin = user_jobs_origin(jobs, job->key);

    if (origin) {
        merge_line(search, (size_t)(origin - jobs->origins), job);
        return HF_ERR_OK;
    }
    if (!HF_ARRAY_RESERVE(jobs->jobs, jobs->count, search->job_capacity) ||
        !HF_ARRAY_RESERVE(jobs->origins, jobs->count, search->origin_capacity))
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory for the jobs");
    jobs->jobs[jobs->count] = *job;
    jobs->origins[jobs->count++] = (struct job_origin){.line = search->line};
    return HF_ERR_OK;
}

static bool is_scheduled(const struct search *search)
{
    return !search->call.is_conditional && !crontab_is_at_reboot(search->line);
}

/* A line whose times are not known is added too, so that the schedule of an
 * equal line does not make it a late start. */
static void add_schedule(const struct search *search)
{
    const struct line_call *call = &search->call;

    search->jobs->uses_store |= is_scheduled(search);
    if (!search->line->crontab->why_ignored[0])
        (void)hf_buf_printf(
            &search->jobs->schedules, "%" PRIx64 " %s\n",
            job_line_id(&call->call.options, call->folder, call->known_words),
            why_unwatched(search) ? "" : search->line->schedule);
}

static enum hf_err add_known_call(struct search *search, struct hf_error *error)
{
    struct hf_cron_job job;
    enum hf_err err;

    if (!uses_our_store(search)) {
        /* If we were given a store, lines that do not use it are no surprise.
         */
        if (!search->jobs->store)
            report_unwatched(
                search,
                "it has another store or other settings than this host");
        return HF_ERR_OK;
    }
    if (!search->jobs->transport) {
        add_schedule(search);
        return HF_ERR_OK;
    }
    if (!is_scheduled(search)) {
        report_unwatched(search, why_unwatched(search));
        return HF_ERR_OK;
    }
    err = find_class(search, error);
    if (!err)
        err = describe_job(search, &job, error);
    if (!err)
        return add_job(search, &job, error);
    if (err != HF_ERR_USAGE && err != HF_ERR_CONFIG && err != HF_ERR_DENIED)
        return err;
    report_refusal(search, error->text);
    return HF_ERR_OK;
}

static enum hf_err add_line(struct search *search, struct hf_error *error)
{
    const struct crontab_line *line = search->line;
    enum line_call_kind kind;
    enum hf_err err = HF_ERR_OK;

    if (!line->account) {
        report(
            search, "its user does not exist", "its user does not exist",
            "in /etc/crontab and /etc/cron.d, the user follows the schedule");
        return HF_ERR_OK;
    }
    /* Otherwise one user could make a job expected in the name of another. */
    if (line->crontab->has_other_writers) {
        report(search, "cron ignores this file",
               "other users can write this line",
               "correct the owner and the mode of its file");
        return HF_ERR_OK;
    }
    kind = line_call_read(line, line->account->real_home, &search->call);
    if (kind != LINE_CALL_NONE && line->crontab->is_debian &&
        crontab_has_bad_schedule(line))
        report(search, "its schedule is not valid", "its schedule is not valid",
               "see crontab(5)");
    else if (kind == LINE_CALL_UNKNOWN)
        report_unwatched(search, search->call.why.text);
    else if (kind == LINE_CALL_REFUSED)
        report_refusal(search, search->call.why.text);
    else if (kind == LINE_CALL_KNOWN)
        err = add_known_call(search, error);
    shell_words_clear(&search->call.call.words);
    return err;
}

enum hf_err user_jobs_find(struct user_jobs *jobs, const struct cron_host *host,
                           struct hf_error *error)
{
    struct search search = {.jobs = jobs};
    size_t line_count = 0;

    hf_buf_init(&jobs->schedules, HF_SCHEDULE_FILE_MAX);
    while ((search.line = cron_host_next(host, search.line))) {
        const struct account *account = search.line->account;

        if ((account ? account->uid : 0) != jobs->uid ||
            !crontab_mentions_lockrun(search.line))
            continue;
        if (++line_count > USER_LINES_MAX) {
            report(&search, "its user has too many lines",
                   phrase_of("only the first %d lines of a user are watched",
                             USER_LINES_MAX)
                       .text,
                   "move some to another user");
            break;
        }
        if (add_line(&search, error))
            return error->code;
    }
    return HF_ERR_OK;
}

const struct job_origin *user_jobs_origin(const struct user_jobs *jobs,
                                          const char *key)
{
    for (size_t i = 0; i < jobs->count; i++) {
        if (strcmp(jobs->jobs[i].key, key) == 0)
            return &jobs->origins[i];
    }
    return NULL;
}

void user_jobs_clear(struct user_jobs *jobs)
{
    free(jobs->jobs);
    free(jobs->origins);
    hf_buf_clear(&jobs->schedules);
}

/* ---- all users ----------------------------------------------------------- */

const struct user_jobs *host_jobs_of(const struct host_jobs *all, uid_t uid)
{
    for (size_t i = 0; i < all->count; i++) {
        if (all->users[i].uid == uid)
            return &all->users[i];
    }
    return NULL;
}

static enum hf_err add_user(struct host_jobs *all,
                            const struct user_jobs *model, uid_t uid,
                            struct hf_error *error)
{
    struct user_jobs *jobs;

    if (host_jobs_of(all, uid))
        return HF_ERR_OK;
    if (!HF_ARRAY_RESERVE(all->users, all->count, all->capacity))
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory for the jobs");
    jobs = &all->users[all->count++];
    *jobs = *model;
    jobs->uid = uid;
    return user_jobs_find(jobs, &all->host, error);
}

enum hf_err host_jobs_read(struct host_jobs *all, const struct user_jobs *model,
                           struct hf_error *error)
{
    *all = (struct host_jobs){.users = NULL};
    if (cron_host_read(&all->host, error) || add_user(all, model, 0, error))
        return error->code;
    for (const struct account *account = all->host.accounts; account;
         account = account->next) {
        if (add_user(all, model, account->uid, error))
            return error->code;
    }
    return HF_ERR_OK;
}

void host_jobs_clear(struct host_jobs *all)
{
    for (size_t i = 0; i < all->count; i++)
        user_jobs_clear(&all->users[i]);
    free(all->users);
    cron_host_clear(&all->host);
}

struct user_jobs user_jobs_model(struct lockctl *ctl)
{
    return (struct user_jobs){.sys = &ctl->sys,
                              .transport = ctl->transport,
                              .store = hf_store_name(ctl->options.store).text};
}
