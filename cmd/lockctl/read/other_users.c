/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets root read the stores of other users safely; see other_users.h. A child
 * process switches to the user's uid, reads that user's store, and sends runs
 * to root through a pipe.
 */
#include "cmd/lockctl/read/other_users.h"

#include <dirent.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/escape.h"
#include "client/local/user_store.h"
#include "client/open.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/print/hold.h"

enum {
    SECONDS_MAX = 10,
    RUNS_MAX = 32768, /* more runs than the history of one store keeps */
    NO_GROUP = 65534
};

/*
 * The header that the child sends first. It is followed by `count` runs, which
 * are records of type struct history_run, by `record_count` of type struct
 * hf_hold_info, and by `job_count` of type struct hf_job_info.
 */
struct head {
    uint32_t count;
    uint32_t record_count;
    uint32_t job_count;
    uint32_t more;
    char error[HF_ERROR_TEXT_MAX]; /* "" if the store was read */
};

_Static_assert(sizeof(struct hf_job_info) <= PIPE_BUF &&
                   sizeof(struct history_run) <= PIPE_BUF,
               "its write must be atomic");

/* ---- in the child ------------------------------------------------------- */

/* Switches to the user `uid`, and gives up root's terminal, descriptors, groups
 * and environment. Also limits the CPU time, and forbids writing to files. */
static bool drop_privileges(uid_t uid, int pipe_fd)
{
    const struct rlimit nothing = {0, 0};
    const struct rlimit seconds = {SECONDS_MAX, SECONDS_MAX};

    for (int fd = 0; fd <= STDERR_FILENO; fd++) {
        if (dup2(pipe_fd, fd) < 0)
            return false;
    }
    closefrom(STDERR_FILENO + 1);
    (void)setrlimit(RLIMIT_CPU, &seconds);
    return setsid() >= 0 && !chdir("/") && !clearenv() &&
           !setrlimit(RLIMIT_FSIZE, &nothing) && !setgroups(0, NULL) &&
           !setresgid(NO_GROUP, NO_GROUP, NO_GROUP) &&
           !setresuid(uid, uid, uid) && !prctl(PR_SET_DUMPABLE, 0) &&
           !prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) &&
           !prctl(PR_SET_PDEATHSIG, SIGKILL);
}

static _Noreturn void send_store(const struct lockctl *root, uid_t uid,
                                 int pipe_fd, others_read_fn *reader,
                                 const struct history *wanted)
{
    struct history history = {.key = wanted->key,
                              .context = wanted->context,
                              .is_exact_key = wanted->is_exact_key,
                              .with_slots = wanted->with_slots};
    struct lockctl ctl = {
        .opts = root->opts, .since_ms = root->since_ms, .is_quiet = true};
    char path[HF_USER_STORE_SIZE];
    const struct hf_open_options options = {
        .store = path,
        .read_only = true,
        .lock_limit = hf_duration_ms(SECONDS_MAX * 1000 / 2)};
    struct hf_error error = {.text = "cannot become that user"};
    struct head head = {.count = 0};

    hf_store_of_user(uid, path);
    hf_sys_init_real(&ctl.sys);
    if (!drop_privileges(uid, pipe_fd) ||
        hf_open(&ctl.sys, &options, &ctl.transport, &error) ||
        reader(&ctl, &history, &error))
        memcpy(head.error, error.text, strnlen(error.text, sizeof(head.error)));
    else
        head = (struct head){.count = (uint32_t)history.runs.count,
                             .record_count = (uint32_t)history.records.count,
                             .job_count = (uint32_t)history.jobs.count};
    head.more = history.more;
    /* Each of these writes is short enough to be atomic. */
    (void)!write(STDOUT_FILENO, &head, sizeof(head));
    for (size_t i = 0; i < head.count; i++)
        (void)!write(STDOUT_FILENO, &history.runs.list[i],
                     sizeof(*history.runs.list));
    for (size_t i = 0; i < head.record_count; i++)
        (void)!write(STDOUT_FILENO, &history.records.list[i].info,
                     sizeof(struct hf_hold_info));
    for (size_t i = 0; i < head.job_count; i++)
        (void)!write(STDOUT_FILENO, &history.jobs.list[i].info,
                     sizeof(struct hf_job_info));
    _exit(0);
}

/* ---- as root ------------------------------------------------------------ */

static bool receive(struct hf_sys *sys, int fd, struct hf_time until, void *to,
                    size_t size)
{
    struct pollfd ready = {.fd = fd, .events = POLLIN};
    struct hf_duration left = hf_time_since(until, sys->steady(sys));

    return left.ns > 0 &&
           poll(&ready, 1, (int)hf_duration_to_ms_up(left)) == 1 &&
           read(fd, to, size) == (ssize_t)size;
}

static bool is_named(unsigned number, const char *const *names)
{
    for (; *names; names++) {
        if (number-- == 0)
            return true;
    }
    return false;
}

