/* SPDX-License-Identifier: Apache-2.0 */
/* lockctl acquire KEY --pid PID, and its watcher. */
#include "cmd/lockctl/locks/acquire.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/launch.h"
#include "base/proc.h"
#include "cmd/lockctl/lockctl.h"

enum { WORDS_MAX = 32 };

static const struct sigaction usual = {.sa_handler = SIG_DFL};

static int fail(const char *what)
{
    return lockctl_failf(errno == EPERM ? HF_ERR_DENIED : HF_ERR_UNAVAILABLE,
                         "acquire: %s: %s", what, strerror(errno));
}

/* Never 0: it is asked only if the key is not held. */
static int status_of(pid_t child)
{
    int status = hf_wait_child(child);

    return status > 0 ? status : hf_err_status(HF_ERR_UNAVAILABLE);
}

/* Returns only if it fails. The lockrun beside this program comes first. */
static int become_lockrun(const struct lockctl_options *options,
                          const char *key)
{
    char note[HF_NOTE_SIZE];
    const char *const values[][2] = {
        {"--key", key},
        {"--store", options->store},
        {"--class", options->class_name},
        {"--wait", options->wait},
        {"--ttl", options->ttl},
        {"--slots", options->slots},
        {"--note", options->note ? options->note : note},
    };
    const char *words[WORDS_MAX] = {"lockrun", "--output-always"};
    struct hf_proc_about owner = {.name = ""};
    char self[PATH_MAX] = "";
    size_t count = 2;

    if (readlink("/proc/self/exe", self, sizeof(self) - 1) < 0)
        return fail("cannot read /proc/self/exe");
    (void)hf_proc_about((pid_t)options->pid.number, &owner);
    snprintf(note, sizeof(note), "for pid %d (%s)", (int)options->pid.number,
             owner.name);
    for (size_t i = 0; i < sizeof(values) / sizeof(values[0]); i++) {
        if (values[i][1]) {
            words[count++] = values[i][0];
            words[count++] = values[i][1];
        }
    }
    if (options->is_shared)
        words[count++] = "--shared";
    if (options->is_one_per_host)
        words[count++] = "--one-per-host";
    words[count++] = self;
    words[count++] = "keeper";
    words[count] = options->is_json ? "--json" : NULL;
    hf_exec_tool(words);
    return fail("cannot run lockrun");
}

/* ---- the watcher --------------------------------------------------------- */

/* As in $(lockctl acquire 2>&1), which ends when nobody has that pipe open. */
static bool is_stderr_captured(void)
{
    struct stat out;
    struct stat err;

    return !fstat(STDOUT_FILENO, &out) && !fstat(STDERR_FILENO, &err) &&
           S_ISFIFO(out.st_mode) && out.st_dev == err.st_dev &&
           out.st_ino == err.st_ino;
}

/* Leave the caller's terminal, so that ^C and ^Z reach only the script, and
 * keep none of its descriptors but standard error. */
static bool detach(int owner, int out)
{
    bool is_captured = is_stderr_captured();

    if (setsid() < 0 || dup2(out, STDOUT_FILENO) < 0 ||
        (is_captured && dup2(out, STDERR_FILENO) < 0) ||
        dup2(owner, KEEPER_OWNER_FD) < 0 ||
        fcntl(KEEPER_OWNER_FD, F_SETFD, 0) || !freopen("/dev/null", "r", stdin))
        return false;
    closefrom(KEEPER_OWNER_FD + 1);
    return true;
}

/* Its pid; 0 if lockrun has ended without one. */
static pid_t await_keeper(int from_keeper, pid_t lockrun)
{
    struct pollfd ready[] = {
        {.fd = from_keeper, .events = POLLIN},
        {.fd = KEEPER_OWNER_FD, .events = POLLIN},
        {.fd = STDOUT_FILENO}, /* an error: lockctl acquire was ended */
    };
    pid_t keeper;

    while (poll(ready, 3, -1) < 0)
        continue;
    /* Once more: the keeper may have come while poll looked at the others. */
    if (poll(ready, 1, 0) == 0)
        (void)kill(lockrun, SIGTERM);
    return read(from_keeper, &keeper, sizeof(keeper)) > 0 ? keeper : 0;
}

