/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs one hook under a supervisor process; see hook.h. A *hook* is the shell
 * command of --on-busy, --on-doubt or --on-failure. The *supervisor* is a child
 * of lockrun that starts the hook and enforces its time limit.
 */
#include "cmd/lockrun/process/hook.h"

#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#include "process/descriptors.h"
#include "process/tree.h"

/* After the time limit, SIGKILL is sent up to KILLS_MAX times, at this
 * interval, until no process of the hook is left. */
enum { KILLS_MAX = 50, KILL_AGAIN_NS = 20000000 };
/* The supervisor sends lockrun one int through a pipe: the hook's exit status
 * (0 to 255), or this value if it has killed the hook. */
enum { WAS_KILLED = -1 };

/* ---- in the supervisor -------------------------------------------------- */

static _Noreturn void exec_shell(const char *line, char *const *envp,
                                 const struct signals *signals, pid_t parent)
{
    char *argv[] = {(char *)(uintptr_t) "sh", (char *)(uintptr_t) "-c",
                    (char *)(uintptr_t)line, NULL};
    struct sigaction ignore = {.sa_handler = SIG_IGN};

    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent)
        _exit(127);
    if (signals->child_ignored)
        sigaction(SIGCHLD, &ignore, NULL);
    sigprocmask(SIG_SETMASK, &signals->given, NULL);
    execve("/bin/sh", argv, envp);
    _exit(errno == ENOENT ? 127 : 126);
}

/*
 * Detaches from the caller's terminal, and closes all descriptors except
 * standard error and `status_fd`, because an inherited descriptor could keep a
 * file lock held. Then redirects standard input from /dev/null, and standard
 * output to standard error.
 */
static void detach_from_caller(int status_fd)
{
    const int kept[] = {STDERR_FILENO, status_fd};

    (void)setsid();
    prctl(PR_SET_NAME, "holdfast-hook");
    descriptors_close_all_but(kept, 2);
    if (open("/dev/null", O_RDONLY) == 0)
        (void)dup2(STDERR_FILENO, STDOUT_FILENO);
}

static void send_status(int status_fd, int what)
{
    (void)!write(status_fd, &what, sizeof(what));
}

/* Waits until a child changes state, or `most` has passed. */
static void wait_for_child(struct hf_duration most)
{
    struct timespec limit = hf_duration_to_timespec(most);
    sigset_t child;

    sigemptyset(&child);
    sigaddset(&child, SIGCHLD);
    (void)sigtimedwait(&child, NULL, &limit);
}

/* Reaps children. Returns true, and sets *status, if the hook's shell (the
 * process `line`) was among those that have exited. */
static bool has_ended(struct tree *tree, pid_t line, int *status)
{
    struct tree_change change;
    bool has_exited = false;

    while (tree_next_change(tree, &change)) {
        if (change.pid == line && change.what == TREE_ENDED) {
            has_exited = true;
            *status = change.status;
        }
    }
    return has_exited;
}

static void kill_all(struct tree *tree, pid_t line)
{
    struct pids refused = {.list = NULL};
    int ignored;

    for (int i = 0; i < KILLS_MAX && tree->has_children; i++) {
        tree_kill(tree, &refused);
        wait_for_child((struct hf_duration){KILL_AGAIN_NS});
        (void)has_ended(tree, line, &ignored);
    }
    pids_clear(&refused);
}

static _Noreturn void supervise_shell(pid_t line, int status_fd,
                                      struct tree *tree, struct hf_sys *sys)
{
    struct hf_time until = hf_time_add(sys->steady(sys), HOOK_LIMIT);
    struct hf_duration left = HOOK_LIMIT;
    bool is_reported = false;
    int status;

    tree_set_job(tree, line);
    for (;;) {
        if (has_ended(tree, line, &status)) {
            is_reported = true;
            send_status(status_fd, status);
        }
        left = hf_time_since(until, sys->steady(sys));
        if (!tree->has_children || left.ns <= 0)
            break;
        wait_for_child(left);
    }
    if (tree->has_children && !is_reported)
        send_status(status_fd, WAS_KILLED);
    kill_all(tree, line);
    _exit(0);
}

static _Noreturn void run_supervisor(const char *line, char *const *envp,
                                     struct hf_sys *sys,
                                     const struct signals *signals,
                                     int status_fd)
{
    pid_t own = getpid();
    struct tree tree;
    pid_t pid;

    detach_from_caller(status_fd);
    tree_init(&tree);
    pid = fork();
    if (pid == 0)
        exec_shell(line, envp, signals, own);
    if (pid < 0) {
        send_status(status_fd, 126);
        _exit(0);
    }
    supervise_shell(pid, status_fd, &tree, sys);
}

/* ---- in lockrun --------------------------------------------------------- */

int hook_start(struct hook *hook, const char *line, char *const *envp,
               struct hf_sys *sys, const struct signals *signals)
{
    int ends[2];
    int errnum;

    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK))
        return errno;
    hook->pid = fork();
    errnum = hook->pid < 0 ? errno : 0;
    if (hook->pid == 0)
        run_supervisor(line, envp, sys, signals, ends[1]);
    close(ends[1]);
    hook->fd = errnum ? -1 : ends[0];
    if (errnum)
        close(ends[0]);
    return errnum;
}

enum hook_end hook_poll(struct hook *hook, int *status)
{
    ssize_t got;

    if (hook->fd < 0)
        return HOOK_NONE;
    got = read(hook->fd, status, sizeof(*status));
    if (got < 0 && (errno == EAGAIN || errno == EINTR))
        return HOOK_RUNS;
    close(hook->fd);
    hook->fd = -1;
    if (got != sizeof(*status))
        return HOOK_STATUS_UNKNOWN;
    return *status == WAS_KILLED ? HOOK_KILLED : HOOK_ENDED;
}