/* Returns `ms`, or 0 if it is so large that later sums and differences could
 * overflow. */
static int64_t sanitize_ms(int64_t ms)
{
    return ms > -(INT64_C(1) << 43) && ms < INT64_C(1) << 43 ? ms : 0;
}

/* Reads a bool whose byte may have any value. Reading it directly would be
 * undefined behaviour unless the byte is 0 or 1. */
static bool sanitize_bool(const bool *any)
{
    return *(const unsigned char *)any != 0;
}

#define COPY_TEXT(member)                                                      \
    memcpy(to->member, from->member,                                           \
           strnlen(from->member, sizeof(to->member) - 1))

/*
 * Copies a record that the child has sent. The child is not trusted and `from`
 * may contain any bytes, so each member is sanitized separately. Returns false
 * if the record is invalid. The next three functions work in the same way.
 */
static bool copy_holder(const struct hf_holder *from, uid_t uid,
                        struct hf_holder *to)
{
    *to = (struct hf_holder){
        /* Use the uid of the store's owner, whatever uid the record claims. */
        .uid = uid,
        .pid = from->pid,
        .epoch = from->epoch,
        .mode = from->mode,
        .since_wall_ms = sanitize_ms(from->since_wall_ms),
    };
    memcpy(to->grant, from->grant, HF_GRANT_ID_SIZE);
    COPY_TEXT(session);
    COPY_TEXT(class_name);
    COPY_TEXT(host);
    COPY_TEXT(program);
    COPY_TEXT(note);
    return is_named((unsigned)to->mode, hf_mode_names);
}

static bool copy_info(const struct hf_hold_info *from, uid_t uid,
                      struct hf_hold_info *to)
{
    *to = (struct hf_hold_info){
        .kind = from->kind,
        .token = from->token & INT64_MAX,
        .created = from->created & INT64_MAX,
        .age_ms = sanitize_ms(from->age_ms),
        .lease_known = sanitize_bool(&from->lease_known),
        .lease_ttl_ms = sanitize_ms(from->lease_ttl_ms),
        .lease_remaining_ms = sanitize_ms(from->lease_remaining_ms),
        .proof = from->proof,
        .phase = from->phase,
        .left = {sanitize_ms(from->left.wall_ms), from->left.status},
        .result = from->result,
        .refused = from->refused,
    };
    COPY_TEXT(key);
    return (unsigned)from->kind < HF_HOLD_KINDS &&
           copy_holder(&from->who, uid, &to->who) &&
           hf_result_is_valid(&from->result) && !hf_key_check(to->key, NULL);
}

static bool copy_run(const struct history_run *from, uid_t uid,
                     struct history_run *to)
{
    const struct hf_run *run = &from->run;
    const struct hf_run_stamp *ended = &run->steps[HF_RUN_ENDED];

    *to = (struct history_run){
        .owner = uid,
        .state = from->state,
        .age_ms = sanitize_ms(from->age_ms),
        .run.token = run->token & INT64_MAX,
        .run.until_ms = run->ended_by ? sanitize_ms(run->until_ms) : INT64_MAX,
        .run.ended_by = run->ended_by,
        .run.result = run->result,
        .run.steps[HF_RUN_ENDED] = {.epoch = ended->epoch,
                                    .revision = ended->revision,
                                    .time_ms = sanitize_ms(ended->time_ms)},
    };
    COPY_TEXT(run.key);
    if (!copy_holder(&run->who, uid, &to->run.who))
        return false;
    hf_run_derive(&to->run);
    return (unsigned)to->state < HOLD_FREE &&
           is_named(run->ended_by, hf_why_names) &&
           hf_result_is_valid(&run->result) && !hf_key_check(to->run.key, NULL);
}

static bool copy_job(const struct hf_job_info *from, uid_t uid,
                     struct hf_job_info *to)
{
    *to = (struct hf_job_info){
        .state = from->state,
        .failures = from->failures,
        .running.run.started_ms = sanitize_ms(from->running.run.started_ms),
        .running.pid = from->running.pid,
        .running.uid = uid,
        .due.every_ms = sanitize_ms(from->due.every_ms),
        .next_ms = sanitize_ms(from->next_ms),
        .due.ok_ms = sanitize_ms(from->due.ok_ms),
        .due.is_overdue = sanitize_bool(&from->due.is_overdue),
    };
    COPY_TEXT(running.host);
    COPY_TEXT(running.program);
    COPY_TEXT(cause.text);
    COPY_TEXT(why);
    COPY_TEXT(schedule);
    return is_named((unsigned)to->state, hf_job_state_names) &&
           copy_info(&from->last, uid, &to->last);
}

/* Receives the child's runs and adds them to `history`. Returns NULL, or the
 * reason why the store could not be read. */
static const char *receive_runs(struct hf_sys *sys, int fd, uid_t uid,
                                struct head *head, struct history *history)
{
    struct hf_time until =
        hf_time_add(sys->steady(sys), hf_duration_ms(SECONDS_MAX * 1000));
    struct history_run sent;
    struct history_run run;

