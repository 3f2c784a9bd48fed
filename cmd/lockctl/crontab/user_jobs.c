/* SPDX-License-Identifier: Apache-2.0 */
/* Derives the jobs of users from their crontabs; see user_jobs.h. */
#include "cmd/lockctl/crontab/user_jobs.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/array.h"
#include "base/fnv.h"
#include "base/utf8.h"
#include "client/call.h"
#include "client/job/cron.h"
#include "client/open.h"
#include "cmd/lockctl/crontab/judge.h"
#include "cmd/lockctl/crontab/line_digest.h"
#include "cmd/lockrun/options/job_key.h"

/* One call of user_jobs_find. */
struct search {
    struct user_jobs *jobs;
    size_t job_capacity;
    const struct crontab_line *line;
    struct line_call call;
    struct judged_line judged; /* of those two */
    struct cron_reporter reporter;
    /* The class that was asked for last, since the next line probably has the
     * same. */
    struct hf_class class;
    /* The same for CRON_TZ; "" stands for the host's zone. */
    const char *zone_name;
    char zone[HF_ZONE_TEXT_SIZE];
};

static void take_finding(void *context, const struct cron_finding *finding)
{
    struct user_jobs *jobs = context;
    bool is_problem = finding->gravity == GRAVITY_PROBLEM;

    jobs->unwatched += finding->fault == FAULT_UNWATCHED;
    if (is_problem && jobs->problem[0]) {
        jobs->more_problems++;
    } else if (is_problem) {
        snprintf(jobs->problem, sizeof(jobs->problem), "%.60s: %.138s",
                 crontab_where(finding->line).text, finding->summary);
        hf_utf8_replace_invalid(jobs->problem);
    }
    if (jobs->reporter.report)
        jobs->reporter.report(jobs->reporter.context, finding);
}

static void report(const struct search *search, enum cron_fault fault,
                   const char *cause)
{
    fault_report(&search->reporter, search->line, fault, cause);
}

/* ---- one line ------------------------------------------------------------ */

static bool is_one_host(const struct user_jobs *jobs)
{
    return jobs->transport &&
           !hf_supports(jobs->transport, HF_FEATURE_MANY_HOSTS);
}

static bool knows_classes(const struct user_jobs *jobs)
{
    return jobs->transport || jobs->classes;
}

static bool differs(const char *of_line, const char *ours)
{
    return *of_line && (!ours || strcmp(of_line, ours) != 0);
}

/* Returns the store that the line names, or "". */
static const char *store_of_line(const struct search *search)
{
    const char *store = search->call.call.options.store;

    return store ? store : search->line->settings.store;
}

static bool uses_our_store(const struct search *search)
{
    const struct crontab_settings *settings = &search->line->settings;
    const struct user_jobs *jobs = search->jobs;
    const char *store = store_of_line(search);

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
    for (size_t i = 0; jobs->classes && i < jobs->classes->count; i++) {
        if (strcmp(jobs->classes->items[i].name, name) == 0) {
            search->class = jobs->classes->items[i];
            return HF_ERR_OK;
        }
    }
    if (jobs->classes)
        return hf_error_set(error, HF_ERR_CONFIG, "unknown class \"%s\"", name);
    snprintf(describe.class_name, sizeof(describe.class_name), "%s", name);
    if (hf_call(jobs->sys, jobs->transport, &describe, error))
        return error->code;
    search->class = describe.out.rules;
    return HF_ERR_OK;
}

static void find_zone(struct search *search)
{
    const char *name = crontab_zone_of(search->line);
    struct hf_sys *sys = search->jobs->sys;

    if (search->zone_name && strcmp(name, search->zone_name) == 0)
        return;
    search->zone_name = name;
    search->zone[0] = '\0';
    if (*name && cron_zone_is_safe(name))
        cron_named_zone(name, sys->wall(sys).ns / 1000000, search->zone);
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
    const struct line_start *start = &search->call.start;
    bool is_worker =
        options->expect_every.is_given && !options->expect_every.duration.ns;

    *job = (struct hf_cron_job){
        .delay_ms = start->jitter_ms + longest_delay_ms(options, class),
        .period_ms = MAX(options->once_per_ms ? options->once_per_ms
                                              : class->once_per_ms,
                         0),
        .until_success = options->is_until_success,
        .has_interval = options->expect_every.is_given,
        .since_ms = MAX(search->line->crontab->changed_ms, 1),
    };
    memcpy(job->class_name, class->name, sizeof(job->class_name));
    if (job_key(options, &context, class, job->key, error))
        return error->code;
    /* What is expected of all slots is in the record of the first. */
    if (limits_slots(options, class))
        snprintf(job->key + strlen(job->key),
                 sizeof(job->key) - strlen(job->key), HF_KEY_SLOT "1");
    if (!is_worker && !judge_why_unwatched(&search->judged)) {
        memcpy(job->schedule, start->schedule, sizeof(job->schedule));
        memcpy(job->zone, search->zone, sizeof(job->zone));
    }
    /* Different commands may share a --key on purpose. */
    if (job_class_is_for_fleet(class) && !options->key) {
        job->command_digest = line_digest_of_command(search->line);
        job->work_digest =
            line_digest_of_work(search->line, options->namespace);
    }
    /* A derived key says as much, without its options. */
    if (!options->job_name[0])
        job->command_digest = 0;
    return hf_key_check(job->key, error);
}