static void watch_keeper(int from_keeper, pid_t keeper)
{
    struct pollfd ready[] = {
        {.fd = from_keeper, .events = POLLIN},
        {.fd = pidfd_open(keeper, 0), .events = POLLIN},
    };
    char byte;

    while (poll(ready, 2, -1) < 0)
        continue;
    if (poll(ready, 1, 0) <= 0 || read(from_keeper, &byte, 1) <= 0)
        (void)pidfd_send_signal(KEEPER_OWNER_FD, SIGKILL, NULL, 0);
}

static int watch(const struct lockctl_options *options, const char *key,
                 int owner, int out)
{
    sigset_t all;
    pid_t lockrun;
    pid_t keeper;
    int ends[2];

    (void)sigaction(SIGTERM, &usual, NULL); /* the script may ignore it */
    if (!detach(owner, out) || pipe2(ends, O_CLOEXEC))
        return fail("cannot go into the background");
    lockrun = fork();
    /* Whoever kills the process group of lockrun must not kill us with it. */
    if (lockrun < 0 ||
        (!lockrun && (setsid() < 0 || dup2(ends[1], KEEPER_WATCHER_FD) < 0)))
        return fail("cannot start lockrun");
    if (!lockrun)
        return become_lockrun(options, key);
    close(ends[1]);
    sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, NULL);
    hf_proc_rename("holdfast-watch", (pid_t)options->pid.number);
    keeper = await_keeper(ends[0], lockrun);
    if (keeper)
        watch_keeper(ends[0], keeper);
    return status_of(lockrun);
}

/* ---- the command --------------------------------------------------------- */

/* False: they did not come. Messages of lockrun may come before them. */
static bool read_variables(int from, struct hf_buf *to)
{
    int marks = 0;
    char byte;

    while (marks < 2 && read(from, &byte, 1) > 0) {
        if (!byte)
            marks++;
        else if (marks)
            (void)hf_buf_add(to, &byte, 1);
        else
            (void)fputc(byte, stderr);
    }
    return marks == 2;
}

static int acquire_for(struct lockctl *ctl, const char *key, int owner)
{
    int status = 0;
    pid_t watcher;
    int ends[2];

    if (pidfd_send_signal(owner, 0, NULL, 0))
        return fail("cannot send signals to the process of --pid");
    if (pipe2(ends, O_CLOEXEC))
        return fail("cannot make a pipe");
    watcher = fork();
    if (!watcher)
        _exit(watch(&ctl->options, key, owner, ends[1]));
    close(ends[1]);
    if (watcher < 0)
        status = fail("cannot start a process");
    else if (!read_variables(ends[0], &ctl->out))
        status = status_of(watcher);
    close(ends[0]);
    return status;
}

int lockctl_acquire(struct lockctl *ctl)
{
    struct hf_error error;
    char key[HF_KEY_SIZE];
    int status;
    int owner;

    /* Our parent would be a bad default: it is often a short-lived subshell. */
    if (!ctl->options.pid.is_given || ctl->options.cluster)
        return lockctl_failf(
            HF_ERR_USAGE, "%s",
            ctl->options.cluster
                ? "acquire takes no --cluster: the key decides that"
                : "acquire needs --pid, the process that the hold is for; in a "
                  "script, use --pid=$$");
    /* No descriptor of ours may get the number of a closed standard one. */
    for (int fd = 0; fd <= STDERR_FILENO; fd++) {
        if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", O_RDWR) != fd)
            return fail("cannot open /dev/null");
    }
    if (operand_key(ctl, ctl->opts.operands[0], key, &error))
        return lockctl_fail(&error);
    owner = pidfd_open((pid_t)ctl->options.pid.number, 0);
    if (owner < 0)
        return fail("cannot watch the process of --pid");
    status = acquire_for(ctl, key, owner);
    close(owner);
    return status;
}

void acquire_failed(struct lockctl *ctl, int status)
{
    hf_buf_reset(&ctl->out);
    if (!ctl->options.is_json && !isatty(STDOUT_FILENO))
        (void)hf_buf_printf(&ctl->out, "(exit %d)\n", status);
}
