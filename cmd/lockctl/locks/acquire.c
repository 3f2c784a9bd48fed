/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl acquire KEY --pid PID`, and the watcher process that it leaves
 * behind. The command holds the key on behalf of the process PID, which is
 * called the *owner*. To do so, the *watcher* runs lockrun with a placeholder
 * job, which is called the *keeper*. If the keeper is killed, the watcher kills
 * the owner. See acquire.h.
 */
#include "cmd/lockctl/locks/acquire.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/launch.h"
#include "base/pidfd.h"
#include "base/proc.h"
#include "cmd/lockctl/lockctl.h"
#include "cmd/lockctl/locks/acquire_keeper.h"
#include "cmd/lockctl/main.h"
#include "cmd/lockctl/operand.h"

enum { WORDS_MAX = 32 };

static const struct sigaction default_action = {.sa_handler = SIG_DFL};

static int fail_with_errno(const char *what)
{
    return lockctl_failf(errno == EPERM ? HF_ERR_DENIED : HF_ERR_UNAVAILABLE,
                         "acquire: %s: %s", what, strerror(errno));
}

/* Waits for the child, and returns its exit status, but never 0. The status is
 * used only if the key was not acquired, so it must indicate a failure. */
static int wait_for_failure(pid_t child)
{
    int status = hf_wait_child(child);

    return status > 0 ? status : hf_err_status(HF_ERR_UNAVAILABLE);
}

/* Executes lockrun with the keeper (see acquire.h) as its job, preferring the
 * lockrun that is installed next to this program. Returns only on failure. */
static int exec_lockrun(const struct lockctl_options *options, const char *key)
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
    const char *words[WORDS_MAX] = {"lockrun", "--output-always",
                                    "--internal-keeper"};
    struct hf_proc_about owner = {.name = ""};
    char self[PATH_MAX] = "";
    size_t count = 3;

    if (!hf_own_path(self))
        return fail_with_errno("cannot read /proc/self/exe");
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
    return fail_with_errno("cannot run lockrun");
}

/* ---- the watcher --------------------------------------------------------- */

/*
 * Whether standard error is the same pipe as standard output, as in $(lockctl
 * acquire 2>&1). The shell waits until that pipe is closed, so the background
 * processes must not keep it open.
 */
static bool is_stderr_captured(void)
{
    struct stat out;
    struct stat err;

    return !fstat(STDOUT_FILENO, &out) && !fstat(STDERR_FILENO, &err) &&
           S_ISFIFO(out.st_mode) && out.st_dev == err.st_dev &&
           out.st_ino == err.st_ino;
}

/*
 * Leaves the caller's terminal, so that ^C and ^Z reach only the script. Closes
 * the caller's descriptors. Only standard error stays open, and only if it is
 * not the same pipe as standard output.
 */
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

/*
 * Waits until the keeper has started, and returns its pid. Returns 0 if lockrun
 * has exited without starting the keeper. If the owner or `lockctl acquire`
 * exits before the keeper starts, we tell lockrun to stop waiting for the key.
 */
static pid_t await_keeper(int from_keeper, pid_t lockrun)
{
    struct pollfd ready[] = {
        {.fd = from_keeper, .events = POLLIN},
        {.fd = KEEPER_OWNER_FD, .events = POLLIN},
        /* This pipe gets POLLERR if `lockctl acquire` has exited. */
        {.fd = STDOUT_FILENO},
    };
    pid_t keeper;

    while (poll(ready, 3, -1) < 0)
        continue;
    /* Check the keeper's pipe once more, because the keeper may have written to
     * it while poll() was examining the other descriptors. */
    if (poll(ready, 1, 0) == 0)
        (void)kill(lockrun, SIGTERM);
    return read(from_keeper, &keeper, sizeof(keeper)) > 0 ? keeper : 0;
}

/* Waits until the keeper exits. The keeper writes one byte to `from_keeper`
 * before a normal exit. If that byte is missing, the keeper was killed, so we
 * kill the owner too. */
static void watch_keeper(int from_keeper, pid_t keeper)
{
    struct pollfd ready[] = {
        {.fd = from_keeper, .events = POLLIN},
        {.fd = hf_pidfd_open(keeper), .events = POLLIN},
    };
    char byte;

    while (poll(ready, 2, -1) < 0)
        continue;
    if (poll(ready, 1, 0) <= 0 || read(from_keeper, &byte, 1) <= 0)
        (void)hf_pidfd_signal(KEEPER_OWNER_FD, SIGKILL);
}

static int run_watcher(const struct lockctl_options *options, const char *key,
                       int owner, int out)
{
    sigset_t all;
    pid_t lockrun;
    pid_t keeper;
    int ends[2];

    /* The script that called lockctl may ignore SIGTERM. Restore the default
     * action, so that lockrun does not ignore SIGTERM too. */
    (void)sigaction(SIGTERM, &default_action, NULL);
    if (!detach(owner, out) || pipe2(ends, O_CLOEXEC))
        return fail_with_errno("cannot go into the background");
    lockrun = fork();
    /* lockrun gets a session of its own, so that killing its process group does
     * not kill the watcher too. */
    if (lockrun < 0 ||
        (!lockrun && (setsid() < 0 || dup2(ends[1], KEEPER_WATCHER_FD) < 0)))
        return fail_with_errno("cannot start lockrun");
    if (!lockrun)
        return exec_lockrun(options, key);
    close(ends[1]);
    sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, NULL);
    hf_proc_rename("holdfast-watch", (pid_t)options->pid.number);
    keeper = await_keeper(ends[0], lockrun);
    if (keeper)
        watch_keeper(ends[0], keeper);
    return wait_for_failure(lockrun);
}

/* ---- the command --------------------------------------------------------- */

/*
 * Reads the environment variables that the keeper prints, such as LOCK_TOKEN,
 * into `to`. One NUL byte precedes them and another follows them. Any text
 * before the first NUL is a message of lockrun, and is copied to standard
 * error. Returns false if the variables did not arrive.
 */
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

    if (hf_pidfd_signal(owner, 0))
        return fail_with_errno("cannot send signals to the process of --pid");
    if (pipe2(ends, O_CLOEXEC))
        return fail_with_errno("cannot make a pipe");
    watcher = fork();
    if (!watcher)
        _exit(run_watcher(&ctl->options, key, owner, ends[1]));
    close(ends[1]);
    if (watcher < 0)
        status = fail_with_errno("cannot start a process");
    else if (!read_variables(ends[0], &ctl->out))
        status = wait_for_failure(watcher);
    close(ends[0]);
    return status;
}

int lockctl_acquire(struct lockctl *ctl)
{
    struct hf_error error;
    char key[HF_KEY_SIZE];
    int status;
    int owner;

    if (ctl->options.cluster)
        return lockctl_failf(
            HF_ERR_USAGE, "acquire takes no --cluster: the key decides that");
    /*
     * --pid does not default to our parent process, because the parent is often
     * a short-lived subshell.
     */
    if (!ctl->options.pid.is_given)
        return lockctl_failf(HF_ERR_USAGE,
                             "acquire needs --pid, the process that the hold "
                             "is for; in a script, use --pid=$$");
    /* Open /dev/null on any standard descriptor that is closed, so that no
     * descriptor that we open later gets the number 0, 1 or 2. */
    for (int fd = 0; fd <= STDERR_FILENO; fd++) {
        if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", O_RDWR) != fd)
            return fail_with_errno("cannot open /dev/null");
    }
    if (operand_key(ctl, ctl->opts.operands[0], key, &error))
        return lockctl_fail(&error);
    owner = hf_pidfd_open((pid_t)ctl->options.pid.number);
    if (owner < 0)
        return fail_with_errno("cannot watch the process of --pid");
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