/* ---- lines with the same key --------------------------------------------- */

/* A job is watched only if all its times are known. */
static void merge_schedules(const struct search *search,
                            struct hf_cron_job *job,
                            const struct hf_cron_job *added)
{
    size_t size = strlen(job->schedule), room = sizeof(job->schedule) - size;

    if (!size || !added->schedule[0]) {
        job->schedule[0] = '\0';
    } else if (strcmp(job->zone, added->zone) != 0) {
        job->schedule[0] = '\0';
        judge_report_unwatched(&search->judged,
                               "its job has lines in several zones",
                               &search->reporter);
    } else if ((size_t)snprintf(job->schedule + size, room,
                                HF_SCHEDULE_SEPARATOR "%s",
                                added->schedule) >= room) {
        job->schedule[0] = '\0';
        judge_report_unwatched(&search->judged, "its job has too many lines",
                               &search->reporter);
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
    bool has_other_command =
        line_digest_of_command(line) != line_digest_of_command(origin->line);

    /* This is an old copy of a crontab, such as shop.bak. */
    if (line->crontab->why_ignored[0] && line->crontab != origin->line->crontab)
        return;
    merge_schedules(search, &search->jobs->jobs[at], added);
    origin->is_ambiguous |= has_other_command;
    if (options->job_name[0] && has_other_command)
        report(search, FAULT_SAME_NAME,
               phrase_of("%s has it too", first.text).text);
    else if (options->is_cron_line && !options->job_name[0])
        report(search, options->key ? FAULT_SAME_KEY : FAULT_SAME_COMMAND,
               phrase_of("its %s equals that of %s",
                         options->key ? "--key" : "command", first.text)
                   .text);
}

/* A host that has one line under several keys means several jobs. Errors:
 * NOMEM. */
static enum hf_err forget_equal_work(struct user_jobs *jobs,
                                     struct hf_error *error)
{
    struct hf_table firsts = {.count = 0};
    enum hf_err err = HF_ERR_OK;

    for (size_t i = 0; !err && i < jobs->count; i++) {
        struct hf_cron_job *job = &jobs->jobs[i];
        struct hf_cron_job *first = hf_table_find(&firsts, job->work_digest);

        if (first)
            first->work_digest = job->work_digest = 0;
        else if (!hf_table_add(&firsts, job->work_digest, job))
            err =
                hf_error_set(error, HF_ERR_NOMEM, "out of memory for the jobs");
    }
    hf_table_clear(&firsts);
    return err;
}

/* Returns the id in origins_by_key that the key has, or would get. That is its
 * hash, or the next number that no other key has. */
static uint64_t id_of_key(const struct user_jobs *jobs, const char *key)
{
    uint64_t id = hf_fnv_text(HF_FNV_START, key);
    const struct job_origin *origin;

    while ((origin = hf_table_find(&jobs->origins_by_key, id)) &&
           strcmp(jobs->jobs[origin - jobs->origins].key, key) != 0)
        id++;
    return id;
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
    /* The table points into this array, so it must not move. */
    if (!jobs->origins)
        jobs->origins = calloc(USER_LINES_MAX, sizeof(*jobs->origins));
    if (!jobs->origins ||
        !HF_ARRAY_RESERVE(jobs->jobs, jobs->count, search->job_capacity) ||
        !hf_table_add(&jobs->origins_by_key, id_of_key(jobs, job->key),
                      &jobs->origins[jobs->count]))
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory for the jobs");
    jobs->jobs[jobs->count] = *job;
    jobs->origins[jobs->count++] = (struct job_origin){.line = search->line};
    return HF_ERR_OK;
}

/* A line whose times are not known is added too, so that the schedule of an
 * equal line does not make it a late start. */
static void add_schedule(const struct search *search)
{
    const struct line_call *call = &search->call;
    const char *schedule = call->start.schedule;

    if (call->start.may_be_too_late)
        schedule = HF_SCHEDULE_TOO_LATE;
    else if (judge_why_unwatched(&search->judged))
        schedule = "";
    if (!search->line->crontab->why_ignored[0])
        (void)hf_buf_printf(
            &search->jobs->schedules, "%" PRIx64 " %s%s%s\n",
            job_line_id(&call->call.options, call->folder, call->known_words),
            schedule, search->zone[0] ? "\t" : "", search->zone);
}

/* Whether the line names a local store, and a class that may be for the fleet.
 * That happens if a machine chose its store before it was enrolled. */
static bool may_have_left_fleet(const struct search *search)
{
    const char *store = store_of_line(search);

    return *store && !hf_store_is_remote(search->jobs->sys, store) &&
           strcmp(search->call.call.options.class_name, "default") != 0;
}

static bool has_left_fleet(struct search *search)
{
    struct hf_error ignored;

    return knows_classes(search->jobs) && !is_one_host(search->jobs) &&
           may_have_left_fleet(search) && !find_class(search, &ignored) &&
           job_class_is_for_fleet(&search->class);
}

/* Completes search->judged. Errors: those of hf_call. */
static enum hf_err prepare_judgement(struct search *search,
                                     struct hf_error *error)
{
    const struct user_jobs *jobs = search->jobs;
    struct judged_line *judged = &search->judged;

    *judged = (struct judged_line){
        .line = search->line,
        .call = &search->call,
        .place.is_one_host = is_one_host(jobs),
        /* The sync has no store until it has the user's rights and a limit. */
        .may_look_at_files =
            !jobs->classes && (jobs->transport || jobs->reporter.report),
    };
    if (!search->call.has_options)
        return HF_ERR_OK;
    judged->has_other_store = !uses_our_store(search);
    judged->place.is_default_store =
        is_one_host(jobs) && !jobs->is_store_chosen && !*store_of_line(search);
    judged->has_left_fleet = has_left_fleet(search);
    if (judged->has_other_store || !knows_classes(jobs))
        return HF_ERR_OK;
    if (find_class(search, error))
        return error->code;
    judged->class = &search->class;
    return HF_ERR_OK;
}

/* Errors: those of hf_call, and those with which lockrun would refuse it. */
static enum hf_err add_call(struct search *search, struct hf_error *error)
{
    const struct line_call *call = &search->call;
    const struct crontab_line *line = search->line;
    struct user_jobs *jobs = search->jobs;
    bool is_scheduled = !crontab_is_at_reboot(line);
    struct hf_cron_job job;
    bool runs;

    if (prepare_judgement(search, error))
        return error->code;
    /* If we were given a store, lines that do not use it are no surprise. */
    if (search->judged.has_other_store && jobs->store)
        return HF_ERR_OK;
    runs = judge_line(&search->judged, &search->reporter);
    jobs->uses_store |= call->has_options && may_have_left_fleet(search);
    if (!call->has_options || search->judged.has_other_store ||
        !crontab_is_sound(line))
        return HF_ERR_OK;
    jobs->uses_store |= is_scheduled;
    if (call->kind != LINE_CALL_KNOWN)
        return HF_ERR_OK;
    find_zone(search);
    if (!knows_classes(jobs))
        add_schedule(search);
    else if (runs && is_scheduled && !call->is_conditional)
        return describe_job(search, &job, error) ? error->code
                                                 : add_job(search, &job, error);
    return HF_ERR_OK;
}

static enum hf_err add_line(struct search *search, struct hf_error *error)
{
    const struct crontab_line *line = search->line;
    enum hf_err err;

    if (!line->account) {
        report(search, FAULT_UNKNOWN_USER, NULL);
        return HF_ERR_OK;
    }
    /* Otherwise one user could make a job expected in the name of another. */
    if (line->crontab->has_other_writers)
        return HF_ERR_OK;
    (void)line_call_read(line, line->account->real_home, &search->call);
    err = add_call(search, error);
    shell_words_clear(&search->call.call.words);
    if (err != HF_ERR_USAGE && err != HF_ERR_CONFIG && err != HF_ERR_DENIED)
        return err;
    report(search, FAULT_REFUSED, error->text);
    return HF_ERR_OK;
}

enum hf_err user_jobs_find(struct user_jobs *jobs, const struct cron_host *host,
                           struct hf_error *error)
{
    struct search search = {.jobs = jobs, .reporter = {take_finding, jobs}};
    const struct crontab *judged_file = NULL;

    hf_buf_init(&jobs->schedules, HF_SCHEDULE_FILE_MAX);
    while ((search.line = cron_host_next(host, search.line))) {
        const struct account *account = search.line->account;

        if ((account ? account->uid : 0) != jobs->uid ||
            !crontab_mentions_lockrun(search.line))
            continue;
        if (++jobs->line_count > USER_LINES_MAX) {
            report(&search, FAULT_TOO_MANY_LINES,
                   phrase_of("only the first %d are watched", USER_LINES_MAX)
                       .text);
            break;
        }
        if (search.line->crontab != judged_file)
            judge_file(search.line, &search.reporter);
        judged_file = search.line->crontab;
        if (add_line(&search, error))
            return error->code;
    }
    return forget_equal_work(jobs, error);
}

const struct job_origin *user_jobs_origin(const struct user_jobs *jobs,
                                          const char *key)
{
    return hf_table_find(&jobs->origins_by_key, id_of_key(jobs, key));
}

void user_jobs_clear(struct user_jobs *jobs)
{
    free(jobs->jobs);
    free(jobs->origins);
    hf_table_clear(&jobs->origins_by_key);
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
    if (cron_host_read(&all->host, error))
        return error->code;
    return host_jobs_find(all, model, error);
}

enum hf_err host_jobs_find(struct host_jobs *all, const struct user_jobs *model,
                           struct hf_error *error)
{
    if (add_user(all, model, 0, error))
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
    return (struct user_jobs){
        .sys = &ctl->sys,
        .transport = ctl->transport,
        .store = hf_store_name(ctl->options.store).text,
        .is_store_chosen = hf_store_is_chosen(&ctl->sys, ctl->options.store)};
}