    if (!receive(sys, fd, until, head, sizeof(*head)))
        return "reading it failed or took too long";
    head->error[sizeof(head->error) - 1] = '\0';
    if (head->error[0])
        return head->error;
    if (head->count > RUNS_MAX || head->record_count > RUNS_MAX ||
        head->job_count > RUNS_MAX)
        return "it has too many records";
    history->more = history->more || head->more;
    for (size_t i = 0; i < head->count; i++) {
        if (!receive(sys, fd, until, &sent, sizeof(sent)) ||
            !copy_run(&sent, uid, &run))
            return "its records are incomplete or not valid";
        history_add(history, &run);
    }
    for (size_t i = 0; i < head->record_count; i++) {
        struct hf_hold_info sent_info, info;

        if (!receive(sys, fd, until, &sent_info, sizeof(sent_info)) ||
            !copy_info(&sent_info, uid, &info))
            return "its records are incomplete or not valid";
        history_add_record(history, &info, uid);
    }
    for (size_t i = 0; i < head->job_count; i++) {
        struct hf_job_info sent_job, job;

        if (!receive(sys, fd, until, &sent_job, sizeof(sent_job)) ||
            !copy_job(&sent_job, uid, &job))
            return "its jobs are incomplete or not valid";
        history_add_job(history, &job, uid);
    }
    return NULL;
}

static void read_store_of_user(struct lockctl *ctl, uid_t uid,
                               others_read_fn *reader, struct history *history)
{
    const char *why = "cannot create a process";
    char text[HF_ERROR_TEXT_MAX];
    size_t before = history->runs.count;
    size_t records_before = history->records.count;
    size_t jobs_before = history->jobs.count;
    struct head head;
    int ends[2];

    if (!pipe2(ends, O_CLOEXEC)) {
        pid_t pid = fork();

        if (pid == 0)
            send_store(ctl, uid, ends[1], reader, history);
        close(ends[1]);
        if (pid > 0) {
            why = receive_runs(&ctl->sys, ends[0], uid, &head, history);
            (void)kill(pid, SIGKILL);
            /*
             * Do not wait for a child that failed to answer properly. A file
             * system that the user controls can keep even a killed process from
             * exiting.
             */
            (void)waitpid(pid, NULL, why && why != head.error ? WNOHANG : 0);
        }
        close(ends[0]);
    }
    if (!why)
        return;
    history->runs.count = before;
    history->records.count = records_before;
    history->jobs.count = jobs_before;
    history->lacks_store = true;
    hf_escape_cut(text, sizeof(text), why, strlen(why));
    if (!ctl->is_quiet)
        lockctl_note("the store of user %s is left out: %s",
                     user_print(uid, "").text, text);
}

/*
 * Returns the user whose default store is in the subdirectory `name` of
 * HF_USER_STORES, or 0 if there is none. Anybody can create a subdirectory of
 * any name there, so the directory must also belong to that user.
 */
static uid_t owner_of(const char *name)
{
    uid_t uid = (uid_t)strtoul(name + strcspn(name, "0123456789"), NULL, 10);
    char path[HF_USER_STORE_SIZE];
    struct stat about;
    char *folder = path + sizeof(HF_USER_STORES);

    if (uid == 0)
        return 0;
    hf_store_of_user(uid, path);
    folder[strcspn(folder, "/")] = '\0';
    if (strcmp(folder, name) != 0 || lstat(path, &about) ||
        !S_ISDIR(about.st_mode) || about.st_uid != uid)
        return 0;
    return uid;
}

bool others_are_included(const struct lockctl *ctl)
{
    char path[HF_USER_STORE_SIZE];

    hf_store_of_user(0, path);
    return geteuid() == 0 && !hf_store_name(ctl->options.store).text &&
           strcmp(ctl->transport->name, path) == 0;
}

void others_read_if_new(struct lockctl *ctl, uid_t uid, others_read_fn *reader,
                        struct history *history)
{
    char path[HF_USER_STORE_SIZE];
    char *folder = path + sizeof(HF_USER_STORES);

    hf_store_of_user(uid, path);
    folder[strcspn(folder, "/")] = '\0';
    if (others_are_included(ctl) && !owner_of(folder))
        read_store_of_user(ctl, uid, reader, history);
}

void others_read(struct lockctl *ctl, others_read_fn *reader,
                 struct history *history)
{
    DIR *folder = others_are_included(ctl) ? opendir(HF_USER_STORES) : NULL;
    const struct dirent *entry;

    if (!folder)
        return;
    while (waitpid(-1, NULL, WNOHANG) > 0)
        continue;
    while ((entry = readdir(folder))) {
        uid_t uid = owner_of(entry->d_name);

        if (uid)
            read_store_of_user(ctl, uid, reader, history);
    }
    (void)closedir(folder);
}
