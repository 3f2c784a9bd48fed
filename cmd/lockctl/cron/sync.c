/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl cron sync` leaves each user's schedule file on this host
 * (client/job/cron.h), and then sends that user's jobs to the arbiters.
 *
 * A child process sends them with that user's rights. So nobody can make a job
 * expected that they could not lock. A schedule file also reminds us that the
 * arbiters have a list, which must be deleted when the user's lines are gone.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/escape.h"
#include "base/file.h"
#include "base/fnv.h"
#include "base/utf8.h"
#include "cli/user.h"
#include "client/config.h"
#include "client/identity/machine.h"
#include "client/job/cron.h"
#include "client/job/host_mark.h"
#include "client/job/starter.h"
#include "client/open.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/crontab/user_jobs.h"
#include "subprocess/child.h"

enum {
    /* Under cron we wait, because the jobs of all hosts start with the minute.
     */
    DELAY_LEAST_MS = 5000,
    DELAY_SPREAD_MS = 50000,
    /* The room for jobs in the record of a list, and what a job needs there
       besides its texts. */
    LIST_BYTES = HF_STORE_VALUE_BYTES_MAX - 2500,
    JOB_BYTES = 280,
    /* A user can stop or block the process that runs with that user's rights.
     */
    USER_LIMIT_S = 15
};

/* What was last sent, in memory that we share with our children. */
struct sent {
    size_t count;
    char problem[HF_NOTE_SIZE];
};

struct sync {
    struct lockctl *ctl;
    struct host_jobs all;      /* found without the store */
    struct hf_cron_list empty; /* what all lists of this host have in common */
    bool is_by_cron;
    struct sent *sent;
};

/* ---- the schedule files -------------------------------------------------- */

static struct phrase path_of(uid_t uid)
{
    return phrase_of(HF_SCHEDULE_FOLDER "/%u", (unsigned)uid);
}

/* Renews the file's date if it already has the text. That needs no room on the
 * disk. */
static bool renew_if_unchanged(const char *path, const struct hf_buf *text)
{
    struct hf_buf old = HF_BUF_INIT(HF_SCHEDULE_FILE_MAX);
    bool is_same = !hf_file_read(AT_FDCWD, path, &old) &&
                   old.size == text->size &&
                   memcmp(old.data, text->data, old.size) == 0;

    hf_buf_clear(&old);
    return is_same && !utimensat(AT_FDCWD, path, NULL, 0);
}

/* Returns 0 or an errno. */
static int write_for_user(uid_t uid, const struct hf_buf *text)
{
    struct phrase path = path_of(uid);
    struct hf_temp_file file;
    int errnum = text->failed ? ENOMEM : hf_cron_make_folder();

    if (!errnum && renew_if_unchanged(path.text, text))
        return 0;
    if (!errnum)
        errnum = hf_file_begin(&file, AT_FDCWD, path.text, 0400);
    if (errnum)
        return errnum;
    errnum = hf_write_all(file.fd, text->data, text->size);
    if (!errnum && fchown(file.fd, uid, (gid_t)-1))
        errnum = errno;
    if (!errnum)
        return hf_file_commit(&file, 0);
    hf_file_abort(&file);
    return errnum;
}

/* Returns the exit status. */
static int write_schedule_file(const struct sync *sync,
                               const struct user_jobs *jobs)
{
    struct hf_buf text = HF_BUF_INIT(HF_SCHEDULE_FILE_MAX);
    int errnum;

    text.failed = jobs->schedules.failed;
    (void)hf_buf_printf(&text, "%s\n%s", sync->empty.zone,
                        jobs->schedules.size ? jobs->schedules.data : "");
    errnum = write_for_user(jobs->uid, &text);
    hf_buf_clear(&text);
    if (!errnum)
        return 0;
    /* An outdated schedule could skip runs. */
    (void)!truncate(path_of(jobs->uid).text, 0);
    return lockctl_failf(
        errnum == ENOSPC ? HF_ERR_NOSPACE : HF_ERR_UNAVAILABLE,
        "cannot write %s: %s; a job that cron starts late may run twice",
        path_of(jobs->uid).text, strerror(errnum));
}

/* ---- sending ------------------------------------------------------------- */

/*
 * Puts the jobs of list->part into the list. Returns false if some do not fit.
 * The key decides the part, so that a job stays in its list when others come
 * and go.
 */
static bool fill_list(const struct user_jobs *jobs, struct hf_cron_list *list)
{
    size_t bytes = 0;

    list->job_count = 0;
    for (size_t i = 0; i < jobs->count; i++) {
        const struct hf_cron_job *job = &jobs->jobs[i];

        if (hf_fnv(HF_FNV_START, job->key, strlen(job->key)) % list->parts !=
            list->part)
            continue;
        bytes += JOB_BYTES + strlen(job->key) + strlen(job->class_name) +
                 strlen(job->schedule) + strlen(job->zone);
        if (bytes > LIST_BYTES || list->job_count == HF_CRON_LIST_JOBS_MAX)
            return false;
        list->jobs[list->job_count++] = *job;
    }
    return true;
}

static bool fits_into_parts(const struct user_jobs *jobs,
                            struct hf_cron_list *list)
{
    for (list->part = 0; list->part < list->parts; list->part++) {
        if (!fill_list(jobs, list))
            return false;
    }
    return true;
}

static void print_sent(const struct sync *sync, const char *user)
{
    const struct sent *sent = sync->sent;
    struct hf_json json;

    if (sync->ctl->options.is_json) {
        hf_json_begin_line(&json, &sync->ctl->out);
        hf_json_text(&json, "user", user);
        hf_json_u64(&json, "jobs", sent->count);
        hf_json_text(&json, "problem", sent->problem);
        (void)hf_json_end_line(&json);
    } else if (!sync->is_by_cron) {
        hf_escape_line(&sync->ctl->out, "listed %zu job%s of %s%s%s",
                       sent->count, sent->count == 1 ? "" : "s", user,
                       sent->problem[0] ? "; " : "", sent->problem);
    }
}

/* Sends the lists of a user through the open store. */
static enum hf_err send_lists(const struct sync *sync, const char *user,
                              const struct user_jobs *jobs,
                              struct hf_error *error)
{
    struct hf_request request = {.kind = HF_REQUEST_CRON_SYNC,
                                 .in.cron = sync->empty};
    struct hf_cron_list *list = &request.in.cron;
    enum hf_err err = HF_ERR_OK;

    list->jobs = calloc(HF_CRON_LIST_JOBS_MAX, sizeof(*list->jobs));
    if (!list->jobs)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory for the list");
    list->uid = jobs->uid;
    snprintf(list->user, sizeof(list->user), "%s", user);
    memcpy(list->problem, jobs->problem, sizeof(list->problem));
    list->more_problems = jobs->more_problems;
    list->unwatched = jobs->unwatched;
    while (list->parts < HF_CRON_PARTS_MAX && !fits_into_parts(jobs, list))
        list->parts++;
    for (list->part = 0; !err && list->part < list->parts; list->part++) {
        if (!fill_list(jobs, list))
            snprintf(list->problem, sizeof(list->problem),
                     "the jobs of %s are too many to be watched", user);
        err = lockctl_call(sync->ctl, &request, error);
        hf_request_clear(&request);
        /* The arbiter adds up the problems of all parts. */
        list->problem[0] = '\0';
        list->more_problems = list->unwatched = 0;
    }
    free(list->jobs);
    sync->sent->count = jobs->count;
    memcpy(sync->sent->problem, jobs->problem, sizeof(jobs->problem));
    return err;
}

/* Sends a list without jobs. This and the following functions return an exit
 * status. */
static int send_no_jobs(const struct sync *sync, uid_t uid, const char *problem)
{
    struct user_jobs none = {.uid = uid};
    struct hf_error error;
    int status = 0;

    snprintf(none.problem, sizeof(none.problem), "%.*s",
             (int)sizeof(none.problem) - 1, problem);
    if (lockctl_open(sync->ctl, false, &error) ||
        send_lists(sync, hf_user_name(uid).text, &none, &error))
        status = lockctl_fail(&error);
    else
        print_sent(sync, hf_user_name(uid).text);
    lockctl_close(sync->ctl);
    return status;
}

/* The jobs of one user. */
struct sending {
    const struct sync *sync;
    const struct account *account; /* NULL for root */
};

/* Sends the jobs with the rights of their user, which it keeps for good. */
static enum hf_err send_as_user(const void *argument, struct hf_error *error)
{
    const struct sending *sending = argument;
    const struct account *account = sending->account;
    struct lockctl *ctl = sending->sync->ctl;
    struct user_jobs jobs;
    enum hf_err err;

    if (account && account_become(account, error))
        return error->code;
    err = lockctl_open(ctl, false, error);
    jobs = user_jobs_model(ctl);
    jobs.uid = geteuid();
    if (!err)
        err = user_jobs_find(&jobs, &sending->sync->all.host, error);
    if (!err)
        err = send_lists(sending->sync, account ? account->name : "root", &jobs,
                         error);
    user_jobs_clear(&jobs);
    lockctl_close(ctl);
    return err;
}

static int send_jobs(const struct sync *sync, uid_t uid)
{
    struct sending sending = {sync, uid ? sync->all.host.accounts : NULL};
    struct hf_error error;
    const char *user;
    enum hf_err err;

    while (sending.account && sending.account->uid != uid)
        sending.account = sending.account->next;
    user = sending.account ? sending.account->name : "root";
    err = uid ? child_call(send_as_user, &sending,
                           "the process that lists them", USER_LIMIT_S, &error)
              : send_as_user(&sending, &error);
    if (!err)
        print_sent(sync, user);
    /* The user's jobs fail in the same way, and only root can say so. */
    if (uid && (err == HF_ERR_CONFIG || err == HF_ERR_DENIED))
        (void)send_no_jobs(
            sync, uid,
            phrase_of(
                "the lines of %s cannot run, because that user cannot use the "
                "arbiters; is it in the group " HF_LOCK_GROUP "?",
                user)
                .text);
    return err ? lockctl_failf(err, "the jobs of %s are not listed: %s", user,
                               error.text)
               : 0;
}

static bool has_list(const struct user_jobs *jobs)
{
    return jobs && (jobs->uses_store || jobs->problem[0]);
}

static int first_failure(int earlier, int later)
{
    return earlier ? earlier : later;
}

/* Deletes the lists of the users who have a schedule file, but no lines any
 * more. */
static int delete_old_lists(const struct sync *sync)
{
    DIR *folder = opendir(HF_SCHEDULE_FOLDER);
    const struct dirent *entry;
    int status = 0;

    if (!folder)
        return 0;
    while (!status && (entry = readdir(folder))) {
        char *end;
        uid_t uid = (uid_t)strtoul(entry->d_name, &end, 10);

        if (*end || has_list(host_jobs_of(&sync->all, uid)))
            continue;
        (void)!truncate(path_of(uid).text, 0);
        status = send_no_jobs(sync, uid, "");
        if (!status)
            (void)unlink(path_of(uid).text);
    }
    (void)closedir(folder);
    return status;
}

static void sleep_at_random(struct hf_sys *sys)
{
    uint32_t random = 0;

    (void)sys->random(sys, &random, sizeof(random));
    (void)poll(NULL, 0, DELAY_LEAST_MS + (int)(random % DELAY_SPREAD_MS));
}

static int sync_all(const struct sync *sync)
{
    const struct user_jobs *users = sync->all.users;
    int status = 0;

    for (size_t i = 0; i < sync->all.count; i++) {
        if (has_list(&users[i]))
            status =
                first_failure(status, write_schedule_file(sync, &users[i]));
    }
    for (size_t i = 0; i < sync->all.count; i++) {
        if (has_list(&users[i]))
            status = first_failure(status, send_jobs(sync, users[i].uid));
    }
    /* That is how the arbiters know that an ephemeral host is still there. */
    if (!has_list(host_jobs_of(&sync->all, 0)))
        status = first_failure(status, send_no_jobs(sync, 0, ""));
    return first_failure(status, delete_old_lists(sync));
}

static enum hf_err describe_host(struct hf_sys *sys, struct hf_cron_list *list,
                                 struct hf_error *error)
{
    struct utsname here = {.nodename = ""};
    struct hf_machine machine;

    if (hf_machine_read(&machine, error))
        return error->code;
    (void)uname(&here);
    snprintf(list->host, sizeof(list->host), "%s", here.nodename);
    hf_utf8_replace_invalid(list->host);
    snprintf(list->machine, sizeof(list->machine), "%s", machine.name);
    cron_host_zone(sys->wall(sys).ns / 1000000, list->zone);
    return HF_ERR_OK;
}

/* Without an arbiter there is nothing to do. But settings that cannot be read
 * may name one. */
static int explain_no_arbiter(const struct sync *sync)
{
    struct hf_config config;
    struct hf_error error;

    if (hf_config_read(&sync->ctl->sys, hf_config_file(), &config, &error))
        return lockctl_fail(&error);
    hf_config_clear(&config);
    if (!hf_store_is_chosen(&sync->ctl->sys, sync->ctl->options.store) &&
        hf_enrolled_check(&sync->ctl->sys, &error))
        return lockctl_fail(&error);
    if (!sync->is_by_cron)
        lockctl_note("this host has no arbiter, so lockctl jobs reads the "
                     "crontabs itself");
    return 0;
}

int lockctl_cron_sync(struct lockctl *ctl)
{
    struct sync sync = {
        .ctl = ctl, .empty.parts = 1, .is_by_cron = hf_cron_is_parent(false)};
    struct user_jobs model = user_jobs_model(ctl);
    struct hf_error error;
    int status;

    if (geteuid() != 0)
        return lockctl_failf(
            HF_ERR_DENIED,
            "cron sync reads the crontabs of all users; run it as root");
    if (!hf_store_is_remote(&ctl->sys, ctl->options.store))
        return explain_no_arbiter(&sync);
    if (!model.store && hf_enrolled_mark(&error))
        lockctl_note("%s", error.text);
    /* Read only afterwards, or we could undo an edit that was synced meanwhile.
     */
    if (sync.is_by_cron)
        sleep_at_random(&ctl->sys);
    sync.sent = mmap(NULL, sizeof(*sync.sent), PROT_READ | PROT_WRITE,
                     MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (sync.sent == MAP_FAILED)
        return lockctl_failf(HF_ERR_NOMEM, "out of memory for the lists");
    if (host_jobs_read(&sync.all, &model, &error) ||
        describe_host(&ctl->sys, &sync.empty, &error))
        status = lockctl_fail(&error);
    else
        status = sync_all(&sync);
    host_jobs_clear(&sync.all);
    (void)munmap(sync.sent, sizeof(*sync.sent));
    return status;
}
