/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets root read the stores of other users safely; see other_users.h. A child
 * process switches to the user's uid, reads that user's store, and sends *runs*
 * (records of past and present holds and waits) to root through a pipe.
 */
#include "cmd/lockctl/locks/other_users.h"

#include <dirent.h>
#include <fcntl.h>
#include <grp.h>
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
#include "client/open.h"
#include "client/user_store.h"
#include "cmd/lockctl/locks/hold.h"
#include "cmd/lockctl/main.h"

enum {
    SECONDS_MAX = 10,
    RUNS_MAX = 32768, /* more runs than the history of one store keeps */
    NO_GROUP = 65534
};

/*
 * The header that the child sends first. It is followed by `count` runs, which
 * are records of type struct history_run.
 */
struct head {
    uint32_t count;
    uint32_t more;
    char error[HF_ERROR_TEXT_MAX]; /* "" if the store was read */
};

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
                              .is_whole = wanted->is_whole,
                              .with_slots = wanted->with_slots};
    struct lockctl ctl = {
        .opts = root->opts, .since_ms = root->since_ms, .is_quiet = true};
    char path[HF_USER_STORE_SIZE];
    const struct hf_open_options options = {
        .store = path,
        .read_only = true,
        .lock_limit = hf_span_ms(SECONDS_MAX * 1000 / 2)};
    struct hf_error error = {.text = "cannot become that user"};
    struct head head = {.count = 0};

    hf_store_of_user(uid, path);
    hf_sys_init_real(&ctl.sys);
    if (!drop_privileges(uid, pipe_fd) ||
        hf_open(&ctl.sys, &options, &ctl.transport, &error) ||
        reader(&ctl, &history, &error))
        memcpy(head.error, error.text, strnlen(error.text, sizeof(head.error)));
    else
        head.count = (uint32_t)history.runs.count;
    head.more = history.more;
    /* Each of these writes is short enough to be atomic. */
    (void)!write(STDOUT_FILENO, &head, sizeof(head));
    for (size_t i = 0; i < head.count; i++)
        (void)!write(STDOUT_FILENO, &history.runs.list[i],
                     sizeof(*history.runs.list));
    _exit(0);
}

/* ---- as root ------------------------------------------------------------ */

static bool receive(struct hf_sys *sys, int fd, struct hf_time until, void *to,
                    size_t size)
{
    struct pollfd ready = {.fd = fd, .events = POLLIN};
    struct hf_span left = hf_time_since(until, sys->steady(sys));

    return left.ns > 0 && poll(&ready, 1, (int)hf_span_to_ms_up(left)) == 1 &&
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
 * Copies a run that the child has sent. The child is not trusted and `from` may
 * contain any bytes, so each member is sanitized separately. Returns false if
 * the run is invalid.
 */
static bool copy_run(const struct history_run *from, uid_t uid,
                     struct history_run *to)
{
    const struct hf_hold_info *info = &from->info;

    *to = (struct history_run){
        .owner = uid,
        .has_ended = sanitize_bool(&from->has_ended),
        .is_end_unknown = sanitize_bool(&from->is_end_unknown),
        .end = from->end,
        .ended_ms = sanitize_ms(from->ended_ms),
        .is_expectation = sanitize_bool(&from->is_expectation),
        .due = {sanitize_ms(from->due.every_ms),
                sanitize_ms(from->due.since_ms), sanitize_ms(from->due.ok_ms),
                sanitize_ms(from->due.age_ms), sanitize_ms(from->due.tried_ms),
                sanitize_bool(&from->due.is_overdue),
                sanitize_bool(&from->due.is_forgotten), from->due.token},
        .info.kind = info->kind,
        .info.token = info->token & INT64_MAX,
        .info.created = info->created,
        .info.age_ms = sanitize_ms(info->age_ms),
        .info.lease_known = sanitize_bool(&info->lease_known),
        .info.lease_ttl_ms = sanitize_ms(info->lease_ttl_ms),
        .info.lease_remaining_ms = sanitize_ms(info->lease_remaining_ms),
        .info.proof = info->proof,
        .info.phase = info->phase,
        .info.left = {sanitize_ms(info->left.wall_ms), info->left.status},
        .info.result = info->result,
        .info.refused = info->refused,
        /* Use the uid of the store's owner, whatever uid the record claims. */
        .info.who.uid = uid,
        .info.who.pid = info->who.pid,
        .info.who.epoch = info->who.epoch,
        .info.who.mode = info->who.mode,
        .info.who.since_wall_ms = sanitize_ms(info->who.since_wall_ms),
    };
    memcpy(to->info.who.grant, info->who.grant, HF_GRANT_ID_SIZE);
    COPY_TEXT(info.key);
    COPY_TEXT(info.who.session);
    COPY_TEXT(info.who.class_name);
    COPY_TEXT(info.who.host);
    COPY_TEXT(info.who.program);
    COPY_TEXT(info.who.note);
    return (unsigned)info->kind < HF_HOLD_KINDS &&
           is_named(to->end, hf_event_names) &&
           is_named((unsigned)info->who.mode, hf_mode_names) &&
           hf_result_is_valid(&info->result) &&
           !hf_key_check(to->info.key, NULL);
}

/* Receives the child's runs and adds them to `history`. Returns NULL, or the
 * reason why the store could not be read. */
static const char *receive_runs(struct hf_sys *sys, int fd, uid_t uid,
                                struct head *head, struct history *history)
{
    struct hf_time until =
        hf_time_add(sys->steady(sys), hf_span_ms(SECONDS_MAX * 1000));
    struct history_run sent;
    struct history_run run;

    if (!receive(sys, fd, until, head, sizeof(*head)))
        return "reading it failed or took too long";
    head->error[sizeof(head->error) - 1] = '\0';
    if (head->error[0])
        return head->error;
    if (head->count > RUNS_MAX)
        return "it has too many records";
    history->more = history->more || head->more;
    for (size_t i = 0; i < head->count; i++) {
        if (!receive(sys, fd, until, &sent, sizeof(sent)) ||
            !copy_run(&sent, uid, &run))
            return "its records are incomplete or not valid";
        history_add(history, &run);
    }
    return NULL;
}

static void read_store_of_user(struct lockctl *ctl, uid_t uid,
                               others_read_fn *reader, struct history *history)
{
    const char *why = "cannot create a process";
    char text[HF_ERROR_TEXT_MAX];
    size_t before = history->runs.count;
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
    history->lacks_store = true;
    hf_escape_cut(text, sizeof(text), why, strlen(why));
    if (!ctl->is_quiet)
        lockctl_note("the store of user %s is left out: %s",
                     user_print(uid).text, text);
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
